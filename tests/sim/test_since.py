"""The start time of a node's phase: a restart of musterd does not affect the cluster."""

from muster_sim.stage import Simulate
from muster_sim.world import SimNode, SimRegion

DOWN = 90.0  # virtual seconds without the daemon


def since(node: SimNode, phase: str) -> str:
    assert node.status is not None
    assert node.status.phase == phase
    return node.status.since


async def _back(region: SimRegion, node: SimNode, phase: str) -> None:
    """The daemon comes back after a while, and says the phase itself."""
    node.status = None
    await region.until(lambda: False, DOWN)
    node.boot()
    assert await region.until(lambda: node.status is not None and node.status.phase == phase, 60.0)


async def test_a_formed_node_stays_formed_since(boot: Simulate) -> None:
    region = boot(0, 2)
    assert await region.until(lambda: region.phases() == ["formed", "formed"], 120.0)
    node = region.nodes[0]
    before = since(node, "formed")
    node.kill()
    await _back(region, node, "formed")
    assert since(node, "formed") == before


async def test_a_reboot_begins_again(boot: Simulate) -> None:
    """The last status lies in /run, which a boot empties: before it, nothing was formed here."""
    region = boot(0, 2)
    assert await region.until(lambda: region.phases() == ["formed", "formed"], 120.0)
    node = region.nodes[0]
    before = since(node, "formed")
    node.crash()
    await _back(region, node, "formed")
    assert since(node, "formed") > before


async def test_since_is_kept_during_a_wait_and_reset_afterwards(simulate: Simulate) -> None:
    region = simulate(0, 2)
    node, other = region.nodes
    node.boot()
    assert await region.until(
        lambda: node.status is not None and node.status.phase == "waiting", 60.0
    )
    waited = since(node, "waiting")
    node.kill()
    await _back(region, node, "waiting")
    assert since(node, "waiting") == waited
    other.boot()
    assert await region.until(lambda: region.phases() == ["formed", "formed"], 120.0)
    assert since(node, "formed") > waited


async def test_a_formed_node_can_place_pacemakers_times_on_its_own_clock(boot: Simulate) -> None:
    region = boot(0, 2)
    assert await region.until(lambda: region.phases() == ["formed", "formed"], 120.0)
    node = region.nodes[0]
    assert abs(node.monotonic() + node.engine._state.clock_offset - node.wall()) < 0.1
