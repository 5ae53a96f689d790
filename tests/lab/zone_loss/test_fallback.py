"""The watchdog fallback: its takeovers, and what resets no node."""

import json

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
from muster_bench import fallback
from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from muster_lab.views import Node
from muster_supervisor.units.guards import NAME as START_GUARD
from observe import bring, stops

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(FALLBACK)]

FEEDER = "muster-watchdog.service"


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
