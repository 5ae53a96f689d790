"""The manual's rebuild of a standby, under a client that always commits."""

import time

import pytest

from guides import read_recipe
from kinds.databases import POSTGRESQL
from postgresql import DIRECTORY, journal, sh
from replication import COPIED
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(POSTGRESQL)]

REBUILD = read_recipe("reference/postgresql", "Rebuilding a standby")


def test_standby_is_rebuilt_manually(cluster, db, commits):
    standby, began = db.others(db.primary())[0], time.time()
    cluster.defer(cluster.everywhere, f"rm -rf {DIRECTORY}/data.old")
    for command in REBUILD:
        type_on(db.lab, standby, command, NODE=standby.hostname)
    db.until(lambda: COPIED in journal(db, standby, began), "it copies the database")
    db.assert_recovers(commits)
    sh(db, standby, f"cd {DIRECTORY}/data.old; test ! -e postmaster.pid")  # it had stopped
