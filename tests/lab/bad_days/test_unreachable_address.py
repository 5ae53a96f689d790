"""The holder drops the packets of the floating address, and keeps its heartbeat."""

import json
import time

import pytest

from address_faults import filtered, fresh_story, has_ban, moves, wait_for_finding
from bad_day import ADDRESS, GROUP, bad_day, record
from muster_common.messages.cluster import address_moves as messages
from observe import ids, said, status

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

DROP = f"ip daddr {ADDRESS} drop"
LONGER_THAN_A_MOVE = 75  # seconds


@pytest.fixture(scope="module")
def cluster():
    with bad_day("unreachable") as founded:
        yield founded


@pytest.fixture
def day(cluster):
    with fresh_story(cluster, GROUP):
        yield cluster


def everywhere(day, *command):
    for node in ids(day.nodes):
        day.lab.run(node, *command)


def pcs(day, *words):
    day.lab.run(day.nodes[0].instance_id, "pcs", *words)


def test_the_address_moves_right_after_the_founding(cluster):
    day, holder, since = cluster, cluster.holder(), time.time()
    with filtered(day, [holder], "input", DROP):
        outage = day.outage(since, 150)
        assert day.holder() != holder
        day.until(lambda: not has_ban(day), "the ban is removed", 60)
        day.healthy()
        for node in day.nodes:
            day.until(lambda node=node: moves(day, node, since) == [holder.hostname], "history", 30)
        assert day.lab.run(holder.instance_id, "muster", "plan", check=False).returncode == 0
    assert len(day.interruptions(since)) == 1
    history = json.loads(said(day.lab, holder.instance_id, "muster", "history", "--json"))
    causes = [one["cause"] for one in history["happenings"] if one["kind"] == "moved"]
    assert causes == ["unreachable"]
    record("the holder drops the packets for the address", f"back after {outage:.0f} s")


def test_the_address_leaves_the_dc_without_musterd(day):
    dc = day.dc()
    if dc != day.holder():
        day.lab.run(dc.instance_id, "muster", "move", ADDRESS, dc.hostname)
        day.healthy()
    everywhere(day, "systemctl", "stop", "musterd", "musterd-admin.socket", "musterd-status.socket")
    since = time.time()
    with filtered(day, [dc], "output", f"ip saddr {ADDRESS} ip protocol tcp drop"):
        outage = day.outage(since, 150)
        assert day.holder() != dc
    everywhere(
        day, "systemctl", "start", "musterd-admin.socket", "musterd-status.socket", "musterd"
    )
    record(
        "the DC drops the TCP packets from its address",
        f"back after {outage:.0f} s",
        "defaults, musterd stopped",
    )


def test_a_blocked_probe_moves_nothing(day):
    holder, since = day.holder(), time.time()
    members = ", ".join(node.address for node in day.others(holder))
    with filtered(day, [holder], "input", f"ip saddr {{ {members} }} {DROP}"):
        wait_for_finding(day, messages.STAYS_CLIENTS_SERVED)
    assert (day.interruptions(since), moves(day, holder, since)) == ([], [])
    record("a firewall keeps the members from the address, but not the clients", "nothing moves")


def test_a_holder_without_musterd_and_pcsd_keeps_the_address(day):
    holder, since = day.holder(), time.time()
    units = ("musterd-admin.socket", "musterd-status.socket", "musterd", "pcsd")
    day.lab.run(holder.instance_id, "systemctl", "stop", *units)
    time.sleep(30)
    shown = said(day.lab, holder.instance_id, "crm_mon", "--one-shot", "--show-node-attributes")
    day.lab.run(holder.instance_id, "systemctl", "start", *units)
    assert "muster-reach-" not in shown  # no peer has even complained
    assert day.interruptions(since) == []


def test_the_address_waits_until_it_can_move_safely(day):
    holder, since = day.holder(), time.time()
    others = [node.hostname for node in day.others(holder)]
    started = ("systemctl", "show", "--property=InvocationID", "who")
    before = said(day.lab, holder.instance_id, *started)
    pcs(day, "property", "set", "maintenance-mode=true")
    with filtered(day, [holder], "input", f"ip daddr {ADDRESS} reject"):
        wait_for_finding(day, messages.STAYS_UNMANAGED)
        pcs(day, "node", "standby", *others)
        pcs(day, "property", "set", "maintenance-mode=false")
        wait_for_finding(day, messages.STAYS_NO_SUCCESSOR)
        day.lab.fault("*", status=503)
        pcs(day, "node", "unstandby", *others)
        wait_for_finding(day, messages.STAYS_EC2_UNAVAILABLE)
        assert said(day.lab, holder.instance_id, *started) == before
        day.lab.clear_faults()
        took = day.until(lambda: day.holder() != holder, "the address moves")
        day.outage(since)
    record(
        "the address is unreachable during maintenance, then without a successor, then without EC2",
        f"the service keeps running and status says why; it moves when that ends ({took:.0f} s)",
    )


def test_each_node_is_tried_once_if_all_drop_the_packets(day):
    first, since = day.holder(), time.time()
    with filtered(day, day.nodes, "input", DROP):
        took = wait_for_finding(day, messages.STAYS_PAUSED, 480)
        left = moves(day, first, since)
        assert len(left) == len(set(left)) == 2
        [last] = (node for node in day.nodes if node.hostname not in left)
        # The memory of the moves survives a restart of each tried node's Pacemaker, and the DC's.
        for node in day.others(last):
            day.lab.run(node.instance_id, "systemctl", "restart", "pacemaker")
            day.lab.run(last.instance_id, "sh", "-c", "sleep 20; crm_resource --wait")
        time.sleep(LONGER_THAN_A_MOVE)
        assert moves(day, last, since) == left
        assert said(day.lab, last.instance_id, "systemctl", "is-active", "who").strip() == "active"
        assert not has_ban(day)
        assert "error" in {one["severity"] for one in status(day.lab, last.instance_id)["findings"]}
    assert day.holder() == last
    record(
        "every node drops the packets for the address",
        f"two moves in {took:.0f} s, then the service stays, and status has an error",
    )


def test_a_ban_stays_against_a_preference_but_not_on_the_last_node(day):
    holder, since = day.holder(), time.time()
    others = [node.hostname for node in day.others(holder)]
    pcs(day, "constraint", "location", "add", "home", GROUP, holder.hostname, "INFINITY")
    with filtered(day, [holder], "input", DROP):
        day.outage(since, 150)
        wait_for_finding(day, messages.BAN_KEPT)
        plan = day.lab.run(holder.instance_id, "muster", "plan", check=False)
        assert "muster-unreachable" not in plan.stdout
        assert len(day.interruptions(since)) == 1
    since = time.time()
    pcs(day, "node", "standby", *others)
    outage = day.outage(since, 90)
    assert day.holder() == holder
    pcs(day, "node", "unstandby", *others)
    pcs(day, "constraint", "delete", "home")
    record(
        "the address is unreachable on its preferred node; later that is the last node",
        f"it does not move back until then; back there after {outage:.0f} s",
    )


def test_the_service_returns_to_its_node_if_no_other_can_start_the_address(day):
    holder, since = day.holder(), time.time()
    for node in ids(day.others(holder)):
        denied = {"code": "UnauthorizedOperation", "status": 403, "caller": node}
        day.lab.fault("AssignPrivateIpAddresses", **denied)
    with filtered(day, [holder], "input", DROP):
        day.until(lambda: moves(day, holder, since), "the move is ordered", 150)
    day.outage(since, 120)
    assert day.holder() == holder
    day.lab.clear_faults()
    pcs(day, "resource", "cleanup")
