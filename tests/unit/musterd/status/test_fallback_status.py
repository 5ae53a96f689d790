"""Status, events, alerts and history name an assumed fence; status names unarmed members."""

from dataclasses import replace
from xml.etree.ElementTree import fromstring

import pytest

from muster.history.incidents import Event, Fence, incidents
from muster_common.messages import phases
from muster_common.messages.cloud import fallback as messages
from muster_common.model.cloud import InstanceState
from muster_common.model.cluster import PastFence
from muster_common.pacemaker import cluster_state
from muster_monitor import notices
from muster_spec.spec.sections.fencing import Fallback, Fencing
from musterd.events.cluster_events import derive_events
from musterd.events.peers import ClusterSeen
from musterd.status.problems import absence, findings
from musterd.status.public_status import status_of
from musterd.status.subjects import fallback
from samples import MEMBERS, NAMES, cluster, decision, founder, instances, wanting

AT, COMPLETED = 1_797_499_340.0, "2026-12-17 09:22:20Z"
SHOWN = f"""<pacemaker-result><summary/><nodes/><node_attributes><node name="a">
<attribute name="muster-watchdog" value="16:1,2,3"/>
<attribute name="muster-assumed-c" value="{{times}}"/></node></node_attributes><fence_history>
<fence_event action="reboot" target="c" status="success" completed="{COMPLETED}"/>
<fence_event action="reboot" target="b" status="success" completed="{COMPLETED}"/>
</fence_history></pacemaker-result>"""


def member(shown):
    state = replace(founder(), membership=decision().membership, formed=True)
    state = wanting(state, fencing=Fencing("fence_muster", fallback=Fallback.WATCHDOG))
    return ClusterSeen(shown, frozenset()).reduce(state, state.now)


def after_assumption(dc=NAMES[0]):
    fences = (PastFence(NAMES[2], COMPLETED, assumed=True),)
    shown = replace(cluster(*NAMES[:2]), dc=dc, fenced={NAMES[2]: AT}, fences=fences)
    return member(replace(shown, assumed=frozenset(NAMES[2:3])))


@pytest.mark.parametrize(("ago", "assumed"), [(1, {"c"}), (300, set())])
def test_only_the_fence_at_the_noted_time_is_assumed(ago, assumed):
    state = cluster_state.read(fromstring(SHOWN.format(times=f"x,{AT - ago:.0f}")))
    assert (state.assumed, state.armed) == (assumed, {"a"})


@pytest.mark.parametrize(
    ("in_ec2", "message"),
    [
        (InstanceState.RUNNING, messages.FENCE_ASSUMED),
        (InstanceState.STOPPING, messages.FENCE_ASSUMED),
        (InstanceState.STOPPED, phases.MEMBER_FENCED),
    ],
)
def test_member_is_off_only_when_ec2_says_so(in_ec2, message):
    state = after_assumption()
    listed = tuple(replace(each, state=in_ec2) for each in instances())
    state = replace(state, candidates=replace(state.candidates, instances=listed))
    assert absence(state, MEMBERS[2]).code == message.code


@pytest.mark.parametrize(("dc", "sends"), [(NAMES[0], True), (NAMES[1], False)])
def test_event_reaches_history_and_one_nodes_alerts(dc, sends):
    events = derive_events(member(cluster(*NAMES[:3])), after_assumption(dc), AT)
    [event] = [each for each in events if each.kind == "fenced"]
    assert [one.assumed for one in incidents([Event(AT, event.kind, event.fields)])] == [True]
    notice = notices.repair({"kind": event.kind, "fields": event.fields, "message": "fenced"})
    assert (notice is not None and notice.code == messages.NODE_ASSUMED.code) == sends


def test_history_of_a_node_that_missed_the_event_says_assumed():
    [one] = incidents([], [Fence("c", "reboot", succeeded=True, at=AT, assumed=True)])
    assert one.document()["assumed"]


@pytest.mark.parametrize(
    ("in_ec2", "message"),
    [
        (InstanceState.STOPPING, messages.MEMBER_CANNOT_COMMIT),
        (InstanceState.STOPPED, phases.MEMBER_FENCED),
    ],
)
def test_member_that_cannot_commit_is_not_called_off(in_ec2, message):
    text = SHOWN.replace("assumed-c", f"commits-fenced-{NAMES[2]}").replace('"c"', f'"{NAMES[2]}"')
    read = cluster_state.read(fromstring(text.format(times=f"{AT:.0f}")))
    shown = replace(cluster(*NAMES[:2]), fenced={NAMES[2]: AT}, fences=read.fences)
    state = member(replace(shown, commits_fenced=read.commits_fenced))
    events = derive_events(member(cluster(*NAMES[:3])), state, AT)
    told = incidents([Event(AT, x.kind, x.fields) for x in events if x.kind == "fenced"])
    assert {one.node: one.commits_only for one in told} == {NAMES[2]: True, "b": False}
    listed = tuple(replace(each, state=in_ec2) for each in instances())
    state = replace(state, candidates=replace(state.candidates, instances=listed))
    assert absence(state, MEMBERS[2]).code == message.code


def test_unarmed_members_are_listed_with_their_reason():
    shown = replace(cluster(*NAMES[:3]), armed=frozenset(NAMES[:1]), unarmed={NAMES[1]: "busy"})
    state = member(shown)
    first, second = fallback.findings(state, shown)
    assert (first.params, second.params["nodes"]) == ({"nodes": NAMES[1], "why": "busy"}, NAMES[2])
    assert [each.code for each in findings(state, AT)].count(messages.MEMBERS_UNARMED.code) == 2
    assert not list(fallback.findings(state, replace(shown, maintained=True)))
    status = status_of(state, AT)
    assert [node.armed for node in status.nodes[:3]] == [True, False, False]
    assert status.fencing.fallback == "watchdog"
