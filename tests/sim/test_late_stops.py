"""A fence's delayed stop request can end the next boot. Any other stop is the owner's."""

import asyncio

import pytest

from muster_common.aws import aws_errors
from muster_common.model.cloud import InstanceState
from muster_common.model.scaling_group import Lifecycle
from muster_sim.bad_region import WAIT, BadRegion
from muster_sim.group import GroupRegion
from musterd.state.late_stops import WATCH

pytestmark = pytest.mark.long


@pytest.fixture
def model():
    return BadRegion


@pytest.fixture
def size():
    return 3


@pytest.fixture
async def region(model, size):
    region = model(7, size)
    await region.found()
    if model is GroupRegion:
        await region.must(60, region.is_settled, "the founders go into service")
    yield region
    await region.end()


@pytest.fixture
async def booting(region):
    """A fenced node that musterd has just started."""
    node = region.nodes[2]
    region.crash(node, down=None)
    assert await region.until(lambda: node.instance_id in region.started_at, 120)
    return node


def find_dc(region):
    return region.node(region.cluster.partition_of(region.nodes[0].host)[0].instance_id)


def slow_down_reads(node):
    read = node.described

    async def read_slowly(*arguments):
        await asyncio.sleep(20)
        return await read(*arguments)

    node.described = read_slowly


def fence_with_off(region, node):
    region.fence(node.instance_id)
    region.cluster.confirm(find_dc(region).host, node.instance_id)


async def assert_stays_off(region, node):
    launched = node.launched
    await region.within(3 * WAIT)
    assert (node.state, node.launched) == (InstanceState.STOPPED, launched)
    assert not region.removed


async def test_node_that_is_stopped_as_soon_as_it_has_rejoined_stays_off(region, booting):
    await region.must(WATCH / 2, region.is_whole, "it rejoins")
    region.stop(booting)
    await assert_stays_off(region, booting)


async def test_node_that_does_not_rejoin_and_is_stopped_later_stays_off(region, booting):
    region.hung.add(booting.instance_id)
    await region.within(WATCH + 1)
    region.stop(booting)
    await assert_stays_off(region, booting)


async def test_node_that_is_fenced_with_off_stays_off(region, booting):
    await region.within(1)
    fence_with_off(region, booting)
    await assert_stays_off(region, booting)


async def test_slow_read_does_not_extend_the_time(region, booting):
    region.hung.add(booting.instance_id)
    await asyncio.sleep(WATCH - 5)
    slow_down_reads(find_dc(region))
    await asyncio.sleep(15)
    region.stop(booting)
    await assert_stays_off(region, booting)


async def test_second_start_does_not_extend_the_time(region, booting):
    await region.within(1)
    region.stop(booting)
    await region.must(WATCH, lambda: booting.state is InstanceState.RUNNING, "it is started")
    region.hung.add(booting.instance_id)
    await region.within(WATCH - 5)
    region.stop(booting)
    await assert_stays_off(region, booting)


@pytest.mark.parametrize("stops", [1, 2])
async def test_node_is_started_again_after_a_late_stop(region, booting, stops):
    for _ in range(stops):
        await region.within(1)
        region.stop(booting)
        await region.must(60, lambda: booting.state is InstanceState.RUNNING, "it is started")
    await region.must(120, region.is_whole, "it rejoins")


async def test_node_is_started_again_after_a_slow_late_stop(region, booting):
    """By then root takes the stop for the owner's."""
    region.stuck.add(booting.instance_id)
    await region.within(1)
    region.stop(booting)
    await region.within(5 * WATCH)
    assert booting.instance_id in region.memories[find_dc(region).instance_id].resting
    booting.becomes(InstanceState.STOPPED)
    await region.must(120, region.is_whole, "it rejoins")


async def test_node_is_started_again_although_its_first_start_had_timed_out(region):
    node, start = region.nodes[2], region.estate.power_on

    def time_out(instance_id):
        region.estate.power_on = start
        start(instance_id)
        raise aws_errors.unanswered("ec2:StartInstances", "timed out")

    region.estate.power_on = time_out
    region.crash(node, down=None)
    await region.must(120, lambda: node.instance_id in region.started_at, "it is started")
    await region.within(3)
    region.stop(node)
    await region.must(120, region.is_whole, "it rejoins")


@pytest.mark.parametrize("model", [GroupRegion])
async def test_group_may_terminate_a_node_that_cannot_be_started_again(region, booting):
    await region.within(1)
    region.stop(booting)
    region.owner_stopped.clear()
    region.no_capacity.add(booting.instance_id)
    region.group.move(booting.instance_id, Lifecycle.TERMINATION_WAIT)
    await region.must(900, lambda: booting.terminated and region.is_settled(), "it is replaced")


@pytest.mark.parametrize("model", [GroupRegion])
async def test_failed_read_of_the_watch_does_not_prevent_a_later_replacement(region, booting):
    await asyncio.sleep(4)
    unanswered = aws_errors.unanswered("ec2:DescribeInstances", "timed out")
    region.ec2.errors[find_dc(region).instance_id] = unanswered
    await region.must(100, region.is_whole, "it rejoins")
    await region.within(4)
    region.ec2.errors.clear()
    await region.within(300)
    region.no_capacity.add(booting.instance_id)
    region.stop(booting, by_ec2=True)
    await region.must(900, lambda: booting.terminated and region.is_settled(), "it is replaced")


async def fence_the_majority(region):
    """Return a survivor that has no quorum, and the nodes that the owner has fenced from it."""
    survivor, *lost = region.nodes
    for node in lost:
        region.crash(node, down=None)
    await region.within(10)
    for node in lost:
        assert region.cluster.fence(survivor.host, node.instance_id)
    region.cut(survivor)
    return survivor, lost


async def test_nodes_that_are_stopped_to_force_quorum_stay_off(region):
    survivor, lost = await fence_the_majority(region)
    await region.must(200, lambda: all(n.instance_id in region.started_at for n in lost), "starts")
    await region.within(4)
    for node in lost:
        region.stop(node)
    await region.must(30, lambda: all(n.state is InstanceState.STOPPED for n in lost), "stops")
    await region.within(15)
    region.force_quorum(survivor)
    await region.within(200)
    assert [node.state for node in lost] == [InstanceState.STOPPED] * 2
    assert not region.cluster.violations


async def test_confirmation_cancels_the_pending_starts_before_quorum_is_forced(region):
    region.no_capacity.update(node.instance_id for node in region.nodes)
    survivor, lost = await fence_the_majority(region)
    await region.within(20)
    for node in lost:
        region.cluster.confirm(survivor.host, node.instance_id)
    await region.within(3)
    region.no_capacity.clear()
    await region.within(120)
    region.force_quorum(survivor)
    await region.within(200)
    assert [node.state for node in lost] == [InstanceState.STOPPED] * 2
    assert not region.cluster.violations


async def test_loss_of_quorum_ends_the_watch(region, booting):
    dc = find_dc(region)
    region.stuck.add(booting.instance_id)
    await region.within(1)
    region.stop(booting)
    await region.within(5)
    region.cut(dc)
    await region.within(30)
    booting.becomes(InstanceState.STOPPED)
    await assert_stays_off(region, booting)


async def test_fence_with_off_counts_after_a_cleanup_of_the_history(region):
    node = region.nodes[2]
    region.no_capacity.add(node.instance_id)
    region.crash(node, down=None)
    await region.must(60, lambda: node.state is InstanceState.STOPPED, "it is fenced")
    await region.within(10)
    region.cluster.stack(find_dc(region).host).fenced.clear()
    await region.within(3)
    region.no_capacity.clear()
    await region.must(60, lambda: node.instance_id in region.started_at, "it is started")
    await region.within(4)
    fence_with_off(region, node)
    await assert_stays_off(region, node)


async def test_fence_with_off_counts_while_the_start_awaits_its_response(region):
    node = region.nodes[2]

    async def time_out(instance_id):
        del region.estate.start
        region.estate.power_on(instance_id)
        await asyncio.sleep(8)
        raise aws_errors.unanswered("ec2:StartInstances", "timed out")

    region.estate.start = time_out
    region.crash(node, down=None)
    await region.must(120, lambda: node.instance_id in region.started_at, "it is started")
    await region.within(6)
    fence_with_off(region, node)
    await assert_stays_off(region, node)


@pytest.mark.parametrize("model", [GroupRegion])
async def test_cancelled_start_does_not_prevent_a_later_replacement(region, booting):
    dc = find_dc(region)
    await asyncio.sleep(4)
    region.stop(booting)
    await asyncio.sleep(4)
    region.ec2.errors[dc.instance_id] = aws_errors.unanswered("ec2:DescribeInstances", "timed out")
    await asyncio.sleep(12)
    region.cluster.confirm(dc.host, booting.instance_id)
    await asyncio.sleep(4)
    region.ec2.errors.clear()
    await asyncio.sleep(20)
    region.start(booting.instance_id)
    await region.must(200, region.is_whole, "it rejoins")
    await region.within(300)
    region.no_capacity.add(booting.instance_id)
    region.stop(booting, by_ec2=True)
    await region.must(900, lambda: booting.terminated and region.is_settled(), "it is replaced")


async def test_confirmation_during_a_slow_read_prevents_the_start(region):
    region.no_capacity.update(node.instance_id for node in region.nodes)
    survivor, lost = await fence_the_majority(region)
    slow_down_reads(survivor)
    region.no_capacity.clear()
    await asyncio.sleep(6)
    for node in lost:
        region.cluster.confirm(survivor.host, node.instance_id)
    await asyncio.sleep(8)
    region.force_quorum(survivor)
    await region.within(200)
    assert not region.started_at


@pytest.mark.parametrize("size", [2])
class TestPairWhosePeerRootHasConfirmed:
    @pytest.fixture
    async def booting(self, region):
        survivor, peer = region.nodes
        region.no_capacity.add(peer.instance_id)
        region.crash(peer, down=None)
        await region.must(60, lambda: peer.instance_id in region.fenced_at, "it is fenced")
        await region.within(2)
        region.crash(survivor)
        await region.within(200)
        assert peer.host.name in region.cluster.stack(survivor.host).fenced_off
        region.no_capacity.clear()
        await region.must(200, lambda: peer.instance_id in region.started_at, "it is started")
        return peer

    async def test_peer_returns_after_a_late_stop(self, region, booting):
        await region.within(1)
        region.stop(booting)
        await region.must(200, region.is_whole, "it rejoins")

    async def test_peer_stays_off_after_a_fence_with_off(self, region, booting):
        await region.within(4)
        fence_with_off(region, booting)
        await assert_stays_off(region, booting)
