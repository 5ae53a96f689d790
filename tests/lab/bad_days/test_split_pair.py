"""A pair is split while EC2 fails stops."""

import pytest

from incidents import stays
from kinds.web import PAIR
from muster_demo.cluster import fences

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(PAIR)]


LAG = 3  # seconds by which EC2's reads are late


def failed_fences(cluster, node):
    return sum(one.status == "failed" for one in fences(cluster.lab, node.instance_id))


def test_only_one_node_is_stopped_when_ec2_recovers(cluster):
    lab = cluster.lab
    lab.fault("*", status=503)
    lab.partition(cluster.holder().instance_id)
    cluster.until(lambda: all(failed_fences(cluster, n) for n in cluster.nodes), "both fail", 240)
    earlier = len(lab.calls(action="StopInstances"))
    lab.clear_faults()
    lab.fault("Describe*", lag=LAG)

    def fencers():
        calls = lab.calls(action="StopInstances")[earlier:]
        return {call.caller for call in calls if call.outcome == "ok"}

    cluster.until(lambda: len(cluster.running()) < 2, "a node is off", 150)
    lab.heal()
    stays(lambda: len(fencers()) == 1, LAG)
    lab.clear_faults()
    cluster.healthy(150)
