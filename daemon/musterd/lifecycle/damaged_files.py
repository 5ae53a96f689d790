"""Decides when this member has its damaged cluster files restored, and from whom (ADR 68)."""

from muster_common import patience
from muster_common.messages.cluster.restoring import FILES_DAMAGED
from muster_common.messages.message import Problem
from muster_common.model.reports.readiness import FOR_COROSYNC, OF_PCSD, ClusterFile
from muster_spec.protocol.members import Member
from musterd.interfaces.peer_protocol import Hello
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState, Topic

TOPIC = Topic("restore-files")


def follow(state: NodeState) -> NodeState:
    """Return the state after a survey."""
    if _damaged(state):
        is_new = state.damaged_since is None
        return evolve(state, damaged_since=state.now) if is_new else state
    left = {topic: trouble for topic, trouble in state.troubles.items() if topic != TOPIC}
    return evolve(state, damaged_since=None, troubles=left)


def is_due(state: NodeState) -> bool:
    """Return True if root is to restore files now."""
    if state.membership is None or state.removed:
        return False
    if state.settings is None:  # no survey is possible
        return Topic("spec") in state.troubles
    if state.damaged_since is None or state.facts_stale:
        return False
    is_working = state.cluster is not None and state.cluster.quorate and state.token is not None
    return not is_working or state.moment.passed(
        state.damaged_since, patience.FILES_RESTORE.seconds
    )


def sources(state: NodeState) -> list[Member]:
    """Return the members to ask, the best first; none if this node's root must act first."""
    damaged = _damaged(state)
    if (
        state.token is None
        or not damaged - OF_PCSD
        or damaged & OF_PCSD - {ClusterFile.PCSD_TOKENS}
    ):
        return []
    hellos = {peer: received.hello for peer, received in state.hellos.items()}

    def rank(member: Member) -> tuple[bool, bool, bool]:
        hello = hellos[member.instance_id]
        is_silent = Topic("greet", member.instance_id) in state.troubles
        return is_silent, hello.facts is None or bool(hello.facts.damaged), not hello.conductor

    others = [each for each in state.members if each.instance_id != state.own_id]
    asked = [each for each in others if each.instance_id in hellos]
    lacking = [each for each in asked if _lacks_spec(hellos[each.instance_id])]
    # Such a member would confirm a deletion, which counts only if it is the same everywhere.
    if ClusterFile.SPEC in damaged and lacking != others:
        asked = [each for each in asked if each not in lacking]
    return sorted(asked, key=rank)


def _lacks_spec(hello: Hello) -> bool:
    return hello.facts is not None and ClusterFile.SPEC in hello.facts.damaged


def needs_peer(state: NodeState) -> bool:
    """Return True if a file is damaged that only another member can supply."""
    return bool(_damaged(state) - OF_PCSD - {ClusterFile.SPEC})


def problem(state: NodeState) -> Problem | None:
    """Return the damage that keeps this node out of its cluster, if any."""
    damaged = _damaged(state)
    if not damaged & FOR_COROSYNC or (state.cluster is not None and state.cluster.quorate):
        return None
    return FILES_DAMAGED(node=state.own_name, files=", ".join(sorted(damaged)))


def _damaged(state: NodeState) -> frozenset[str]:
    return frozenset(state.facts.damaged if state.facts is not None else ())
