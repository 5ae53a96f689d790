"""Cases in which PostgreSQL must not be created or promoted, or a member not replaced."""

import re
import time

import pytest

import postgresql
from bad_day import record
from muster_common.messages import postgresql as messages
from muster_common.messages.cluster import repairs as of_repairs
from observe import ids, status
from postgresql import BLOCK_REPLICATION, DIRECTORY, sh
from repairs import codes, keeps_waiting, repairs

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]

SETUP = "PostgreSQL"
SYSTEM_ID = "select system_identifier from pg_control_system()"


def creator(db):
    """Return the node on which initdb runs, as soon as there is one."""
    while True:
        for node in db.nodes:
            if sh(db, node, f"test ! -e {DIRECTORY}/staging/base || echo yes", check=False):
                return node
        time.sleep(0.05)


def advised(db, node, message):
    """Return the last command in the fix of a finding."""
    findings = status(db.lab, node.instance_id)["findings"]
    fix = next(each["cure"] for each in findings if each["code"] == message.code)
    return re.findall(r"`sudo ([^`]+)`", fix)[-1]


@pytest.fixture(scope="module")
def db():
    """A cluster whose founder crashed during initdb, and was terminated before the first copy."""
    with postgresql.database("holds", wait=False) as founded:
        founded.lab.wait_boot()
        for node in founded.nodes:
            sh(founded, node, BLOCK_REPLICATION)
        first = creator(founded)
        founded.lab.kill(first.instance_id)
        founded.until(lambda: founded.promoted(), "the database is created after all")
        second = founded.primary()
        founded.abandoned = founded.psql(second, SYSTEM_ID)
        founded.terminate(second)
        [survivor] = founded.others(first)  # `first` may still be stopped, and has lost its rule
        sh(founded, survivor, "iptables -F INPUT")
        founded.lab.wait_boot(*ids(founded.launch()))
        founded.healthy()
        yield founded


def test_loss_of_the_founder_during_creation_leaves_one_database(db):
    [system_id] = {db.psql(node, SYSTEM_ID) for node in db.nodes}
    assert system_id != db.abandoned
    with db.client() as commits:
        commits.wait_for_commits()
    record("The founder crashes during initdb, and is then terminated", "one database", SETUP)


def test_standby_waits_for_the_voter_that_may_have_the_last_commits(db):
    primary = db.primary()
    behind, ahead = db.others(primary)
    with db.client() as commits:
        db.lab.fault("StartInstances", code="InsufficientInstanceCapacity", status=500)
        sh(db, behind, f"iptables -A INPUT -s {primary.address} -p tcp --sport 5432 -j DROP")
        commits.wait_for_commits()
        db.lab.kill(primary.instance_id)
        sh(db, ahead, "pcs node standby")
        db.until(lambda: messages.MAY_BE_BEHIND.code in codes(db.lab, behind), "status says why")
        assert db.promoted() is None

        sh(db, ahead, "pcs node unstandby")
        commits.wait_for_commits()
        db.assert_nothing_lost(commits)
    db.lab.clear_faults()
    sh(db, behind, "iptables -F INPUT; pcs resource cleanup db")
    db.healthy()
    record(
        "The primary crashes while the standby with the last commits is stopped",
        "the other standby waits for it; no row lost",
        SETUP,
    )


def test_crash_of_all_nodes_loses_no_row(db):
    with db.client() as commits:
        began = time.time()
        for node in ids(db.nodes):
            db.lab.kill(node)
        for node in ids(db.nodes):
            db.lab.boot(node)
        commits.wait_for_commits(100)
        db.healthy()
        db.assert_nothing_lost(commits)
        pause = max(commits.pauses(began))
    record("All nodes crash and boot", f"no commit for {pause:.0f} s; no row lost", SETUP)


def test_lagging_survivor_is_promoted_only_by_a_person(db):
    primary = db.primary()
    survivor = db.others(primary)[0]
    sh(db, survivor, BLOCK_REPLICATION)
    db.psql(primary, "create table late ()")
    db.terminate(*db.others(survivor))
    keeps_waiting(db.until, db.lab, survivor, of_repairs.REPLICA_MAY_BE_BEHIND)
    assert repairs(db.lab, survivor) == []

    [commands] = re.findall(r"`([^`]+)`", status(db.lab, survivor.instance_id)["next"])
    sh(db, survivor, re.sub(r"(confirm [^;]+)", r"\1 --force", commands.replace("sudo ", "")))
    db.until(lambda: messages.MAY_BE_BEHIND.code in codes(db.lab, survivor), "the agent waits too")
    assert db.promoted() is None
    sh(db, survivor, advised(db, survivor, messages.MAY_BE_BEHIND))
    assert db.primary() == survivor
    assert db.psql(survivor, "select to_regclass('late')") == ""
    record(
        "Two of three nodes are terminated; the survivor's replica is behind",
        "nothing is promoted; status says why, and its commands promote it",
        SETUP,
    )
