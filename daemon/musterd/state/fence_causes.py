"""Remembers why running nodes were fenced.

Pacemaker forgets a failed action with the fence that it causes. Its history also hides who asked
when a node requests its own fence, as the DC does after a failed stop: another node's fencer takes
the request over. So each member notes what it sees before the fence, and tells the others, of which
one was off.
"""

from collections.abc import Iterable
from dataclasses import replace
from datetime import UTC, datetime

from muster_common.messages.cluster.fence_causes import FENCED_AFTER_FAILURE, FENCED_BY_COMMAND
from muster_common.messages.message import Problem
from muster_common.model.cluster import ClusterState, PastFence
from muster_common.pacemaker.cluster_state import CLUSTER_CLIENTS, FENCER, completed
from muster_common.redaction import redact
from muster_spec.protocol.fence_cause import LONGEST, FenceCause
from musterd.state.evolve import evolve
from musterd.state.node_state import ExpectedFence, NodeState

KEPT = 8  # causes
_SAME_FENCE = 10.0  # seconds; each node records the end of a fence by its own clock
_AHEAD = 3600.0  # seconds; a later time would displace real causes for as long
_HISTORY_LAG = 10.0  # seconds by which a fence may show later than the end of its cause


def follow_view(before: NodeState, after: NodeState) -> NodeState:
    """Return the state after a new view of the cluster, with the causes of its new fences."""
    cluster = after.cluster
    if cluster is None:
        return after
    expected = _expect_fences(before, cluster, after.now)
    earlier = before.cluster.fences if before.cluster is not None else cluster.fences
    witnessed = [
        cause
        for fence in set(cluster.fences).difference(earlier)
        if fence.node in expected and completed(fence) > 0
        if _is_about(cause := replace(expected[fence.node].cause, at=completed(fence)), fence)
    ]
    return learn(evolve(after, expected_fences=expected), witnessed)


def _expect_fences(
    before: NodeState, cluster: ClusterState, now: float
) -> dict[str, ExpectedFence]:
    expected = {}
    for node, each in before.expected_fences.items():
        if each.gone is None:
            expected[node] = each if node in cluster.being_fenced else replace(each, gone=now)
        elif now - each.gone < _HISTORY_LAG:
            expected[node] = each
    for node in cluster.fenced_by_command:
        expected.setdefault(node, ExpectedFence(FenceCause(node, 0.0)))
    for node, failure in cluster.fatal_failures.items():
        texts = (failure.resource, failure.action, redact(failure.reason))
        cause = FenceCause(node, 0.0, *(text[:LONGEST] for text in texts))
        expected[node] = ExpectedFence(cause)
    return expected


def learn(state: NodeState, news: Iterable[FenceCause]) -> NodeState:
    """Return the state with more causes. A member that has missed a failure is corrected."""
    causes = list(state.fence_causes)
    for cause in news:
        same = [
            each
            for each in causes
            if each.node == cause.node and abs(each.at - cause.at) <= _SAME_FENCE
        ]
        is_better = not cause.is_manual and all(each.is_manual for each in same)
        if (is_better or not same) and cause.at < state.now + state.clock_offset + _AHEAD:
            causes = [*(each for each in causes if each not in same), cause]
    latest = tuple(sorted(causes, key=lambda each: (each.at, each.node))[-KEPT:])
    return evolve(state, fence_causes=latest) if latest != state.fence_causes else state


def find(causes: Iterable[FenceCause], fence: PastFence) -> FenceCause | None:
    """Return the cause of a fence, None if it is unknown or the history has it."""
    return next((cause for cause in causes if _is_about(cause, fence)), None)


def _is_about(cause: FenceCause, fence: PastFence) -> bool:
    clients = {FENCER} if cause.is_manual else CLUSTER_CLIENTS
    is_same = cause.node == fence.node and abs(cause.at - completed(fence)) <= _SAME_FENCE
    return is_same and fence.by in clients


def is_by_cluster(causes: Iterable[FenceCause], fence: PastFence) -> bool:
    """Return True unless a command requested a fence. A node's own request needs a witness."""
    cause = find(causes, fence)
    return fence.by in CLUSTER_CLIENTS and not (cause is not None and cause.is_manual)


def describe(cause: FenceCause) -> Problem:
    """Return a fence with its cause."""
    at = f"{datetime.fromtimestamp(cause.at, UTC):%Y-%m-%d %H:%M:%SZ}"
    if cause.is_manual:
        return FENCED_BY_COMMAND(node=cause.node, at=at)
    return FENCED_AFTER_FAILURE(
        node=cause.node, at=at, resource=cause.resource, action=cause.action, reason=cause.reason
    )
