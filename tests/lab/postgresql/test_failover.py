"""The primary loses power under a committing client, and every acknowledged row survives."""

import time

import pytest

from kinds.databases import POSTGRESQL_IN_CI
from muster_common.messages.stores.postgresql_settings import COMMITS_DISCARDED
from postgresql import DIRECTORY, assert_safe_defaults, block_stream, journal, sh

pytestmark = [pytest.mark.lab, pytest.mark.kind(POSTGRESQL_IN_CI)]

PREFER = """<rsc_location id="prefer" rsc="db-clone" role="Promoted" score="500" node="{}"/>"""


def test_after_a_power_cut_the_successor_catches_up_and_the_former_primary_is_rewound(
    cluster, db, commits
):
    assert_safe_defaults(db)
    lost, began = db.primary(), time.time()
    behind, ahead = db.others(lost)
    block_stream(db, behind, lost)
    commits.wait_for_commits(timeout=120)
    block_stream(db, ahead, lost)
    db.psql(lost, "set synchronous_commit = local; create table unacknowledged (); checkpoint")
    db.lab.kill(lost.instance_id)
    sh(db, behind, f"cibadmin --create -o constraints -X '{PREFER.format(behind.hostname)}'")
    assert db.primary() == behind
    for node in (behind, ahead):
        sh(db, node, "iptables -F INPUT")
    db.assert_recovers(commits)
    assert "streaming the last commits" in journal(db, behind, began)
    assert "rewinding to" in journal(db, lost, began)
    assert "copying the database" not in journal(db, lost, began)
    assert db.psql(lost, "select to_regclass('unacknowledged')") == ""
    assert sh(db, lost, f"ls {DIRECTORY}/replaced-*/0*")
    assert_safe_defaults(db)
    assert "the rewind discards commits: at least" in journal(db, lost, began)
    assert COMMITS_DISCARDED.code not in cluster.codes(behind)
