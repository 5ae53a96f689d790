"""A pair is split while EC2 fails stops."""

import time

import pytest

from incidents import place, stays
from kinds.web import PAIR, SERVICE
from muster_demo.cluster import fences

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(PAIR)]

THROTTLED = {"action": "StopInstances", "code": "RequestLimitExceeded", "status": 503}


def failed_fences(cluster, node):
    return sum(one.status == "failed" for one in fences(cluster.lab, node.instance_id))


def recover(cluster, lag):
    """End EC2's trouble, except for late reads; exactly one node must be stopped."""
    lab, earlier = cluster.lab, len(cluster.lab.calls(action="StopInstances"))
    lab.clear_faults()
    lab.fault("Describe*", lag=lag)

    def fencers():
        calls = lab.calls(action="StopInstances")[earlier:]
        return {call.caller for call in calls if call.outcome == "ok"}

    cluster.until(lambda: len(cluster.running()) < 2, "a node is off", 150)
    lab.heal()
    stays(lambda: len(fencers()) == 1, lag)
    lab.clear_faults()
    cluster.healthy(150)


def test_reads_of_an_earlier_stop_never_give_two_holders(cluster):
    lab, [holder] = cluster.lab, cluster.others(other := cluster.holder())
    lab.stop(holder.instance_id)
    was_stopped = time.time()
    stays(lambda: lab.node(holder.instance_id).state == "stopped", 0)  # what late reads will show
    lab.start_node(holder.instance_id)
    cluster.healthy(120)
    place(cluster, holder)

    def keep_reads_stale():
        lab.fault("DescribeInstances", lag=time.time() - was_stopped - 1)

    def two_attempts_have_failed():
        keep_reads_stale()
        assert cluster.run(holder, f"systemctl is-active {SERVICE}") == "active"
        assert cluster.run(other, f"systemctl is-active {SERVICE} || true") == "inactive"
        return failed_fences(cluster, other) >= 2

    keep_reads_stale()
    lab.fault(**THROTTLED)
    lab.partition(holder.instance_id)
    cluster.until(two_attempts_have_failed, "the fence fails twice", 300)
    recover(cluster, lag=0)


@pytest.mark.soak
def test_only_one_node_is_stopped_when_ec2_recovers(cluster):
    cluster.lab.fault("*", status=503)
    cluster.lab.partition(cluster.holder().instance_id)
    cluster.until(lambda: all(failed_fences(cluster, n) for n in cluster.nodes), "both fail", 240)
    recover(cluster, lag=3)
