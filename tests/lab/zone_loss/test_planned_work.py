"""Ordinary administration of a cluster with the watchdog fallback resets no node.

The same unit runs twice: under muster's agent, and under Pacemaker's own class.
"""

from concurrent.futures import ThreadPoolExecutor
from xml.etree import ElementTree

import pytest

from armed import (
    await_all_armed,
    has_logged,
    holder_of,
    no_reset,
    outlast_the_watchdog,
    slow_down_stops,
)
from grown import until_rebooted
from kinds.zones import FALLBACK
from muster_bench import fallback
from muster_lab.views import Node
from observe import ids

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(FALLBACK)]


def delay_shutdown(cluster, node: Node, seconds: int):
    """Start a unit whose stop comes before Pacemaker's."""
    settings = ("After=pacemaker.service", "RemainAfterExit=yes", f"ExecStop=/bin/sleep {seconds}")
    cluster.lab.run(node.instance_id, "systemd-run", *(f"--property={s}" for s in settings), "true")


def has_flushed(cluster, node: Node, since: float) -> bool:
    return all(has_logged(cluster, node, since, "-flushed"))


def test_a_reboot_of_all_nodes_lets_the_holder_flush(cluster):
    """The holder has begun its stop while the others still made a majority."""
    lab, holder = cluster.lab, holder_of(cluster)
    boots = {node: lab.node(node).leader for node in ids(cluster.nodes)}
    slow_down_stops(cluster, holder, 45)
    for node in cluster.others(holder):
        delay_shutdown(cluster, node, 12)
    reboot = ("systemd-run", "--on-active=2", "systemctl", "reboot")
    with no_reset(cluster) as began:
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: lab.run(node, *reboot), boots))
        until_rebooted(lab, boots)
        await_all_armed(cluster)
    assert has_flushed(cluster, holder, began)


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
