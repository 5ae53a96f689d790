"""Determines whether the founding is complete, and lists the unmet conditions."""

from muster_common.messages import phases
from muster_common.messages.message import Problems
from muster_common.model.steps import NextStep
from muster_spec.spec.sections.fencing import Proof
from muster_spec.tables import resource_ids
from muster_spec.tables.constraints import relations
from musterd.lifecycle import bootstrap, next_step
from musterd.lifecycle.readiness import formed_elsewhere
from musterd.state import fencing_proofs, provisioned, queries
from musterd.state.node_state import NodeState, once


def unverified(state: NodeState) -> Problems:
    """Return the unmet conditions for the conductor to report `formed`."""
    waiting, cluster = unready(state), state.membership
    if waiting or cluster is None:
        return waiting
    names = [m.name for m in cluster.members if m.instance_id in fencing_proofs.missing(state)]
    return (phases.REAL_FENCE_AWAITED(members=", ".join(names)),) if names else ()


@once
def unready(state: NodeState) -> Problems:
    """Return the unmet conditions for a meaningful fence test."""
    waiting = next_step.of(state).waiting_for
    if waiting or state.cluster is None:
        return waiting or (phases.PACEMAKER_AWAITED(),)
    founded = state.membership
    if founded is None:
        return (phases.UNDECIDED(),)
    need_proof = queries.spec_of(state).fencing.prove is not Proof.NONE
    online = [m for m in founded.members if m.name in state.cluster.online]
    for member in online:
        if member.instance_id == state.own_id:
            continue
        hello = state.recent(member.instance_id)
        if hello is None or hello.facts is None:
            return (phases.MEMBER_REPORT_AWAITED(member=member.name),)
        others = {m for m in founded.roster if m != member.instance_id} - state.candidates.gone
        proven = hello.proofs.keys() & fencing_proofs.tried(state, member.instance_id)
        if need_proof and not others <= proven:
            return (phases.MEMBER_PROOF_AWAITED(member=member.name),)
        if not (hello.facts.trusted and hello.facts.enabled):
            return (phases.MEMBER_PART_AWAITED(member=member.name, reason=hello.reason),)
    lost = bootstrap.terminated(founded, state.cluster, state.candidates.gone)
    return () if lost else _unreached(state)


def _unreached(state: NodeState) -> Problems:
    hellos = [hello for peer in state.hellos if (hello := state.recent(peer)) is not None]
    spec = queries.spec_of(state)
    idle = bootstrap.resting(state.cluster, relations.needs(spec)) if state.cluster else set()
    for address in spec.floating_ips:
        if idle & set(resource_ids.address_resources(address)):
            continue
        text, reached = str(address.private_ip), provisioned.floating_ip(state, address).reached
        if not (reached or any(text in hello.reaches for hello in hellos)):
            return (phases.ADDRESS_REACH_AWAITED(address=text),)
    return ()


def may_say_formed(state: NodeState) -> bool:
    """Return True if the founding is complete as far as this node can know.

    The conductor must have verified everything; others follow a member that reports `formed`, once
    their own part is done.
    """
    if state.membership is None or state.formed or state.settings is None or state.facts is None:
        return False
    if state.facts_stale or state.facts_assumed or state.surveying:
        return False
    if next_step.of(state) != NextStep():
        return False
    if next_step.conductor(state):
        return not unverified(state)
    formed = formed_elsewhere(state)
    if formed is None or formed.uuid != state.membership.uuid:
        return False
    return state.own_id not in fencing_proofs.missing(state)
