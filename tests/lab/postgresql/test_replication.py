"""Rebuilds of a standby, under a client that always commits."""

import time

import pytest

from guides import read_recipe
from kinds.databases import POSTGRESQL
from postgresql import DIRECTORY, journal, sh
from replication import (
    COPIED,
    hidden,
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


def test_standby_is_rebuilt_manually(cluster, db, commits):
    standby, began = db.others(db.primary())[0], time.time()
    cluster.defer(cluster.everywhere, f"rm -rf {DIRECTORY}/data.old")
    for command in REBUILD:
        type_on(db.lab, standby, command, NODE=standby.hostname)
    db.until(lambda: COPIED in journal(db, standby, began), "it copies the database")
    db.assert_recovers(commits)
    sh(db, standby, f"cd {DIRECTORY}/data.old; test ! -e postmaster.pid")  # it had stopped
