"""A pair is split while EC2 fails stops. The stories share one cluster, and leave it healthy."""

import time

import pytest

from bad_day import GROUP, SERVICE, bad_day, record, spec
from muster_demo.cluster import fences

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]

SETUP = "two nodes"
THROTTLED = {"code": "RequestLimitExceeded", "status": 503}


@pytest.fixture(scope="module")
def day():
    with bad_day("split", spec(size=2), size=2) as formed:
        yield formed


def serving(day):
    def is_active(node):
        return day.lab.run(node.instance_id, "systemctl", "is-active", SERVICE, check=False).stdout

    up = (node for node in day.lab.nodes() if node.machine == "up")
    return [node.hostname for node in up if is_active(node).strip() == "active"]


def failed_fences(day, node):
    return sum(one.status == "failed" for one in fences(day.lab, node.instance_id))


def recover(day, earlier, lag):
    """End EC2's trouble, except for late reads; exactly one node must be stopped."""
    lab = day.lab
    lab.clear_faults()
    lab.fault("Describe*", lag=lag)

    def fencers():
        calls = lab.calls(action="StopInstances")[earlier:]
        return {call.caller for call in calls if call.outcome == "ok"}

    waited = day.until(fencers, "EC2 accepts a stop")
    day.until(lambda: any(one.machine != "up" for one in lab.nodes()), "a node is off")
    time.sleep(lag)
    lab.heal()
    lab.clear_faults()
    assert len(fencers()) == 1
    day.healthy()
    return waited


def test_reads_of_an_earlier_stop_never_give_two_holders(day):
    lab = day.lab
    [holder] = day.others(other := day.holder())
    lab.stop(holder.instance_id)
    was_stopped = time.time()
    time.sleep(10)
    lab.start_node(holder.instance_id)
    day.healthy()
    move = ("crm_resource", "--resource", GROUP)
    lab.run(other.instance_id, *move, "--move", "--node", holder.hostname)
    day.until(lambda: serving(day) == [holder.hostname], "the service has moved")
    lab.run(other.instance_id, *move, "--clear")

    def keep_reads_stale():
        lab.fault("DescribeInstances", lag=time.time() - was_stopped - 1)

    def two_attempts_have_failed():
        keep_reads_stale()
        assert serving(day) == [holder.hostname]
        return failed_fences(day, other) >= 2

    keep_reads_stale()
    earlier = len(lab.calls(action="StopInstances"))
    lab.fault("StopInstances", **THROTTLED)
    lab.partition(holder.instance_id)
    seconds = day.until(two_attempts_have_failed, "the fence fails twice")
    recover(day, earlier, lag=0)
    fault = "A pair is split; EC2 throttles stops, and its reads show the holder's earlier stop"
    record(fault, f"one holder throughout {seconds:.0f} s; one node is fenced afterwards", SETUP)


@pytest.mark.parametrize(
    ("trouble", "fault"),
    [
        ("throttles stops", {"action": "StopInstances", **THROTTLED}),
        ("answers 503", {"action": "*", "status": 503}),
    ],
)
def test_only_one_node_is_stopped_when_ec2_recovers(day, trouble, fault):
    lab, earlier = day.lab, len(day.lab.calls(action="StopInstances"))
    before = [failed_fences(day, node) for node in day.nodes]
    lab.fault(**fault)
    lab.partition(day.holder().instance_id)

    def both_have_failed():
        return all(failed_fences(day, n) > had for n, had in zip(day.nodes, before, strict=True))

    day.until(both_have_failed, "both nodes have failed to fence")
    waited = recover(day, earlier, lag=3)
    result = f"one node is stopped, {waited:.0f} s after EC2's recovery"
    record(f"A pair is split while EC2 {trouble}; its reads are 3 s late", result, SETUP)
