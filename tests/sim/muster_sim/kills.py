"""Kill points in a simulated region, for a node's helper, its daemon, or the whole node."""

import asyncio
from dataclasses import dataclass

from muster_common.errors import HelperError
from muster_common.messages.message import Problem
from muster_common.model.steps import Verb
from muster_sim.world import SimNode, SimRegion

RESTART = 2.0  # seconds: RestartSec= of musterd.service
BOOT = 8.0  # seconds
CONDUCTOR, FOLLOWER = "conductor", "follower"


@dataclass(frozen=True)
class Cell:
    """One kill: its verb, moment, role and victim."""

    verb: Verb
    moment: str
    role: str
    victim: str

    @property
    def point(self) -> str:
        """The fault point of the kill."""
        return f"{self.verb}:{self.moment}"

    def __str__(self) -> str:
        """Return the name of the test."""
        return f"{self.point}-{self.role}-{self.victim}"


class Executioner:
    """Kills once, on the first node of the cell's role (or number) that reaches its point."""

    def __init__(self, region: SimRegion, cell: Cell, number: int = 0) -> None:
        self._region = region
        self._cell = cell
        self._number = number
        self.struck: SimNode | None = None
        self.uuid = ""  # of the cluster, as the victim knew it
        for node in region.nodes:
            node.host.reach = lambda point, node=node: self._reached(node, point)  # type: ignore[misc]

    def _reached(self, node: SimNode, point: str) -> None:
        if self.struck is None and point == self._cell.point and self._chosen(node):
            self.struck = node
            self.uuid = uuid_of(node)
            self._strike(node)

    def _chosen(self, node: SimNode) -> bool:
        if self._number:
            return node.number == self._number
        if node.engine is None:
            return False
        status = node.engine.status()  # not the published one, which may be a second old
        if not status.cluster.uuid:
            return False  # there is no conductor yet
        return status.self.conductor == (self._cell.role == CONDUCTOR)

    def _strike(self, node: SimNode) -> None:
        loop = asyncio.get_running_loop()
        if self._cell.victim == "helper":
            raise HelperError(
                Problem("made-up", "muster-helper ended without an answer"), refused=False
            )
        if self._cell.victim == "daemon":
            node.kill()
            loop.call_later(RESTART, node.boot)
        else:
            node.crash()
            node.host.boots += 1
            loop.call_later(BOOT, node.boot)


def uuid_of(node: SimNode) -> str:
    """Return the uuid of the cluster that a node remembers, "" for none."""
    decided = node.record.durable.decided if node.record is not None else None
    return decided.uuid if decided is not None else ""
