"""The facts for `muster_spec.zone_loss`, read from the state of this node."""

from collections.abc import Mapping

from muster_common.model.api_path import ApiPath, unknown
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import REMOTE_AGENT
from muster_common.replicas.model import ReplicaState
from muster_spec.zone_loss import Host, Layout
from musterd.state import cluster_peers, needed_copies
from musterd.state.node_state import NodeState

_NO_SUBNET = unknown("EC2 has not described them")


def subnets(state: NodeState) -> dict[str, str]:
    """Return instance id -> subnet, for the nodes that EC2 has described."""
    nodes = {node.instance_id for node in cluster_peers.everybody(state)}
    known = (one for one in state.candidates.known if one.instance_id in nodes)
    return {one.instance_id: one.subnet_id for one in known if one.subnet_id}


def layout(state: NodeState, paths: Mapping[str, ApiPath], *, doubts_balancer: bool) -> Layout:
    """Return the running cluster's layout; `paths` is by subnet."""
    if (cluster := state.cluster) is None:
        return Layout(doubts_balancer=doubts_balancer)
    zones = {peer: heard.hello.zone for peer, heard in state.hellos.items()}
    zones |= {one.instance_id: one.zone for one in state.candidates.known if one.zone}
    subnet_of = subnets(state)
    hosts = tuple(
        Host(
            node.name,
            zones.get(node.instance_id, ""),
            votes=node in state.members,
            is_online=node.name in cluster.usable,
            is_armed=node.name in cluster.armed,
            api=paths.get(subnet_of.get(node.instance_id, ""), _NO_SUBNET),
        )
        for node in cluster_peers.everybody(state)
    )
    copies = {
        resource.resource: {
            one.node: None if one.state is ReplicaState.UNKNOWN else one.can_take_over
            for one in resource.replicas
        }
        for resource in needed_copies.confirmed(state)
        if not resource.is_held
    }
    obstacles = state.facts.commit_obstacles if state.facts is not None else ()
    waiting = state.facts.waiting if state.facts is not None else ()
    return Layout(hosts, copies, _allowed(cluster), doubts_balancer, obstacles, waiting)


def _allowed(cluster: ClusterState) -> dict[str, frozenset[str]]:
    """Return the nodes that neither standby nor a ban keeps from each group or single resource."""
    found: dict[str, frozenset[str]] = {}
    for one in cluster.resources:
        is_service = not (one.agent.startswith("stonith:") or one.agent == REMOTE_AGENT)
        if is_service and not (one.is_held or one.promotable or one.guest):
            ids, name = {one.id, one.group, one.clone}, one.group or one.id
            banned = {node for resource, node in cluster.banned if resource in ids}
            found[name] = found.get(name, cluster.usable - cluster.standby) - banned
    return found
