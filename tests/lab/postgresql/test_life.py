"""packaging/examples/postgresql.toml from user data alone, under a client that always commits.

The tests share one cluster, and each leaves it healthy with every acknowledged row.
"""

import json
import time

import pytest

import postgresql
from bad_day import record
from muster_common.messages import postgresql as messages
from muster_common.messages.cluster import last_copy
from muster_lab.client import CHECKOUT
from observe import ids, said, spec_as_user_data, status, wait_for
from postgresql import BLOCK_REPLICATION, DIRECTORY, journal, sh
from repairs import codes

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]

SETUP = "PostgreSQL"
SYSTEM_ID = "select system_identifier from pg_control_system()"
CLAIM = """
import sys
sys.path.insert(0, "/usr/lib/muster/app")
from muster_agent.postgresql.pacemaker import Pacemaker, Record
Pacemaker("db", "").claim(Record("1", "0a"), {})
"""


@pytest.fixture(scope="module")
def db():
    example = (CHECKOUT / "packaging/examples/postgresql.toml").read_text("utf-8")
    with postgresql.database("sql", example) as founded:
        yield founded


@pytest.fixture(scope="module")
def commits(db):
    with db.client() as client:
        yield client


@pytest.fixture(autouse=True)
def nothing_is_lost(db, commits):
    yield
    db.healthy()
    commits.wait_for_commits()
    db.assert_nothing_lost(commits)


def longest_pause(commits, since):
    return max(commits.pauses(since), default=0.0)


def test_founding_creates_one_database_with_two_synchronous_standbys(db):
    assert len({db.psql(node, SYSTEM_ID) for node in db.nodes}) == 1
    standbys = "select sync_state, ssl from pg_stat_replication join pg_stat_ssl using (pid)"
    assert db.psql(db.primary(), standbys).split() == ["quorum|t", "quorum|t"]
    for node in db.nodes:
        assert db.login()["password"] not in sh(db, node, "journalctl; cibadmin --query")
    assert db.lab.run(db.nodes[0].instance_id, "muster", "plan", check=False).returncode == 0


def test_record_is_not_replaced_by_a_claim_on_a_stale_read(db):
    node, read = db.nodes[0], "cibadmin --query --xpath '//*[@name=\"muster-replication-db\"]'"
    before = sh(db, node, read)
    for old in ("None", 'Record("1", "0b")'):
        ran = db.lab.run(node.instance_id, "python3", "-c", CLAIM.format(old), check=False)
        assert "StepError" in ran.stderr
        assert sh(db, node, read) == before


def test_three_crashes_of_the_primary_lose_no_row(db, commits):
    for _ in range(3):
        lost = db.primary()
        db.lab.kill(lost.instance_id)
        db.until(lambda lost=lost: db.promoted() not in (None, lost), "another primary")
        commits.wait_for_commits()
        db.healthy()
        assert "copying the database" not in journal(db, lost)


def test_former_primary_with_unacknowledged_wal_is_rewound(db):
    lost = db.primary()
    for node in db.others(lost):
        sh(db, node, f"iptables -A INPUT -s {lost.address} -p tcp --sport 5432 -j DROP")
    db.psql(lost, "set synchronous_commit = local; create table unacknowledged (); checkpoint")
    db.lab.kill(lost.instance_id)
    db.until(lambda: db.promoted() not in (None, lost), "another primary")
    for node in db.others(lost):
        sh(db, node, "iptables -F INPUT")
    db.healthy()
    assert "rewinding to" in journal(db, lost)
    assert "copying the database" not in journal(db, lost)
    assert db.psql(lost, "select to_regclass('unacknowledged')") == ""
    assert sh(db, lost, f"ls {DIRECTORY}/replaced-*/0*")


def test_switchover_loses_no_row(db, commits):
    former = db.primary()
    target = db.others(former)[0]
    said(db.lab, former.instance_id, "muster", "move", "db", target.hostname)
    assert db.primary() == target
    commits.wait_for_commits()
    db.healthy()
    assert status(db.lab, former.instance_id)["findings"] == []


def test_loss_of_one_standby_blocks_no_commit(db, commits):
    primary = db.primary()
    lost, began = db.others(primary)[0], time.time()
    db.lab.freeze(lost.instance_id)
    commits.wait_for_commits()
    voters = "show synchronous_standby_names"
    assert lost.hostname in db.psql(primary, voters)  # it committed before the agent reacted
    db.until(lambda: lost.hostname not in db.psql(primary, voters), "it is no voter")
    db.healthy()
    assert db.primary() == primary
    record("A standby's node hangs", f"no commit for {longest_pause(commits, began):.0f} s", SETUP)


def test_overridden_setting_is_an_error_until_it_is_reset(db):
    primary = db.primary()
    db.psql(primary, "alter system set synchronous_standby_names = ''")
    db.psql(primary, "select pg_reload_conf()")
    expected = {messages.SETTING_OVERRIDDEN.code, "no-replica-ready"}
    db.until(lambda: expected <= codes(db.lab, primary), "status says why")
    db.psql(primary, "alter system reset synchronous_standby_names")
    db.psql(primary, "select pg_reload_conf()")


def test_candidate_that_is_behind_streams_from_the_other_standby(db, commits):
    lost = db.primary()
    behind, _ = db.others(lost)
    rule = f"rule role=Promoted score=500 '#uname' eq {behind.hostname}"
    sh(db, behind, f"iptables -A INPUT -s {lost.address} -p tcp --sport 5432 -j DROP")
    commits.wait_for_commits()
    db.lab.kill(lost.instance_id)
    sh(db, behind, f"pcs constraint location db-clone {rule}")
    assert db.primary() == behind
    sh(db, behind, "iptables -F INPUT; pcs constraint delete location-db-clone")
    assert "streaming the last commits" in journal(db, behind)


@pytest.mark.parametrize("signal", ["KILL", "STOP"])
def test_failed_server_is_replaced_without_a_fence(db, commits, signal):
    failed, began = db.primary(), time.time()
    boot = sh(db, failed, "stat -c %y /proc/1")
    sh(db, failed, f"pkill -{signal} -x postgres")
    db.until(lambda: db.promoted() not in (None, failed), "another primary")
    commits.wait_for_commits()
    sh(db, failed, "pcs resource cleanup db")
    db.healthy()
    assert sh(db, failed, "stat -c %y /proc/1") == boot
    fault = f"The primary's processes get SIG{signal}"
    record(fault, f"no commit for {longest_pause(commits, began):.0f} s; no fence", SETUP)


def test_standby_whose_wal_is_gone_copies_again_and_keeps_its_data(db):
    primary = db.primary()
    behind = db.others(primary)[0]
    kept = f"ls -d {DIRECTORY}/replaced-*/base || true"
    before = sh(db, behind, kept)
    sh(db, behind, BLOCK_REPLICATION)
    db.psql(primary, "alter system set wal_keep_size = 0")
    db.psql(primary, "select pg_reload_conf()")
    db.until(lambda: behind.hostname not in db.psql(primary, "table pg_stat_replication"), "gone")
    for _ in range(3):
        db.psql(primary, "select pg_switch_wal(); checkpoint")
    db.psql(primary, "alter system reset wal_keep_size")
    db.psql(primary, "select pg_reload_conf()")
    sh(db, behind, "iptables -F INPUT")
    # Until the next monitors notice the gap, the cluster is still reported as healthy.
    db.until(lambda: sh(db, behind, kept) != before, "the former data is kept")
    db.healthy()
    assert set(before.split()) < set(sh(db, behind, kept).split())
    assert behind.hostname in db.psql(primary, "table pg_stat_replication")


def test_every_row_survives_the_replacement_of_all_nodes(db, commits):
    original, system_id, began = list(db.nodes), db.psql(db.primary(), SYSTEM_ID), time.time()
    for node in original:
        db.terminate(node)
        db.launch()
        db.lab.wait_boot(*ids(db.nodes))
        db.healthy()
        assert [db.psql(each, SYSTEM_ID) for each in db.nodes] == [system_id] * 3
    assert set(ids(db.nodes)).isdisjoint(ids(original))
    result = f"all {len(commits.acknowledged())} rows kept, {time.time() - began:.0f} s in all"
    record("All three nodes are terminated and replaced, one by one", result, SETUP)


def replace_standby(db, *commands):
    """Replace a standby by a node that runs these commands at its first boot."""
    db.terminate(db.others(db.primary())[0])
    data = spec_as_user_data(db.text) + f"bootcmd: {json.dumps(commands)}\n".encode()
    [newcomer] = db.launch(user_data=data)
    db.lab.wait_boot(newcomer.instance_id)
    wait_for(db.lab, "formed", [newcomer.instance_id])
    return newcomer


def is_healthy(db, node):
    wait = ("muster", "wait", "--for", "healthy", "--timeout", "5")
    return db.lab.run(node.instance_id, *wait, check=False).returncode == 0


def test_blocked_copy_is_unhealthy_and_stops_the_next_replacement(db, commits):
    newcomer = replace_standby(db, BLOCK_REPLICATION)
    primary = db.primary()
    db.until(lambda: messages.STEP_FAILED.code in codes(db.lab, primary), "status says why")
    assert not any(is_healthy(db, node) for node in db.nodes)
    for node in db.others(newcomer):
        for command in ("leave", "standby", "reboot"):
            ran = db.lab.run(primary.instance_id, "muster", command, node.hostname, check=False)
            assert f"({last_copy.ONE_COPY_LEFT.code})" in ran.stderr, ran
    commits.wait_for_commits()
    sh(db, newcomer, "iptables -F INPUT")


def test_unrelated_database_on_a_newcomer_is_left_alone(db, commits):
    data = f"{DIRECTORY}/data"
    newcomer = replace_standby(
        db,
        f"install -d -o postgres -m 700 {data}",
        f"runuser -u postgres -- /usr/lib/postgresql/*/bin/initdb {data}",
    )
    db.until(lambda: messages.FOREIGN_DATA.code in codes(db.lab, db.primary()), "status says why")
    files = (
        f"cd {data}; find . -type f -newer global/pg_control -mmin -0.1; md5sum global/pg_control"
    )
    before = sh(db, newcomer, files)
    assert not is_healthy(db, newcomer)

    lost = db.primary()
    db.lab.kill(lost.instance_id)
    db.until(lambda: db.promoted() == db.others(lost, newcomer)[0], "the replica is promoted")
    commits.wait_for_commits()
    assert sh(db, newcomer, files) == before
    sh(db, newcomer, f"mv {data} {data}.old")
