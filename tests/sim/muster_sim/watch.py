"""The running cluster of a simulated region, as reported by one node's watch unit."""

import asyncio
from typing import TYPE_CHECKING

from muster_common.model.cluster import ClusterState

if TYPE_CHECKING:
    from muster_sim.world import SimNode


class Watch:
    """The running cluster as this node's watch unit would report it."""

    def __init__(self, node: "SimNode") -> None:
        self._node = node
        self._told: ClusterState | None = None

    def state(self) -> ClusterState | None:
        self._told = self._node.region.cluster.state_of(self._node.host)
        return self._told

    async def changed(self) -> None:
        """Return once crm_mon's view differs from the last one reported."""
        if self._node.host.started_at is None and self._told is None:
            await self._node.host.starts.wait()
        while self._node.region.cluster.state_of(self._node.host) == self._told:  # noqa: ASYNC110 -- time changes it
            await asyncio.sleep(0.5)

    def supervision(self):
        """A simulated Pacemaker does not hang."""

    def holds(self, address: str) -> bool:
        return self._node.holds(address)
