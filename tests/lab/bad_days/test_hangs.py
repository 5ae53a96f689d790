"""Pacemaker or Corosync hangs or fails on a node that keeps running."""

import time

import pytest

from bad_day import SERVICE, bad_day, record
from hangs import NOTICED, RECOVERED, WOULD_HAVE_ACTED, codes, hang, repairs, run, suspend

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]


@pytest.fixture(scope="module")
def founded():
    with bad_day("hangs") as day:
        yield day


@pytest.fixture
def day(founded):
    founded.healthy()
    return founded


def reported(day, hung, *others):
    def everywhere():
        own = "stack-hung" in codes(day, hung)
        return own and all("member-hung" in codes(day, node) for node in others)

    return day.until(everywhere, "every node reports the hang", NOTICED)


def spare_of(day):
    return day.others(day.holder(), day.dc())[0]


def dc_without_service(day):
    dc = day.dc()
    if dc == day.holder():
        run(day, dc, f"pcs node standby {dc.hostname} --wait; pcs node unstandby {dc.hostname}")
        day.healthy()
    return dc


def fail_for_good(day, node):
    """Kill Pacemaker until systemd's start limit is reached, as a crash at its start would."""
    run(
        day,
        node,
        "pcs cluster stop --pacemaker; systemctl reset-failed pacemaker;"
        " mount --bind /bin/false /usr/sbin/pacemakerd; systemctl start pacemaker;"
        " until systemctl is-failed -q pacemaker; do sleep 1; done; umount /usr/sbin/pacemakerd",
    )


def active(day, node):
    return run(day, node, "systemctl is-active pacemaker || true") == "active"


@pytest.mark.parametrize("role", ["a spare node", "the DC"])
def test_pacemaker_is_frozen_and_then_the_holder_crashes(day, role):
    frozen = dc_without_service(day) if role == "the DC" else spare_of(day)
    holder, began = day.holder(), time.time()
    suspend(day, frozen)
    noticed = reported(day, frozen, *day.others(frozen))
    crashed = time.time()
    day.lab.kill(holder.instance_id)
    outage = day.outage(crashed, RECOVERED)
    day.healthy()
    assert "repair-stack-resumed" in repairs(day, frozen, began)
    record(
        f"Pacemaker is frozen (SIGSTOP) on {role}, then the holder crashes",
        f"an error on every node after {noticed:.0f} s; outage {outage:.0f} s",
    )


def test_failed_units_are_started_again(day):
    node, began = spare_of(day), time.time()
    fail_for_good(day, node)
    day.until(lambda: codes(day, node), "the node reports an error", NOTICED)
    back = day.until(lambda: active(day, node), "Pacemaker runs again", RECOVERED)
    day.healthy()
    assert "repair-stack-started" in repairs(day, node, began)
    assert day.interruptions(began) == []
    record(
        "pacemaker.service has failed permanently on a spare node",
        f"started again after {back:.0f} s",
    )


def test_a_stop_is_never_undone(day):
    """Not even that of units that had failed, and that stay failed after it."""
    node = spare_of(day)
    fail_for_good(day, node)
    run(day, node, "pcs cluster stop")
    time.sleep(WOULD_HAVE_ACTED)
    shown = run(day, node, "systemctl is-active corosync pacemaker muster-supervisor || true")
    assert "active" not in shown.split()
    run(day, node, "systemctl reset-failed pacemaker; pcs cluster start")
    day.healthy()
    record("`pcs cluster stop` on a node whose Pacemaker had failed", "it stays stopped")


def test_nothing_is_done_in_maintenance_mode(day):
    """It begins after the hang, so the hung node's own CIB does not show it."""
    node, holder, began = spare_of(day), day.holder(), time.time()
    suspend(day, node)
    run(day, holder, "crm_attribute --name maintenance-mode --update true")
    reported(day, node, holder)
    time.sleep(began + WOULD_HAVE_ACTED - time.time())
    assert "recovery-in-maintenance" in codes(day, node, "warning")
    assert repairs(day, node, began) == []
    run(day, holder, "crm_attribute --name maintenance-mode --delete")
    day.until(lambda: repairs(day, node, began), "the node is recovered", RECOVERED)
    day.healthy()
    assert day.interruptions(began) == []
    record("Pacemaker is frozen in maintenance mode", "an error; recovered only after maintenance")


def test_two_hung_nodes_are_restarted_one_after_the_other(day):
    holder = day.holder()
    hung, began = day.others(holder), time.time()
    for node in hung:
        hang(day, node)
    reported(day, hung[0], holder)

    def recovered():
        assert "Yes" in run(day, holder, "corosync-quorumtool -s | grep Quorate:")
        return not codes(day, holder)

    day.until(recovered, "both nodes are back", 2 * RECOVERED)
    day.healthy()
    took = time.time() - began
    assert all("repair-stack-restarted" in repairs(day, node, began) for node in hung)
    assert day.interruptions(began) == []
    record(
        "Pacemaker hangs on both spare nodes, and SIGCONT does not help",
        f"restarted one after the other in {took:.0f} s; quorum kept, no interruption",
    )


def test_the_dc_hangs_without_musterd_and_the_holder_crashes(day):
    dc = dc_without_service(day)
    holder = day.holder()
    time.sleep(15)  # the supervisor has seen where the service runs
    run(day, dc, "systemctl stop musterd-status.socket musterd-admin.socket musterd")
    hang(day, dc)
    day.until(lambda: "member-hung" in codes(day, holder), "the holder reports it", NOTICED)
    crashed = time.time()
    day.lab.kill(holder.instance_id)
    outage = day.outage(crashed, RECOVERED)
    day.until(lambda: all(one.machine == "up" for one in day.lab.nodes()), "all nodes run")
    day.lab.wait_boot()
    run(day, dc, "systemctl start musterd")
    day.healthy()
    record(
        "Pacemaker hangs on the DC, where musterd is stopped; SIGCONT does not help; the holder"
        " crashes",
        f"outage {outage:.0f} s",
    )


def test_a_frozen_muster_watch_is_restarted(day):
    node, began = spare_of(day), time.time()
    run(day, node, "systemctl kill --signal=STOP muster-watch")
    took = day.until(lambda: repairs(day, node, began), "muster-watch is restarted", NOTICED)
    assert repairs(day, node, began) == ["repair-view-restarted"]
    day.healthy()
    record("muster-watch is frozen", f"restarted after {took:.0f} s")


def test_pacemaker_is_frozen_on_the_holder(day):
    holder, began = day.holder(), time.time()
    suspend(day, holder)
    reported(day, holder, *day.others(holder))
    day.until(lambda: repairs(day, holder, began), "it is resumed", RECOVERED)
    day.healthy()
    assert day.interruptions(began) == []
    record("Pacemaker is frozen (SIGSTOP) on the holder", "resumed; no interruption")


def test_hung_holder_is_spared_while_its_resource_is_unmanaged(day):
    """That begins after the hang, so the hung node's own CIB does not show it."""
    holder, began = day.holder(), time.time()
    other = day.others(holder)[0]
    meta = f"crm_resource --resource {SERVICE} --meta"
    hang(day, holder)
    run(day, other, f"{meta} --set-parameter is-managed --parameter-value false")
    day.until(lambda: "recovery-without-successor" in codes(day, holder), "it is held", RECOVERED)
    time.sleep(NOTICED)
    assert repairs(day, holder, began) == []
    assert day.interruptions(began) == []
    run(day, other, f"{meta} --delete-parameter is-managed")
    day.until(lambda: not codes(day, other), "the holder is recovered", RECOVERED)
    day.lab.wait_boot()
    day.healthy()
    record(
        "Pacemaker hangs on the holder, whose service is unmanaged",
        "an error and no interruption; recovered once it is managed again",
    )


def test_corosync_is_killed_on_one_node_and_frozen_on_another(day):
    """The third has no quorum, so it fences neither."""
    holder, began = day.holder(), time.time()
    killed, frozen = day.others(holder)
    run(day, frozen, "kill -STOP $(pidof corosync)")
    run(day, killed, "kill -KILL $(pidof corosync)")
    outage = day.outage(began, RECOVERED)
    day.healthy()
    assert "repair-stack-started" in repairs(day, killed, began)
    record("Corosync is killed on one node and frozen on another", f"outage {outage:.0f} s")
