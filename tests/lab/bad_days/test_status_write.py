"""A write to the CIB's status starts an election on Debian 13, but not on Debian 12 (ADR 91)."""

import shlex
from xml.etree.ElementTree import fromstring

import pytest

from incidents import booted_again, disturbances_of
from kinds.web import PAIR
from muster_common.pacemaker.placeholder import PLACEHOLDER
from muster_common.pacemaker.status_writes import make_placeholder, merge_if

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(PAIR)]


def test_placeholder_outlasts_the_election_and_its_node_is_fenced(cluster):
    """As PostgreSQL's agent writes one, for a member that Pacemaker takes for cleanly stopped."""
    [absent] = cluster.others(holder := cluster.holder())
    leader = cluster.lab.node(absent.instance_id).leader
    cluster.run(absent, "pcs cluster stop")
    cluster.until(lambda: cluster.dc().hostname == holder.hostname, "the holder is the DC")
    cluster.settle()
    nodes = fromstring(cluster.run(holder, "cibadmin --query --scope nodes"))
    node = nodes.find(f"node[@uname='{absent.hostname}']")
    write = merge_if(
        f"node_state[@id='{node.get('id')}'][not(@join='member')]", [make_placeholder(node)]
    )

    mark = cluster.mark()
    cluster.run(holder, shlex.join(write))
    booted_again(cluster, absent, leader, 180)
    cluster.healthy(180)

    log = cluster.run(holder, f"journalctl -qt pacemaker-controld -o cat -S @{mark.at:.6f}")
    assert "starting an election" in log
    assert disturbances_of(cluster, holder, mark) == []
    cluster.until(
        lambda: PLACEHOLDER not in cluster.run(holder, "cibadmin --query --scope status"),
        "the placeholder is deleted",
    )
