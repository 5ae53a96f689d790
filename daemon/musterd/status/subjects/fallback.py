"""Findings about the watchdog fallback, and about fences that have not waited for EC2."""

from collections.abc import Iterator

from muster_common.messages.cloud.fallback import MEMBERS_UNARMED
from muster_common.messages.message import Problem
from muster_common.model.cloud import InstanceState
from muster_common.model.cluster import ClusterState
from muster_spec.protocol.members import Member
from musterd.state import fences
from musterd.state.node_state import NodeState

_OFF = {InstanceState.STOPPED, InstanceState.TERMINATED}
_UNEXPLAINED = "it is about to arm, or the spec is not applied"


def findings(state: NodeState, cluster: ClusterState) -> Iterator[Problem]:
    """Yield the online members that are not armed, by reason, except in maintenance mode."""
    if state.settings is None or not state.settings.spec.fencing.has_fallback or cluster.maintained:
        return
    by_reason: dict[str, list[str]] = {}
    for name in cluster.online:
        if name not in cluster.armed:
            by_reason.setdefault(cluster.unarmed.get(name, _UNEXPLAINED), []).append(name)
    for why, names in by_reason.items():
        yield MEMBERS_UNARMED(nodes=", ".join(names), why=why)


def is_only_assumed(state: NodeState, member: Member) -> bool:
    """Return True if a member is away since an assumed fence, and EC2 has not shown it as off."""
    is_assumed = state.cluster is not None and member.name in state.cluster.assumed
    return is_assumed and _may_be_running(state, member)


def is_only_unable_to_commit(state: NodeState, member: Member) -> bool:
    """Return True if only a member's commits are fenced, and EC2 has not stopped it since."""
    is_fenced = state.cluster is not None and member.name in state.cluster.commits_fenced
    fence = fences.awaited(state, member)
    return is_fenced and fence is not None and not fence.started and _may_be_running(state, member)


def _may_be_running(state: NodeState, member: Member) -> bool:
    instance = next(
        (i for i in state.candidates.known if i.instance_id == member.instance_id), None
    )
    is_off = member.instance_id in state.candidates.gone or (instance and instance.state in _OFF)
    return not is_off and fences.awaited(state, member) is not None
