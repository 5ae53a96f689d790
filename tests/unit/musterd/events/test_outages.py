"""Outages count from the last sign of life to the service's start, however late they are seen."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest
from tests.unit.musterd.events.test_cluster_events import VIP, with_address

from muster_common.messages.cluster.health import STACK_RESTARTED
from muster_common.messages.cluster.retries import RESOURCE_RETRIED
from muster_common.model.cluster import ClusterState, PastFence, Start
from muster_common.model.placement import ClusterNode, ClusterResource, NodeCondition, ResourceState
from muster_common.model.reports.supervision import Departure, Fault, Remedy, Repair, Supervision
from musterd.events.cluster_events import derive_events
from musterd.events.peers import ClusterSeen
from samples import NAMES, NOW

A, B, C = NAMES[:3]
WALL = 1_800_000_000.0  # at NOW, which is when A crashes
LEFT = Supervision(departures={A: Departure(NOW + 6.6, NOW)})
FENCE = PastFence(A, f"{datetime.fromtimestamp(WALL + 9, UTC):%Y-%m-%d %H:%M:%S}Z")
WEB = ClusterResource("web", "systemd:web", "g", ResourceState.STARTED, A)
BEFORE = ClusterState(B, True, (A, B, C), (), (VIP, WEB), ())
AWAY = replace(BEFORE, online=(B, C), offline=(A,))
UNCLEAN = replace(AWAY, nodes=(ClusterNode(A, NodeCondition.UNCLEAN),))


def moved(web_state=ResourceState.STARTED, web_start=None):
    starts = {VIP.id: Start(WALL + 9, 0.5), WEB.id: web_start or Start(WALL + 12, 2.1)}
    resources = (replace(VIP, node=B), replace(WEB, node=B, state=web_state))
    return replace(AWAY, resources=resources, fences=(FENCE,), starts=starts)


def told(kind, *steps):
    state, found = with_address(), []
    for seconds, seen, report in ((-60, BEFORE, None), *steps):
        after = ClusterSeen(seen, frozenset(), report).reduce(state, NOW + seconds)
        found += [
            one.fields for one in derive_events(state, after, WALL + seconds) if one.kind == kind
        ]
        state = after
    return found


def test_the_outage_ends_with_the_last_resource_of_the_group():
    starting = moved(ResourceState.PENDING)
    steps = ((8.5, UNCLEAN, LEFT), (11, starting, LEFT), (15, moved(), LEFT), (40, moved(), None))
    assert told("outage", *steps) == [
        {"address": "10.0.0.100", "from": A, "to": B, "seconds": "10.5"}
    ]
    assert told("outage", *steps[:2]) == []


def test_a_pacemaker_that_does_not_poll_systemd_records_the_begin_of_a_start():
    [found] = told("outage", (8.5, UNCLEAN, LEFT), (18, moved(web_start=Start(WALL + 10, 5)), LEFT))
    assert found["seconds"] == "15.5"


def test_a_view_that_skips_the_loss_gives_the_same_outage():
    assert told("outage", (15, moved(), LEFT))[0]["seconds"] == "10.5"


def test_without_the_supervisor_the_timeouts_of_the_spec_give_the_begin():
    [found] = told("outage", (7, UNCLEAN, None), (15, moved(), None))
    assert float(found["seconds"]) == pytest.approx(10.1)


def test_a_clean_stop_is_no_crash():
    assert told("outage", (1, AWAY, LEFT), (5, replace(moved(), fences=()), LEFT)) == []


def test_the_first_views_of_a_pacemaker_that_starts_are_no_crash():
    starting = replace(UNCLEAN, dc="", quorate=False)
    steps = ((900, None, None), (901, starting, None), (902, BEFORE, None))
    steps += ((903, replace(BEFORE, fences=(FENCE,)), None),)
    assert told("outage", *steps) == told("fenced", *steps) == []


def test_a_node_that_had_no_view_during_the_crash_knows_the_outage():
    assert told("outage", (-5, None, None), (15, moved(), LEFT))[0]["seconds"] == "10.5"


def test_a_fence_takes_from_the_loss_in_corosync_to_pacemakers_record():
    [found] = told("fenced", (9.5, UNCLEAN, LEFT), (10, moved(), LEFT))
    assert found["seconds"] == "2.9"


@pytest.mark.parametrize(
    ("fault", "remedy", "message"),
    [
        (Fault.PACEMAKER_HUNG, Remedy.KILL, STACK_RESTARTED),
        (Fault.RESOURCE_FAILED, Remedy.RETRY, RESOURCE_RETRIED),
    ],
)
def test_a_repair_of_the_supervisor_has_the_code_of_its_remedy(fault, remedy, message):
    report = Supervision(repairs=(Repair(WALL, fault, remedy, ("part",)),))
    before = ClusterSeen(BEFORE, frozenset()).reduce(with_address(), NOW)
    after = ClusterSeen(BEFORE, frozenset(), report).reduce(before, NOW + 1)
    assert [each.problem.code for each in derive_events(before, after, WALL)] == [message.code]


def test_a_repair_of_the_supervisor_is_one_event():
    report = Supervision(repairs=(Repair(WALL, Fault.COROSYNC_HUNG, Remedy.KILL, ("corosync",)),))
    [found] = told("repair", (1, None, report), (2, BEFORE, report))
    assert found["what"].startswith("Corosync on ")
    assert float(found["when"]) == WALL
