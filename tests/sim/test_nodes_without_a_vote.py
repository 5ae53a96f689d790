"""Instances for which a cluster has no vote become remote nodes, and join and leave as usual."""

import os

import pytest

from muster_common.messages.cluster.remote_nodes import REMOTES_FULL
from muster_common.model.steps import Verb
from muster_sim.kills import CONDUCTOR, Cell, Executioner
from muster_sim.stage import Simulate
from muster_sim.world import SimRegion
from muster_spec.spec.sections.cluster_tables import Remote
from muster_spec.tables.remote import LARGEST

MEMBERS, REMOTES = 3, 3
PATIENCE = 900.0  # virtual seconds


def serve(region: SimRegion, count: int = REMOTES) -> bool:
    """Return True if the cluster has all of its members, and so many remote nodes that are well."""
    here = [node for node in region.nodes if not node.terminated]
    members = [node for node in here if node.host.disk.uuid]
    remotes = [node for node in here if node.host.disk.serves]
    shown = region.cluster.state_of(members[0].host) if members else None
    return (
        shown is not None
        and (len(members), len(remotes)) == (len(here) - count, count)
        and {node.host.name for node in here} == shown.usable
        and all(node.status and node.status.phase == "formed" for node in here)
    )


def told(region: SimRegion) -> list[tuple[str, str, str]]:
    return [
        (node.short, node.status.phase, node.status.reason) for node in region.nodes if node.status
    ]


@pytest.fixture
async def region(boot: Simulate) -> SimRegion:
    """Three members and three remote nodes."""
    region = boot(7, MEMBERS, remote=Remote(max=REMOTES, members=MEMBERS))
    for number in range(REMOTES):
        region.launch(2000.0 + number).boot()
    assert await region.until(lambda: serve(region), PATIENCE), told(region)
    return region


async def test_instances_beyond_the_members_join_as_remote_nodes(region: SimRegion) -> None:
    assert [len(node.host.disk.members) for node in region.nodes] == [MEMBERS] * 3 + [0] * REMOTES
    assert all(Verb.START not in node.host.verbs for node in region.nodes[MEMBERS:])


async def test_join_on_a_disconnected_remote_node_ends_despite_a_slow_survey(region):
    remote = region.nodes[4]
    remote.host.durations = {**remote.host.durations, Verb.SURVEY: 60.0}
    others = [node.instance_id for node in region.nodes[:MEMBERS]]
    own = remote.instance_id
    region.faults.cut = {pair for other in others for pair in ((own, other), (other, own))}
    asked = await remote.engine.join("uid 0")
    region.faults.cut = set()
    assert await region.until(lambda: remote.engine.operation(asked.id).state == "done", PATIENCE)


async def test_a_fenced_remote_node_is_started_again(region: SimRegion) -> None:
    lost = region.nodes[4]
    region.fence(lost.instance_id)
    assert not serve(region)
    assert await region.until(lambda: serve(region), PATIENCE), told(region)
    assert lost.host.boots == 2


async def test_a_terminated_remote_node_is_removed_and_replaced(region: SimRegion) -> None:
    region.nodes[4].terminate()
    region.launch(3000.0).boot()
    assert await region.until(lambda: serve(region), PATIENCE), told(region)


async def test_a_remote_node_with_a_new_disk_joins_again(region: SimRegion) -> None:
    restored = region.nodes[4]
    restored.lose_disk()
    restored.boot()
    assert await region.until(lambda: serve(region), PATIENCE), told(region)


async def test_leaving_remote_node_stays_out_and_frees_its_slot(region: SimRegion) -> None:
    leaver = region.nodes[4]
    await leaver.leave()
    assert await region.until(lambda: region.phases()[4] == "leaving", PATIENCE), told(region)
    assert not leaver.host.disk.serves
    leaver.terminate()
    region.launch(3000.0).boot()
    assert await region.until(lambda: serve(region), PATIENCE), told(region)


async def test_a_terminated_member_is_replaced_by_a_member(region: SimRegion) -> None:
    region.nodes[1].terminate()
    successor = region.launch(3000.0)
    successor.boot()
    assert await region.until(lambda: serve(region), PATIENCE), told(region)
    assert successor.host.disk.uuid


async def test_more_than_the_spec_allows_wait_outside(region: SimRegion) -> None:
    region.launch(3000.0).boot()
    assert await region.until(
        lambda: any(REMOTES_FULL.code in node.status.code for node in region.nodes if node.status),
        PATIENCE,
    ), told(region)
    assert not region.nodes[-1].host.disk.serves


@pytest.mark.parametrize("victim", ["helper", "daemon", "node"])
@pytest.mark.parametrize("moment", ["before", "middle", "after"])
@pytest.mark.parametrize("verb", [Verb.ADD_REMOTE, Verb.REMOVE_REMOTE])
async def test_a_change_that_is_cut_off_is_completed(
    verb: Verb, moment: str, victim: str, region: SimRegion
) -> None:
    executioner = Executioner(region, Cell(verb, moment, CONDUCTOR, victim))
    region.nodes[4].terminate()
    region.launch(3000.0).boot()
    assert await region.until(lambda: serve(region), PATIENCE), told(region)
    assert executioner.struck is not None


async def test_three_members_carry_nine_remote_nodes(
    boot: Simulate,
) -> None:
    region = boot(7, 3, remote=Remote(max=9, members=3))
    for number in range(9):
        region.launch(2000.0 + number).boot()
    assert await region.until(lambda: serve(region, 9), PATIENCE), told(region)
    region.fence(region.nodes[7].instance_id)
    assert await region.until(lambda: serve(region, 9), PATIENCE), told(region)


@pytest.mark.long
@pytest.mark.timeout(7200)
@pytest.mark.parametrize("remotes", [64 - LARGEST if "MUSTER_ALL_CASES" in os.environ else 2])
async def test_sixteen_members_carry_remote_nodes(boot: Simulate, remotes: int) -> None:
    """The most members that Corosync supports, and up to 64 instances, from their first boot."""
    region = boot(7, LARGEST, remote=Remote(max=remotes, members=LARGEST))
    for number in range(remotes):
        region.launch(2000.0 + number).boot()
    began = region.now()
    assert await region.until(lambda: serve(region, remotes), PATIENCE), told(region)
    print(f"they serve one cluster after {region.now() - began:.0f} virtual seconds")
    assert len({node.host.disk.uuid or node.host.disk.serves for node in region.nodes}) == 1
