"""A founding always reports the loss of an instance, of its tag or of its clock."""

import asyncio

from muster_common.messages.phases import CALLERS_UNLISTED, INSTANCES_TOO_FEW
from muster_common.messages.spec import NO_CLUSTER_NAME
from muster_common.model.cloud import InstanceState
from muster_sim.kills import uuid_of
from muster_sim.stage import Simulate, play
from muster_sim.world import SimRegion

FOUNDING = 120.0  # virtual seconds, at most
LONG = 90.0


def reasons(region: SimRegion) -> list[str]:
    return [n.status.reason if n.status is not None and n.engine else "" for n in region.nodes]


async def formed(region: SimRegion, count: int) -> bool:
    return await region.until(lambda: region.phases().count("formed") == count, FOUNDING)


async def test_pair_reports_a_founder_terminated_after_the_decision(boot: Simulate) -> None:
    region = boot(3, 2)
    first, second = region.nodes
    assert await region.until(lambda: len(region.foundings.decided) == 2, FOUNDING)
    second.terminate()
    replacement = region.launch(2000.0)
    replacement.boot()
    await asyncio.sleep(LONG)
    assert region.phases()[0] == "founding"
    assert second.host.name in reasons(region)[0]
    assert first.host.name in reasons(region)[2]
    assert region.phases()[2] == "waiting"


async def test_a_founder_that_loses_its_tag_once_seen_is_a_founder_still(boot: Simulate) -> None:
    region = boot(3, 3)
    assert await region.until(lambda: "electing" in region.phases(), FOUNDING)
    region.nodes[2].becomes(tagged=False)
    assert await formed(region, 3)


async def test_stopped_founder_that_loses_its_tag_is_still_consulted(simulate: Simulate) -> None:
    """EC2 leaves it out from then on: nobody hears that it was started."""
    region = simulate(3, 3)
    first, second, third = region.nodes
    third.becomes(InstanceState.STOPPED)
    first.boot()
    second.boot()
    await asyncio.sleep(15.0)
    third.becomes(InstanceState.RUNNING)
    third.boot()
    assert await region.until(lambda: third.counts.reads > 0, FOUNDING)
    await asyncio.sleep(1.0)  # of virtual time: it has its answer, nobody else has read since
    third.becomes(tagged=False)
    assert await formed(region, 3)


async def test_node_with_a_partial_roster_also_names_the_silent_founder(
    simulate: Simulate,
) -> None:
    """One lost its tag, one never boots: the rest waits for the same one, and says so."""
    region = simulate(3, 4)
    untagged, patient, restarted, absent = region.nodes
    for node in (untagged, patient, restarted):
        node.boot()
    await asyncio.sleep(15.0)
    untagged.becomes(tagged=False)
    restarted.kill()
    restarted.boot()
    await asyncio.sleep(LONG)
    told = reasons(region)
    assert restarted.status is not None
    assert restarted.status.code == CALLERS_UNLISTED.code
    assert untagged.instance_id in told[2]
    assert all(absent.instance_id in told[n] for n in (1, 2)), told


async def test_a_founder_terminated_after_it_lost_its_tag_is_replaced(simulate: Simulate) -> None:
    """No list names it any more; EC2 still tells by its id what became of it."""
    region = simulate(3, 3)
    first, second = region.nodes[:2]
    first.boot()
    second.boot()
    await asyncio.sleep(15.0)
    region.nodes[2].becomes(tagged=False)
    region.nodes[2].terminate()
    region.launch(2000.0).boot()
    assert await formed(region, 3), reasons(region)


async def test_missing_tag_is_reported_and_the_founding_resumes_with_it(
    simulate: Simulate,
) -> None:
    region = simulate(3, 3)
    region.nodes[0].becomes(tagged=False)
    for node in region.nodes:
        node.boot()
    await asyncio.sleep(LONG)
    assert region.foundings.decided == []
    codes = [node.status.code for node in region.nodes if node.status is not None]
    assert codes == [NO_CLUSTER_NAME.code, *[INSTANCES_TOO_FEW.code] * 2]
    region.nodes[0].becomes(tagged=True)
    assert await formed(region, 3)


async def test_an_earlier_instance_that_gets_the_tag_too_late_joins(simulate: Simulate) -> None:
    region = simulate(3, 3, instances=4)
    region.nodes[0].becomes(tagged=False)
    for node in region.nodes:
        node.boot()
    assert await formed(region, 3)
    region.nodes[0].becomes(tagged=True)
    await asyncio.sleep(LONG)
    assert region.phases() == ["formed"] * 4
    assert len({decision.uuid for _, decision in region.foundings.decided}) == 1


async def test_roster_mismatch_names_the_differing_instance(
    simulate: Simulate,
) -> None:
    region = simulate(3, 3, instances=4)
    first, second, third, fourth = region.nodes
    region.ec2.hidden[first.instance_id] = frozenset({second.instance_id})
    for node in region.nodes:
        node.boot()
    await asyncio.sleep(LONG)
    assert region.foundings.decided == []
    assert f"with {second.instance_id} and without {fourth.instance_id}" in reasons(region)[0]
    assert f"with {fourth.instance_id} and without {second.instance_id}" in reasons(region)[2]
    assert third.host.name in reasons(region)[0]
    del region.ec2.hidden[first.instance_id]
    assert await formed(region, 3)


def test_the_wall_clock_decides_nothing() -> None:
    async def transcript(*, jumping: bool) -> list[str]:
        region = SimRegion(3, 3)
        region.transcript = []
        for node in region.nodes:
            node.boot()
        for jump in (7200.0, -86_400.0, 30.0, -5.0) * 4:
            await asyncio.sleep(1.5)
            region.nodes[int(region.now()) % 3].wall_ahead += jump if jumping else 0.0
        assert await formed(region, 3)
        await region.end()
        return region.transcript

    assert play(transcript(jumping=True)) == play(transcript(jumping=False))


async def test_a_member_that_lost_its_tag_is_found_by_its_id_when_fencing_is_proven(
    boot: Simulate,
) -> None:
    region = boot(3, 3)
    assert await region.until(lambda: len(region.foundings.decided) == 3, FOUNDING)
    region.nodes[1].becomes(tagged=False)
    region.nodes[2].kill()
    region.nodes[2].boot()
    assert await formed(region, 3), reasons(region)


async def test_new_instances_found_a_cluster_after_an_abandoned_founding(boot: Simulate) -> None:
    region = boot(3, 2)
    assert await region.until(lambda: len(region.foundings.decided) == 2, FOUNDING)
    abandoned = uuid_of(region.nodes[0])
    for node in region.nodes:
        node.terminate()
    successors = [region.launch(2000.0), region.launch(2001.0)]
    for node in successors:
        node.boot()
    assert await formed(region, 2)
    [founded] = {uuid_of(node) for node in successors}
    assert abandoned not in {"", founded}
