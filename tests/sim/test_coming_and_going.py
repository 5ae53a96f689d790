"""Members join and leave while helpers, daemons and nodes are killed; a new conductor resumes."""

import asyncio
from collections.abc import Iterator

import pytest

from muster_api.transport import ACTIVATION
from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cluster.membership import MEMBERS_UNLISTED
from muster_common.messages.message import Problem
from muster_common.model.cloud import InstanceState
from muster_common.model.steps import Verb
from muster_sim.kills import CONDUCTOR, FOLLOWER, Cell, Executioner
from muster_sim.members import whole
from muster_sim.stage import Simulate
from muster_sim.world import SimRegion

SIZE = 3
NEWCOMER = SIZE + 1  # the number of the instance that is launched later
MOMENTS = ("before", "middle", "after")
VICTIMS = ("helper", "daemon", "node")


def _joins() -> Iterator[Cell]:
    for moment in MOMENTS:
        for victim in VICTIMS:
            yield Cell(Verb.ADMIT, moment, CONDUCTOR, victim)
            for verb in (Verb.OFFER, Verb.START, Verb.TRUST, Verb.PROBE_FENCING):
                yield Cell(verb, moment, FOLLOWER, victim)


@pytest.fixture
def size() -> int:
    return SIZE


@pytest.fixture
async def region(boot: Simulate, size: int) -> SimRegion:
    """A cluster that is whole."""
    region = boot(11, size)
    await whole(region)
    return region


def _uuids(region: SimRegion) -> set[str]:
    return {node.host.disk.uuid for node in region.nodes if not node.terminated}


@pytest.mark.parametrize("cell", tuple(_joins()), ids=str)
async def test_a_join_that_is_cut_off_is_completed(cell: Cell, region: SimRegion) -> None:
    newcomer = region.launch(2000.0)
    number = 0 if cell.verb is Verb.ADMIT else NEWCOMER
    executioner = Executioner(region, cell, number)
    newcomer.boot()
    await whole(region)
    assert executioner.struck is not None, f"nobody came to {cell.point}"
    assert len(_uuids(region)) == 1


@pytest.mark.parametrize("victim", VICTIMS)
@pytest.mark.parametrize("moment", MOMENTS)
async def test_a_replacement_that_is_cut_off_is_completed(
    moment: str, victim: str, region: SimRegion
) -> None:
    executioner = Executioner(region, Cell(Verb.EXPEL, moment, CONDUCTOR, victim))
    region.nodes[1].terminate()
    region.launch(2000.0).boot()
    await whole(region)
    assert executioner.struck is not None
    assert len(_uuids(region)) == 1


async def test_the_dc_itself_is_terminated_and_replaced(region: SimRegion) -> None:
    region.nodes[0].terminate()  # the first by name is the DC here
    region.launch(2000.0).boot()
    await whole(region)


async def test_every_founder_is_replaced_one_after_the_other(region: SimRegion) -> None:
    [before] = _uuids(region)
    for number in range(SIZE):
        region.nodes[number].terminate()
        region.launch(2000.0 + number).boot()
        await whole(region)
    assert _uuids(region) == {before}


async def test_several_join_at_once_and_two_are_replaced_at_once(region: SimRegion) -> None:
    for number in range(2):
        region.launch(2000.0 + number).boot()
    await whole(region)
    for node in region.nodes[1:3]:
        node.terminate()
    for number in range(2):
        region.launch(3000.0 + number).boot()
    await whole(region)
    assert len(_uuids(region)) == 1


@pytest.mark.parametrize("size", [2, 3])
async def test_a_member_with_a_new_disk_joins_again_and_founds_nothing(region: SimRegion) -> None:
    """Its root volume was replaced (EC2 does that to a stopped or running instance)."""
    [before] = _uuids(region)
    restored = region.nodes[1]
    restored.lose_disk()
    restored.boot()
    await whole(region)
    assert _uuids(region) == {before}


async def test_a_newcomer_names_the_conductor_that_has_lost_its_tag_and_joins_when_it_is_back(
    region: SimRegion,
) -> None:
    conductor = region.nodes[0]
    conductor.becomes(tagged=False)
    newcomer = region.launch(2000.0)
    newcomer.boot()

    def told() -> bool:
        status = newcomer.status
        return status is not None and status.code == MEMBERS_UNLISTED.code

    assert await region.until(told, 120.0)
    conductor.becomes(tagged=True)
    await whole(region)


async def test_a_member_terminated_after_it_lost_its_tag_is_taken_out_and_replaced(
    region: SimRegion,
) -> None:
    region.nodes[1].becomes(tagged=False)
    region.nodes[1].terminate()
    region.launch(2000.0).boot()
    await whole(region)


@pytest.mark.parametrize("size", [2])
async def test_two_become_three_and_two_again(region: SimRegion) -> None:
    third = region.launch(2000.0)
    third.boot()
    await whole(region)
    third.terminate()
    await whole(region)


async def test_removed_member_stays_out_until_join_is_run(
    region: SimRegion,
) -> None:
    leaver = region.nodes[2]
    await leaver.leave()
    assert await region.until(lambda: region.phases()[2] == "leaving", 120.0)
    await asyncio.sleep(600.0)
    assert region.phases() == ["formed", "formed", "leaving"]
    assert all(len(node.host.disk.members) == SIZE - 1 for node in region.nodes[:2])
    assert leaver.engine is not None
    await leaver.engine.join("uid 0")
    await whole(region)


@pytest.fixture
async def leaver(region):
    """A running node that was removed while it was off."""
    leaver = region.nodes[2]
    leaver.crash()
    leaver.becomes(InstanceState.STOPPED)
    region.cluster.marked.add(leaver.instance_id)
    assert await region.until(lambda: len(region.nodes[0].host.disk.members) == SIZE - 1, 600.0)
    leaver.becomes(InstanceState.RUNNING)
    leaver.boot()
    assert await region.until(lambda: region.phases()[2] == "leaving", 600.0)
    return leaver


async def destroy(node):
    node.host.leave_cluster()
    while node.host.disk.uuid:  # noqa: ASYNC110
        await asyncio.sleep(0.01)


async def test_join_after_destroy_outlasts_a_slow_survey(region, leaver):
    usual = leaver.host.durations
    leaver.host.durations = {**usual, Verb.SURVEY: 60.0}
    await destroy(leaver)
    asked = await leaver.engine.join("uid 0")
    leaver.host.durations = usual
    assert await region.until(lambda: leaver.engine.operation(asked.id).state == "done", 600.0)
    assert leaver.host.disk.uuid, "the operation ended before the node had joined"
    await whole(region)


async def test_join_on_a_stopped_member_ends_with_its_slow_survey(region):
    member = region.nodes[2]
    member.host.durations = {**member.host.durations, Verb.SURVEY: 60.0}
    member.host.started_at = None  # pcs cluster stop
    asked = await member.engine.join("uid 0")
    assert asked.state == "running"
    assert await region.until(lambda: member.engine.operation(asked.id).state == "done", 600.0)


async def test_earlier_join_does_not_undo_a_destroy(region, leaver):
    leaver.host.durations = {**leaver.host.durations, Verb.SURVEY: 60.0}
    leaver.host.started_at = None  # pcs cluster stop
    await leaver.engine.join("uid 0")
    await asyncio.sleep(300.0)
    await destroy(leaver)
    await asyncio.sleep(600.0)
    assert region.phases() == ["formed", "formed", "leaving"]


@pytest.mark.parametrize("delay", [0.0, 0.3, 1.1, 2.5, 4.0])
async def test_join_directly_after_destroy_is_not_dropped(region, leaver, delay):
    await asyncio.sleep(delay)
    await destroy(leaver)
    operation = await leaver.engine.join("uid 0")
    assert operation.state == "running"
    await whole(region)
    assert leaver.engine.operation(operation.id).state == "done"
    assert len(_uuids(region)) == 1


@pytest.mark.parametrize("seconds", [0.5, 9.0, 60.0])
async def test_join_on_members_is_answered_in_time_and_changes_nothing(region, seconds):
    before = [(node.host.started_at, node.host.disk) for node in region.nodes]
    for node in region.nodes:
        node.host.durations = {**node.host.durations, Verb.SURVEY: seconds}
    for _ in range(2):  # the second request may find a survey in progress
        async with asyncio.timeout(ACTIVATION):
            operations = await asyncio.gather(*(one.engine.join("uid 0") for one in region.nodes))
        assert {one.state for one in operations} == {"done"}
    assert not await region.until(lambda: set(region.phases()) != {"formed"}, 120.0)
    assert [(node.host.started_at, node.host.disk) for node in region.nodes] == before


async def test_a_join_waits_for_the_end_of_a_partition(region: SimRegion) -> None:
    alone, rest = region.nodes[2].instance_id, [n.instance_id for n in region.nodes[:2]]
    region.faults.cut = {pair for n in rest for pair in ((alone, n), (n, alone))}
    newcomer = region.launch(2000.0)
    newcomer.boot()
    await asyncio.sleep(120.0)
    assert newcomer.host.disk.uuid == ""
    region.faults.cut = set()
    await whole(region)


NOT_TERMINATED = ("stopped", "not listed", "throttled", "unreachable", "silent")


@pytest.mark.parametrize("trouble", NOT_TERMINATED)
async def test_only_termination_removes_a_member(trouble: str, region: SimRegion) -> None:
    lost = region.nodes[1]
    lost.crash()
    if trouble == "stopped":
        lost.becomes(InstanceState.STOPPED)
    elif trouble == "not listed":
        lost.becomes(tagged=False)
    elif trouble != "silent":
        kind = getattr(CloudErrorKind, trouble.upper())
        for node in region.nodes:
            region.ec2.errors[node.instance_id] = CloudError(kind, Problem("made-up", "EC2 fails"))
    await asyncio.sleep(900.0)
    for node in (region.nodes[0], region.nodes[2]):
        assert lost.instance_id in node.host.disk.members
        assert Verb.EXPEL not in node.host.verbs
    region.ec2.errors.clear()
    lost.becomes(InstanceState.RUNNING, tagged=True)
    lost.boot()
    await whole(region)
