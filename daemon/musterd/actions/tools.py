"""The context of actions: the ports, and the caches kept between actions."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Generic, TypeVar

from muster_common.model.cloud import Node
from muster_common.model.config_diff import Comparison
from muster_spec.protocol.helper_protocol import SharedSpec
from muster_spec.spec.loader import Settings
from muster_spec.spec.schema import Spec
from musterd.actions.run_preflight import Examiner
from musterd.interfaces.ports import Cloud, HostedZones, Ports
from musterd.preflight.observations import Examination
from musterd.state.node_state import NodeState

Answer = TypeVar("Answer")


class SharedRuns(Generic[Answer]):
    """Limits concurrent runs of a query. Queued callers share the next run.

    A caller never joins a run in progress, which may have missed the caller's latest change.
    """

    _latest: Callable[[], Awaitable[Answer]]

    def __init__(self, at_once: int) -> None:
        self._turns = asyncio.Semaphore(at_once)
        self._runs: set[asyncio.Task[Answer]] = set()
        self._next: asyncio.Task[Answer] | None = None  # the run that waits for its turn

    async def ask(self, look: Callable[[], Awaitable[Answer]]) -> Answer:
        """Return the result of this query, or of a later caller's; propagate its exception."""
        self._latest = look
        if self._next is None:
            self._next = asyncio.create_task(self._run())
            self._runs.add(self._next)
            self._next.add_done_callback(self._runs.discard)
        return await asyncio.shield(self._next)  # cancelling one caller does not affect the others

    def close(self) -> None:
        """Cancel all runs."""
        for run in self._runs:
            run.cancel()

    async def _run(self) -> Answer:
        async with self._turns:
            self._next = None
            return await self._latest()


class Tools:
    """The ports and some caches; nothing here is part of the node's state.

    Attributes:
        comparisons: of the running cluster with the spec on disk.
        examinations: two at a time, so that musterd's own does not delay the administrator's.
        signing: the spec that root signs, or has just signed, by the newcomer's instance id.
    """

    def __init__(self, ports: Ports, current: Callable[[], NodeState] | None = None) -> None:
        self.ports = ports
        self._current = current
        self.comparisons = SharedRuns[tuple[Settings, Comparison]](at_once=1)
        self.examinations = SharedRuns[Examination](at_once=2)
        self.signing: dict[str, asyncio.Task[SharedSpec]] = {}
        self.examiner = Examiner(ports, self.cloud, self.zones)
        self._cloud: Cloud | None = None
        self._zones: HostedZones | None = None

    def latest(self, state: NodeState) -> NodeState:
        """Return the node's state now, which may be newer than the one that began an action."""
        return self._current() if self._current is not None else state

    def close(self) -> None:
        """Cancel the queries in progress."""
        self.comparisons.close()
        self.examinations.close()
        for task in self.signing.values():
            task.cancel()

    def cloud(self, node: Node) -> Cloud:
        """Return EC2 in the node's region."""
        if self._cloud is None:
            self._cloud = self.ports.cloud(node)
        return self._cloud

    def zones(self, node: Node) -> HostedZones:
        """Return Route 53."""
        if self._zones is None:
            self._zones = self.ports.hosted_zones(node)
        return self._zones

    def addresses_here(self, spec: Spec | None) -> frozenset[str]:
        """Return the floating addresses of a spec that this node's kernel has."""
        floating = spec.floating_ips if spec is not None else ()
        wanted = [str(address.private_ip) for address in floating]
        return frozenset(one for one in wanted if self.ports.cluster.holds(one))
