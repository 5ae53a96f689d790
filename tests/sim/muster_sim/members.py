"""Membership checks for a simulated cluster, and rejoining of nodes that left."""

import asyncio
import random

from muster_sim.watchers import Watch
from muster_sim.world import SimNode, SimRegion

PATIENCE = 900.0  # virtual seconds: EC2 is read every 300 while nobody is missing


async def whole(region: SimRegion, seconds: float = PATIENCE) -> None:
    """Wait until all live members list the same live instances, checking invariants meanwhile."""
    watch = Watch(region)

    def looked() -> bool:
        watch.look()
        return all_list_all(region)

    assert await region.until(looked, seconds), [
        (n.short, n.status and (n.status.phase, n.status.reason)) for n in region.nodes
    ]


def all_list_all(region: SimRegion) -> bool:
    """Return True if every live instance is a member and lists exactly the others."""
    here = [node for node in region.nodes if not node.terminated and not node.stays_off]
    ids = {node.instance_id for node in here}
    return all(lists(node, ids) for node in here)


def lists(node: SimNode, ids: set[str]) -> bool:
    """Return True if a node is formed and its record, corosync.conf and pcs list exactly these."""
    decided = node.record.durable.decided if node.record is not None else None
    return (
        node.engine is not None
        and decided is not None
        and set(decided.roster) == ids == set(node.host.disk.members)
        and set(node.host.disk.trusted) >= ids
        and node.engine.status().phase == "formed"
    )


def dispensable(region: SimRegion, node: SimNode) -> bool:
    """Return True if the others keep a majority without it, of a member list they all share."""
    here, listed = region.cluster.partition_of(node.host), node.host.disk.members
    agreed = all(set(other.disk.members) == set(listed) for other in here)
    return agreed and len(here) > 2 and (len(here) - 1) * 2 > len(listed)


async def call_back(region: SimRegion, chance: random.Random) -> None:
    """Follow status's advice on a removed node, after a delay: clear it, and make it rejoin."""
    while True:
        await asyncio.sleep(30.0 * chance.random())
        for node in region.nodes:
            if node.engine is None or node.engine.status().phase != "leaving":
                continue
            if node.host.disk.uuid:
                node.host.leave_cluster()  # pcs cluster destroy
            else:
                await node.engine.join("uid 0")
