"""The growing pause before musterd starts a node that the cluster fences again and again.

It follows from Pacemaker's fence history, so all members agree on it, and `pcs stonith history
cleanup` ends it.
"""

from collections.abc import Collection

from muster_common import patience
from muster_common.model.cluster import ClusterState
from muster_common.pacemaker import cluster_state
from muster_spec.protocol.fence_cause import FenceCause
from musterd.state.fence_causes import is_by_cluster

FREE = 3  # fences in a row after which the node is started at once
# All in seconds.
LONGEST = 1800.0
_SAME_LOSS = 10.0  # Pacemaker may fence a node twice for one loss (ADR 7)


def fences_in_a_row(cluster: ClusterState, node: str, causes: Collection[FenceCause] = ()) -> int:
    """Return how often the cluster has fenced a node without a stable run in between.

    Fences that somebody requested do not count.
    """
    own = (one for one in cluster.fences if one.node == node and is_by_cluster(causes, one))
    count, last = 0, float("-inf")
    for at in sorted(map(cluster_state.completed, own)):
        if at - last > _after(count) + patience.FENCES_FORGOTTEN.seconds:
            count = 1
        elif at - last > _SAME_LOSS:
            count += 1
        last = at
    return count


def seconds(cluster: ClusterState | None, node: str, causes: Collection[FenceCause] = ()) -> float:
    """Return the pause after a node's latest fence; none while the others lack quorum."""
    if cluster is None or not cluster.quorate:
        return 0.0
    latest = max(
        (one for one in cluster.fences if one.node == node),
        key=cluster_state.completed,
        default=None,
    )
    if latest is None or not is_by_cluster(causes, latest):
        return 0.0
    return _after(fences_in_a_row(cluster, node, causes))


def _after(count: int) -> float:
    first = patience.START_PAUSE.seconds
    return min(first * 2.0 ** (count - FREE - 1), LONGEST) if count > FREE else 0.0
