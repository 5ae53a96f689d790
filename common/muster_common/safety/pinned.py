"""Finds the conditions that would keep resources on a node in standby."""

from collections.abc import Collection, Iterable

from muster_common.messages.cluster import maintenance as messages
from muster_common.messages.message import Problem
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterResource


def on_nodes(cluster: ClusterState, nodes: Collection[str], what: str) -> Problem | None:
    """Return why the resources on these nodes cannot move to the others; None if they can.

    Args:
        cluster: as Pacemaker shows it.
        nodes: the nodes to be drained.
        what: the work, such as `reboot db1`.
    """
    if cluster.maintained:
        return messages.WORK_IN_MAINTENANCE_MODE(what=what)
    for node in cluster.nodes:
        # Another member in maintenance mode cannot take the resources over.
        if node.maintenance and (node.name in nodes or not node.is_remote):
            return messages.WORK_NODE_IN_MAINTENANCE(what=what, node=node.name)
    return among(cluster, (one for one in cluster.resources if one.node in nodes), what)


def among(cluster: ClusterState, resources: Iterable[ClusterResource], what: str) -> Problem | None:
    """Return why one of these resources cannot leave its node; None if all can."""
    for one in resources:
        if cluster.node(one.node).maintenance:
            return messages.WORK_NODE_IN_MAINTENANCE(what=what, node=one.node)
        if one.node and one.id in cluster.blocked:
            return messages.WORK_RESOURCE_BLOCKED(what=what, resource=one.id, node=one.node)
        if one.node and one.unmanaged:
            name = one.unmanaged
            return messages.WORK_RESOURCE_UNMANAGED(what=what, resource=name, node=one.node)
    return None
