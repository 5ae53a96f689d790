"""Tracks which fencing proofs are still valid.

A real fence proves something for one agent, its options and one map from names to instances. When
any of these changes it proves nothing any more, so every proof carries the fingerprint of its
device.
"""

from collections.abc import Mapping
from dataclasses import replace

from muster_spec.spec.sections.fencing import Proof
from muster_spec.tables.fencing import stonith
from musterd.state import cluster_peers, fences
from musterd.state.evolve import evolve
from musterd.state.node_state import FencingProof, NodeState, once

TRIED = "permissions"  # this node made the DryRun and checked the agent's status
SHARED = "status"  # this node checked the agent's status; another made the DryRun
_AHEAD = 300.0  # seconds by which a member's clock may be ahead; AWS rejects a larger skew


@once
def fingerprint(state: NodeState) -> str:
    """Return the fingerprint of the current fencing device, "" before the cluster is decided."""
    if state.membership is None or state.settings is None:
        return ""
    return stonith.fingerprint(state.settings.spec, state.membership.members)


@once
def fenced(state: NodeState) -> Mapping[str, float]:
    """Return member -> when (seconds since 1970) it was really fenced, as far as that counts."""
    if state.facts is not None and state.facts.map_faults:
        return {}
    return {
        member: proof.fenced_at
        for member, proof in state.proofs.items()
        if proof.fenced_at is not None and proof.device == fingerprint(state)
    }


def with_fence(state: NodeState, instance_id: str, at: float) -> NodeState:
    """Return the state after a member was really fenced (seconds since 1970)."""
    device = fingerprint(state)
    proofs = {
        member: proof if proof.device == device else replace(proof, fenced_at=None, device="")
        for member, proof in state.proofs.items()
    }
    before = proofs.get(instance_id, FencingProof())
    proofs[instance_id] = replace(before, fenced_at=at, device=device)
    return evolve(state, proofs=proofs)


def adopt(state: NodeState, wall: float) -> NodeState:
    """Adopt the members' proofs: the node that fenced another may itself be fenced next.

    A proof dated in the future is ignored: it would stay valid permanently, regardless of later
    fences.

    Args:
        state: the node's state.
        wall: seconds since 1970.
    """
    nodes = {node.instance_id for node in cluster_peers.everybody(state)}
    hellos = [state.hellos[peer].hello for peer in nodes if peer in state.hellos]
    for hello in hellos:
        if not hello.real or hello.real_for != fingerprint(state):
            continue
        for instance_id, at in hello.real.items():
            proof = state.proofs.get(instance_id, FencingProof())
            known = (proof.fenced_at or 0.0) if proof.device == hello.real_for else 0.0
            if instance_id in nodes and known < at <= wall + _AHEAD:
                state = with_fence(state, instance_id, at)
    return state


def rehearsed(proofs: Mapping[str, FencingProof]) -> dict[str, tuple[str, float]]:
    """Return the proofs without a real fence, as hellos and the record have them."""
    return {
        member: (SHARED if proof.shared else TRIED, proof.rehearsed_at)
        for member, proof in proofs.items()
        if proof.rehearsed_at is not None
    }


def tries(state: NodeState) -> bool:
    """Return True if this node runs the EC2 DryRun that verifies that members may be stopped.

    IAM decides by role, so among the members with one instance profile only the first available one
    runs it. An account may make five such requests a second (EC2 API, request throttling).
    """
    there = (one for one in find_alike(state, state.own_id) if _is_there(state, one))
    return next(there, "") == state.own_id


def _is_there(state: NodeState, member: str) -> bool:
    if member == state.own_id or state.recent(member) is not None:
        return True
    # A daemon that has just started has no hellos yet, while Pacemaker knows which nodes are
    # online. In a formed cluster, the others may have rebooted with this node and still be booting.
    unheard = state.formed and member not in state.hellos
    if unheard and not state.moment.passed(state.started, fences.RETURN):
        return True
    online = state.cluster.online if state.cluster is not None else frozenset()
    return any(one.name in online for one in state.members if one.instance_id == member)


def tried(state: NodeState, member: str) -> frozenset[str]:
    """Return the members that a member's role may stop, by any DryRun with that role."""
    found: set[str] = set()
    for one in find_alike(state, member):
        heard = state.hellos.get(one)
        proofs = heard.hello.proofs if heard is not None else {}
        if one == state.own_id:
            proofs = rehearsed(state.proofs)
        asked = {target for target, (how, _) in proofs.items() if how == TRIED}
        found |= asked | ({one} if asked else set())  # a dry run includes its caller
    return frozenset(found)


def find_alike(state: NodeState, member: str) -> tuple[str, ...]:
    """Return the members that are known to have the same instance profile, in roster order."""
    profiles = {one.instance_id: one.profile for one in state.candidates.known}
    own, cluster = profiles.get(member), state.membership
    if not own or cluster is None or member not in cluster.roster:
        return (member,)
    return tuple(one for one in cluster.roster if profiles.get(one) == own)


def latest(state: NodeState) -> dict[str, tuple[str, float]]:
    """Return member -> how and when it was last proven, by anybody, that it can be fenced."""
    found: dict[str, tuple[str, float]] = {}
    others = (received.hello.proofs for received in state.hellos.values())
    for proofs in (rehearsed(state.proofs), *others):
        for member, (_, at) in proofs.items():
            if member not in found or found[member][1] < at:
                found[member] = TRIED, at
    return found | {member: ("real", at) for member, at in fenced(state).items()}


@once
def missing(state: NodeState) -> tuple[str, ...]:
    """Return the members that still need the real fence that the spec requires, in roster order."""
    if state.membership is None or state.settings is None:
        return ()
    if state.settings.spec.fencing.prove is not Proof.REAL:
        return ()
    known = {*fenced(state), *state.candidates.gone}
    return tuple(member for member in state.membership.roster if member not in known)
