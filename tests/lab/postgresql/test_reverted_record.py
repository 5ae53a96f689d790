"""pcs takes the record back, and the next primary still has every row (ADR 90)."""

import pytest

import held_pcs
from incidents import MUSTERD
from kinds.databases import POSTGRESQL
from postgresql import BLOCK_REPLICATION, sh

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(POSTGRESQL)]

QUERY = "crm_attribute --name=muster-replication-db --query --quiet || true"


def test_pcs_command_that_spans_a_promotion_loses_no_row(cluster, db, commits):
    """The reverted record names the former primary, which hears of no later commit."""
    first = db.primary()
    second, third = db.others(first)
    held_pcs.hold(cluster, third)
    cluster.everywhere(f"systemctl stop {MUSTERD}")
    sh(db, first, BLOCK_REPLICATION)
    sh(db, second, f"crm_resource --move -r db-clone --promoted --node {second.hostname}")
    db.until(lambda: db.promoted() == second, "the switchover")
    commits.wait_for_commits(timeout=120)
    sh(db, third, held_pcs.RELEASE)
    db.lab.kill(second.instance_id)
    db.until(lambda: db.promoted() in db.others(second), "another primary")
    db.assert_nothing_lost(commits)
    sh(db, first, "iptables -F INPUT; systemctl start musterd")
    sh(db, third, f"systemctl start musterd; pcs node utilization {third.hostname} held=")
    db.assert_recovers(commits)


def test_deleted_record_returns_while_no_agent_runs(db, commits):
    node = db.nodes[0]
    sh(db, node, "pcs property set maintenance-mode=true; crm_resource --wait")
    record = sh(db, node, QUERY)
    assert record
    sh(db, node, "cibadmin --delete --xpath '//*[@id=\"muster-replication-db\"]'")
    db.until(lambda: sh(db, node, QUERY) == record, "the record is back")
    sh(db, node, "pcs property set maintenance-mode=")
    db.assert_recovers(commits)
