"""Status while resources start, and while they run on a node without Pacemaker."""

from dataclasses import replace

import pytest
from tests.unit.musterd.replay import OFFSET, VIP, A, B, C, Member, did, recorded, runs, view

from muster_api.constants import Work
from muster_common.messages import phases
from muster_common.messages.cluster.maintenance import LEFT_RUNNING, WORK_WOULD_FENCE
from muster_common.model.cluster import PastFence
from muster_common.model.placement import ClusterNode, NodeCondition, ResourceState
from musterd.interfaces.peer_protocol import hello_body, read_hello
from musterd.operations.maintenance import Request, checked
from musterd.status.hello import hello_of
from musterd.status.problems import findings
from musterd.status.subjects.addresses import addresses
from refused import refused
from samples import heard

WAITING = runs(VIP, "", group="front")
STARTING = view(0, WAITING, runs("db", A, "Starting"), did("db", A, "start", 0))
FORGOTTEN = view(60, WAITING, runs("db", ""), did("db", A, "stop", -500, 1))


def shown(member, message):
    return [each for each in findings(member.state, 0.0) if each.code == message.code]


def database(member):
    return next(
        (each.role, each.node) for each in member.state.cluster.resources if each.id == "db"
    )


@pytest.mark.parametrize("views", [[STARTING], [STARTING, FORGOTTEN, FORGOTTEN]])
def test_slow_start_names_its_node_and_advises_no_cleanup(views):
    member = Member().see(*views)
    problems = shown(member, phases.RESOURCE_NOT_RUNNING)
    assert (database(member), len(problems)) == (("Starting", A), 2)
    assert all(A in each.what and "cleanup" not in each.cure for each in problems)


def test_node_that_has_just_joined_hears_of_the_start():
    witness = Member().see(STARTING, FORGOTTEN)
    assert read_hello(hello_body(hello_of(witness.state))).starting
    assert database(Member().see(FORGOTTEN).hear(witness)) == ("Starting", A)
    assert database(Member().see((FORGOTTEN[0], None)).hear(witness).see(FORGOTTEN))[1] == A


@pytest.mark.parametrize(
    "end",
    [
        view(70, runs("db", ""), did("db", A, "stop", 65, 1)),
        view(70, runs("db", ""), online=(B, C), offline=(A,)),
        view(70, runs("db", B)),
    ],
    ids=["stopped again", "its node is lost", "started elsewhere"],
)
def test_forgotten_start_ends_although_a_peer_still_reports_it(end):
    witness = Member().see(STARTING, FORGOTTEN)
    member = Member().see(STARTING, FORGOTTEN, end).hear(witness)
    assert (member.state.cluster, member.state.unrecorded_starts) == (end[1], {})


def test_resource_that_waits_for_nothing_keeps_its_advice():
    failed = replace(runs("db", A), state=ResourceState.FAILED)
    member = Member().see(view(0, WAITING, failed, runs("other", B, "Starting")))
    advice = ["cleanup" in each.cure for each in shown(member, phases.RESOURCE_NOT_RUNNING)]
    assert advice == [True, True, False]


@pytest.mark.parametrize(("said", "now", "kernel"), [(-5, 20, ""), (5, 20, B), (-605, -600, B)])
def test_kernel_view_from_before_a_fence_does_not_count(said, now, kernel):
    fenced_at = 1_798_001_000
    fences = (PastFence(B, "2026-12-23 04:43:20Z"),)
    state = Member().see(view(now, runs(VIP, C), fences=fences)).state
    [address] = addresses(heard(state, 2, fenced_at - OFFSET + said, holds=("10.0.0.100",)))
    assert address.views["kernel"] == kernel


class TestPacemakerStoppedInMaintenance:
    def test_resources_are_left_running_and_not_missing(self):
        member = Member().see(*recorded("stopped-in-maintenance")[:2])
        [left] = shown(member, LEFT_RUNNING)
        assert all(name in left.what for name in (C, "db", VIP))
        assert shown(member, phases.RESOURCE_MISSING) == []

    def test_its_return_is_no_outage(self):
        (at, first), *later = recorded("stopped-in-maintenance")
        member = Member().see((at - 60, first), *later)
        assert (member.state.outages, shown(member, LEFT_RUNNING)) == ({}, [])
        checked(member.state, Request(Work.MAINTENANCE_OFF, ""))

    @pytest.mark.parametrize(
        ("of_cluster", "of_node", "target", "is_refused"),
        [
            (True, False, "", True),
            (False, True, C, True),
            (True, True, "", False),
            (True, True, C, False),
            (True, False, B, False),
        ],
    )
    def test_the_last_mode_does_not_end(self, of_cluster, of_node, target, is_refused):
        at, cluster = recorded("stopped-in-maintenance")[1]
        node = ClusterNode(C, NodeCondition.OFFLINE, maintenance=of_node)
        state = Member().see((at, replace(cluster, maintained=of_cluster, nodes=(node,)))).state
        request = Request(Work.MAINTENANCE_OFF, target)
        if is_refused:
            with refused(WORK_WOULD_FENCE):
                checked(state, request)
        else:
            assert checked(state, request).target == target
