"""Writes the mark of a drill, an apply or a roll (ADR 66).

Any change of an attribute makes Pacemaker plan its transition again. So nothing is written during
a recovery: a mark lapses rather than delay a failover.
"""

from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ResourceState
from muster_common.model.work_mark import LIFETIME
from muster_common.pacemaker import cluster_state, live
from muster_common.pacemaker.attributes import UNDER_WAY
from muster_common.safety.activity import Kind

RENEWAL = LIFETIME / 3  # seconds between two writes
_RECHECK = 5.0  # seconds between two reads of the cluster
_BUSY = frozenset({ResourceState.FAILED, ResourceState.PENDING})


class Mark:
    """One kind of work on one node. The methods raise what `tools` raises."""

    def __init__(self, tools: live.Tools, work: Kind, node: str) -> None:
        """Write nothing yet."""
        self._tools, self._work, self._node = tools, work, node
        self._checked = 0.0

    def renew(self, now: float) -> None:
        """Set the mark, or extend it if that is due; `now` is in seconds since 1970."""
        if abs(now - self._checked) < _RECHECK:
            return
        self._checked = now
        cluster = cluster_state.read(self._tools.status())
        if cluster is None or _is_fencing(cluster):
            return
        if any(one.state in _BUSY for one in cluster.resources):
            return
        own = (one for one in cluster.marks if (one.work, one.node) == (self._work, self._node))
        if not any(one.is_valid(now) and one.expires - now > LIFETIME - RENEWAL for one in own):
            self._tools.run(live.publish(UNDER_WAY + self._work, f"{now + LIFETIME:.0f}"))

    def remove(self) -> None:
        """Delete the marks of this work on all nodes: a roll or a killed run leaves some."""
        cluster = cluster_state.read_nodes(self._tools.status())
        if cluster is None or _is_fencing(cluster):
            return
        others = {one.node for one in cluster.marks if one.work == self._work} - {self._node}
        for node in ("", *sorted(others)):
            self._tools.run(live.publish(UNDER_WAY + self._work, None, node=node))


def _is_fencing(cluster: ClusterState) -> bool:
    return bool(cluster.unclean or cluster.being_fenced) or not cluster.quorate
