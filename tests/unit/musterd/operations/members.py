"""Members of a healthy cluster, for tests of administrators' requests."""

from dataclasses import replace
from typing import Any

from muster_common.model.cluster import Phase
from muster_common.model.placement import ClusterNode, NodeCondition
from muster_spec.protocol.members import Member
from muster_spec.protocol.node_facts import NodeFacts
from muster_spec.spec.sections.fencing import Fencing, Proof
from musterd.election.messages import Durable, Role
from musterd.state.node_state import FencingProof, NodeState
from samples import ADDRESSES, IDS, NAMES, NOW, cluster, decision, facts, founder, heard, wanting

DECIDED = Durable(1, IDS[0], None, decision())
REAL = Fencing(prove=Proof.REAL)


def done(number: int) -> NodeFacts:
    """The facts of a member that has done its part."""
    return replace(facts(number, laid=True, running=True), trusted=True, boot_id=f"boot-{number}-1")


def says(state: NodeState, number: int, at: float = NOW, **changes: Any) -> NodeState:
    """A peer that has done its part says something new."""
    others = {IDS[n - 1]: ("permissions", 1.0) for n in (1, 2, 3) if n != number}
    said = {
        "phase": Phase.FOUNDING,
        "uuid": decision().uuid,
        "facts": done(number),
        "proofs": others,
    }
    return heard(state, number, at, **{**said, **changes})


def conductor(role: Role = Role.LEADER) -> NodeState:
    """The conductor of a founding in which everything but the real fences is done."""
    state = wanting(founder(DECIDED), fencing=REAL)
    state = replace(
        state,
        election=replace(state.election, role=role),
        facts=done(1),
        cluster=cluster(*NAMES[:3]),
        quorate_since=NOW - 60.0,
        proofs={IDS[n]: FencingProof(rehearsed_at=1.0) for n in (1, 2)},
    )
    return says(says(state, 2), 3)


def formed() -> NodeState:
    """A member of a formed cluster that is well."""
    state = replace(conductor(), formed=True)
    return says(says(state, 2, phase=Phase.FORMED), 3, phase=Phase.FORMED)


REMOTE = Member(IDS[3], NAMES[3], ADDRESSES[3])


def with_remote(whole: NodeState, **flags: Any) -> NodeState:
    """The same with a node of Pacemaker Remote, which is well unless `flags` say otherwise."""
    assert whole.cluster is not None
    shown = ClusterNode(REMOTE.name, **{"state": NodeCondition.ONLINE, "is_remote": True, **flags})
    proofs = {**whole.proofs, REMOTE.instance_id: FencingProof(rehearsed_at=1.0)}
    state = replace(whole, remotes=(REMOTE,), proofs=proofs)
    state = replace(state, cluster=replace(whole.cluster, nodes=(*whole.cluster.nodes, shown)))
    return says(state, 4, phase=Phase.FORMED)
