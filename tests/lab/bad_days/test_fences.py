"""The holder is lost, and something stands in the way of its fence or of its return."""

import json
import re
import time

import pytest

from guides import fill, read_recipe
from incidents import (
    DENIED,
    MUSTERD,
    booted_again,
    disturbances_of,
    failed_on,
    place,
    served_by,
    spare_of,
)
from kinds.web import DISTRIBUTION, TRIO, TRIO13
from muster_common.messages import phases
from muster_common.messages.cloud.fence_agent import SHUTDOWN_NOT_SKIPPED
from muster_common.messages.cluster.health import FENCE_FAILING
from muster_common.messages.cluster.repairs import RESTART_PAUSED
from muster_demo.cluster import CLUSTER, fences
from musterd.state.restart_pause import FREE
from observe import PACES, ids, status
from repairs import finding, history, reported
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

STOP, CONFIRM, START = read_recipe("recovery", "When EC2 cannot stop a node")
DEVICE = f"fence-{CLUSTER}"
NO_DNS = (
    "add table inet nodns; add chain inet nodns out {type filter hook output priority 0;};"
    " add rule inet nodns out meta l4proto {tcp, udp} th dport 53 drop"
)


def test_history_and_metric_give_the_outage_that_the_client_saw(cluster):
    holder, began = cluster.holder(), time.time()
    cluster.lab.kill(holder.instance_id)
    served_by(cluster, cluster.others(holder))
    seen = cluster.outage(began + 1)
    cluster.healthy(150)
    for node in cluster.others(holder):
        failover = history(cluster.lab, node, "failover", began - 30)[-1]
        [started] = failover["started"]
        metrics = cluster.run(node, "muster metrics")
        [metric] = re.findall(r"^muster_last_outage_seconds (\S+)", metrics, re.M)
        assert float(metric) == started["outage"] == pytest.approx(seen, abs=2.0)
        assert PACES["quick"][0] - 0.5 <= failover["fenced"] < started["outage"]


@pytest.mark.kind(TRIO13)
def test_failover_needs_neither_dns_nor_correct_clocks(cluster):
    lab, holder = cluster.lab, cluster.holder()
    survivors, earlier = cluster.others(holder), len(lab.calls())
    for node in survivors:
        lab.run(node.instance_id, "nft", NO_DNS)
    cluster.run(survivors[0], "! timeout 2 getent hosts ec2.eu-west-1.amazonaws.com")
    # A LaunchTime in the future would keep EC2's status check at `initializing` in later tests.
    cluster.defer(lab.start_node, holder.instance_id)
    cluster.defer(lab.stop, holder.instance_id)
    lab.fault("none", skew=1200)
    lab.kill(holder.instance_id)
    served_by(cluster, survivors)
    for node in survivors:
        cluster.run(node, "nft delete table inet nodns")
    cluster.healthy(180)
    assert "RequestExpired" in {call.outcome for call in lab.calls()[earlier:]}

    # By the nodes' clocks its LaunchTime is now later than its next fence.
    lab.kill(holder.instance_id)
    booted_again(cluster, holder, None)
    cluster.healthy(120)


def lose_holder_beside(cluster, trouble, lose, timeout):
    """Lose the holder while the survivor that is asked first has no EC2; return the stops."""
    lab, good = cluster.lab, cluster.dc()
    holder, cut = cluster.others(good)
    place(cluster, holder)
    # Pacemaker prefers the node that monitors the device.
    cluster.run(cut, f"pcs constraint location {DEVICE} prefers {cut.hostname}")
    cluster.settle()
    cluster.everywhere(f"systemctl stop {MUSTERD}")
    if trouble:
        lab.fault("*", caller=cut.instance_id, **trouble)
    else:
        lab.partition(cut.instance_id, cut="api")
    earlier, since = len(lab.calls(action="StopInstances")), time.time()
    lose(holder.instance_id)
    served_by(cluster, [good], timeout)
    sent = [one for one in lab.calls(action="StopInstances")[earlier:] if one.outcome == "ok"]
    assert {call.caller for call in sent} == {good.instance_id}
    log = cluster.run(cut, f"journalctl --unit=pacemaker --since=@{since:.0f}")
    assert f"targeting {holder.hostname} using {DEVICE} returned 1" in log, log
    lab.heal()
    lab.clear_faults()
    for node in (good, cut):
        cluster.run(node, f"systemctl start {MUSTERD}")
    cluster.healthy(240)
    return sent


def warns_of_shutdowns(cluster):
    return SHUTDOWN_NOT_SKIPPED.code in cluster.run(cluster.dc(), "muster doctor --json || true")


@pytest.mark.parametrize(
    "trouble",
    [
        pytest.param({}, id="cut-off"),
        pytest.param({"hang": True}, id="silent", marks=pytest.mark.soak),
    ],
)
def test_hung_holder_is_fenced_without_musterd_by_the_survivor_that_has_ec2(cluster, trouble):
    sent = lose_holder_beside(cluster, trouble, cluster.lab.freeze, 120)
    assert all("SkipOsShutdown=true" in call.detail for call in sent)
    assert not warns_of_shutdowns(cluster)


@pytest.mark.kind(DISTRIBUTION)
def test_distributions_agents_fail_over_and_doctor_warns_of_their_slow_fence(cluster):
    holder = cluster.holder()
    cluster.lab.kill(holder.instance_id)
    served_by(cluster, cluster.others(holder), 180)
    cluster.healthy(180)
    assert warns_of_shutdowns(cluster)


@pytest.mark.soak
@pytest.mark.timeout(900)
@pytest.mark.kind(DISTRIBUTION)
def test_fence_aws_fails_in_time_for_another_survivor_to_fence(cluster):
    lose_holder_beside(cluster, {"hang": True}, cluster.lab.kill, 300)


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


@pytest.mark.kind(TRIO13)
def test_holder_that_nodes_may_not_stop_is_stopped_manually(cluster):
    holder = crash_unstoppable_holder(cluster, DENIED)
    stop_manually(cluster, holder)
    served_by(cluster, cluster.others(holder))
    cluster.lab.clear_faults()
    cluster.healthy(150)


@pytest.mark.soak
def test_holder_that_ec2_cannot_stop_is_confirmed_manually(cluster):
    holder = crash_unstoppable_holder(cluster, {"code": "InternalError", "status": 500})
    type_on(cluster.lab, cluster.dc(), CONFIRM, NODE=holder.hostname)
    served_by(cluster, cluster.others(holder))
    cluster.lab.clear_faults()
    cluster.lab.stop(holder.instance_id, force=True)
    cluster.lab.outside("sh", "-ec", fill(START, INSTANCE=holder.instance_id))
    cluster.healthy(150)


@pytest.mark.soak
def test_device_that_an_outage_has_stopped_fences_and_starts_again(cluster):
    lab, holder = cluster.lab, cluster.holder()
    survivor = cluster.others(holder)[0].instance_id
    role = f"crm_resource --resource {DEVICE} --meta --set-parameter target-role --parameter-value"
    cluster.run(survivor, f"{role} Stopped")  # a restart spares the wait for the next monitor
    cluster.settle()
    lab.fault("*", status=503)
    cluster.run(survivor, f"{role} Started")
    cluster.until(lambda: len(failed_on(cluster, DEVICE)) == 3, "it has failed on every node")
    lab.kill(holder.instance_id)
    cluster.until(lambda: any(one.status == "failed" for one in fences(lab, survivor)), "a failure")
    lab.clear_faults()
    served_by(cluster, cluster.others(holder))
    cluster.healthy(240)


def test_node_returns_after_a_stop_that_lands_during_its_next_boot(cluster):
    lab, holder, victim, mark = cluster.lab, cluster.holder(), spare_of(cluster), cluster.mark()
    earlier = len(lab.calls())

    def starts():
        calls = lab.calls()[earlier:]
        return [one for one in calls if (one.action, one.outcome) == ("StartInstances", "ok")]

    lab.kill(victim.instance_id)
    cluster.until(lambda: starts() and lab.node(victim.instance_id).state == "running", "it boots")
    before = len(starts())
    lab.stop(victim.instance_id, force=True, wait=False)
    cluster.until(lambda: len(starts()) > before, "it is started again", 150)
    cluster.healthy(150)
    assert disturbances_of(cluster, holder, mark) == []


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


@pytest.mark.soak
def test_node_that_is_fenced_again_and_again_waits_for_its_start(cluster):
    lab, holder, victim, mark = cluster.lab, cluster.holder(), spare_of(cluster), cluster.mark()
    for count in range(1, FREE + 3):
        lab.kill(victim.instance_id)
        if count > FREE:
            reported(cluster, RESTART_PAUSED.code, [holder])
            assert lab.node(victim.instance_id).state == "stopped"
        if count > FREE + 1:
            cluster.run(holder, "pcs stonith history cleanup")
            cluster.until(lambda: not finding(lab, holder, RESTART_PAUSED), "the pause ends", 15)
        booted_again(cluster, victim, None)
        cluster.healthy(120)
    assert disturbances_of(cluster, holder, mark) == []
