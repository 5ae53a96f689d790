"""A daemon recovers from a full disk or an unreadable token without a restart."""

import asyncio
from dataclasses import replace

import pytest

from muster_common.errors import MusterError
from muster_common.messages.message import Problem
from muster_common.model.cloud import InstanceState
from muster_sim.members import whole
from muster_sim.stage import Simulate
from muster_sim.world import SimNode, SimRegion
from muster_spec.spec.sections.fencing import Fencing, Proof

LONG = 600.0  # virtual seconds
SOON = 90.0


@pytest.fixture
async def region(boot: Simulate) -> SimRegion:
    region = boot(1, fencing=Fencing(prove=Proof.PERMISSIONS))
    assert await region.until(lambda: region.phases() == ["formed"] * 3, LONG)
    await asyncio.sleep(30.0)
    return region


def findings(node: SimNode) -> list[str]:
    return [one.what for one in node.engine.status().findings]


async def test_a_fenced_member_is_started_while_every_disk_is_full(region: SimRegion) -> None:
    first, _, victim = region.nodes
    region.full |= {node.instance_id for node in region.nodes}
    region.fence(victim.instance_id)
    assert await region.until(lambda: victim.state is InstanceState.RUNNING, SOON)
    assert "disk full" in findings(first)
    assert not first.record.fences

    region.full.clear()
    assert await region.until(lambda: victim.instance_id in first.record.fences, SOON)
    assert "disk full" not in findings(first)
    await whole(region)


async def test_a_terminated_member_is_removed_while_the_record_cannot_be_written(
    region: SimRegion,
) -> None:
    first, _, victim = region.nodes
    region.full |= {node.instance_id for node in region.nodes}
    victim.terminate()
    assert await region.until(lambda: victim.instance_id not in first.host.disk.members, LONG)
    region.full.clear()
    await whole(region)


async def test_no_vote_is_sent_from_a_full_disk_and_the_founding_goes_on_afterwards(
    boot: Simulate,
) -> None:
    region = boot(1)
    full = region.nodes[0]
    region.full.add(full.instance_id)
    await asyncio.sleep(SOON)
    assert (full.counts.messages, region.foundings.decided) == (0, [])
    assert full.engine.election().durable.voted_for == ""

    region.full.clear()
    assert await region.until(lambda: region.phases() == ["formed"] * 3, LONG)


async def restart_without_token(region: SimRegion) -> None:
    async def no_token() -> str:
        raise MusterError(Problem("made-up", "the secret is scheduled for deletion"))

    for node in region.nodes:
        node.token = no_token
        node.kill()
        node.boot()
    await asyncio.sleep(10.0)


async def test_a_fenced_member_is_started_without_the_token(region: SimRegion) -> None:
    await restart_without_token(region)
    victim = region.nodes[2]
    region.fence(victim.instance_id)
    assert await region.until(lambda: victim.state is InstanceState.RUNNING, SOON)
    assert "the secret is scheduled for deletion" in findings(region.nodes[0])
    await asyncio.sleep(SOON)  # it boots


async def test_without_the_token_a_terminated_member_is_removed_and_no_node_is_added(
    region: SimRegion,
) -> None:
    await restart_without_token(region)
    first, second, victim = region.nodes
    victim.terminate()
    region.launch(2000.0).boot()
    await asyncio.sleep(LONG)
    assert {*first.host.disk.members} == {first.instance_id, second.instance_id}
    assert not region.broken

    del first.token, second.token
    await whole(region)


async def test_roots_record_counts_when_ec2_has_forgotten_the_instance(
    region: SimRegion,
) -> None:
    *survivors, victim = region.nodes
    for node in survivors:
        node.kill()
    victim.terminate()
    for node in survivors:
        region.ec2.hidden[node.instance_id] = frozenset({victim.instance_id})

        async def survey(params, plain=node.host.survey):
            return replace(await plain(params), terminated=(victim.instance_id,))

        async def described(ids, plain=node.described):
            return await plain(tuple(one for one in ids if one != victim.instance_id))

        node.host.survey, node.described = survey, described
        node.boot()
    await whole(region)
