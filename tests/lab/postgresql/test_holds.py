"""Cases in which PostgreSQL must not be created or promoted, or a member not replaced."""

import re
import time

import pytest

import postgresql
from guides import fill, read_recipe
from kinds.databases import POSTGRESQL, database_kind
from muster_common.messages.cluster import repairs as of_repairs
from muster_common.messages.stores import postgresql as messages
from observe import ids, said, status
from postgresql import BLOCK_REPLICATION, DIRECTORY, SYSTEM_ID, block_stream, sh
from repairs import LOOKS, codes, keeps_waiting, looks, repairs
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(POSTGRESQL)]

_, CONFIRM, REMOVE = read_recipe("recovery", "Force quorum")
[ACCEPT] = read_recipe("postgresql", "Accept the loss of data")
WAIT = 120  # seconds after which a spare may replace a member that cannot be started
PAIR = database_kind(
    "pg-pair",
    postgresql.spec(size=2, options="min_copies = 1", more=f"[replace]\nstart_timeout_s = {WAIT}"),
    size=2,
)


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


@pytest.mark.soak
def test_loss_of_the_founder_during_creation_leaves_one_database():
    """It crashes during initdb, and is terminated before the first copy."""
    with postgresql.database("holds", count=0) as db:
        db.launch(3)
        db.lab.wait_boot()
        for node in db.nodes:
            sh(db, node, BLOCK_REPLICATION)
        db.lab.kill(creator(db).instance_id)
        founder = db.primary()
        abandoned = db.psql(founder, SYSTEM_ID)
        db.terminate(founder)
        for node in db.nodes:
            sh(db, node, "iptables -F INPUT")
        db.lab.wait_boot(*ids(db.launch()))
        db.healthy()
        [system_id] = {db.psql(node, SYSTEM_ID) for node in db.nodes}
        assert system_id != abandoned
        with db.client() as commits:
            db.assert_nothing_lost(commits)


def test_standby_waits_for_the_voter_that_may_have_the_last_commits(db, commits):
    primary = db.primary()
    behind, ahead = db.others(primary)
    db.lab.fault("StartInstances", code="InsufficientInstanceCapacity", status=500)
    block_stream(db, behind, primary)
    commits.wait_for_commits(timeout=120)
    db.lab.kill(primary.instance_id)
    sh(db, ahead, f"crm_attribute --node {ahead.hostname} --name standby --update on")
    db.until(lambda: messages.MAY_BE_BEHIND.code in codes(db.lab, behind), "status says why")
    assert db.promoted() is None

    sh(db, ahead, "pcs node unstandby")
    commits.wait_for_commits(timeout=120)
    db.assert_nothing_lost(commits)


@pytest.mark.destructive
def test_lagging_survivor_is_promoted_only_by_a_person(db):
    primary = db.primary()
    survivor = db.others(primary)[0]
    sh(db, survivor, BLOCK_REPLICATION)
    db.psql(primary, "create table late ()")
    lost = [node.hostname for node in db.others(survivor)]
    db.terminate(*db.others(survivor))
    keeps_waiting(db.until, db.lab, survivor, of_repairs.REPLICA_MAY_BE_BEHIND)
    assert repairs(db.lab, survivor) == []

    [commands] = re.findall(r"`([^`]+)`", status(db.lab, survivor.instance_id)["next"])
    lost.sort(key=commands.index)
    steps = [*(fill(CONFIRM, NODE=name) for name in lost), fill(REMOVE, NODE=" ".join(lost))]
    assert commands.split("; ") == steps
    for step in steps:
        type_on(db.lab, survivor, step)
    db.until(lambda: messages.MAY_BE_BEHIND.code in codes(db.lab, survivor), "the agent waits too")
    assert db.promoted() is None
    assert advised(db, survivor, messages.MAY_BE_BEHIND) == ACCEPT.removeprefix("sudo ")
    type_on(db.lab, survivor, ACCEPT)
    assert db.primary() == survivor
    assert db.psql(survivor, "select to_regclass('late')") == ""


@pytest.mark.soak
@pytest.mark.kind(PAIR)
def test_spare_does_not_replace_the_only_current_copy(db, commits):
    primary = db.primary()
    [replica] = db.others(primary)
    sh(db, replica, BLOCK_REPLICATION)
    db.until(lambda: not db.psql(primary, "show synchronous_standby_names"), "it is alone")
    commits.wait_for_commits(timeout=120)

    db.lab.fault("StartInstances", code="InsufficientInstanceCapacity", status=500)
    db.lab.kill(primary.instance_id)
    crashed = time.monotonic()
    [spare] = db.launch()
    db.until(lambda: messages.MAY_BE_BEHIND.code in codes(db.lab, replica), "status says why")
    db.until(lambda: time.monotonic() > crashed + WAIT + 45, "the start timeout has passed")
    before = looks(db.lab, replica)
    db.until(lambda: looks(db.lab, replica) >= before + LOOKS, "root looks again")
    assert repairs(db.lab, replica) == []
    assert primary.hostname in said(db.lab, replica.instance_id, "crm_node", "--list")
    assert db.promoted() is None

    db.terminate(spare)
    db.lab.clear_faults()
    sh(db, replica, "iptables -F INPUT")
    commits.wait_for_commits(timeout=600)  # the starts are retried with growing pauses
    db.assert_recovers(commits)
