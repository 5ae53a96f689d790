"""The supervisor puts back the database's record after its deletion (ADR 90)."""

import pytest

from kinds.databases import POSTGRESQL
from postgresql import sh

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(POSTGRESQL)]

QUERY = "crm_attribute --name=muster-replication-db --query --quiet || true"


def test_deleted_record_returns_while_no_agent_runs(db, commits):
    node = db.nodes[0]
    sh(db, node, "pcs property set maintenance-mode=true; crm_resource --wait")
    record = sh(db, node, QUERY)
    assert record
    sh(db, node, "cibadmin --delete --xpath '//*[@id=\"muster-replication-db\"]'")
    db.until(lambda: sh(db, node, QUERY) == record, "the record is back")
    sh(db, node, "pcs property set maintenance-mode=")
    db.assert_recovers(commits)
