"""Findings from what the nodes' metadata guards report."""

import json
from collections.abc import Iterator

from muster_common.messages import instance_role as messages
from muster_common.messages.message import Problem, abbreviate
from muster_common.model import instance_role
from muster_common.model.cluster import ClusterState


def findings(cluster: ClusterState) -> Iterator[Problem]:
    """Yield the nodes on which every user has the role."""
    if nodes := _list_nodes(cluster, instance_role.OFF):
        yield messages.GUARD_OFF(nodes=abbreviate(nodes))
    if nodes := _list_nodes(cluster, instance_role.OBSERVING):
        users = sorted(
            {each.unit for each in cluster.role_access if each.kind == instance_role.USED}
        )
        seen = f"would shut out {', '.join(users)}" if users else "has seen no other user so far"
        yield messages.OPEN_TO_ALL(nodes=abbreviate(nodes), seen=seen, users=json.dumps(users))


def list_checks(cluster: ClusterState, own_name: str) -> Iterator[Problem]:
    """Yield also whom the other nodes have refused. Any user can cause that, so status omits it."""
    yield from findings(cluster)
    refused = [each for each in cluster.role_access if each.kind == instance_role.REFUSED]
    for node in sorted({each.node for each in refused} - {own_name}):
        users = [each.unit for each in refused if each.node == node]
        yield messages.REFUSED_USERS(node=node, users=abbreviate(users))


def _list_nodes(cluster: ClusterState, kind: str) -> list[str]:
    return sorted({each.node for each in cluster.role_access if each.kind == kind})
