"""Whole daemons and root's repair rules, with an Auto Scaling group that acts."""

import pytest

from muster_common.messages.cloud import auto_scaling as messages
from muster_common.model.scaling_group import HEALTH_CHECK, Lifecycle
from muster_sim.bad_region import WAIT
from muster_sim.group import CANNOT_SERVE, HOOK_TIMEOUT, SILENT, SOUND, GroupRegion

pytestmark = pytest.mark.long


@pytest.fixture
def size():
    return 3


@pytest.fixture
async def empty(size):
    region = GroupRegion(7, size)
    yield region
    await region.end()


@pytest.fixture
async def region(empty):
    await empty.found()
    await empty.must(60, empty.is_settled, "the founders go into service")
    return empty


async def test_fenced_node_keeps_its_instance_after_health_check_was_resumed(region):
    region.group.suspended.clear()
    await region.must(40, lambda: HEALTH_CHECK in region.group.suspended, "it is suspended again")
    region.crash(region.nodes[1], down=None)
    await region.must(60, lambda: region.fenced_at, "the node is fenced")
    await region.must(300, region.is_settled, "it is back")
    assert (region.group.terminated, len(region.nodes)) == ([], 3)


async def test_fenced_node_that_the_group_has_condemned_returns_and_leaves_in_order(region):
    node = region.nodes[1]
    region.crash(node, down=None)
    await region.must(60, lambda: region.fenced_at, "the node is fenced")
    region.group.move(node.instance_id, Lifecycle.TERMINATION_WAIT)
    await region.must(600, lambda: node.terminated and region.is_settled(), "it is replaced")
    assert node.instance_id in region.started_at


async def test_node_that_was_in_service_only_between_two_reads_waits_for_its_successor(region):
    group, move = region.group, region.group.move

    def skip_service(instance_id, lifecycle):
        if lifecycle is Lifecycle.IN_SERVICE:
            group.move, group.image, lifecycle = move, SILENT, Lifecycle.TERMINATION_WAIT
        move(instance_id, lifecycle)

    group.move = skip_service
    region.terminate(region.nodes[1])
    await region.must(600, lambda: len(region.nodes) == 5, "its successor is launched")
    node, group.image = region.nodes[3], SOUND
    await region.within(100)
    assert node.instance_id not in region.cluster.marked
    assert not node.terminated
    await region.must(900, lambda: node.terminated and region.is_settled(), "it is replaced")


@pytest.mark.parametrize(("size", "lost"), [(2, 1), (3, 1), (3, 2)])
async def test_terminated_nodes_are_replaced(region, lost):
    ended = region.nodes[:lost]
    for node in ended:
        region.terminate(node)
    await region.must(600, region.is_settled, "they are replaced")
    assert set(region.group.terminated) == set(ended)


async def test_replacements_of_all_nodes_form_a_cluster(region):
    for node in region.nodes:
        region.terminate(node)
    await region.group.report_unhealthy(region.nodes[0].instance_id)  # the first reports the rest
    await region.must(600, region.is_settled, "a new cluster forms")
    assert len(region.group.terminated) == 3


async def test_unstartable_node_is_replaced_after_the_timeout(region):
    node = region.nodes[1]
    region.no_capacity.add(node.instance_id)
    region.crash(node, down=None)
    await region.within(WAIT)
    assert len(region.nodes) == 3
    await region.must(600, lambda: node.terminated and region.is_settled(), "it is replaced")


async def test_node_that_its_owner_has_stopped_is_kept(region):
    region.stop(region.nodes[1])
    await region.within(3 * WAIT)
    assert region.group.is_settled()
    assert len(region.nodes) == 3


@pytest.mark.parametrize("size", [2, 3])
async def test_roll_replaces_every_node_and_moves_the_service_once(region):
    old, holder = list(region.nodes), region.holder()
    region.group.roll()
    await region.must(1200, region.is_settled, "the roll ends")
    assert region.group.terminated == old
    assert region.holders == [holder, region.nodes[len(old)]]
    assert not region.fenced_at


@pytest.mark.parametrize("image", [SILENT, CANNOT_SERVE])
async def test_broken_image_stops_the_roll_after_one_node(region, image):
    holder = region.holder()
    region.group.roll(image)
    await region.must(600, region.is_settled, "the roll stops")
    assert region.group.terminated == region.nodes[3:]
    assert (len(region.nodes), region.holders) == (4, [holder])
    await region.must(60, lambda: region.says(messages.ROLL_STOPPED), "status says so")


@pytest.mark.xfail(strict=True, raises=AssertionError, reason="a stopped roll keeps its image")
async def test_node_is_replaced_from_the_former_image_after_a_stopped_roll(region):
    region.group.roll(SILENT)
    await region.must(600, region.is_settled, "the roll stops")
    region.terminate(region.nodes[1])
    await region.within(300)
    assert region.is_settled()


@pytest.mark.parametrize("is_terminated", [True, False])
async def test_founder_that_never_answers_is_replaced(empty, is_terminated):
    broken, *others = empty.nodes
    for node in others:
        node.boot()
    if is_terminated:
        await empty.within(20)
        empty.terminate(broken)
    await empty.must(HOOK_TIMEOUT + 600, empty.is_settled, "the cluster forms")
    assert empty.group.terminated == [broken]
