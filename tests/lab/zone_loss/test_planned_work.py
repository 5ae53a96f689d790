"""Ordinary administration of a cluster with the watchdog fallback resets no node.

The same unit runs twice: under muster's agent, and under Pacemaker's own class.
"""

from xml.etree import ElementTree

import pytest

from armed import (
    has_logged,
    holder_of,
    no_reset,
    outlast_the_watchdog,
    slow_down_stops,
)
from kinds.zones import FALLBACK
from muster_bench import fallback
from muster_lab.views import Node

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(FALLBACK)]


def has_flushed(cluster, node: Node, since: float) -> bool:
    return all(has_logged(cluster, node, since, "-flushed"))


def test_the_last_member_outlives_stops_one_by_one(cluster):
    holder = holder_of(cluster)
    others = cluster.others(holder)
    slow_down_stops(cluster, holder, 25)
    with no_reset(cluster) as began:
        for node in others:
            cluster.run(node, "systemctl stop corosync")
        outlast_the_watchdog()
        cluster.until(lambda: has_flushed(cluster, holder, began), "it stops for lack of quorum")
    assert not any(fallback.is_armed(cluster.lab, node) for node in cluster.nodes)

    # The member that stopped first still has the holder's record. The withdrawal outranks it.
    cibs = [ElementTree.XML(cluster.run(n, "cat /var/lib/pacemaker/cib/cib.xml")) for n in others]
    record = f".//node[@uname='{holder.hostname}']//nvpair[@name='{fallback.RECORD}']"
    assert [cib.find(record) is not None for cib in cibs] == [True, False]
    assert int(cibs[0].attrib["admin_epoch"]) < int(cibs[1].attrib["admin_epoch"])
