"""Keeps a start in the view of the cluster after Pacemaker has lost its record.

When a node joins, the DC replaces its own resource history in the CIB with the actions that have
ended (`do_dc_join_ack`, 2.1.5). A resource that is starting there then shows as stopped. That is
the usual case if a slow start follows a crash, since the crashed node returns meanwhile. That node
never saw the record, so its peers tell it.
"""

from dataclasses import replace

from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterResource, ResourceState
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState


def restore(before: NodeState, after: NodeState) -> NodeState:
    """Return the state in which resources that are still starting show as such."""
    cluster = after.cluster
    if cluster is None:
        return evolve(after, unrecorded_starts={}) if after.unrecorded_starts else after
    starts = dict(before.unrecorded_starts)
    for peer, received in after.hellos.items():
        if received.hello.starting and after.recent(peer) is not None:
            starts = received.hello.starting | starts
    if before.cluster is not None and before.cluster is not cluster:
        for (resource, node), action in before.cluster.last_actions.items():
            if action.task == "start" and action.took is None:
                starts[resource] = node, action.at
    if not starts:
        return after
    going_on = {
        each.id: starts[each.id]
        for each in cluster.resources
        if each.id in starts and _goes_on(cluster, each, *starts[each.id])
    }
    resources = tuple(
        replace(each, state=ResourceState.PENDING, role="Starting", node=going_on[each.id][0])
        if each.id in going_on
        else each
        for each in cluster.resources
    )
    shown = replace(cluster, resources=resources) if going_on else cluster
    return evolve(after, cluster=shown, unrecorded_starts=going_on)


def _goes_on(cluster: ClusterState, resource: ClusterResource, node: str, began: float) -> bool:
    """Return True if a start has no record, and neither has its result."""
    action = cluster.last_actions.get((resource.id, node))
    if resource.clone or node not in cluster.usable or (action is not None and action.at >= began):
        return False
    is_restored = (resource.role, resource.node) == ("Starting", node)
    return not resource.disabled and (resource.state is ResourceState.STOPPED or is_restored)
