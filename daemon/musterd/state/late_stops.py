"""Recognizes a fence's delayed stop request, which can end the instance's next boot (ADR 27).

EC2 can carry out a request after its timeout, and the fence agent has sent another by then.
"""

from collections.abc import Iterator
from dataclasses import replace
from math import inf

from muster_common.model.cloud import Instance, InstanceState
from muster_common.model.cluster import ClusterState
from musterd.state import cluster_peers, restart_pause
from musterd.state.node_state import Fence, NodeState

WATCH = 60.0  # seconds from the start of a fenced instance in which a stop is part of its fence
OFF = frozenset({InstanceState.STOPPING, InstanceState.STOPPED})


def to_watch(state: NodeState) -> Iterator[str]:
    """Yield the instances that this node has just started, and that have not rejoined."""
    return (one for one, fence in state.fences.items() if _is_watched(state, fence))


def _is_watched(state: NodeState, fence: Fence) -> bool:
    return fence.watched_until is not None and not state.moment.passed(fence.watched_until, 0.0)


def after_start(state: NodeState, instance_id: str, fence: Fence) -> Fence:
    """Return a fence after this node has requested the start. Only the first begins a watch."""
    if fence.watched_until is not None:
        return fence
    names = {node.instance_id: node.name for node in cluster_peers.everybody(state)}
    # After a pause no request is under way, and the owner has reason to stop the node.
    pause = restart_pause.seconds(state.cluster, names.get(instance_id, ""), state.fence_causes)
    is_watched = _has_quorum(state) and not pause
    return replace(fence, watched_until=state.now + WATCH if is_watched else -inf)


def _has_quorum(state: NodeState) -> bool:
    """Without it, the owner may stop the node to force quorum. A start would split the cluster."""
    return state.cluster is not None and state.cluster.quorate


def after_read(state: NodeState, fence: Fence, instance: Instance) -> Fence:
    """Return a fence that awaits another start if EC2 shows a stop of the boot after it."""
    is_stopped = instance.started > fence.at and instance.state in OFF and not instance.hibernated
    if not is_stopped or not _is_watched(state, fence):
        return fence
    return Fence(instance.started, state.now, watched_until=fence.watched_until, stopped_late=True)


def after_view(state: NodeState, before: ClusterState | None, name: str, fence: Fence) -> Fence:
    """Return a fence without its watch once the node has rejoined, or quorum is lost."""
    if not fence.stopped_late and not _is_watched(state, fence):
        return fence
    is_back = any(view is not None and name in view.usable for view in (before, state.cluster))
    return without_watch(fence) if is_back or not _has_quorum(state) else fence


def without_watch(fence: Fence) -> Fence:
    """Return a fence that leads to no start after its first one."""
    started = fence.started or fence.stopped_late
    return replace(fence, started=started, watched_until=-inf, stopped_late=False)
