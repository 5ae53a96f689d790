"""Ordinary administration of a cluster with the watchdog fallback resets no node.

Each story has the same unit twice: under muster's agent, and under Pacemaker's own class.
"""

import time
from collections.abc import Sequence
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
from kinds.zones import FALLBACK, GROUP, LOGS, UNITS
from muster_bench import fallback, tenures
from muster_lab.views import Node
from observe import ids

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(FALLBACK)]


def at_once(cluster, nodes: Sequence[Node], *command: str):
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda node: cluster.lab.run(node, *command), ids(nodes)))


def start(cluster):
    at_once(cluster, cluster.nodes, "pcs", "cluster", "start", "--wait=240")


def delay_shutdown(cluster, node: Node, seconds: int):
    """Start a unit whose stop comes before Pacemaker's."""
    settings = ("After=pacemaker.service", "RemainAfterExit=yes", f"ExecStop=/bin/sleep {seconds}")
    cluster.lab.run(node.instance_id, "systemd-run", *(f"--property={s}" for s in settings), "true")


def has_flushed(cluster, node: Node, since: float) -> bool:
    return all(has_logged(cluster, node, since, "-flushed"))


def move_to_dc(cluster) -> Node:
    """Return the DC once it is the holder. The others then leave without waiting for it."""
    if (dc := cluster.dc()) != holder_of(cluster):
        for words in (("--move", "--node", dc.hostname), ("--wait",), ("--clear",), ("--wait",)):
            cluster.lab.run(dc.instance_id, "crm_resource", "--resource", GROUP, *words)
    assert holder_of(cluster) == dc
    return dc


@pytest.mark.soak
def test_a_stop_of_all_instances_lets_the_holder_flush(cluster):
    lab, holder = cluster.lab, move_to_dc(cluster)
    slow_down_stops(cluster, holder, 25)  # the lab cuts the power after 60 s
    delay_shutdown(cluster, holder, 12)
    with no_reset(cluster) as began:
        lab.aws("ec2", "stop-instances", "--instance-ids", *ids(cluster.nodes))
        cluster.until(
            lambda: {lab.node(n).state for n in ids(cluster.nodes)} == {"stopped"}, "all stop"
        )
        flushed = has_flushed(cluster, holder, began)
        lab.aws("ec2", "start-instances", "--instance-ids", *ids(cluster.nodes))
        until_rebooted(lab, dict.fromkeys(ids(cluster.nodes)))
        await_all_armed(cluster)
    assert flushed


@pytest.mark.soak
def test_a_reboot_of_all_nodes_lets_the_holder_flush(cluster):
    """The holder has begun its stop while the others still made a majority."""
    lab, holder = cluster.lab, holder_of(cluster)
    boots = {node: lab.node(node).leader for node in ids(cluster.nodes)}
    slow_down_stops(cluster, holder, 45)
    for node in cluster.others(holder):
        delay_shutdown(cluster, node, 12)
    with no_reset(cluster) as began:
        at_once(cluster, cluster.nodes, "systemd-run", "--on-active=2", "systemctl", "reboot")
        until_rebooted(lab, boots)
        await_all_armed(cluster)
    assert has_flushed(cluster, holder, began)


@pytest.mark.parametrize(
    "units", ["corosync", pytest.param("pacemaker corosync", marks=pytest.mark.soak)]
)
def test_the_last_member_outlives_stops_one_by_one(cluster, units):
    holder = holder_of(cluster)
    others = cluster.others(holder)
    slow_down_stops(cluster, holder, 25)
    with no_reset(cluster) as began:
        for unit in units.split():
            for node in others:
                cluster.run(node, f"systemctl stop {unit}")
        outlast_the_watchdog()
        cluster.until(lambda: has_flushed(cluster, holder, began), "it stops for lack of quorum")
    assert not any(fallback.is_armed(cluster.lab, node) for node in cluster.nodes)

    # The member that stopped first still has the holder's record. The withdrawal outranks it.
    cibs = [ElementTree.XML(cluster.run(n, "cat /var/lib/pacemaker/cib/cib.xml")) for n in others]
    record = f".//node[@uname='{holder.hostname}']//nvpair[@name='{fallback.RECORD}']"
    assert [cib.find(record) is not None for cib in cibs] == [True, False]
    assert int(cibs[0].attrib["admin_epoch"]) < int(cibs[1].attrib["admin_epoch"])


@pytest.mark.soak
def test_a_restart_of_corosync_on_all_nodes_resets_nobody(cluster):
    """An upgrade of its package does that."""
    holder = holder_of(cluster)
    slow_down_stops(cluster, holder, 25)
    with no_reset(cluster) as began:
        at_once(cluster, cluster.nodes, "systemctl", "restart", "corosync")
        await_all_armed(cluster)
    assert has_flushed(cluster, holder, began)


EACH = f"for each in {GROUP} {tenures.RESOURCE} {' '.join(UNITS)}; do pcs resource meta $each"
# The commands that begin and end each state, on the holder.
UNMANAGED = {
    "unmanaged": (f"{EACH} is-managed=false; done", f"{EACH} is-managed=; done"),
    "in-maintenance": (f"{EACH} maintenance=true; done", f"{EACH} maintenance=; done"),
    "by-default": (
        "crm_attribute --type rsc_defaults --name is-managed --update false",
        "crm_attribute --type rsc_defaults --name is-managed --delete",
    ),
}


@pytest.mark.soak
@pytest.mark.parametrize("how", UNMANAGED)
def test_unmanaged_services_outlive_a_stop_of_the_cluster(cluster, how: str):
    lab, holder = cluster.lab, holder_of(cluster)
    begin, end = UNMANAGED[how]
    with no_reset(cluster) as began:
        lab.run(holder.instance_id, "sh", "-ec", begin)
        for node in ids(cluster.others(holder)):  # the worst order that pcs can produce
            lab.run(node, "systemctl", "stop", "pacemaker")
        lab.run(holder.instance_id, "pcs", "cluster", "stop", "--all")
        outlast_the_watchdog()
        stopped = time.time()
        lab.wait_boot(timeout=300)
        start(cluster)
        lab.run(holder.instance_id, "sh", "-ec", end)
    for log in LOGS:
        assert any(t.began < began < stopped < t.ended for t in tenures.read(lab, [holder], log))
