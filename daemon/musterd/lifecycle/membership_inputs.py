"""The inputs of `membership`, read from the state of this node; nothing is decided here."""

from muster_common.errors import MusterError, PeerError
from muster_common.messages.cluster import membership as messages
from muster_common.messages.message import Problems
from muster_common.messages.phases import JOIN_CUT_OFF, MEMBERS_AWAITED, SURVEY_AWAITED
from muster_common.model.cloud import InstanceState
from muster_common.model.cluster import Phase
from muster_common.model.steps import NextStep, Step, Verb
from muster_common.safety.last_copy import Request
from muster_spec.protocol.members import Member, Membership
from muster_spec.spec import agent_sets
from muster_spec.spec.digest import differing
from muster_spec.spec.schema import DiscoverySource, ReplaceMode
from muster_spec.spec.sections.fencing import Proof
from muster_spec.tables.addresses import floating_ip_checks
from muster_spec.tables.remote import members_before
from musterd.interfaces.peer_protocol import Hello
from musterd.lifecycle import inheritance, membership
from musterd.lifecycle.membership import MembershipInputs, Newcomer, Remotes
from musterd.state import cluster_peers, fences, fencing_proofs, needed_copies, provisioned, queries
from musterd.state.node_state import NodeState, once


def newcomer_next(state: NodeState) -> NextStep:
    """Return this node's next step to join; an empty one when its part is done."""
    cluster, facts = cluster_peers.reported_membership(state), state.facts
    if not state.joining or facts is None or state.settings is None:
        return NextStep(waiting_for=(SURVEY_AWAITED(),))
    if cluster is None:
        if _has_orphaned_files(state):
            return NextStep(Step(Verb.WITHDRAW, JOIN_CUT_OFF()))
        name = state.settings.spec.cluster.name
        return NextStep(waiting_for=(messages.MEMBER_ANSWER_AWAITED(cluster=name),))
    if other_spec := inheritance.obstacle(state):
        return NextStep(waiting_for=other_spec)
    if cluster_peers.lists_as_remote(state):
        usable = state.cluster.usable if state.cluster is not None else ()
        return membership.remote_step(facts, online=state.own_name in usable)
    step = membership.newcomer_step(
        state.own_id,
        cluster,
        facts,
        given_up=_admission_failed(state),
        need_proof=need_proof(state),
        barred=provisioned.barred(state) or _unfit(state, cluster),
        unattached=provisioned.unattached(state),
    )
    if step != NextStep():
        return step
    if state.cluster is None or state.own_name not in state.cluster.online:
        return NextStep(waiting_for=(MEMBERS_AWAITED(members=state.own_name),))
    return NextStep()


def _admission_failed(state: NodeState) -> bool:
    """Return True if this node has long had the cluster's files, and the cluster has a conductor.

    Silent members prove nothing: they may list this node, and need its vote when they return.
    """
    since = state.files_since
    is_late = since is not None and state.moment.passed(since, membership.UNLISTED_PATIENCE)
    return is_late and bool(cluster_peers.recent_conductors(state))


def _has_orphaned_files(state: NodeState) -> bool:
    """Return True if all members were terminated before this node could start with their files."""
    facts, others = state.facts, {one.instance_id for one in state.members} - {state.own_id}
    is_unused = facts is not None and facts.laid and not facts.running and not facts.cib
    return is_unused and bool(others) and others <= state.candidates.gone


def _unfit(state: NodeState, cluster: Membership) -> Problems:
    """Return why Pacemaker would reject this node, it could not be fenced, or not have an address.

    The same checks apply to founders (`readiness.obstacle`).
    """
    dc = cluster_peers.conductor_hello(state)
    if dc is not None and dc.facts is not None and state.facts is not None:
        own, theirs = state.facts.feature_set, dc.facts.feature_set
        if not membership.compatible(theirs, own):
            return (messages.PACEMAKER_TOO_OLD(own=own, member=dc.name, theirs=theirs),)
    spec, others = queries.spec_of(state), [one for one in cluster.roster if one != state.own_id]
    if unlike := queries.unlike_interfaces(state, others):
        return unlike
    if spec.discovery.source is not DiscoverySource.EC2_TAGS:
        return ()
    alive = {state.own_id, *others} - state.candidates.gone
    there = [one for one in state.candidates.instances if one.instance_id in alive]
    misplaced = floating_ip_checks.hindrances(spec, there, {}, {})
    return misplaced[:1] or provisioned.limited(state, (state.own_id,))


def member_next(state: NodeState) -> NextStep:
    """Return a formed member's next step: confirm a fence, its own part, then the conductor's."""
    if cluster_peers.is_remote(state):
        return membership.serving_step(state.facts, removed=state.removed)
    if state.removed:
        return NextStep()
    own = membership.member_step(state.facts, need_proof=need_proof(state))
    register = register_of(state)
    if register is None or (own != NextStep() and membership.confirmation(register) is None):
        return own
    return membership.next_change(register)


def register_of(state: NodeState) -> MembershipInputs | None:
    """Return the inputs for the next membership change, None unless this is the conductor."""
    if not state.formed or not cluster_peers.conducts(state):
        return None
    if state.membership is None or state.cluster is None or state.settings is None:
        return None
    hellos = (state.recent(peer) for peer in cluster_peers.callers(state))
    formed = (p for p, one in state.hellos.items() if one.hello.phase is Phase.FORMED)
    mismatch = state.mismatch_since is not None and state.moment.passed(
        state.mismatch_since, membership.OUTDATED_PATIENCE
    )
    surveyed, spec = state.facts if not state.facts_stale else None, state.settings.spec
    return MembershipInputs(
        membership=state.membership,
        own_id=state.own_id,
        cluster=state.cluster,
        newcomers=tuple(_newcomer(state, hello) for hello in hellos if hello is not None),
        formed={state.own_id, *formed},
        gone=state.candidates.gone,
        asked=cluster_peers.leaving_members(state),
        automatic=spec.replace.mode is ReplaceMode.AUTO,
        outdated=cluster_peers.outdated_members(state) if mismatch else (),
        blank=cluster_peers.blank_members(state) if mismatch else (),
        lingering=surveyed.lingering if surveyed is not None else (),
        device=queries.quorum_device(state),
        remotes=Remotes(
            state.remotes,
            spec.remote.max,
            members_before(spec),
            cluster_peers.blank_remotes(state) if mismatch else (),
        ),
        confirmed=fences.just_confirmed(state),
        recovering=fences.recovering(state),
        needed={
            name: problem
            for name in state.cluster.leaving
            if (problem := needed_copies.objection(state, name, Request.LEAVE))
        },
    )


def target(state: NodeState, instance_id: str) -> Member | None:
    """Return the node that a change concerns: a cluster node, or one that has sent a hello."""
    for member in cluster_peers.everybody(state):
        if member.instance_id == instance_id:
            return member
    received = state.hellos.get(instance_id)
    return Member(instance_id, received.hello.name, received.hello.address) if received else None


def leaver(state: NodeState, name: str) -> Member:
    """Return the node that is to leave. No vote is lost with a remote one.

    Args:
        state: the node's state.
        name: the node's name or instance id, "" for this node.

    Raises:
        MusterError: there is no formed cluster here, no such node in it, or the cluster needs it.
    """
    cluster = state.membership
    if not state.formed or state.removed or cluster is None:
        raise MusterError(messages.NO_CLUSTER_TO_LEAVE())
    for remote in state.remotes:
        if (name or state.own_id) in {remote.name, remote.instance_id}:
            return remote
    for member in cluster.members:
        if (name or state.own_id) in {member.name, member.instance_id}:
            if state.cluster is not None:
                online = state.cluster.online
                device = queries.quorum_device(state)
                gone = state.candidates.gone
                refusal = membership.departure(cluster, member, online, gone, device)
                if refusal is not None:
                    raise MusterError(refusal)
            return member
    members = ", ".join(node.name for node in cluster_peers.everybody(state))
    raise MusterError(messages.MEMBER_UNKNOWN(node=name, members=members))


def offer_to(state: NodeState, peer: str) -> str:
    """Return the token with which the conductor authenticates to this node's pcsd.

    A cluster without quorum has no conductor. Then a member gets the token, so that its root can
    verify that this node has no cluster files.

    Raises:
        PeerError: the peer is not entitled to it, or there is no token (yet).
    """
    conductors, hello = cluster_peers.recent_conductors(state), state.recent(peer)
    is_member = hello is not None and hello.phase is Phase.FORMED and peer in _roster(state)
    if conductors != {peer} and (conductors or not is_member):
        raise PeerError(messages.OFFER_TO_STRANGER(peer=peer), rejected=True)
    if not state.offer:
        raise PeerError(messages.OFFER_MISSING(), rejected=True)
    return state.offer


def _roster(state: NodeState) -> tuple[str, ...]:
    return state.membership.roster if state.membership is not None else ()


@once
def need_proof(state: NodeState) -> bool:
    """Return True if this node has yet to prove that it can fence each node that stays.

    Remote nodes are many, and every member has the same role: the conductor alone proves them.
    """
    if state.membership is None or state.settings is None:
        return False
    if state.settings.spec.fencing.prove is Proof.NONE:
        return False
    leaving = {state.own_id, *state.candidates.gone, *cluster_peers.leaving_members(state)}
    others = {*state.membership.roster} - leaving
    proven = fencing_proofs.rehearsed(state.proofs).keys()
    remotes = {node.instance_id for node in state.remotes} - leaving
    if others - proven or (cluster_peers.conducts(state) and remotes - proven):
        return True
    # The node that was to make the dry run for this one may have died first. A daemon that has just
    # started does not know yet which nodes share its role, or which are online.
    described = any(one.instance_id == state.own_id for one in state.candidates.known)
    if state.cluster is None or not described or not fencing_proofs.tries(state):
        return False
    if fences.has_unreadable(state):  # the dry run would fail, and hold up changes of members
        return False
    return bool(others - fencing_proofs.tried(state, state.own_id))


def may_attach(state: NodeState) -> bool:
    """Return True if shared disks may be attached to this node: fencing is proven.

    For a joining node, every recently heard member must have proven that it can fence it. An
    unresponsive member may be down, and the cluster may need the vote that this node adds once it
    has its disks.
    """
    if not state.joining:
        return not need_proof(state)
    cluster, facts = cluster_peers.reported_membership(state), state.facts
    if cluster is None or state.own_id not in cluster.roster or facts is None or not facts.laid:
        return False
    hellos = [hello for peer in cluster.roster if (hello := state.recent(peer)) is not None]
    proven = [state.own_id in hello.proofs for hello in hellos if hello.phase is Phase.FORMED]
    return bool(proven) and all(proven)


def needs_frequent_reads(state: NodeState) -> bool:
    """Return True if EC2 should be read often: a node is missing, or one requests to join.

    This also holds until EC2 has described every founder: shared roles determine which nodes verify
    fencing, and the founding waits for that proof. After that, a read during the founding can only
    reveal that an unresponsive founder is terminated. Remote nodes are numerous, share EC2's rate
    limits with the members, and do not act on what they read.
    """
    if not state.reads:
        return True
    if not state.formed:
        members = {member.instance_id for member in state.members} - state.candidates.gone
        if members - {one.instance_id for one in state.candidates.known}:
            return True
        silent = (state.recent(peer) is None for peer in members - {state.own_id})
        return not queries.founding(state) or any(silent)
    if state.cluster is None or cluster_peers.is_remote(state):
        return False
    joining = (one.hello.phase is Phase.JOINING for one in state.hellos.values())
    away = len(state.cluster.usable) < len(state.members) + len(state.remotes)
    return bool(state.cluster.offline) or away or any(joining)


def awaits_end(state: NodeState) -> bool:
    """Return True if this node has to confirm a fence as soon as EC2 has terminated an instance.

    No fence agent can stop an instance that is being terminated, so resources wait for that.
    """
    if not state.formed or state.cluster is None or not cluster_peers.conducts(state):
        return False
    everybody = cluster_peers.everybody(state)
    unclean = {node.instance_id for node in everybody if node.name in state.cluster.unclean}
    ending = InstanceState.SHUTTING_DOWN
    return any(i.instance_id in unclean and i.state is ending for i in state.candidates.known)


def _newcomer(state: NodeState, hello: Hello) -> Newcomer:
    differs: tuple[str, ...] = ()
    if state.settings is not None and hello.spec_digest != state.settings.digest:
        differs = differing(state.settings.keys, hello.spec_keys)
    elif (
        state.settings is not None
        and agent_sets.of_keys(hello.spec_keys) < state.settings.spec.agent_set
    ):
        differs = (agent_sets.KEY,)  # it lacks the cluster's agents, or does not know them yet
    return Newcomer(hello.instance_id, hello.name, hello.phase, differs, hello.facts)
