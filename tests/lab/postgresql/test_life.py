"""A new cluster's database."""

import pytest

from kinds.databases import POSTGRESQL
from postgresql import SYSTEM_ID, sh

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(POSTGRESQL)]


def test_founding_creates_one_database_with_two_synchronous_standbys(db):
    assert len({db.psql(node, SYSTEM_ID) for node in db.nodes}) == 1
    standbys = "select sync_state, ssl from pg_stat_replication join pg_stat_ssl using (pid)"
    standbys += " where state <> 'startup'"  # the agent's own sessions
    assert db.psql(db.primary(), standbys).split() == ["quorum|t", "quorum|t"]
    password = db.login()["password"]
    for node in db.nodes:
        assert password not in sh(db, node, "journalctl; cibadmin --query")
    assert db.lab.run(db.nodes[0].instance_id, "muster", "plan", check=False).returncode == 0
