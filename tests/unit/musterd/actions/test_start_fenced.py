"""The start of a fenced node must not undo a stop on which a forced quorum relies."""

from dataclasses import replace
from datetime import UTC, datetime
from types import SimpleNamespace
from unittest.mock import AsyncMock
from xml.etree.ElementTree import XML

import pytest

from muster_common import patience
from muster_common.model.cloud import InstanceState
from muster_common.model.repair import RepairResult
from muster_common.pacemaker import cluster_state
from musterd.actions.fencing import START
from musterd.engine.durable_record import record_of
from musterd.events.peers import ClusterSeen
from musterd.state import fences, late_stops
from samples import IDS, MEMBERS, NAMES, cluster, decision, founder, instances

AT = 1_000_000.0
FENCED = replace(cluster(*NAMES[:2]), dc=NAMES[0], fenced={NAMES[2]: AT})
CONFIRMED = replace(FENCED, fenced={}, fenced_off={NAMES[2]: AT + 10})
INQUORATE = replace(FENCED, quorate=False)


class Survivor:
    """The DC after the third member's fence. It runs the action whenever that is due."""

    def __init__(self, view=FENCED, members=MEMBERS[:3], *, remotes=(), tie_breaker=False):
        state = founder()
        spec = state.settings.spec
        spec = replace(spec, quorum=replace(spec.quorum, auto_tie_breaker=tie_breaker))
        self.state = replace(
            state,
            settings=replace(state.settings, spec=spec),
            membership=replace(decision().membership, members=members),
            remotes=remotes,
            formed=True,
            repair_asked=("former",),
        )
        self.instance = replace(instances()[2], state=InstanceState.STOPPED, started=AT - 500)
        self.during_read = lambda: None
        self.start = AsyncMock(side_effect=self._boot)
        self.see(view)

    def see(self, view):
        self.state = ClusterSeen(view, frozenset()).reduce(self.state, self.state.now)

    def wait(self, seconds):
        self.state = self.state.at(self.state.now + seconds)

    def stop(self, state=InstanceState.STOPPED, **changes):
        self.instance = replace(self.instance, state=state, **changes)

    def _boot(self, _):
        launched = AT + self.start.call_count
        self.instance = replace(self.instance, state=InstanceState.RUNNING, started=launched)

    async def described(self, _):
        self.during_read()
        return (self.instance,)

    async def count_starts(self):
        """Poll a few times, and return the number of starts since the fence."""
        clock = SimpleNamespace(monotonic=lambda: self.state.now)
        ports = SimpleNamespace(clock=clock, provision=lambda _: self)
        tools = SimpleNamespace(cloud=lambda _: self, ports=ports, latest=lambda _: self.state)
        for _ in range(3):
            self.wait(fences.SETTLED)
            for member, _delay in tuple(START.when_due(self.state)):
                event = await START.run(tools, self.state, member, print)
                self.state = event.reduce(self.state, self.state.now)
        return self.start.call_count


@pytest.fixture
async def survivor():
    """A survivor that has started the fenced node once."""
    survivor = Survivor()
    assert await survivor.count_starts() == 1
    return survivor


async def test_confirmation_cancels_the_start():
    survivor = Survivor()
    survivor.see(CONFIRMED)
    assert await survivor.count_starts() == 0


async def test_confirmation_during_the_read_cancels_the_start():
    survivor = Survivor()
    survivor.during_read = lambda: survivor.see(CONFIRMED)
    assert await survivor.count_starts() == 0


@pytest.mark.parametrize(("tie_breaker", "starts"), [(False, 1), (True, 0)])
async def test_confirmed_peer_is_started_only_if_it_cannot_run_alone(tie_breaker, starts):
    survivor = Survivor(members=(MEMBERS[0], MEMBERS[2]), tie_breaker=tie_breaker)
    survivor.see(CONFIRMED)
    assert await survivor.count_starts() == starts


@pytest.mark.parametrize(("view", "starts"), [(FENCED, 1), (CONFIRMED, 0)])
async def test_confirmation_cancels_the_start_of_a_pairs_remote_node(view, starts):
    survivor = Survivor(members=MEMBERS[:2], remotes=(MEMBERS[2],))
    survivor.see(view)
    assert await survivor.count_starts() == starts


@pytest.mark.parametrize(("view", "starts"), [(FENCED, 2), (CONFIRMED, 1)])
async def test_confirmation_cancels_the_second_start_in_a_pair(view, starts):
    survivor = Survivor(members=(MEMBERS[0], MEMBERS[2]))
    assert await survivor.count_starts() == 1
    survivor.stop(state=InstanceState.STOPPING)
    assert await survivor.count_starts() == 1
    survivor.see(view)
    survivor.stop()
    assert await survivor.count_starts() == starts


async def test_late_stop_leads_to_a_second_start(survivor):
    survivor.stop()
    assert await survivor.count_starts() == 2


async def test_start_without_quorum_is_not_repeated():
    survivor = Survivor(INQUORATE)
    assert await survivor.count_starts() == 1
    survivor.stop()
    assert await survivor.count_starts() == 1


@pytest.mark.parametrize(
    "view",
    [INQUORATE, CONFIRMED, replace(cluster(*NAMES[:3]), fenced=FENCED.fenced)],
    ids=["without quorum", "confirmed", "rejoined"],
)
async def test_view_ends_the_watch(survivor, view):
    survivor.see(view)
    survivor.stop()
    assert await survivor.count_starts() == 1


async def test_read_that_returns_after_the_watch_starts_nothing(survivor):
    survivor.during_read = lambda: survivor.wait(late_stops.WATCH)
    survivor.stop()
    assert await survivor.count_starts() == 1


async def test_hibernated_node_is_not_started_again(survivor):
    survivor.stop(hibernated=True)
    assert await survivor.count_starts() == 1


async def test_node_that_a_spare_replaces_is_not_started_again(survivor):
    retiring = RepairResult(spared=(IDS[2],), retiring=(IDS[2],))
    survivor.state = replace(survivor.state, repair=retiring)
    survivor.stop()
    assert await survivor.count_starts() == 1


async def test_restart_of_musterd_does_not_repeat_the_start(survivor):
    survivor.stop(state=InstanceState.STOPPING)
    assert await survivor.count_starts() == 1
    assert list(fences.to_start(survivor.state)) == [IDS[2]]
    assert record_of(survivor.state).started == (IDS[2],)


def after_rejoin(status="failed", action="reboot", client="pacemaker-controld"):
    """Return the DC after the third member has rejoined, and the view once that has shut down."""
    history = cluster_state.read(
        XML(f"""<r><summary/><nodes/><fence_history><fence_event target="{NAMES[2]}"
        status="{status}" action="{action}" client="{client}.7"
        completed="{datetime.fromtimestamp(AT, UTC):%Y-%m-%d %H:%M:%SZ}"/></fence_history></r>""")
    )
    shown = {"dc": NAMES[0], "fenced": history.fenced, "failed_reboots": history.failed_reboots}
    return Survivor(replace(cluster(*NAMES[:3]), **shown)), replace(cluster(*NAMES[:2]), **shown)


@pytest.mark.parametrize("status", ["failed", "success"])
async def test_node_returns_after_a_stop_that_shuts_it_down_long_after_its_rejoin(status):
    survivor, shut_down = after_rejoin(status)
    survivor.stop(state=InstanceState.STOPPING)
    for _ in range(10):
        survivor.wait(60)
        assert await survivor.count_starts() == 0
    assert list(START.when_due(survivor.state)) == [(IDS[2], patience.OVERDUE_READ.seconds)]
    survivor.see(shut_down)
    survivor.stop()
    if status == "failed":  # root sees no fence of this boot
        survivor.state = replace(survivor.state, repair=RepairResult(spared=(IDS[2],)))
    assert await survivor.count_starts() == 1


async def test_owners_stop_stands_if_the_failed_fence_has_left_none_pending():
    survivor, shut_down = after_rejoin()
    survivor.stop(state=InstanceState.RUNNING)
    survivor.wait(fences.ANSWERS_LAG)
    assert await survivor.count_starts() == 0
    survivor.see(shut_down)
    survivor.stop()
    assert await survivor.count_starts() == 0


@pytest.mark.parametrize("fence", [{"action": "off"}, {"client": "stonith_admin"}])
async def test_no_other_failed_fence_leads_to_a_start(fence):
    survivor, shut_down = after_rejoin(**fence)
    survivor.see(shut_down)
    assert await survivor.count_starts() == 0


async def test_node_that_has_not_rejoined_since_its_failed_fence_is_not_started():
    _, absent = after_rejoin()
    assert await Survivor(absent).count_starts() == 0
