"""The end of a move: clients get an answer again once the service and its addresses run."""

from collections.abc import Set
from dataclasses import dataclass, replace

from muster_common.messages.cluster import recovery
from muster_common.messages.cluster.fence_causes import FAILURE_FENCES
from muster_common.messages.cluster.running import RESOURCES_ARRIVE, WORK_DONE
from muster_common.messages.message import Problems, abbreviate
from muster_common.model.cluster import ClusterState
from muster_spec.protocol.fence_cause import FenceCause
from muster_spec.tables import resource_ids
from muster_spec.tables.constraints import relations
from musterd.state import fence_causes, queries, services
from musterd.state.node_state import NodeState, Part

IDLE = 15.0  # seconds without an action, after which Pacemaker will start nothing more


@dataclass(frozen=True)
class Arrival:
    """What a move waits for besides the resource itself.

    The wait must end when something cannot follow: the move's constraint keeps Pacemaker from
    taking the service to a node where it could run.

    Attributes:
        source: the node that the resource leaves.
        asked_at: monotonic seconds.
        parts: the resources that ran with it there, and are tied to it.
        failed: the failed actions from before the move, as resource and node.
        causes: those of the fences before the move.
        idle_since: since when the resource has arrived, and Pacemaker does nothing.
    """

    source: str = ""
    asked_at: float = 0.0
    parts: frozenset[Part] = frozenset()
    failed: frozenset[tuple[str, str]] = frozenset()
    causes: tuple[FenceCause, ...] = ()
    idle_since: float | None = None

    @classmethod
    def expect(cls, state: NodeState, ids: Set[str], source: str) -> "Arrival":
        """Return it for a move of these primitives that begins now."""
        if state.cluster is None or state.settings is None:
            return cls()
        ties = relations.find_ties(state.settings.spec)
        parts = services.find_parts(state.cluster, ties, ids, source)
        return cls(source, state.now, parts, state.cluster.failed, state.fence_causes)

    def follow(self, state: NodeState, *, has_arrived: bool) -> "Arrival":
        """Return it updated from Pacemaker's state."""
        if not has_arrived or state.cluster is None or not services.is_idle(state.cluster):
            return replace(self, idle_since=None)
        return replace(self, idle_since=state.now) if self.idle_since is None else self

    def report(self, state: NodeState, resource: str, node: str) -> tuple[str, Problems]:
        """Return the state of a move whose resource runs on a node, and what it waits for."""
        cluster = state.cluster
        missing = self._find_missing(state, cluster, node) if cluster is not None else []
        if cluster is None or not missing:
            return self.with_fences(state, "done", (WORK_DONE(),))
        if failed := [name for name in missing if (name, node) in cluster.failed - self.failed]:
            problem = recovery.MOVE_START_FAILED(
                resource=resource, node=node, others=abbreviate(failed)
            )
            return self.with_fences(state, "failed", (problem,))
        others = abbreviate(missing)
        if self.idle_since is not None and state.moment.passed(self.idle_since, IDLE):
            problem = recovery.MOVE_LEFT_STOPPED(resource=resource, node=node, others=others)
            return self.with_fences(state, "done", (problem,))
        return self.with_fences(state, "running", (RESOURCES_ARRIVE(resource=others, node=node),))

    def with_fences(self, state: NodeState, stands: str, news: Problems) -> tuple[str, Problems]:
        """Add the fences that failed actions have caused since the move began."""
        fatal = state.cluster.fatal_failures if state.cluster is not None else {}
        fenced = [
            cause
            for cause in state.fence_causes
            if cause not in self.causes and not cause.is_manual
        ]
        fencing = (
            FAILURE_FENCES(
                node=node, resource=each.resource, action=each.action, reason=each.reason
            )
            for node, each in fatal.items()
            if all(cause.node != node for cause in fenced)
        )
        return stands, (*news, *fencing, *map(fence_causes.describe, fenced))

    def _find_missing(self, state: NodeState, cluster: ClusterState, node: str) -> list[str]:
        """Return what does not run yet, including the services that the move has interrupted."""
        missing = set(services.find_missing(cluster, self.parts, node))
        for address, outage in state.outages.items():
            if outage.source == self.source and outage.since >= self.asked_at and not outage.target:
                own = resource_ids.address_ids(queries.spec_of(state)).get(address, "")
                there = queries.started_on(state, address) or node
                missing.update(services.find_missing(cluster, {*outage.parts, Part(own)}, there))
        return sorted(missing)
