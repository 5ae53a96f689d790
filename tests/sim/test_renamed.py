"""If a host name changes before the founding, the cluster uses the new name."""

import asyncio

import pytest

from muster_sim.stage import Simulate
from muster_sim.world import SimNode

MOMENTS = (0.01, 0.5, 1.0, 2.0, 2.5, 2.8, 2.95)  # seconds; the founders decide after 3


def decided(node: SimNode) -> set[str]:
    """Return the names of the members, as the node has saved them."""
    decision = node.record.durable.decided if node.record is not None else None
    return {member.name for member in decision.members} if decision is not None else set()


@pytest.mark.parametrize("moment", MOMENTS)
async def test_a_cluster_has_the_names_that_its_hosts_have_when_it_is_decided(
    boot: Simulate, moment: float
) -> None:
    region = boot(0)
    await asyncio.sleep(moment)
    renamed = region.nodes[2]
    assert not decided(renamed)
    renamed.host.name = "db1"
    assert await region.until(lambda: all(map(decided, region.nodes)), 60.0)
    for node in region.nodes:
        assert decided(node) == {node.host.name for node in region.nodes}
