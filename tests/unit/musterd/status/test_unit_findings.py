"""Kills and notices, from the nodes' attributes to status, history and alerts."""

from dataclasses import replace
from xml.etree.ElementTree import fromstring

import pytest

from muster.history.incidents import Event, incidents
from muster_common.messages import units as messages
from muster_common.pacemaker import cluster_state
from musterd.events.cluster_events import derive_events
from musterd.status import problems
from musterd.status.subjects import units
from samples import NAMES, founder

AT = 1_797_499_340
KILL = f"unresponsive,db.service,{AT}.250"


def seen(node=NAMES[0], **attributes):
    shown = "".join(f'<attribute name="muster-{k}" value="{v}"/>' for k, v in attributes.items())
    nodes = f'<node_attributes><node name="{node}">{shown}</node></node_attributes>'
    cluster = cluster_state.read(fromstring(f"<r><summary/><nodes/>{nodes}</r>"))
    return replace(founder(), cluster=cluster)


def test_kill_is_in_status_until_it_is_acknowledged():
    [finding] = problems.unseen(seen(kills=f"{KILL} junk a,b,1e99", acknowledged=AT - 1))
    assert finding.code == messages.KILLED_UNRESPONSIVE.code
    assert problems.unseen(seen(kills=KILL, acknowledged=AT + 1)) == ()


@pytest.mark.parametrize(
    ("node", "age", "notifies"), [(NAMES[0], 1, True), (NAMES[1], 1, False), (NAMES[0], 900, False)]
)
def test_kill_is_once_in_every_history_and_notifies_once(node, age, notifies):
    after = seen(node, kills=KILL)
    [event] = derive_events(seen(), after, AT + age)
    [incident] = incidents([Event(AT + later, event.kind, event.fields) for later in (1, 900)])
    assert (incident.node, "relayed" not in event.fields) == (node, notifies)
    assert list(derive_events(after, after, AT + age)) == []


@pytest.mark.parametrize(
    ("attributes", "message", "severity"),
    [
        ({"units": "guarded,a,a", "watchdog": "x"}, messages.UNIT_ENABLED, "warning"),
        ({"units": "unguarded,a,a"}, messages.ENABLED_UNGUARDED, "warning"),
        ({"units": "unguarded,a,a", "watchdog": "x"}, messages.ENABLED_UNGUARDED, "error"),
        ({"units": "stop,a,inf/100"}, messages.STOP_TIMEOUT_SHORT, "warning"),
        ({"units": "start,a,900/100"}, messages.START_TIMEOUT_SHORT, "warning"),
        ({"units": "restarting,a,"}, messages.UNIT_RESTARTING, "error"),
    ],
)
def test_notice_becomes_a_finding(attributes, message, severity):
    [problem] = units.findings(seen(**attributes).cluster)
    assert (problem.code, problem.severity) == (message.code, severity)
