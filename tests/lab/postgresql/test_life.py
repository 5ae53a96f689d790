"""Failovers, switchovers and new copies under a client that always commits."""

import json
import time

import pytest

from kinds.databases import POSTGRESQL
from muster_common.messages.cluster import last_copy
from muster_common.messages.stores import postgresql as messages
from observe import boot_id, ids, spec_as_user_data, wait_for
from postgresql import BLOCK_REPLICATION, DIRECTORY, SYSTEM_ID, block_stream, journal, sh
from postgresql_agents import BATCH
from repairs import codes
from replication import await_slots

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(POSTGRESQL)]

CLAIM = """
import sys
sys.path.insert(0, "/usr/lib/muster/app")
from muster_agent.postgresql.pacemaker import Pacemaker, Record
Pacemaker("db", "").claim(Record("1", "0a"), {})
"""


def alter_system(db, node, change):
    db.psql(node, f"alter system {change}")
    db.psql(node, "select pg_reload_conf()")


def test_founding_creates_one_database_with_two_synchronous_standbys(db):
    assert len({db.psql(node, SYSTEM_ID) for node in db.nodes}) == 1
    standbys = "select sync_state, ssl from pg_stat_replication join pg_stat_ssl using (pid)"
    standbys += " where state <> 'startup'"  # the agent's own sessions
    assert db.psql(db.primary(), standbys).split() == ["quorum|t", "quorum|t"]
    password = db.login()["password"]
    for node in db.nodes:
        assert password not in sh(db, node, "journalctl; cibadmin --query")
    assert db.lab.run(db.nodes[0].instance_id, "muster", "plan", check=False).returncode == 0


def test_record_is_not_replaced_by_a_claim_on_a_stale_read(db):
    node, read = db.nodes[0], "cibadmin --query --xpath '//*[@name=\"muster-replication-db\"]'"
    before = sh(db, node, read)
    for old in ("None", 'Record("1", "0b")'):
        ran = db.lab.run(node.instance_id, "python3", "-c", CLAIM.format(old), check=False)
        assert "StepError" in ran.stderr
        assert sh(db, node, read) == before


def test_partitioned_primary_acknowledges_nothing_that_its_successor_lacks(db, commits):
    """Its clients still reach it, and it runs on until EC2 has stopped it."""
    isolated = db.primary()
    boot = db.lab.node(isolated.instance_id).leader
    db.lab.fault("StopInstances", delay=8.0)
    db.lab.partition(isolated.instance_id)
    db.until(lambda: db.lab.node(isolated.instance_id).leader != boot, "the primary is fenced")
    db.lab.clear_faults()
    db.lab.heal()
    db.assert_recovers(commits)
    assert db.primary() != isolated


def begin_batch(db):
    """Leave a transaction open during which no standby that starts admits a session."""
    primary = db.primary()
    db.psql(primary, "create table if not exists batch (n int)")
    db.lab.run(
        primary.instance_id, "tee", "/run/batch.sql", stdin=f"{BATCH} SELECT pg_sleep(3600);"
    )
    psql = "psql --host=/var/run/postgresql --port=5432 --file=/run/batch.sql"
    sh(db, primary, f"chmod 644 /run/batch.sql; systemd-run --collect --uid=postgres {psql}")
    sleeping = "select 1 from pg_stat_activity where wait_event = 'PgSleep'"
    db.until(lambda: db.psql(primary, sleeping), "the batch has written")
    db.psql(primary, "checkpoint")
    replayed = (
        f"select pg_last_wal_replay_lsn() >= '{db.psql(primary, 'select pg_current_wal_lsn()')}'"
    )
    for node in db.others(primary):
        db.until(lambda node=node: db.psql(node, replayed) == "t", "it has the checkpoint")
        db.psql(node, "checkpoint")


def test_power_cut_of_all_nodes_during_a_batch_with_savepoints_loses_no_row(db, commits):
    begin_batch(db)
    commits.wait_for_commits(timeout=120)
    began = time.time()
    for node in ids(db.nodes):
        db.lab.kill(node)
    for node in ids(db.nodes):
        db.lab.boot(node)
    db.assert_recovers(commits)
    assert messages.AWAITS_TRANSACTION.code in journal(db, db.primary(), began)


@pytest.mark.soak
def test_standby_that_admits_no_session_takes_over_with_the_last_commits(db, commits):
    lost = db.primary()
    behind, closed = db.others(lost)
    begin_batch(db)
    sh(db, closed, "pkill -KILL -x postgres")
    db.until(lambda: messages.AWAITS_TRANSACTION.code in codes(db.lab, lost), "status says why")
    block_stream(db, behind, lost)
    commits.wait_for_commits(timeout=120)
    db.lab.fault("StartInstances", code="InsufficientInstanceCapacity", status=500)
    db.lab.kill(lost.instance_id)
    db.until(lambda: db.promoted() == closed, "it is promoted")
    sh(db, behind, "iptables -F INPUT")
    commits.wait_for_commits(timeout=120)
    db.assert_nothing_lost(commits)
    db.lab.clear_faults()
    if db.lab.node(lost.instance_id).machine != "up":
        db.lab.aws("ec2", "start-instances", "--instance-ids", lost.instance_id)
    sh(db, closed, "crm_resource --cleanup --resource db")
    db.assert_recovers(commits)


@pytest.mark.soak
def test_loss_of_one_standby_blocks_no_commit(db, commits):
    primary = db.primary()
    lost = db.others(primary)[0]
    db.lab.freeze(lost.instance_id)
    commits.wait_for_commits(timeout=120)
    voters = "show synchronous_standby_names"
    assert lost.hostname in db.psql(primary, voters)  # it committed before the agent reacted
    db.until(lambda: lost.hostname not in db.psql(primary, voters), "it is no voter")
    db.assert_recovers(commits)
    assert db.primary() == primary


@pytest.mark.soak
def test_overridden_setting_is_an_error_until_it_is_reset(cluster, db, commits):
    primary = db.primary()
    cluster.defer(alter_system, db, primary, "reset synchronous_standby_names")
    alter_system(db, primary, "set synchronous_standby_names = ''")
    expected = {messages.SETTING_OVERRIDDEN.code, "no-replica-ready"}
    db.until(lambda: expected <= codes(db.lab, primary), "status says why")
    alter_system(db, primary, "reset synchronous_standby_names")
    db.assert_recovers(commits)


@pytest.mark.parametrize("signal", [pytest.param("KILL", marks=pytest.mark.soak), "STOP"])
def test_failed_server_is_replaced_without_a_fence(db, commits, signal):
    failed = db.primary()
    boot = boot_id(db.lab, failed.instance_id)
    sh(db, failed, f"pkill -{signal} -x postgres")
    db.until(lambda: db.promoted() not in (None, failed), "another primary")
    commits.wait_for_commits(timeout=120)
    sh(db, failed, "crm_resource --cleanup --resource db")
    db.assert_recovers(commits)
    assert boot_id(db.lab, failed.instance_id) == boot


@pytest.mark.soak
@pytest.mark.destructive
def test_every_row_survives_the_replacement_of_all_nodes(db, commits):
    original, system_id = list(db.nodes), db.psql(db.primary(), SYSTEM_ID)
    for node in original:
        db.terminate(node)
        db.launch()
        db.lab.wait_boot(*ids(db.nodes))
        db.healthy()
        assert [db.psql(each, SYSTEM_ID) for each in db.nodes] == [system_id] * 3
    assert set(ids(db.nodes)).isdisjoint(ids(original))
    db.assert_recovers(commits)
    await_slots(db)  # none is left for a former member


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


@pytest.mark.soak
@pytest.mark.destructive
def test_blocked_copy_is_unhealthy_and_stops_the_next_replacement(db, commits):
    newcomer = replace_standby(db, BLOCK_REPLICATION)
    primary = db.primary()
    db.until(lambda: messages.STEP_FAILED.code in codes(db.lab, primary), "status says why")
    assert not any(is_healthy(db, node) for node in db.nodes)
    for node in db.others(newcomer):
        for command in ("leave", "standby", "reboot"):
            ran = db.lab.run(primary.instance_id, "muster", command, node.hostname, check=False)
            assert f"({last_copy.ONE_COPY_LEFT.code})" in ran.stderr, ran
    commits.wait_for_commits(timeout=120)
    sh(db, newcomer, "iptables -F INPUT")
    db.assert_recovers(commits)


@pytest.mark.soak
@pytest.mark.destructive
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
    commits.wait_for_commits(timeout=120)
    assert sh(db, newcomer, files) == before
    sh(db, newcomer, f"mv {data} {data}.old")
    db.assert_recovers(commits)
