"""Pacemaker or Corosync hangs or fails on a node that keeps running."""

import json
import time

import pytest

from incidents import (
    MUSTERD,
    TURN,
    booted_again,
    place,
    served_by,
    spare_of,
    stays,
)
from kinds.web import ADDRESS, PAIR, SERVICE, TRIO13
from muster_common.model.reports.supervision import REPORT_FILE, Remedy
from muster_supervisor.rules import PATIENCE
from repairs import repaired, repairs, reported

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO13)]

RECOVERED = 300.0  # seconds
# Without their short-lived children, such as the one that writes the CIB.
DAEMONS = "$(pgrep --parent 1,$(pgrep --oldest pacemakerd) ^pacemaker)"
# A hang that SIGCONT does not end: a debugger holds every daemon until it is killed.
HOLD = """
import ctypes, os, sys
for pid in map(int, sys.argv[1:]):
    assert ctypes.CDLL(None).ptrace(16, pid, 0, 0) == 0  # PTRACE_ATTACH
try:
    while True:
        os.wait()
except ChildProcessError:
    pass
"""
# Pacemaker exits until systemd's start limit is reached, as after a crash at its start.
FAIL = """systemctl stop pacemaker; systemctl reset-failed
mount --bind /bin/false /usr/sbin/pacemakerd; systemctl start pacemaker || true
timeout 60 sh -c 'until systemctl is-failed -q pacemaker; do sleep 1; done' || failed=1
umount /usr/sbin/pacemakerd; exit ${failed:-0}"""


def suspend(cluster, node):
    cluster.run(node, f"kill -STOP {DAEMONS}")


def hang(cluster, node):
    cluster.defer(cluster.run, node, "systemctl stop debugger || true")
    command = f"python3 -c '{HOLD}' {DAEMONS}"
    cluster.run(node, f"systemd-run --collect --unit=debugger {command}")


def is_active(cluster, node, units):
    return "active" in cluster.run(node, f"systemctl is-active {units} || true").split()


def holders(cluster):
    def holds(node):
        return f" {ADDRESS}/" in cluster.run(node, "ip address") or is_active(
            cluster, node, SERVICE
        )

    return list(filter(holds, cluster.nodes))


def remedies(cluster, node, since):
    """Read the supervisor's report: `muster history` would wait for the hung Pacemaker."""
    report = json.loads(cluster.run(node, f"cat {REPORT_FILE}"))
    return [one["remedy"] for one in report["repairs"] if one["at"] > since]


def is_left_alone(cluster, node, since):
    """Assert that nothing is repaired until the last remedy for a hang is overdue."""
    left = since + PATIENCE[Remedy.KILL] + TURN - time.time()
    stays(lambda: remedies(cluster, node, since) == [], left)


def test_frozen_holder_is_resumed_but_not_in_maintenance_mode(cluster):
    """Maintenance begins after the hang, so the hung node's own CIB does not show it."""
    dc = cluster.dc()
    place(cluster, holder := cluster.others(dc)[0])
    cluster.settle()
    mark = cluster.mark()
    suspend(cluster, holder)
    cluster.run(dc, "crm_attribute --name maintenance-mode --update true")
    reported(cluster, "stack-hung", [holder])
    reported(cluster, "member-hung", cluster.others(holder))
    is_left_alone(cluster, holder, mark.at)
    assert "recovery-in-maintenance" in cluster.codes(holder, "warning")
    cluster.run(dc, "crm_attribute --name maintenance-mode --delete")
    repaired(cluster, holder, "repair-stack-resumed", mark.at)
    cluster.healthy(90)
    assert cluster.disturbances(mark) == []


def test_failed_pacemaker_and_frozen_watcher_are_restarted_but_a_stop_is_not_undone(cluster):
    holder, node, mark = cluster.holder(), spare_of(cluster), cluster.mark()
    cluster.run(holder, "systemctl kill --signal=STOP muster-watch")
    cluster.run(node, FAIL)
    cluster.until(lambda: cluster.codes(node, "error"), "the node reports an error", 60)
    repaired(cluster, node, "repair-stack-started", mark.at)
    repaired(cluster, holder, "repair-view-restarted", mark.at)
    cluster.healthy(90)

    cluster.run(node, FAIL)
    cluster.run(node, "pcs cluster stop")  # the unit stays failed
    stays(lambda: not is_active(cluster, node, "corosync pacemaker muster-supervisor"), 0)
    assert cluster.disturbances(mark) == []


@pytest.mark.kind(PAIR)
def test_hung_holder_keeps_serving_until_its_peer_leaves_standby(cluster):
    [peer] = cluster.others(holder := cluster.holder())
    standby = f"crm_attribute --node {peer.hostname} --name standby"
    cluster.run(peer, f"{standby} --update on")
    cluster.settle()
    mark = cluster.mark()
    hang(cluster, holder)
    reported(cluster, "recovery-without-successor", [holder], 120)
    reported(cluster, "member-hung-without-successor", [peer])
    is_left_alone(cluster, holder, mark.at)
    assert (cluster.holder(), cluster.disturbances(mark)) == (holder, [])

    cluster.run(peer, f"{standby} --delete")
    cluster.until(lambda: not cluster.codes(peer, "error"), "the holder is recovered", RECOVERED)
    cluster.healthy(150)
    assert "repair-stack-restarted" in repairs(cluster.lab, holder, mark.at)
    assert holders(cluster) == [cluster.holder()]


@pytest.mark.kind(PAIR)
def test_running_node_that_learns_of_its_fence_rejoins_only_after_a_reboot(cluster):
    [peer] = cluster.others(holder := cluster.holder())
    leader, began = cluster.lab.node(holder.instance_id).leader, time.time()
    cluster.run(holder, f"systemctl stop {MUSTERD}")
    cluster.run(peer, f"stonith_admin --confirm {holder.hostname}")
    booted_again(cluster, holder, leader, 60)
    cluster.healthy(150)
    assert holders(cluster) == [cluster.holder()]
    assert repairs(cluster.lab, holder, began) == ["repair-node-rebooted"]


@pytest.mark.soak
@pytest.mark.kind(PAIR)
def test_fenced_node_that_cannot_reboot_stays_out_and_reports_why(cluster):
    [peer] = cluster.others(holder := cluster.holder())
    leader = cluster.lab.node(holder.instance_id).leader
    restore = "[ -e /sbin/reboot ] || mv /sbin/reboot.away /sbin/reboot"
    cluster.defer(cluster.run, holder, restore)
    cluster.run(holder, "mv /sbin/reboot /sbin/reboot.away")
    cluster.run(peer, f"stonith_admin --confirm {holder.hostname}")
    reported(cluster, "node-fenced-while-running", [holder])
    cluster.run(holder, "systemctl stop pacemaker corosync; systemctl start pacemaker || true")
    assert not is_active(cluster, holder, "corosync pacemaker")
    cluster.run(holder, restore)
    booted_again(cluster, holder, leader, RECOVERED)
    cluster.healthy(RECOVERED)
    assert holders(cluster) == [cluster.holder()]


@pytest.mark.soak
@pytest.mark.parametrize("fault", [suspend, hang])
def test_dc_hangs_without_musterd_and_then_the_holder_crashes(cluster, fault):
    dc = cluster.dc()
    place(cluster, holder := cluster.others(dc)[0])
    stays(lambda: cluster.holder() == holder, TURN)  # until the supervisor has seen that
    cluster.run(dc, f"systemctl stop {MUSTERD}")
    fault(cluster, dc)
    reported(cluster, "member-hung", [holder])
    cluster.lab.kill(holder.instance_id)
    booted_again(cluster, holder, None, RECOVERED)
    served_by(cluster, cluster.nodes, RECOVERED)
    booted_again(cluster, dc, None)
    cluster.run(dc, f"systemctl start {MUSTERD}")
    cluster.healthy(RECOVERED)


def test_corosync_is_killed_on_one_node_and_frozen_on_another(cluster):
    """The third has no quorum, so it fences neither."""
    (killed, frozen), began = cluster.others(cluster.holder()), time.time()
    cluster.run(frozen, "kill -STOP $(pidof corosync)")
    cluster.run(killed, "kill -KILL $(pidof corosync)")
    cluster.outage(began, RECOVERED)
    cluster.healthy(RECOVERED)
    assert "repair-stack-started" in repairs(cluster.lab, killed, began)
