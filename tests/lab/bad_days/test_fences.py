"""The holder is lost, and something stands in the way of its fence or of its return."""

import json
import time

import pytest

from guides import fill, read_recipe
from incidents import DENIED, MUSTERD, place, served_by, spare_of
from kinds.web import TRIO
from muster_common.messages import phases
from muster_common.messages.cloud.fence_agent import FENCE_STATE_NOT_REACHED, SHUTDOWN_NOT_SKIPPED
from muster_common.messages.cluster.health import FENCE_FAILING
from muster_demo.cluster import CLUSTER
from observe import ids, status
from repairs import finding, reported
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

STOP, CONFIRM, START = read_recipe("recovery", "When EC2 cannot stop a node")
DEVICE = f"fence-{CLUSTER}"


def test_hung_holder_is_fenced_without_musterd_by_the_survivor_that_has_ec2(cluster):
    lab, good = cluster.lab, cluster.dc()
    holder, cut = cluster.others(good)
    place(cluster, holder)
    # Pacemaker prefers the node that monitors the device.
    cluster.run(cut, f"pcs constraint location {DEVICE} prefers {cut.hostname}")
    cluster.settle()
    cluster.everywhere(f"systemctl stop {MUSTERD}")
    lab.partition(cut.instance_id, cut="api")
    earlier, since = len(lab.calls(action="StopInstances")), time.time()
    lab.freeze(holder.instance_id)
    served_by(cluster, [good])
    sent = [one for one in lab.calls(action="StopInstances")[earlier:] if one.outcome == "ok"]
    assert {call.caller for call in sent} == {good.instance_id}
    log = cluster.run(cut, f"journalctl --unit=pacemaker --since=@{since:.0f}")
    assert f"targeting {holder.hostname} using {DEVICE} returned 1" in log, log
    lab.heal()
    for node in (good, cut):
        cluster.run(node, f"systemctl start {MUSTERD}")
    cluster.healthy(240)
    assert all("SkipOsShutdown=true" in call.detail for call in sent)
    assert SHUTDOWN_NOT_SKIPPED.code not in cluster.run(good, "muster doctor --json || true")


def crash_unstoppable_holder(cluster, error):
    """Return the holder once every survivor gives the cause, the way out and no useless advice."""
    lab, holder = cluster.lab, cluster.holder()
    for node in ids(cluster.nodes):
        lab.fault("StopInstances", caller=node, **error)
    lab.kill(holder.instance_id)
    for node in cluster.others(holder):

        def explains(node=node):
            return error["code"] in json.dumps(finding(lab, node, FENCE_FAILING))

        cluster.until(explains, f"{node.hostname} reports EC2's error")
        found = {one["code"]: one for one in status(lab, node.instance_id)["findings"]}
        assert f"pcs stonith confirm {holder.hostname}" in found[FENCE_FAILING.code]["cure"]
        assert phases.ADDRESS_VIEWS_DIFFER.code not in found
        assert "pcs resource" not in json.dumps(found)
    assert cluster.visits.answers()[-1][1] == holder.hostname
    return holder


def stop_manually(cluster, node):
    def is_stopped():
        answer = cluster.lab.outside("sh", "-ec", fill(STOP, INSTANCE=node.instance_id))
        [instance] = json.loads(answer.stdout)["StoppingInstances"]
        return instance["CurrentState"]["Name"] == "stopped"

    # Otherwise muster may start it between two of these commands.
    cluster.lab.fault("StartInstances", code="InsufficientInstanceCapacity", status=500)
    cluster.until(is_stopped, "EC2 answers that it has stopped")


def test_holder_that_nodes_may_not_stop_is_stopped_manually(cluster):
    holder = crash_unstoppable_holder(cluster, DENIED)
    stop_manually(cluster, holder)
    served_by(cluster, cluster.others(holder))
    cluster.lab.clear_faults()
    cluster.healthy(150)


def test_confirmation_ends_the_attempt_that_waits_for_ec2(cluster):
    lab, holder, since = cluster.lab, cluster.holder(), time.time()
    survivors = cluster.others(holder)
    lab.hold_stops(holder.instance_id)
    lab.kill(holder.instance_id)
    cluster.until(lambda: lab.node(holder.instance_id).state == "stopping", "its fence begins")
    type_on(lab, survivors[0], CONFIRM, NODE=holder.hostname)
    served_by(cluster, survivors)
    assert lab.node(holder.instance_id).state == "stopping"
    for node in survivors:
        log = cluster.run(node, f"journalctl --unit=pacemaker --since=@{since:.6f}")
        assert "Fencing did not complete" not in log
        assert FENCE_STATE_NOT_REACHED.code not in log


def test_confirmation_cancels_the_start_of_a_fenced_node(cluster):
    lab, victim = cluster.lab, spare_of(cluster)
    survivors, earlier = cluster.others(victim), len(lab.calls(action="StartInstances"))
    lab.fault("StartInstances", code="InsufficientInstanceCapacity", status=500)
    lab.kill(victim.instance_id)
    cluster.until(lambda: lab.calls(action="StartInstances")[earlier:], "a start fails", 120)
    type_on(lab, cluster.dc(), CONFIRM, NODE=victim.hostname)
    reported(cluster, phases.MEMBER_STOPPED.code, survivors, 180)
    lab.clear_faults()
    assert lab.node(victim.instance_id).state == "stopped"
    lab.outside("sh", "-ec", fill(START, INSTANCE=victim.instance_id))
    cluster.healthy(150)
