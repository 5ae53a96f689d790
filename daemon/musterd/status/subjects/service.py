"""Findings on a service that is unreachable although no resource is simply stopped or failed."""

from collections.abc import Iterator

from muster_common.messages.cluster import health
from muster_common.messages.message import Problem, abbreviate
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterResource, ResourceState
from muster_common.postgresql.options import AGENT as DATABASE
from muster_spec.tables import resource_ids
from musterd.state import queries
from musterd.state.node_state import FloatingIp, NodeState
from musterd.status.subjects import address_moves, balancers

_PROMOTED = frozenset({"Promoted", "Promoting", "Demoting"})


def findings(state: NodeState, cluster: ClusterState) -> Iterator[Problem]:
    """Yield blocked, duplicate and abandoned resources, and addresses that cannot be reached."""
    for name in sorted(cluster.blocked):
        yield health.RESOURCE_BLOCKED(resource=name)
    places: dict[str, set[str]] = {}
    for one in cluster.resources:
        # Pacemaker starts a fence device elsewhere before it has fenced the device's node.
        if one.node and not one.clone and one.node not in cluster.unclean:
            places.setdefault(one.id, set()).add(one.node)
    for name, nodes in places.items():
        if len(nodes) > 1:
            yield health.RESOURCE_DUPLICATE(resource=name, nodes=", ".join(sorted(nodes)))
    yield from _unmanaged(state, cluster)
    yield from balancers.findings(state)
    if state.supervision is not None:
        yield from address_moves.findings(state.supervision.addresses)
    for address, known in state.floating_ips.items():
        node = queries.floating_node(state, address)
        if node not in cluster.unobserved and (seen_by := _missed_by(state, address, known)):
            yield health.ADDRESS_UNREACHABLE(address=address, node=node, seen_by=seen_by)


def find_lost(cluster: ClusterState) -> list[ClusterResource]:
    """Return the enabled resources on unclean nodes whose work no other instance does."""
    unclean = cluster.unclean
    working = {
        (one.id, is_promoted)
        for one in cluster.resources
        if one.state is ResourceState.STARTED and one.node not in cluster.unobserved
        for is_promoted in (False, one.role == "Promoted")
    }
    return [
        one
        for one in cluster.resources
        if one.node in unclean and not one.disabled and not one.agent.startswith("stonith:")
        if (one.id, one.role in _PROMOTED) not in working
    ]


def describe_lost(cluster: ClusterState) -> Iterator[Problem]:
    """Yield the outage of each unclean node's service."""
    lost = find_lost(cluster)
    for node in dict.fromkeys(one.node for one in lost):
        there = [one for one in lost if one.node == node]
        service = "database" if any(one.agent == DATABASE for one in there) else "service"
        names = abbreviate([one.id for one in there])
        yield health.SERVICE_UNKNOWN(service=service, node=node, resources=names)


def _unmanaged(state: NodeState, cluster: ClusterState) -> Iterator[Problem]:
    """Yield the unmanaged resources that have failed, or are stopped in an address's group."""
    ids = set(resource_ids.address_ids(queries.spec_of(state)).values())
    groups = {one.group for one in cluster.resources if one.id in ids and one.group}
    for one in cluster.resources:
        needed = one.id in ids or one.group in groups
        down = one.state is ResourceState.FAILED or (needed and one.state is ResourceState.STOPPED)
        if down and one.unmanaged and not one.disabled:
            yield health.UNMANAGED_DOWN(resource=one.id, state=one.state)


def _missed_by(state: NodeState, address: str, known: FloatingIp) -> str:
    """Return the nodes that cannot reach an address. Its holder relies on the peers' reports."""
    if queries.floating_node(state, address) != state.own_name:
        return "this node" if known.unreachable else ""
    online = state.cluster.online if state.cluster is not None else ()
    heard = (one for one in state.hellos.values() if one.at > (known.runs_since or 0.0))
    names = {one.hello.name for one in heard if address in one.hello.misses}
    return ", ".join(sorted(names.intersection(online)))
