"""A fence's delayed stop request can end the next boot. Any other stop is the owner's."""

import pytest

from muster_common.model.cloud import InstanceState
from muster_sim.bad_region import WAIT, BadRegion
from musterd.state.fences import LATE_STOP

pytestmark = pytest.mark.long


@pytest.fixture
async def region():
    region = BadRegion(7, 3)
    await region.found()
    yield region
    await region.end()


@pytest.fixture
async def booting(region):
    """A fenced node that musterd has just started."""
    node = region.nodes[2]
    region.crash(node, down=None)
    await region.must(120, lambda: node.instance_id in region.started_at, "it is started")
    return node


async def assert_stays_off(region, node):
    launched = node.launched
    await region.within(3 * WAIT)
    assert (node.state, node.launched) == (InstanceState.STOPPED, launched)
    assert not region.removed


async def test_node_that_is_stopped_as_soon_as_it_has_rejoined_stays_off(region, booting):
    await region.must(LATE_STOP / 2, region.is_whole, "it rejoins")
    region.stop(booting)
    await assert_stays_off(region, booting)


async def test_node_that_does_not_rejoin_and_is_stopped_later_stays_off(region, booting):
    region.hung.add(booting.instance_id)
    await region.within(LATE_STOP + 1)
    region.stop(booting)
    await assert_stays_off(region, booting)


async def test_second_start_does_not_extend_the_time(region, booting):
    await region.within(1)
    region.stop(booting)
    await region.must(LATE_STOP, lambda: booting.state is InstanceState.RUNNING, "it is started")
    region.hung.add(booting.instance_id)
    await region.within(LATE_STOP - 5)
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
    await region.within(5 * LATE_STOP)
    assert booting.instance_id in region.memories[region.nodes[0].instance_id].resting
    booting.becomes(InstanceState.STOPPED)
    await region.must(120, region.is_whole, "it rejoins")
