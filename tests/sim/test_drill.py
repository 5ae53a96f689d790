"""Real fence tests on whole daemons: one node at a time, each confirmed to have returned."""

import asyncio
from contextlib import suppress

import pytest

from muster_common.errors import CloudError, CloudErrorKind, MusterError
from muster_common.messages.cluster.running import FENCE_TEST_ALONE, FENCE_UNCONFIRMED
from muster_common.messages.message import Problem
from muster_common.messages.phases import MEMBER_STOPPED
from muster_common.model.cloud import InstanceState
from muster_sim.stage import Simulate
from muster_sim.world import BOOT, LAUNCHES, SimRegion
from muster_spec.spec.sections.fencing import Fencing, Proof

LONG = 600.0  # virtual seconds
REAL = Fencing(prove=Proof.REAL)
PERMISSIONS = Fencing(prove=Proof.PERMISSIONS)


def formed(region: SimRegion) -> bool:
    return region.phases() == ["formed"] * 3


def proven(region: SimRegion) -> set[str]:
    """Names that every node shows as really fenced."""
    shown = [
        {proof.node for proof in node.status.fencing.proved if proof.how == "real"}
        for node in region.nodes
        if node.status is not None
    ]
    return set.intersection(*shown)


@pytest.fixture
async def region(boot: Simulate) -> SimRegion:
    """Three nodes that have formed a cluster without a fence, half a minute later."""
    region = boot(1, fencing=PERMISSIONS)
    assert await region.until(lambda: formed(region), LONG)
    await asyncio.sleep(30.0)
    return region


@pytest.mark.parametrize("seed", range(5))
async def test_a_founding_is_formed_only_when_each_node_was_fenced_once(
    seed: int, boot: Simulate
) -> None:
    region = boot(seed, fencing=REAL)

    def never_too_soon() -> bool:
        fenced = {instance for _, instance, _ in region.fences}
        assert len(fenced) == 3 or "formed" not in region.phases()
        return formed(region)

    assert await region.until(never_too_soon, LONG)
    ids = {node.instance_id for node in region.nodes}
    assert {instance for _, instance, _ in region.fences} == ids
    assert len(region.fences) == 3
    assert all(len(up) == 3 for _, _, up in region.fences)  # never two away at once
    assert len({decision.uuid for _, decision in region.foundings.decided}) == 1
    await asyncio.sleep(60.0)
    assert proven(region) == {node.host.name for node in region.nodes}


async def test_stale_ec2_state_does_not_fence_a_returned_node_again(boot: Simulate) -> None:
    """It asks for its fence until it hears that it has had it."""
    region = boot(3, fencing=REAL)
    assert await region.until(lambda: len(region.fences) == 3, LONG)
    late = CloudError(CloudErrorKind.THROTTLED, Problem("made-up", "EC2 throttles"))
    region.ec2.errors = {node.instance_id: late for node in region.nodes}
    await asyncio.sleep(40.0)
    region.ec2.errors.clear()
    assert await region.until(lambda: formed(region), LONG)
    assert len(region.fences) == 3


@pytest.mark.parametrize("slow", [0, 1, 2])
@pytest.mark.parametrize("seed", range(2))
async def test_the_next_leader_waits_for_the_proof_of_the_former_ones_fence(
    seed: int, slow: int, boot: Simulate
) -> None:
    """Another node may have fenced it, and be the last to learn from EC2 that it is back."""
    region = boot(seed, fencing=REAL)
    assert await region.until(lambda: len(region.fences) == 3, LONG)
    late = CloudError(CloudErrorKind.THROTTLED, Problem("made-up", "EC2 throttles"))
    region.ec2.errors = {region.nodes[slow].instance_id: late}
    await asyncio.sleep(150.0)
    region.ec2.errors.clear()
    assert await region.until(lambda: formed(region), LONG)
    assert len(region.fences) == 3


async def test_a_member_that_joins_later_is_fenced_once_before_it_is_formed(boot: Simulate) -> None:
    """Only it: the others run what the cluster is for, and `muster fence-test` proves them."""
    region = boot(7, fencing=REAL)
    assert await region.until(lambda: formed(region), LONG)
    region.fences.clear()
    newcomer = region.launch(2000.0)
    newcomer.boot()

    def never_too_soon() -> bool:
        assert region.fences or region.phases()[3] != "formed"
        return region.phases() == ["formed"] * 4

    assert await region.until(never_too_soon, LONG)
    for node in region.nodes:  # a daemon that starts again is no newcomer
        node.kill()
        node.boot()
        await asyncio.sleep(20.0)
    await asyncio.sleep(120.0)
    assert [instance for _, instance, _ in region.fences] == [newcomer.instance_id]
    assert proven(region) == {newcomer.host.name}


@pytest.mark.parametrize("victim", [0, 1, 2])
async def test_daemons_killed_during_the_proof_change_nothing_of_it(
    victim: int, boot: Simulate
) -> None:
    region = boot(7, fencing=REAL)
    await region.await_moment("fence")
    region.nodes[victim].kill()
    await asyncio.sleep(5.0)
    if region.nodes[victim].engine is None:
        region.nodes[victim].boot()
    assert await region.until(lambda: formed(region), LONG)
    fenced = {instance for _, instance, _ in region.fences}
    assert fenced == {node.instance_id for node in region.nodes}


async def test_no_node_is_fenced_unless_requested(region: SimRegion) -> None:
    assert region.fences == []


async def test_fence_test_of_all_nodes_fences_the_requester_last(region: SimRegion) -> None:
    asked = region.nodes[1]
    assert asked.engine is not None
    operation = await asked.engine.fence_test("uid 0", "")
    repeated = await asked.engine.fence_test("uid 0", "")
    assert (repeated.id, repeated.state) == (operation.id, "running")
    assert await region.until(lambda: len(region.fences) == 3, LONG)
    assert [instance for _, instance, _ in region.fences][-1] == asked.instance_id
    everybody = {node.host.name for node in region.nodes}
    assert await region.until(lambda: proven(region) == everybody, LONG)
    assert len(region.fences) == 3


async def test_one_node_is_fenced_and_the_operation_ends(region: SimRegion) -> None:
    first, _, third = region.nodes
    assert first.engine is not None
    engine = first.engine
    operation = await engine.fence_test("uid 0", third.host.name)
    with pytest.raises(MusterError, check=lambda error: error.code == FENCE_TEST_ALONE.code):
        await region.nodes[1].engine.fence_test("uid 0", "ip-10-0-0-12")  # type: ignore[union-attr]

    def state() -> str:
        found = engine.operation(operation.id)
        assert found is not None
        return found.state

    assert await region.until(lambda: state() != "running", LONG)
    assert state() == "done"
    assert [instance for _, instance, _ in region.fences] == [third.instance_id]
    assert await region.until(lambda: proven(region) == {third.host.name}, 120.0)


async def test_reboot_without_an_ec2_stop_proves_nothing(region: SimRegion) -> None:
    first, _, third = region.nodes

    def soft(instance_id: str) -> None:
        assert instance_id == third.instance_id
        third.crash()
        third.host.boots += 1
        region.cluster.fenced[third.host.name] = LAUNCHES + region.now()
        asyncio.get_running_loop().call_later(BOOT, third.boot)

    first.host.fence = soft
    assert first.engine is not None
    engine = first.engine
    operation = await engine.fence_test("uid 0", third.host.name)
    assert await region.until(
        lambda: (
            (found := engine.operation(operation.id)) is not None
            and found.state == "failed"
            and FENCE_UNCONFIRMED(instance=third.instance_id).sentence in found.detail
        ),
        LONG,
    )
    assert proven(region) == set()


@pytest.mark.parametrize("gap", [0.0, 1.0, 4.0, 20.0])
async def test_concurrent_fence_tests_never_take_two_nodes_down(
    gap: float, region: SimRegion
) -> None:
    first, _, third = region.nodes
    assert first.engine is not None
    assert third.engine is not None
    await first.engine.fence_test("uid 0", "")
    await asyncio.sleep(gap)
    with suppress(MusterError):  # somebody is away by then: it is refused at once
        await third.engine.fence_test("uid 0", "")
    await asyncio.sleep(LONG)
    assert len(region.fences) >= 1
    everybody = {node.host.name for node in region.nodes}
    assert [set(running) for _, _, running in region.fences] == [everybody] * len(region.fences)
    assert formed(region)


# --- what was fenced is started again -----------------------------------------------------------


async def whole(region: SimRegion) -> bool:
    """Wait until every member sees the others online."""

    def complete() -> bool:
        return all(
            node.engine is not None
            and node.status is not None
            and all(one.online for one in node.status.nodes)
            for node in region.nodes
        )

    return await region.until(complete, LONG)


@pytest.mark.parametrize("victim", [0, 1, 2])
async def test_a_fenced_member_is_started_again_at_once(victim: int, region: SimRegion) -> None:
    fenced = region.nodes[victim]
    region.fence(fenced.instance_id)
    assert await region.until(lambda: fenced.state is InstanceState.RUNNING, 15.0)
    assert await whole(region)


async def test_another_member_starts_it_if_musterd_on_the_dc_does_not_run(
    region: SimRegion,
) -> None:
    dc, _, fenced = region.nodes
    dc.kill()
    region.fence(fenced.instance_id)
    assert not await region.until(lambda: fenced.state is InstanceState.RUNNING, 50.0)
    assert await region.until(lambda: fenced.state is InstanceState.RUNNING, 30.0)
    dc.boot()
    assert await whole(region)


async def test_of_two_the_survivor_remembers_the_fence_over_its_own_crash(boot: Simulate) -> None:
    """It has no quorum alone after a boot, and Pacemaker's history is lost."""
    region = boot(1, size=2, fencing=PERMISSIONS)
    assert await region.until(lambda: region.phases() == ["formed"] * 2, LONG)
    await asyncio.sleep(30.0)
    survivor, fenced = region.nodes
    denied = region.estate.denied
    denied.add("StartInstances")
    region.fence(fenced.instance_id)
    await asyncio.sleep(10.0)
    survivor.crash()
    region.cluster.fenced.clear()
    denied.clear()
    survivor.boot()
    assert await whole(region)


async def test_member_that_is_stopped_manually_later_stays_off(region: SimRegion) -> None:
    stopped = region.nodes[2]
    region.fence(stopped.instance_id)
    assert await whole(region)
    stopped.crash()
    stopped.becomes(InstanceState.STOPPED)
    for node in region.nodes[:2]:  # a daemon that starts again sees the old fence again
        node.kill()
        node.boot()
    await asyncio.sleep(300.0)
    assert stopped.state is InstanceState.STOPPED
    first = region.nodes[0].status
    assert first is not None
    assert MEMBER_STOPPED.code in {each.code for each in first.findings}
