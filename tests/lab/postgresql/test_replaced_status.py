"""A returning node's CIB replaces the cluster's if it has the same epoch and more updates."""

from xml.etree import ElementTree

import pytest

from kinds.databases import ZONED
from muster_common.pacemaker.placeholder import PLACEHOLDER
from muster_common.pacemaker.status_writes import make_placeholder

# On Debian 12: with Pacemaker 3, these edits cause an election, which restores the history.
pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(ZONED)]

PLACEHOLDERS = f"cibadmin --query --local | grep {PLACEHOLDER} || true"


def test_primary_keeps_running_when_a_placeholder_replaces_its_history(
    cluster, db, balanced_commits
):
    """That is the result if the DC does not ask the primary's node to join again (ADR 91)."""
    primary, mark = db.primary(), cluster.mark()
    cib = ElementTree.fromstring(cluster.run(primary, "cibadmin --query"))
    node = cib.find(f"configuration/nodes/node[@uname='{primary.hostname}']")
    state = ElementTree.tostring(make_placeholder(node), encoding="unicode")
    real = f"//lrm[@id='{node.get('id')}']//lrm_resource[not(@type='Dummy')]"
    delete = f'cibadmin --delete-all --force --xpath "{real}"'
    cluster.run(primary, f"{delete}; cibadmin --modify --scope status --xml-pipe", state)
    for action, resource in (("probe", "db"), ("stop", PLACEHOLDER)):
        logged = f"Result of {action} operation for {resource}"
        script = f"journalctl -S @{mark.at:.6f} | grep '{logged}' || true"
        cluster.until(lambda script=script: cluster.run(primary, script), logged, 60)
    cluster.until(lambda: not cluster.run(primary, PLACEHOLDERS), "the placeholder is deleted")
    cluster.settle()
    db.assert_recovers(balanced_commits)
    assert db.primary() == primary
    assert cluster.disturbances(mark) == []
