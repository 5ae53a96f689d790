"""The watchdog fallback: its takeovers, what resets no node, and what it refuses."""

import json
import time
from collections.abc import Sequence

import pytest

from armed import (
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
from kinds.zones import FALLBACK, UNITS, clients
from muster_bench import fallback, tenures
from muster_common.messages.cloud import fallback as messages
from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from muster_lab.views import Node
from muster_supervisor.units.guards import NAME as START_GUARD
from observe import bring, ids, stops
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


def _was_assumed(cluster, node: Node) -> bool:
    """Return True if the history calls the node's latest fence assumed."""
    history = json.loads(cluster.run(cluster.others(node)[0], "muster history --json"))
    fences = [one for one in history["happenings"] if one["node"] == node.hostname and one["by"]]
    return bool(fences) and fences[-1]["assumed"]


# --- refusals ---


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
