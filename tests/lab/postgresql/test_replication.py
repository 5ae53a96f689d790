"""Slots, sessions and rebuilds, under a client that always commits."""

import time

import pytest

from guides import read_recipe
from kinds.databases import POSTGRESQL
from muster_common.messages.stores import postgresql as messages
from observe import said, status
from postgresql import DIRECTORY, block_stream, journal, sh
from repairs import codes
from replication import (
    COPIED,
    FETCHED,
    as_application,
    await_slots,
    disconnect,
    hidden,
    limit_wal,
    outrun,
    reconnect,
)
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(POSTGRESQL)]

REBUILD = read_recipe("reference/postgresql", "Rebuilding a standby")
SPACE = "/var/lib/muster-data/space"
FILLED = (
    "create table {} as select n, repeat('x', 1000) from generate_series(1, {}) n"  # 1.1 kB each
)
HARDENING = """revoke connect on database postgres from public;
alter database postgres connection limit 0;
alter database postgres set default_transaction_read_only = on;
alter role muster_replication set statement_timeout = 1;
alter role muster_replication set session_preload_libraries = missing"""
UNHARDENING = """grant connect on database postgres to public;
alter database postgres connection limit -1;
alter database postgres reset all;
alter role muster_replication reset all"""


def on_primary(db, query, dbname="app"):
    return db.psql(db.primary(), query, dbname)


def test_standby_is_rebuilt_on_a_full_volume_with_a_tablespace(cluster, db, commits):
    primary = db.primary()
    behind = db.others(primary)[0]
    # The directory stays: a recovery may replay the tablespace's creation.
    cluster.defer(sh, db, behind, f"umount --lazy {SPACE}")
    cluster.everywhere(f"install -d -o postgres -m 700 {SPACE}")
    sh(db, behind, f"mount -t tmpfs -o size=32M,mode=700 tmpfs {SPACE}; chown postgres {SPACE}")
    db.psql(primary, f"create tablespace space location '{SPACE}'")
    cluster.defer(on_primary, db, "drop tablespace space")
    db.psql(primary, FILLED.format("spaced tablespace space", 20_000), "app")
    cluster.defer(on_primary, db, "drop table spaced")
    count = "select count(*) from spaced"
    db.until(lambda: db.psql(behind, count, "app", check=False) == "20000", "it has the table")

    with hidden(db, outrun(cluster, db, primary, behind)):
        began = reconnect(db, behind, COPIED)
    db.assert_recovers(commits)
    assert "to make room" in journal(db, behind, began)
    assert db.psql(behind, count, "app") == "20000"
    assert sh(db, behind, f"ls {SPACE}").startswith("PG_")
    assert db.primary() == primary


@pytest.mark.soak
def test_bulk_load_and_waiting_commits_lock_no_standby_out(cluster, db, commits):
    primary, began = db.primary(), time.time()
    standbys = db.others(primary)
    await_slots(db)
    limit_wal(cluster, db, db.nodes, wal_keep_size="32MB", max_wal_size="48MB", min_wal_size="32MB")
    disconnect(db, primary, *standbys)
    bulk = FILLED.format("bulk", 100_000)
    db.psql(primary, f"set synchronous_commit = local; {bulk}; checkpoint; checkpoint", "app")
    cluster.defer(on_primary, db, "drop table bulk")
    client = as_application(db)
    sh(
        db,
        primary,
        "echo 'select txid_current(), pg_logical_emit_message(true, $$$$, $$$$)' >/run/q",
    )
    pgbench = f"systemd-run --collect {client} pgbench --no-vacuum --transactions=1 --file=/run/q"
    sh(db, primary, f"{pgbench} --client=85")
    waiting = "select count(*) >= 85 from pg_stat_activity where wait_event = 'SyncRep'"
    db.until(lambda: db.psql(primary, waiting) == "t", "commits wait")

    def is_refused():
        sh(db, primary, f"for n in 1 2 3 4; do {pgbench}; done")
        return "connection slots" in sh(db, primary, f"{client} psql -c '' 2>&1 || true")

    db.until(is_refused, "no connection is left")
    db.until(lambda: messages.COMMITS_BLOCKED.code in codes(db.lab, primary), "status says why")
    cluster.everywhere("iptables -F INPUT")
    db.assert_recovers(commits)
    for node in standbys:
        assert not any(each in journal(db, node, began) for each in (COPIED, FETCHED))


@pytest.mark.soak
def test_standbys_that_cannot_query_each_other_are_reported(db):
    primary = db.primary()
    one, other = db.others(primary)
    block_stream(db, one, other)
    db.until(lambda: messages.MEMBER_REFUSES.code in codes(db.lab, primary), "status says why")
    assert "timeout expired" in said(db.lab, primary.instance_id, "muster", "status", "--json")
    sh(db, one, "iptables -F INPUT")
    db.until(lambda: messages.MEMBER_REFUSES.code not in codes(db.lab, primary), "it is over")


def test_hardened_database_fails_over(cluster, db, commits):
    lost = db.primary()
    db.psql(lost, HARDENING, "app")
    cluster.defer(on_primary, db, UNHARDENING)
    db.lab.fault("StartInstances", code="InsufficientInstanceCapacity", status=500)
    db.lab.kill(lost.instance_id)
    db.until(lambda: db.promoted() in db.others(lost), "another primary")
    commits.wait_for_commits(timeout=120)
    db.assert_nothing_lost(commits)
    db.lab.clear_faults()
    began = time.time()
    if db.lab.node(lost.instance_id).machine != "up":
        db.lab.aws("ec2", "start-instances", "--instance-ids", lost.instance_id)
    db.assert_recovers(commits)
    assert COPIED not in journal(db, lost, began)


@pytest.mark.soak
def test_standby_that_has_lost_files_is_rebuilt(cluster, db, commits):
    damaged, began = db.others(db.primary())[0], time.time()
    cluster.defer(cluster.everywhere, f"rm -rf {DIRECTORY}/replaced-*")
    sh(db, damaged, f"pkill -KILL -x postgres; rm -r {DIRECTORY}/data/pg_wal")
    db.until(lambda: COPIED in journal(db, damaged, began), "it copies the database")
    db.until(lambda: db.psql(damaged, "select 1", check=False), "its server runs")
    sh(db, damaged, "crm_resource --cleanup --resource db")
    db.assert_recovers(commits)


@pytest.mark.soak
def test_standby_is_rebuilt_manually(cluster, db, commits):
    standby, began = db.others(db.primary())[0], time.time()
    cluster.defer(cluster.everywhere, f"rm -rf {DIRECTORY}/data.old")
    for command in REBUILD:
        type_on(db.lab, standby, command, NODE=standby.hostname)
    db.until(lambda: COPIED in journal(db, standby, began), "it copies the database")
    db.assert_recovers(commits)
    sh(db, standby, f"cd {DIRECTORY}/data.old; test ! -e postmaster.pid")  # it had stopped


@pytest.mark.soak
def test_former_data_is_kept_and_shown_where_there_is_room(cluster, db, commits):
    primary = db.primary()
    behind = db.others(primary)[0]
    cluster.defer(cluster.everywhere, f"rm -rf {DIRECTORY}/replaced-*")
    with hidden(db, outrun(cluster, db, primary, behind)):
        reconnect(db, behind, "keeping the former data")
    db.assert_recovers(commits)
    assert sh(db, behind, f"ls -d {DIRECTORY}/replaced-*/base")

    def notes():
        return {one["node"]: one["note"] for one in status(db.lab, primary.instance_id)["replicas"]}

    db.until(lambda: "replaced-*" in notes()[behind.hostname], "status shows the space")


@pytest.mark.soak
def test_standbys_create_the_location_of_a_new_tablespace(cluster, db, commits):
    primary = db.primary()
    sh(db, primary, f"install -d -o postgres -m 700 {SPACE}-new")
    db.psql(primary, f"create tablespace space location '{SPACE}-new'")
    cluster.defer(on_primary, db, "drop tablespace space")
    known = "select count(*) from pg_tablespace where spcname = 'space'"
    for node in db.others(primary):
        db.until(lambda node=node: db.psql(node, known, check=False) == "1", "it has replayed that")
    sh(db, primary, "crm_resource --cleanup --resource db")
    db.assert_recovers(commits)
