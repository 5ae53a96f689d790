"""A scheduled EC2 reboot is reported at once; resources move away before it and back after it."""

import json
import time
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime

import pytest

from grown import Grown, founded, place
from observe import Document, spec_as_user_data, status, until, wait_for
from outages import watched

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

ADDRESS = "10.0.0.68"
SPEC = f"""[cluster]
name = "web"
size = 3

[scheduled-events]
mode = "standby"

[[address]]
private_ip = "{ADDRESS}"
agent = "muster"
group = "net"
"""
MINUTE = 60.0
NOTICE = 150.0
"""Seconds from the announcement to the event."""
NOTHING: Mapping[str, str] = {}


@pytest.fixture(scope="module")
def grown() -> Iterator[Grown]:
    """A running cluster of three that avoids EC2's events."""
    with founded("events", user_data=spec_as_user_data(SPEC)) as formed:
        yield formed


def event(at: float) -> dict[str, str]:
    """What the metadata service says of a reboot at this time (seconds since 1970)."""
    begins = datetime.fromtimestamp(at, UTC)
    told = {
        "NotBefore": f"{begins:%d %b %Y %H:%M:%S} GMT",
        "Code": "system-reboot",
        "Description": "scheduled reboot",
        "EventId": "instance-event-0d59937288b749b32",
        "State": "active",
    }
    return {"events/maintenance/scheduled": json.dumps([told])}


def codes(found: Document) -> set[str]:
    """The codes of a status's findings."""
    return {str(one["code"]) for one in found["findings"]}


def test_resources_leave_before_ec2_reboots_the_node_and_may_return(grown: Grown) -> None:
    lab = grown.lab
    held = place(status(lab, grown.nodes[0].instance_id))
    [node] = [each.instance_id for each in grown.nodes if each.hostname == held]
    with watched(lab, ADDRESS) as outages:
        announced = time.time()
        lab.announce(node, event(announced + NOTICE))
        until(lab, node, lambda now: "ec2-event-scheduled" in codes(now), timeout=MINUTE)
        told = time.time() - announced
        until(lab, node, lambda now: "node-drained" in codes(now), timeout=NOTICE)
        until(lab, node, lambda now: place(now) not in {"", held}, timeout=NOTICE)
        moved = time.time() - announced
        lab.reboot(node)
        lab.announce(node, NOTHING)
        wait_for(lab, "healthy", [node])
        until(lab, node, lambda now: not now["findings"])
    print(f"told after {told:.0f} s, moved after {moved:.0f} s: {outages.told()}")
    assert outages.recovered


def test_two_nodes_are_not_emptied_at_once_and_an_event_that_is_cancelled_is_over(
    grown: Grown,
) -> None:
    lab = grown.lab
    first, second, third = (node.instance_id for node in grown.nodes)
    for node in (first, second):
        lab.announce(node, event(time.time() + NOTICE))
    waits = {"node-drained", "node-to-drain"}
    found = until(lab, third, lambda now: waits <= codes(now))
    assert [one["code"] for one in found["findings"]].count("node-drained") == 1
    for node in (first, second):
        lab.announce(node, NOTHING)
    until(lab, third, lambda now: not now["findings"])
