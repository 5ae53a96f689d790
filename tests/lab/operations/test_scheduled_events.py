"""Resources leave a node before a scheduled EC2 event, and may return after it."""

import json
from datetime import UTC, datetime, timedelta

import pytest

from kinds.features import FEATURES

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(FEATURES)]

CODES = {"ec2-event-scheduled", "node-drained", "node-to-drain"}


def announce_reboot(cluster, node):
    event = {
        "NotBefore": f"{datetime.now(UTC) + timedelta(seconds=150):%d %b %Y %H:%M:%S} GMT",
        "Code": "system-reboot",
        "Description": "scheduled reboot",
        "EventId": "instance-event-0d59937288b749b32",
        "State": "active",
    }
    cluster.defer(cluster.lab.announce, node.instance_id, {})
    cluster.lab.announce(node.instance_id, {"events/maintenance/scheduled": json.dumps([event])})


def in_standby(cluster):
    return [node.get("name") for node in cluster.state().findall("nodes/node[@standby='true']")]


def test_node_is_drained_until_its_event_is_over(cluster):
    lab, holder = cluster.lab, cluster.holder()
    other = cluster.others(holder)[0]
    announce_reboot(cluster, holder)
    cluster.until(lambda: "node-drained" in cluster.codes(other), "the holder is drained", 60)
    assert "ec2-event-scheduled" in cluster.codes(holder)
    assert cluster.holder() != holder

    mark = cluster.mark()
    cluster.settle()
    assert in_standby(cluster) == [holder.hostname]
    lab.reboot(holder.instance_id)
    lab.announce(holder.instance_id, {})
    cluster.healthy()
    cluster.until(lambda: CODES.isdisjoint(cluster.codes(other)), "the event is over", 60)
    assert in_standby(cluster) == []
    assert cluster.disturbances(mark) == [f"{holder.hostname}: went down"]
