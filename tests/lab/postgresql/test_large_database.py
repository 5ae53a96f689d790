"""A database of more than 2 GB, with the default WAL limits and pgbench running."""

import time

import pytest

from kinds.databases import ARCHIVE, EXAMPLE, POSTGRESQL
from observe import PATIENCE
from postgresql import SYSTEM_ID, journal, sh
from replication import COPIED, as_application, await_slots, hidden, outrun, reconnect

pytestmark = [
    *(pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.destructive),
    *(pytest.mark.kind(POSTGRESQL), pytest.mark.timeout(5400)),
]

SCALE = 140  # 15 MB each
SLOW = 4 * PATIENCE
# Each transaction adds the same amount to an account, a teller and a branch.
IS_CONSISTENT = f"""select count(*) = {SCALE * 100_000}
and sum(abalance) = (select sum(tbalance) from pgbench_tellers)
and sum(abalance) = (select sum(bbalance) from pgbench_branches)
and sum(abalance) = (select sum(delta) from pgbench_history) from pgbench_accounts"""
TRANSACTIONS = "select count(*) from pgbench_history"


def long_query(db, node, query):
    client = ("psql", "--host=/var/run/postgresql", "--port=5432", "-XqtA", "app", "-c", query)
    command = ("runuser", "-u", "postgres", "--", "env", "--chdir=/", *client)
    return db.lab.run(node.instance_id, *command, timeout=SLOW).stdout.strip()


def start_pgbench(db, node):
    """Run pgbench on a node, and again whenever it has lost its connections."""
    unit = "systemd-run --unit=pgbench -p Restart=always -p RestartSec=2 -p StartLimitIntervalSec=0"
    # Without keepalives, a client waits for a crashed primary's answer, and pgbench never ends.
    pgbench = "pgbench --no-vacuum --client=4 --time=3600 'dbname=app keepalives_idle=5'"
    sh(db, node, f"{unit} {as_application(db)} {pgbench}")


def assert_serves(db, commits):
    commits.wait_for_commits(timeout=SLOW)
    db.healthy(SLOW)
    db.assert_nothing_lost(commits)
    primary = db.primary()
    before = int(db.psql(primary, TRANSACTIONS, "app"))
    db.until(lambda: int(db.psql(primary, TRANSACTIONS, "app")) > before + 100, "pgbench commits")


def test_bulk_load_rebuild_settings_crash_and_restore(cluster, db):
    first, began = db.primary(), time.time()
    rebuilt, driver = db.others(first)
    system_id = db.psql(first, SYSTEM_ID)
    await_slots(db)
    with db.client() as commits:
        load = f"{as_application(db)} pgbench --initialize --init-steps=dtGp --scale={SCALE}"
        db.lab.run(driver.instance_id, "sh", "-c", load, timeout=SLOW)
        assert db.psql(first, "select pg_database_size('app') > 2e9") == "t"
        start_pgbench(db, driver)
        assert_serves(db, commits)
        assert not any(COPIED in journal(db, node, began) for node in db.nodes)

        backlog = "select 1 from pg_ls_archive_statusdir() where name ~ 'ready' offset 2"
        db.until(lambda: not db.psql(first, backlog), "the archive has caught up", SLOW)
        with hidden(db, outrun(cluster, db, first, rebuilt)):
            copied = reconnect(db, rebuilt, COPIED)
        assert_serves(db, commits)
        assert "progress;copied" in journal(db, rebuilt, copied)

        options = f'archive = "{ARCHIVE}", settings = "shared_buffers=64MB work_mem=8MB"'
        cluster.configure(f"{EXAMPLE}options = {{ {options} }}\n")
        shown = "show shared_buffers"
        db.until(
            lambda: all(db.psql(node, shown, check=False) == "64MB" for node in db.nodes),
            "every server has the setting",
            SLOW,
        )
        assert_serves(db, commits)

        lost, crashed = db.primary(), time.time()
        if lost == driver:
            sh(db, driver, "systemctl stop pgbench")
            start_pgbench(db, driver := db.others(lost)[0])
        db.lab.kill(lost.instance_id)
        db.until(lambda: db.promoted() in db.others(lost), "another primary", SLOW)
        assert_serves(db, commits)
        assert not any(COPIED in journal(db, node, crashed) for node in db.nodes)
        acknowledged = {str(row.number) for row in commits.acknowledged()}

    segment = db.psql(db.primary(), "select pg_walfile_name(pg_switch_wal())")
    listing = ("s3", "ls", "--recursive", ARCHIVE)
    db.until(lambda: f"/{segment}-" in db.lab.aws(*listing).stdout, "it is archived", SLOW)
    db.terminate(*db.nodes)
    cluster.deferred.pop_all()  # those nodes are gone
    db.launch(3)
    db.lab.wait_boot()
    db.healthy(SLOW)
    assert [db.psql(node, SYSTEM_ID) for node in db.nodes] == [system_id] * 3
    assert acknowledged <= set(db.psql(db.primary(), "table committed", "app").split())
    assert long_query(db, db.primary(), IS_CONSISTENT) == "t"
