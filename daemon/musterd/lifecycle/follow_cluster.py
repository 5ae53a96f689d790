"""Tracks the running cluster's members, and whether this node is one of them."""

from dataclasses import replace

from muster_common.messages.cluster import membership as messages
from muster_common.messages.cluster.repairs import CLUSTER_FORGOTTEN
from muster_common.messages.message import Problem
from muster_common.model.cluster import Phase
from muster_spec.protocol.members import FoundingDecision, Member, Membership
from muster_spec.protocol.node_facts import CorosyncConfig, NodeFacts
from muster_spec.spec.schema import ReplaceMode
from musterd.election import machine
from musterd.election.messages import State
from musterd.lifecycle import membership
from musterd.lifecycle.membership import UNLISTED_PATIENCE
from musterd.state import cluster_peers
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState


def with_election(state: NodeState, election: State) -> NodeState:
    """Return the state after a step of the election; a decision makes this node a founder."""
    if election is state.election:
        return state
    decided, known = election.durable.decided, state.election.durable.decided
    state = evolve(state, election=election)
    if decided is None or known is not None:
        return state
    # Without a corosync.conf there is nothing to survey again.
    absent = state.facts is not None and state.facts.corosync is CorosyncConfig.ABSENT
    founded = decided.membership if not state.joining else state.membership
    return evolve(state, membership=founded, facts_stale=not absent)


def follow(state: NodeState) -> tuple[NodeState, Problem | None]:
    """Return the state updated to the cluster's current members, and the changes."""
    files = state.joining and state.facts is not None and state.facts.laid
    listed = cluster_peers.lists_this_node(state) or cluster_peers.lists_as_remote(state)
    mismatch = (
        cluster_peers.outdated_members(state)
        or cluster_peers.blank_members(state)
        or cluster_peers.has_odd_remotes(state)
    )
    files_since = _since(state, state.files_since) if files else None
    mismatch_since = _since(state, state.mismatch_since) if mismatch else None
    known = (state.files_since, state.mismatch_since, state.listed)
    if (files_since, mismatch_since, listed) != known:
        admitted_or_removed = listed != state.listed and listed == state.joining
        state = evolve(
            state,
            files_since=files_since,
            mismatch_since=mismatch_since,
            listed=listed,
            facts_stale=state.facts_stale or admitted_or_removed,
        )
    if state.formed:
        return _followed(state)
    if uuid := _extinct(state):
        return _forgotten(state), CLUSTER_FORGOTTEN(uuid=uuid[:8])
    return _joined(state)


def form(state: NodeState) -> NodeState:
    """Return the state of a member of a formed cluster, without the founding-only data."""
    before, cluster = state.election.durable, state.membership
    if cluster is None:
        return state
    decided = FoundingDecision(cluster.uuid, cluster.members, cluster.spec_digest, seed="")
    kept = replace(before, accepted=None, decided=decided)
    return evolve(state, formed=True, joining=False, election=machine.start(state.own_id, kept))


def leave_behind(state: NodeState) -> NodeState:
    """Forget the cluster that removed this node, at an administrator's request."""
    durable = replace(state.election.durable, decided=None)
    return evolve(
        state,
        election=machine.start(state.own_id, durable),
        membership=None,
        formed=False,
        removed=False,
    )


def _since(state: NodeState, before: float | None) -> float:
    return state.now if before is None else before


def _extinct(state: NodeState) -> str:
    """Return the uuid of the cluster that this newcomer waits for, if nothing is left of it.

    Every member that it has heard of is terminated, and every other instance reports that it has no
    cluster files. Without that cluster the node knows as much as one that was launched just now.
    """
    gone = state.candidates.gone
    if not gone or state.election.durable.decided is not None or state.settings is None:
        return ""
    formed = [one.hello for one in state.hellos.values() if one.hello.phase is Phase.FORMED]
    members = {member.instance_id for member in state.members} - {state.own_id}
    members |= {hello.instance_id for hello in formed}
    members |= {one.instance_id for hello in formed for one in hello.members} - {state.own_id}
    if not members or not members <= gone or state.settings.spec.replace.mode != ReplaceMode.AUTO:
        return ""
    listed = {one.instance_id for one in state.candidates.instances}
    hellos = (state.recent(peer) for peer in listed - {state.own_id})
    nodes = (state.facts, *(hello.facts if hello is not None else None for hello in hellos))
    if state.own_id not in listed or not all(map(_is_blank, nodes)):
        return ""
    return state.membership.uuid if state.membership is not None else formed[0].uuid


def _is_blank(facts: NodeFacts | None) -> bool:
    return facts is not None and facts.corosync is CorosyncConfig.ABSENT and not facts.cib


def _forgotten(state: NodeState) -> NodeState:
    hellos = {peer: one for peer, one in state.hellos.items() if peer not in state.candidates.gone}
    return evolve(state, hellos=hellos, membership=None, joining=False, facts_stale=True, offer="")


def _joined(state: NodeState) -> tuple[NodeState, Problem | None]:
    """Request to join the formed cluster that others report, if there is one.

    A founder whose cluster was formed without it knows the decision, and completes its own part.
    """
    reported, present = cluster_peers.reported_membership(state), state.membership
    founder = state.election.durable.decided is not None
    if state.node is None or reported is None or founder:
        return state, None
    if present is not None and present.uuid != reported.uuid:
        return state, None
    own = Member(state.own_id, state.node.name, state.node.address)
    joining = membership.joining(own, reported)
    if cluster_peers.lists_as_remote(state):
        joining = reported  # it belongs to the cluster, but is not a member
    if joining == present:
        return state, None
    return evolve(state, membership=joining, joining=True), messages.JOINS(members=_names(joining))


def _followed(state: NodeState) -> tuple[NodeState, Problem | None]:
    """Adopt the members that this node's own files list."""
    if cluster_peers.is_remote(state):
        return _followed_from_outside(state)
    if state.membership is None or state.facts is None or state.facts_stale:
        return state, None
    is_destroyed = state.facts.corosync is CorosyncConfig.ABSENT and not state.facts.damaged
    if state.join_pending:
        return _after_pending_join(state, is_destroyed=is_destroyed)
    if is_destroyed and not state.removed:
        return _changed(state, removed=True), messages.IS_REMOVED()
    if state.removed and state.facts.corosync is CorosyncConfig.OURS:
        return _changed(state, removed=False), messages.IS_MEMBER_AGAIN()
    members = membership.adopted(state.membership, state.own_id, state.facts)
    if members is None:
        return state, None
    changed = _changed(evolve(state, membership=members), removed=state.removed)
    return changed, messages.MEMBERS_CHANGED(members=_names(members))


def _after_pending_join(
    state: NodeState, *, is_destroyed: bool
) -> tuple[NodeState, Problem | None]:
    """The request ends with its survey, so that it cannot undo a later `pcs cluster destroy`."""
    if state.surveying:
        return state, None
    state = evolve(state, join_pending=False)
    if not is_destroyed:
        return _followed(state)
    state = leave_behind(_changed(state, removed=True))
    return evolve(state, facts=None, spec_stale=True), messages.IS_REMOVED()


def _followed_from_outside(state: NodeState) -> tuple[NodeState, Problem | None]:
    """Adopt the member list that the members report: a remote node has no files that list them.

    A remote node that they omit for long has been removed.
    """
    reported, present = cluster_peers.reported_membership(state), state.membership
    if reported is None or present is None or reported.uuid != present.uuid:
        return state, None
    if state.removed:
        if not state.listed:
            return state, None
        return evolve(state, removed=False), messages.IS_MEMBER_AGAIN()
    since = state.mismatch_since
    if not state.listed and since is not None and state.moment.passed(since, UNLISTED_PATIENCE):
        return evolve(state, removed=True, facts_stale=True), messages.IS_REMOVED()
    state = evolve(state, remotes=cluster_peers.reported_remotes(state))
    if set(reported.members) == set(present.members):
        return state, None
    members = replace(present, members=reported.members)
    return evolve(state, membership=members), messages.MEMBERS_CHANGED(members=_names(members))


def _changed(state: NodeState, *, removed: bool) -> NodeState:
    roster = {member.instance_id for member in cluster_peers.everybody(state)}
    return evolve(
        state,
        removed=removed,
        facts_stale=True,  # the existing facts were compared with other members
        proofs={one: proof for one, proof in state.proofs.items() if one in roster},
    )


def _names(cluster: Membership) -> str:
    return ", ".join(member.name for member in cluster.members)
