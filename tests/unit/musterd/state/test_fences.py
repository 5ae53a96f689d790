"""Fenced members: which node must start them again, and when none may."""

from dataclasses import replace
from datetime import UTC, datetime
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from muster_common.messages.cluster.repairs import MEMBER_HIBERNATED, RESTART_PAUSED
from muster_common.messages.phases import MEMBER_BOOTS, MEMBER_OFFLINE
from muster_common.model.cloud import Instance, InstanceState
from muster_common.model.cluster import ClusterState, PastFence
from muster_common.model.placement import (
    REMOTE_AGENT,
    ClusterNode,
    ClusterResource,
    NodeCondition,
    ResourceState,
)
from muster_common.model.repair import RepairResult
from muster_spec.spec.sections.fencing import Fallback, Fencing
from musterd.actions.fencing import START
from musterd.actions.observe import SURVEY
from musterd.engine.durable_record import record_of
from musterd.events.peers import ClusterSeen
from musterd.events.work import FencedSeen, survey_begun
from musterd.state import fences, late_stops, repairs, restart_pause
from musterd.state.node_state import Fence, NodeState
from musterd.status.problems import absence
from samples import (
    IDS,
    MEMBERS,
    NAMES,
    cluster,
    decision,
    founder,
    instances,
    terminated,
    wanting,
)

AT = 1_000_000.0
FENCED = IDS[2]
SHARED_IP = ClusterResource("shared-ip", "ocf:muster:awsaddress", "", ResourceState.STOPPED, "")


def seen(state: NodeState, shown: ClusterState) -> NodeState:
    return ClusterSeen(shown, frozenset()).reduce(state, state.now)


def third_unclean(*online: str) -> ClusterState:
    nodes = (ClusterNode(NAMES[2], NodeCondition.UNCLEAN),)
    return replace(cluster(*online), nodes=nodes, being_fenced=frozenset({NAMES[2]}))


def after_fence(dc: str = NAMES[0]) -> ClusterState:
    """What Pacemaker shows once it has fenced the third member."""
    return replace(cluster(*NAMES[:2]), dc=dc, fenced={NAMES[2]: AT})


@pytest.fixture
def member() -> NodeState:
    """The first member of a formed cluster."""
    return replace(founder(), membership=decision().membership, formed=True)


def to_start(state: NodeState, later: float = fences.SETTLED) -> list[str]:
    return list(fences.to_start(state.at(state.now + later)))


class TestRecovery:
    STOPPED = replace(cluster(*NAMES[:2]), resources=(SHARED_IP,))
    LOST = replace(STOPPED, nodes=(ClusterNode(NAMES[2], NodeCondition.UNCLEAN),))

    def test_failover_lasts_from_the_end_of_a_fence_until_everything_runs(
        self, member: NodeState
    ) -> None:
        assert not fences.recovering(seen(member, self.STOPPED))
        state = seen(seen(member, self.LOST), self.STOPPED)
        assert fences.recovering(state)
        started = replace(SHARED_IP, state=ResourceState.STARTED)
        assert not fences.recovering(seen(state, replace(self.STOPPED, resources=(started,))))

    def test_ends_although_a_resource_stays_stopped(self, member: NodeState) -> None:
        state = seen(seen(member, self.LOST), self.STOPPED)
        assert not fences.recovering(state.at(state.now + fences.RECOVERED))

    def test_does_not_begin_without_quorum(self, member: NodeState) -> None:
        state = seen(seen(member, self.LOST), replace(self.STOPPED, quorate=False))
        assert not fences.recovering(state)

    def test_routine_checks_wait_briefly_for_a_move(self, member: NodeState) -> None:
        moving = replace(cluster(*NAMES), resources=(SHARED_IP,))
        state = seen(seen(replace(member, repair_asked=("former",)), cluster(*NAMES)), moving)
        assert repairs.interval(state) is None
        later = seen(state.at(state.now + fences.MOVING), replace(moving, dc=NAMES[1]))
        for after in (later, seen(state, cluster(*NAMES))):
            assert repairs.interval(after) == repairs.CHANGED
        assert not fences.is_moving(seen(state, replace(moving, quorate=False)))

    def test_survey_for_a_standby_follows_the_move_that_it_causes(self, member: NodeState) -> None:
        def view(address: ResourceState, node: str) -> ClusterState:
            nodes = (ClusterNode(NAMES[0], NodeCondition.ONLINE, standby=True),)
            resources = (replace(SHARED_IP, state=address, node=node),)
            return replace(cluster(*NAMES[:3]), nodes=nodes, resources=resources)

        def is_due(state: NodeState, later: float) -> bool:
            return ("", 0.0) in SURVEY.when_due(state.at(state.now + later))

        state = replace(seen(member, cluster(*NAMES[:3])), facts_stale=False)
        state = seen(state, view(ResourceState.STARTED, NAMES[0]))
        assert [is_due(state, later) for later in (0, 5)] == [False, True]
        state = seen(state, view(ResourceState.PENDING, NAMES[1]))
        assert [is_due(state, later) for later in (5, fences.MOVING)] == [False, True]
        state = seen(state, view(ResourceState.STARTED, NAMES[1]))
        assert is_due(state, 5)
        assert not is_due(survey_begun(state), 5)
        assert is_due(seen(survey_begun(state), cluster(*NAMES[:3])), 0)  # the standby has ended


class TestStartOfFencedNode:
    def test_the_dc_once_no_second_fence_follows(self, member: NodeState) -> None:
        state = seen(member, after_fence())
        assert to_start(state, 0.0) == []
        assert to_start(state) == [FENCED]
        again = replace(after_fence(), being_fenced=frozenset({NAMES[2]}))
        assert to_start(seen(state, again), 30.0) == []

    def test_fenced_node_is_not_started_before_everything_runs_again(
        self, member: NodeState
    ) -> None:
        """A node that joins makes Pacemaker's DC cancel the recovery and plan it again."""
        recovers = replace(after_fence(), resources=(SHARED_IP,))
        state = seen(member, recovers)
        assert to_start(state) == []
        assert to_start(state, fences.RECOVERED) == [FENCED]  # something may stay stopped
        recovered = replace(
            after_fence(), resources=(replace(SHARED_IP, state=ResourceState.STARTED),)
        )
        assert to_start(seen(state, recovered)) == [FENCED]

    @pytest.mark.parametrize(
        "stopped",
        [
            replace(SHARED_IP, disabled="shared-ip"),
            replace(SHARED_IP, unmanaged="shared-ip"),
            replace(SHARED_IP, clone="webs"),
            replace(SHARED_IP, agent=REMOTE_AGENT),
        ],
    )
    def test_fenced_node_is_started_at_once_if_nothing_must_move(
        self, member: NodeState, stopped: ClusterResource
    ) -> None:
        """A clone's instance belongs to the fenced node, as a remote node's connection does."""
        assert to_start(seen(member, replace(after_fence(), resources=(stopped,)))) == [FENCED]

    def test_another_member_starts_it_when_the_dc_is_late(self, member: NodeState) -> None:
        state = seen(member, after_fence(dc=NAMES[1]))
        assert to_start(state) == []
        assert to_start(state, fences.DC_LATE) == [FENCED]

    def test_without_quorum_when_no_other_node_has_it(self, member: NodeState) -> None:
        alone = replace(cluster(NAMES[0]), dc="", quorate=False)
        state = seen(seen(member, after_fence(dc=NAMES[1])), alone)
        assert to_start(state, fences.DC_LATE) == [FENCED]

    def test_node_whose_fence_cannot_complete(self, member: NodeState) -> None:
        """The node that fenced it was lost before it could say so."""
        alone = replace(third_unclean(NAMES[0]), quorate=False)
        state = seen(member, replace(alone, abandoned={NAMES[2]: AT}))
        later = seen(state.at(state.now + 30), replace(alone, abandoned={NAMES[2]: AT + 30}))
        assert to_start(later, 0.0) == []
        assert to_start(later, fences.DC_LATE - 30) == [FENCED]

    def test_abandoned_fence_replaces_one_whose_restart_was_not_seen_yet(self, member):
        state = seen(member, after_fence(dc=NAMES[1]))
        alone = replace(third_unclean(NAMES[0]), quorate=False, abandoned={NAMES[2]: AT + 50})
        assert seen(state, alone).fences[FENCED].at == AT + 50

    @pytest.mark.parametrize("quorate", [True, False])
    def test_node_that_the_next_dc_takes_for_cleanly_stopped(self, member, quorate):
        lost = third_unclean(*NAMES[:2])
        forgotten = replace(lost, nodes=(), quorate=quorate, abandoned={NAMES[2]: AT})
        state = seen(seen(member, lost), forgotten)
        assert to_start(state) == []
        assert to_start(state, fences.DC_LATE) == [FENCED]


class TestNoStart:
    def test_node_stays_off_between_two_attempts_to_fence_it(self, member):
        """The failover would wait for a boot and another stop."""
        alone = replace(third_unclean(NAMES[0]), quorate=False, abandoned={NAMES[2]: AT})
        pending = replace(third_unclean(*NAMES[:2]), dc=NAMES[0])
        state = seen(seen(member, alone), pending)
        state = seen(state.at(state.now + 90), replace(pending, being_fenced=frozenset()))
        assert to_start(state) == []
        assert to_start(state, fences.DC_LATE) == [FENCED], "Pacemaker has given up"

    def test_node_stopped_manually_while_an_old_fence_stays_pending(self, member):
        stopped = replace(cluster(*NAMES[:2]), abandoned={NAMES[2]: AT})
        assert to_start(seen(seen(member, cluster(*NAMES[:3])), stopped), fences.DC_LATE) == []

    def test_node_stopped_manually_after_its_abandoned_fence(self, member: NodeState) -> None:
        alone = replace(third_unclean(NAMES[0]), quorate=False, abandoned={NAMES[2]: AT})
        state = seen(member, alone)
        state = FencedSeen(FENCED, state.fences[FENCED], started=True).reduce(state, state.now)
        state = seen(state, replace(alone, abandoned={NAMES[2]: AT + 300}))
        assert to_start(state, fences.DC_LATE) == []

    def test_terminated_node_is_not_started(self, member: NodeState) -> None:
        assert to_start(terminated(seen(member, after_fence()), FENCED)) == []

    def test_leaving_node_is_not_started(self, member: NodeState) -> None:
        assert to_start(seen(member, replace(after_fence(), leaving=(NAMES[2],)))) == []

    def test_removed_node_is_not_started(self, member: NodeState) -> None:
        left = replace(decision().membership, members=MEMBERS[:2])
        state = replace(seen(member, after_fence()), membership=left)
        assert seen(state, after_fence()).fences == {}

    def test_node_rebooted_by_another_agent_is_not_started(self, member: NodeState) -> None:
        other = wanting(member, fencing=Fencing("fence_ipmilan"))
        assert to_start(seen(other, after_fence())) == []

    def test_running_node_is_not_started(self, member: NodeState) -> None:
        state = seen(member, after_fence())
        state = FencedSeen(FENCED, state.fences[FENCED], started=True).reduce(state, state.now)
        assert to_start(state) == []
        assert to_start(seen(state, after_fence())) == []  # the history goes on showing the fence
        assert to_start(seen(state, replace(after_fence(), fenced={NAMES[2]: AT + 1}))) == [FENCED]


@pytest.mark.parametrize(
    ("now", "said"),
    [(InstanceState.PENDING, "member-boots"), (InstanceState.STOPPED, "member-stopped")],
)
def test_a_started_member_is_as_ec2_describes_it_after_the_start(
    member: NodeState, now: InstanceState, said: str
) -> None:
    state = seen(member, after_fence())
    stopped = tuple(replace(one, state=InstanceState.STOPPED) for one in instances())
    state = replace(state, candidates=replace(state.candidates, instances=stopped))
    found = instance(now, AT + 1)
    seen_since = FencedSeen(FENCED, state.fences[FENCED], started=True, found=found)
    assert absence(seen_since.reduce(state, state.now), MEMBERS[2]).code == said


def test_no_cluster_is_healthy_until_its_fenced_member_is_back(member: NodeState) -> None:
    """Scripts and `muster image roll` take the next node away as soon as no error is listed."""
    off = seen(member, after_fence())
    boots = FencedSeen(FENCED, off.fences[FENCED], started=True).reduce(off, off.now)
    found = [absence(state, MEMBERS[2]) for state in (off, boots)]
    assert [(one.code, one.severity) for one in found] == [
        ("member-fenced", "error"),
        ("member-boots", "error"),
    ]


def test_an_answer_about_an_earlier_fence_does_not_count(member: NodeState) -> None:
    before = seen(member, after_fence())
    again = seen(before, replace(after_fence(), fenced={NAMES[2]: AT + 90}))
    state = FencedSeen(FENCED, before.fences[FENCED], started=True).reduce(again, again.now)
    assert to_start(state) == [FENCED]


def instance(state: InstanceState, started: float) -> Instance:
    return replace(instances()[2], state=state, started=started)


@pytest.mark.parametrize(
    ("found", "after", "started"),
    [
        (instance(InstanceState.STOPPED, AT - 500), 0.0, False),
        (instance(InstanceState.STOPPED, AT - 500), 500.0, False),
        (instance(InstanceState.PENDING, AT + 1), 0.0, True),
        (instance(InstanceState.STOPPED, AT + 1), 0.0, True),  # somebody has stopped it since
        (instance(InstanceState.RUNNING, AT - 500), 0.0, False),  # an old answer
        (instance(InstanceState.RUNNING, AT - 5), 60.0, True),  # the agent has started it itself
        (None, 0.0, True),
    ],
)
def test_start_is_confirmed_by_ec2(found: Instance | None, after: float, started: bool) -> None:
    assert fences.was_started(Fence(AT, 10.0), found, 10.0 + after) == started


@pytest.mark.parametrize(
    ("fallback", "online", "is_watched"),
    [(Fallback.WATCHDOG, 2, True), (Fallback.WATCHDOG, 3, False), (Fallback.NONE, 2, False)],
)
def test_running_instance_is_watched_while_an_assumed_fence_may_still_stop_it(
    fallback: Fallback, online: int, is_watched: bool
) -> None:
    state = wanting(founder(), fencing=Fencing(fallback=fallback))
    state = replace(state, membership=decision().membership, cluster=cluster(*NAMES[:online]))
    may_stop, running = fences.may_stop_late(state, FENCED), instance(InstanceState.RUNNING, AT - 5)
    assert fences.was_started(Fence(AT, 10.0), running, 9000.0, may_stop=may_stop) != is_watched


def test_member_that_has_returned_from_its_fence_is_no_longer_booting(member: NodeState) -> None:
    state = replace(member, fences={FENCED: Fence(AT, member.now, started=True)})
    state = seen(state, after_fence())
    assert absence(state, MEMBERS[2]).code == MEMBER_BOOTS.code
    state = seen(seen(state, cluster(*NAMES[:3])), after_fence())
    assert absence(state, MEMBERS[2]).code == MEMBER_OFFLINE.code


def fenced_at(*ages: float, by: str = "pacemaker-controld") -> ClusterState:
    """What Pacemaker shows after fences of the third member, these many seconds before `AT`."""
    times = (datetime.fromtimestamp(AT - age, UTC).isoformat(" ") for age in ages)
    return replace(after_fence(), fences=tuple(PastFence(NAMES[2], at, by) for at in times))


class TestRestartPause:
    @pytest.mark.parametrize(
        ("count", "pause"), [(1, 0), (3, 0), (4, 30), (5, 60), (6, 120), (10, 1800), (500, 1800)]
    )
    def test_doubles_with_each_fence(self, member: NodeState, count: int, pause: int) -> None:
        state = seen(member, fenced_at(*range(0, count * 100, 100)))
        assert to_start(state, fences.SETTLED + pause - 1) == []
        assert to_start(state, fences.SETTLED + pause) == [FENCED]
        assert (absence(state, MEMBERS[2]).code == RESTART_PAUSED.code) == bool(pause)

    def test_does_not_count_as_a_stable_run(self) -> None:
        ages = [0.0, *range(2000, 3000, 100)]
        assert restart_pause.seconds(fenced_at(*ages), NAMES[2]) == restart_pause.LONGEST

    @pytest.mark.parametrize(
        "shown",
        [
            pytest.param(fenced_at(0, 1100, 1200, 1300, 1400), id="after a stable run"),
            pytest.param(fenced_at(0, 2, 100, 102, 200), id="for double fences"),
            pytest.param(fenced_at(0, 100, 200, 300, by="stonith_admin"), id="on request"),
            pytest.param(replace(fenced_at(0, 100, 200, 300), quorate=False), id="without quorum"),
        ],
    )
    def test_is_not_made(self, member: NodeState, shown: ClusterState) -> None:
        assert to_start(seen(member, shown)) == [FENCED]


@pytest.mark.parametrize(("off_at", "expected"), [(AT - 1, [FENCED]), (AT + 1, [])])
def test_later_fence_with_off_cancels_the_start(member, off_at, expected):
    state = seen(member, after_fence())
    off = replace(after_fence(), fenced={}, fenced_off={NAMES[2]: off_at})
    assert to_start(seen(state, off)) == expected


@pytest.mark.parametrize(
    ("earlier", "expected"), [({}, []), ({NAMES[2]: AT - 900}, []), ({NAMES[2]: AT - 1}, [FENCED])]
)
def test_confirmation_that_leaves_a_reboot_pending_causes_no_start(member, earlier, expected):
    lost = replace(third_unclean(*NAMES[:2]), fenced_off=earlier)
    confirmed = replace(lost, nodes=(), abandoned={NAMES[2]: AT}, fenced_off={NAMES[2]: AT - 1})
    state = seen(seen(seen(member, lost), confirmed), confirmed)
    assert to_start(state, fences.DC_LATE) == expected


@pytest.mark.parametrize(("tie_breaker", "expected"), [(False, [FENCED]), (True, [])])
def test_only_a_plain_pair_starts_a_confirmed_peer(member, tie_breaker, expected):
    spec = member.settings.spec
    quorum = replace(spec.quorum, auto_tie_breaker=tie_breaker)
    settings = replace(member.settings, spec=replace(spec, quorum=quorum))
    membership = replace(member.membership, members=(MEMBERS[0], MEMBERS[2]))
    state = seen(replace(member, settings=settings, membership=membership), after_fence())
    off = replace(after_fence(), fenced={}, fenced_off={NAMES[2]: AT + 1})
    assert to_start(seen(state, off)) == expected


def test_old_confirmation_in_the_first_view_cancels_no_start(member):
    alone = replace(third_unclean(NAMES[0]), quorate=False, abandoned={NAMES[2]: AT})
    state = seen(replace(member, cluster=None), replace(alone, fenced_off={NAMES[2]: AT - 900}))
    assert to_start(state, fences.DC_LATE) == [FENCED]


@pytest.mark.parametrize("has_earlier_view", [False, True])
def test_view_without_a_dc_causes_no_start_of_a_confirmed_node(member, has_earlier_view):
    starting = replace(third_unclean(NAMES[0]), quorate=False, dc="")
    history = replace(starting, abandoned={NAMES[2]: AT}, fenced_off={NAMES[2]: AT - 900})
    joined = replace(cluster(*NAMES[:2]), fenced_off=history.fenced_off)
    state = replace(member, cluster=starting if has_earlier_view else None)
    assert to_start(seen(seen(state, history), joined), fences.DC_LATE) == []


def test_plain_pair_starts_a_confirmed_peer_whose_reboot_stays_pending(member):
    pair = replace(member, membership=replace(member.membership, members=(MEMBERS[0], MEMBERS[2])))
    lost = third_unclean(NAMES[0])
    confirmed = replace(lost, nodes=(), abandoned={NAMES[2]: AT}, fenced_off={NAMES[2]: AT - 1})
    assert to_start(seen(seen(pair, lost), confirmed), fences.DC_LATE) == [FENCED]


class TestLateStop:
    STOPPED = instance(InstanceState.STOPPED, AT + 4)

    def started(self, member, shown=None):
        state = seen(member, shown or after_fence())
        return FencedSeen(FENCED, state.fences[FENCED], False, requested=True).reduce(
            state, state.now
        )

    def read(self, state, found):
        event = FencedSeen(FENCED, state.fences[FENCED], True, found)
        return event.reduce(state, state.now)

    def test_node_that_a_spare_replaces_is_not_started(self, member):
        state = self.read(self.started(member), self.STOPPED)
        resting = RepairResult(spared=(FENCED,))
        assert to_start(replace(state, repair=resting)) == [FENCED]
        assert to_start(replace(state, repair=replace(resting, retiring=(FENCED,)))) == []

    def test_leaving_node_is_not_started(self, member):
        state = self.read(self.started(member), self.STOPPED)
        assert to_start(seen(state, replace(after_fence(), leaving=(NAMES[2],)))) == []

    @pytest.mark.parametrize(
        "found",
        [replace(STOPPED, hibernated=True), replace(STOPPED, started=AT - 500)],
        ids=["hibernated", "stale"],
    )
    def test_read_that_shows_none(self, member, found):
        assert to_start(self.read(self.started(member), found)) == []

    def test_second_start_is_not_stored(self, member):
        state = self.read(self.started(member), self.STOPPED)
        assert to_start(state) == [FENCED]
        assert record_of(state).started == (FENCED,)

    def test_is_not_expected_after_a_pause(self, member):
        assert list(late_stops.to_watch(self.started(member))) == [FENCED]
        assert list(late_stops.to_watch(self.started(member, fenced_at(0, 100, 200, 300)))) == []


@pytest.mark.parametrize("hibernated", [False, True])
async def test_a_hibernated_instance_is_not_started(member: NodeState, hibernated: bool) -> None:
    found = replace(instances()[2], state=InstanceState.STOPPED, hibernated=hibernated)
    aws = SimpleNamespace(described=AsyncMock(return_value=(found,)), start=AsyncMock())
    clock = SimpleNamespace(monotonic=lambda: member.now)
    ports = SimpleNamespace(clock=clock, provision=lambda _: aws)
    state = seen(member, after_fence())
    state = state.at(state.now + fences.SETTLED)
    tools = SimpleNamespace(cloud=lambda _: aws, ports=ports, latest=lambda state: state)
    event = await START.run(tools, state, FENCED, print)
    assert aws.start.called != hibernated
    shown = absence(event.reduce(state, state.now), MEMBERS[2])
    assert (shown.code == MEMBER_HIBERNATED.code) == hibernated
