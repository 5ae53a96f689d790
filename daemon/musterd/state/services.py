"""What a client of a resource needs: the resources that run on one node with it."""

from collections.abc import Collection, Iterable, Set

from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterResource, ResourceState
from muster_spec.tables.constraints.relations import Ties
from musterd.state.node_state import Part


def find_parts(cluster: ClusterState, ties: Ties, ids: Set[str], node: str) -> frozenset[Part]:
    """Return the resources that are tied to these primitives and run on a node, but no address."""
    names = ties.around(ids) - ties.addresses
    return frozenset(
        Part(_primitive(each), each.role == "Promoted" and _primitive(each) in ties.promoted)
        for each in cluster.resources
        if (each.state, each.node) == (ResourceState.STARTED, node)
        and not names.isdisjoint((_primitive(each), each.clone))
    )


def find_missing(cluster: ClusterState, parts: Collection[Part], node: str) -> list[str]:
    """Return the parts that do not run on a node, except deleted and disabled ones."""
    wanted = {_primitive(each) for each in cluster.resources if not each.disabled}
    running = {
        Part(_primitive(each), is_promoted)
        for each in cluster.resources
        if (each.state, each.node) == (ResourceState.STARTED, node)
        for is_promoted in (False, each.role == "Promoted")
    }
    return sorted(part.id for part in parts if part.id in wanted and part not in running)


def select(cluster: ClusterState, parts: Iterable[Part]) -> list[ClusterResource]:
    """Return the instances of some parts, in Pacemaker's order."""
    ids = {part.id for part in parts}
    return [each for each in cluster.resources if _primitive(each) in ids]


def is_idle(cluster: ClusterState) -> bool:
    """Return True if Pacemaker shows no action under way, and no node to be fenced."""
    is_acting = any(each.state is ResourceState.PENDING for each in cluster.resources)
    return not (is_acting or cluster.unclean or cluster.being_fenced)


def _primitive(resource: ClusterResource) -> str:
    return resource.id.partition(":")[0]
