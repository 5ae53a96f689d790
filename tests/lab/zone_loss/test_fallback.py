"""The watchdog fallback: its takeovers, what resets no node, what it refuses, and its price."""

import json
import time
import tomllib
from collections.abc import Sequence

import pytest

from armed import (
    TIMEOUT,
    assert_one_holder,
    await_online,
    has_logged,
    holder_of,
    no_reset,
    outlast_the_watchdog,
    resets,
    slow_down_stops,
    survives,
)
from grown import until_rebooted
from kinds.zones import FALLBACK, SPEC, UNITS, clients
from muster_bench import fallback, tenures
from muster_common import lease
from muster_common.messages.cloud import fallback as messages
from muster_lab import watchdog
from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from muster_lab.views import Node
from muster_supervisor.units.guards import NAME as START_GUARD
from observe import bring, ids, said, stops
from repairs import codes

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(FALLBACK)]

FEEDER = "muster-watchdog.service"


def starts(cluster, since: float) -> list[str]:
    """Return the nodes on which the resource has started."""
    return [each.node for each in tenures.read(cluster.lab, cluster.nodes) if each.began > since]


def await_refusal(cluster, survivors: Sequence[Node], since: float):
    """Wait until the fallback has refused, and then for as long as an assumption would take."""
    journal = (
        "journalctl",
        "--unit=pacemaker",
        f"--since=@{since:.0f}",
        f"--grep={messages.NOT_ASSUMED.code}",
    )

    def has_refused() -> bool:
        return any(not cluster.lab.run(n, *journal, check=False).returncode for n in ids(survivors))

    cluster.until(has_refused, "the fallback refuses", timeout=180)
    outlast_the_watchdog()


# --- takeovers ---


def test_a_cut_off_holder_resets_before_the_takeover_and_its_enabled_units_stay_off(cluster):
    """EC2's stop leaves a node off, but after the watchdog's reset it boots."""
    lab, holder, units = cluster.lab, holder_of(cluster), " ".join(UNITS)
    node, survivors = holder.instance_id, cluster.others(holder)
    cluster.defer(cluster.run, holder, f"systemctl disable {units}")
    cluster.run(holder, f"systemctl enable {units}")
    cluster.until(lambda: "unit-enabled" in cluster.codes(holder), "status warns")
    guards = [f"/etc/systemd/system/{unit}.service.d/{START_GUARD}" for unit in UNITS]
    cluster.until(lambda: not lab.run(node, "ls", *guards, check=False).returncode, "it has guards")
    lab.sync()
    slow_down_stops(cluster, holder, 80)  # only the reset ends them
    takeover = fallback.fail(lab, cluster.nodes, holder, "cut-in", "refusing")  # it can still boot
    began = takeover.began
    assert resets(cluster, began) == [int(each == holder) for each in cluster.nodes]
    assert takeover.margin > 0
    cluster.until(lambda: any(all(has_logged(cluster, n, began)) for n in survivors), "a takeover")
    lab.wait_boot(node)
    cluster.run(holder, f"systemctl is-enabled {units}; systemctl is-active pacemaker")
    lab.heal()
    await_online(cluster)
    assert has_logged(cluster, holder, takeover.released) == [False, False]
    assert fallback.faults(lab, cluster.nodes, holder, takeover) == []
    assert_one_holder(cluster, began)


def test_the_holders_zone_goes_dark_and_returns_before_the_stop_lands(cluster, front):
    lab, lost, mark = cluster.lab, holder_of(cluster), cluster.mark()
    node, earlier = lost.instance_id, len(stops(lab, lost.instance_id))
    lab.lose_zone(lost.zone)
    successor = cluster.named(fallback.await_successor(lab, cluster.nodes, mark.at).node)
    cluster.until(lambda: clients(cluster, front) == {successor.hostname}, "clients follow")
    assert "StopInstances" in stops(lab, node)[earlier:]  # EC2's stop came first
    assert lab.node(node).state != "stopped"
    cluster.until(lambda: _was_assumed(cluster, lost), "the history calls the fence assumed", 60)
    assert survives(cluster, successor)[successor.zone] == "no"

    lab.restore_zone(lost.zone, land=False)
    # It must not join while its stop can land. Its unit says so once the fixed delay has passed.
    waits = ("journalctl", "--boot", f"--unit={FEEDER}", "--grep=stopping", "--quiet")
    cluster.until(lambda: lab.run(node, *waits, check=False).returncode == 0, "it waits")
    assert lab.run(node, "pgrep", "corosync", check=False).returncode == 1
    lab.land_stops(node)
    await_online(cluster)  # muster starts it
    assert cluster.disturbances(mark) == [f"{lost.hostname}: went down"]
    assert_one_holder(cluster, mark.at)


# --- no reset ---


def test_feeding_outlasts_an_upgrade_a_killed_feeder_and_the_loss_of_musterd_and_aws(cluster):
    lab, holder, mark = cluster.lab, holder_of(cluster), cluster.mark()
    before = lab.watchdog_events(holder.instance_id)
    with no_reset(cluster):
        bring(lab, holder.instance_id, newest_package(CHECKOUT, lab.suite), "/root/muster.deb")
        cluster.run(holder, "dpkg --install /root/muster.deb")  # runs an upgrade's scripts
        lab.fault("*", service="*", status=503)
        for node in cluster.others(holder):
            cluster.run(node, "systemctl stop musterd musterd-status.socket musterd-admin.socket")
            cluster.run(node, f"systemctl kill --signal=KILL {FEEDER}")
        outlast_the_watchdog()
    assert lab.watchdog_events(holder.instance_id) == before
    assert cluster.disturbances(mark) == []


@pytest.mark.soak
def test_a_rolling_reboot_resets_nobody(cluster):
    cluster.healthy()
    boots = {node: cluster.lab.node(node).leader for node in ids(cluster.nodes)}
    with no_reset(cluster):
        cluster.lab.run(cluster.nodes[0].instance_id, "muster", "reboot", "--all")
        until_rebooted(cluster.lab, boots, 400)
        cluster.healthy()


def _was_assumed(cluster, node: Node) -> bool:
    """Return True if the history calls the node's latest fence assumed."""
    history = json.loads(cluster.run(cluster.others(node)[0], "muster history --json"))
    fences = [one for one in history["happenings"] if one["node"] == node.hostname and one["by"]]
    return bool(fences) and fences[-1]["assumed"]


# --- refusals ---


@pytest.mark.soak
def test_a_node_that_stopped_in_maintenance_mode_is_not_assumed_reset(cluster):
    """Its resources run on without Pacemaker."""
    lab, holder = cluster.lab, holder_of(cluster)
    other = cluster.others(holder)[0].instance_id
    with no_reset(cluster) as began:
        lab.run(other, "pcs", "property", "set", "maintenance-mode=true")
        lab.run(holder.instance_id, "systemctl", "stop", "pacemaker", "corosync")
        fallback.EC2["refusing"](lab, holder)
        fence = lab.run(other, "stonith_admin", "--reboot", holder.hostname, check=False)
        assert fence.returncode != 0
        await_refusal(cluster, cluster.others(holder), began)
        assert tenures.read(lab, [holder])[-1].ended > time.time() - 5
        lab.clear_faults()
        lab.run(holder.instance_id, "pcs", "cluster", "start", "--wait=240")
        lab.run(other, "pcs", "property", "set", "maintenance-mode=")
        lab.run(other, "pcs", "stonith", "history", "cleanup")


@pytest.mark.destructive
def test_an_unarmed_node_is_not_assumed_reset(cluster):
    lab, holder = cluster.lab, holder_of(cluster)
    node, survivors = holder.instance_id, cluster.others(holder)
    with no_reset(cluster):
        lab.run(node, "rm", "/dev/muster-watchdog")  # until its next boot
        lab.run(node, "/usr/libexec/muster/muster-watchdog", "release")
        cluster.until(lambda: messages.MEMBERS_UNARMED.code in codes(lab, holder), "status warns")
        cluster.until(lambda: not fallback.is_armed(lab, holder), "the feeder disarms")

        began = time.time()
        lab.run(node, "touch", tenures.STUCK)
        fallback.EC2["refusing"](lab, holder)
        lab.partition(node, cut="all")
        await_refusal(cluster, survivors, began)
        assert starts(cluster, began) == []

        lab.clear_faults()
        fallback.await_successor(lab, cluster.nodes, began)


# --- the price ---


@pytest.mark.soak
def test_a_cut_between_all_members_resets_each_once(cluster):
    lab, began = cluster.lab, time.time()
    boots = {node: lab.node(node).leader for node in ids(cluster.nodes)}
    for node in boots:
        lab.partition(node)
    until_rebooted(lab, boots)
    lab.wait_boot(timeout=300)
    for unit in ("corosync", FEEDER):
        cluster.everywhere(f"systemctl is-active {unit}")
    outlast_the_watchdog()
    lab.heal()
    fallback.await_successor(lab, cluster.nodes, began)
    cluster.healthy()
    assert resets(cluster, began) == [1, 1, 1]


@pytest.mark.soak
@pytest.mark.parametrize(
    ("clock_pauses", "cut"),
    [(False, True), (True, False)],
    ids=["clock-runs", "clock-pauses"],
)
def test_a_paused_holder_overlaps_for_at_most_the_timeout(cluster, clock_pauses: bool, cut: bool):
    """A paused kernel has no timer. The resource cannot stop, which is the worst case."""
    lab, holder = cluster.lab, holder_of(cluster)
    node = holder.instance_id
    lab.run(node, "crm_resource", "--wait")
    lab.run(node, "touch", tenures.STUCK, *([str(watchdog.PAUSES)] if clock_pauses else []))
    fallback.EC2["refusing"](lab, holder)
    boot, began = lab.node(node).leader, time.time()
    lab.freeze(node)
    if cut:
        lab.partition(node, cut="all")
    fallback.await_successor(lab, cluster.nodes, began)
    cluster.until(lambda: _was_assumed(cluster, holder), "the history calls the fence assumed", 60)
    resumed = time.time()
    lab.thaw(node)
    cluster.until(lambda: lab.node(node).leader != boot, "the resumed node ends")
    overlap = max(0.0, tenures.read(lab, [holder])[-1].ended - resumed)
    assert overlap < (TIMEOUT if clock_pauses else 0) + lease.MARGIN


@pytest.mark.soak
def test_the_logs_show_two_holders_if_feeding_is_forced(cluster):
    holder, began = holder_of(cluster), time.time()
    fallback.force_feeding(cluster.lab, holder)
    takeover = fallback.fail(cluster.lab, cluster.nodes, holder, "cut", "refusing")
    assert takeover.margin is None
    assert fallback.faults(cluster.lab, cluster.nodes, holder, takeover)
    assert tenures.overlaps(tenures.read(cluster.lab, cluster.nodes), began)
    cluster.lab.kill(holder.instance_id)


# --- commands ---


@pytest.mark.soak
def test_a_fence_test_fails_if_only_the_watchdog_has_fenced(cluster):
    holder = holder_of(cluster)
    target = cluster.others(holder)[0]
    cluster.lab.fault("StopInstances", status=403, code="UnauthorizedOperation")
    done = cluster.lab.run(holder.instance_id, "muster", "fence-test", target.hostname, check=False)
    assert done.returncode != 0
    assert messages.TEST_ONLY_ASSUMED(node=target.hostname).what in done.stderr


@pytest.mark.soak
def test_a_manual_fence_restarts_a_dead_guest_after_an_assumed_reset(cluster):
    lab, holder = cluster.lab, holder_of(cluster)
    dead = cluster.others(holder)[0]
    boots = {dead.instance_id: lab.node(dead.instance_id).leader}
    fallback.EC2["refusing"](lab, dead)
    lab.kill(dead.instance_id)
    cluster.until(
        lambda: messages.FENCE_ASSUMED.code in codes(lab, holder), "status names the command"
    )
    lab.clear_faults()
    lab.run(holder.instance_id, "pcs", "stonith", "fence", dead.hostname)
    until_rebooted(lab, boots)
    await_online(cluster)


@pytest.mark.soak
@pytest.mark.destructive
def test_turning_the_fallback_off_disarms_every_member(cluster):
    lab, dc = cluster.lab, cluster.dc().instance_id
    lab.run(dc, "muster", "plan")  # the members' records are no drift
    assert tomllib.loads(said(lab, dc, "muster", "export"))["fencing"]["fallback"] == "watchdog"

    def has_feeder(node: str) -> bool:
        return not lab.run(node, "systemctl", "is-active", FEEDER, check=False).returncode

    with no_reset(cluster) as began:
        lab.run(
            dc, "sh", "-c", "cat > /etc/muster/muster.toml", stdin=SPEC.replace(fallback.SPEC, "")
        )
        lab.run(dc, "muster", "spec", "push")
        lab.run(dc, "muster", "apply")
        cluster.until(lambda: not any(map(has_feeder, ids(cluster.nodes))), "every feeder ends")
        outlast_the_watchdog()
    assert not any(fallback.is_armed(lab, node) for node in cluster.nodes)
    assert starts(cluster, began) == []
