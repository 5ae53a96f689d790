"""How peers' hellos update the state of a member or a joining node."""

from dataclasses import replace
from typing import Any

import pytest
from tests.unit.musterd.operations.members import REMOTE, says, with_remote
from tests.unit.musterd.operations.members import formed as whole

from muster_common.messages.cluster.membership import (
    JOINS_WITH_OTHER_SPEC,
    LEAVE_ENDS_QUORUM,
    PACEMAKER_TOO_OLD,
)
from muster_common.messages.phases import PEER_UNHEARD
from muster_common.model.cloud import InstanceState
from muster_common.model.cluster import Phase
from muster_common.model.placement import ClusterNode, NodeCondition
from muster_common.model.steps import NextStep, Verb
from muster_spec.protocol.helper_protocol import WireMember
from musterd.election.messages import Durable
from musterd.events.work import StepDone, troubled
from musterd.lifecycle import bootstrap, follow_cluster, membership_inputs
from musterd.lifecycle.membership import OUTDATED_PATIENCE
from musterd.state import cluster_peers, fences
from musterd.state.node_state import RECENT, FencingProof, NodeState, Topic, Trouble
from refused import refused
from samples import (
    IDS,
    MEMBERS,
    NAMES,
    NOW,
    cluster,
    codes,
    decision,
    facts,
    founder,
    heard,
    terminated,
    verb,
)

TOLD = tuple(WireMember.of(member) for member in MEMBERS)
FORMED: dict[str, Any] = {"phase": Phase.FORMED, "uuid": decision().uuid, "members": TOLD}
PROVEN = {IDS[0]: ("permissions", NOW)}
LONG_AGO = NOW - RECENT - 1.0


def newcomer(*proven_by: int, **said: Any) -> NodeState:
    """The first of the samples as it joins the other two, of whom some can fence it."""
    joining = replace(
        founder(), joining=True, membership=decision().membership, facts=facts(laid=True)
    )
    for number in (2, 3):
        proofs = PROVEN if number in proven_by else {}
        joining = heard(joining, number, **{**FORMED, "proofs": proofs, **said})
    return joining


def member() -> NodeState:
    """A member of a formed cluster that has heard the two others."""
    state = replace(founder(Durable(1, IDS[0], None, decision())), formed=True)
    return heard(heard(state, 2, **FORMED), 3, **FORMED)


@pytest.mark.parametrize(
    ("own", "dc", "joins"),
    [
        ("3.20.0", "3.16.1", True),  # Debian 13 joins Debian 12
        ("3.16.1", "3.20.0", False),
        ("3.19.0", "3.19.6", True),
        ("4.0.0", "3.20.0", False),
        ("", "3.20.0", True),
    ],
)
def test_node_with_an_older_pacemaker_than_the_dc_does_not_ask_to_join(
    own: str, dc: str, joins: bool
) -> None:
    there = replace(facts(2), feature_set=dc)
    state = heard(newcomer(), 2, **FORMED, conductor=True, facts=there)
    found = membership_inputs.newcomer_next(replace(state, facts=replace(facts(), feature_set=own)))
    assert (found.step is not None) is joins
    assert joins or [one.code for one in found.waiting_for] == [PACEMAKER_TOO_OLD.code]


# --- shared disks -----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("state", "may"),
    [
        (newcomer(2, 3), True),
        (newcomer(2), False),
        (newcomer(), False),
        (newcomer(2, 3, members=TOLD[1:]), False),
        (replace(newcomer(2, 3), facts=facts()), False),
        (replace(newcomer(2, 3), hellos={}), False),
        # A silent member may be down, and the cluster short of this node's vote.
        (heard(newcomer(2), 3, at=LONG_AGO, **FORMED), True),
        (heard(newcomer(3), 3, at=LONG_AGO, **FORMED, proofs=PROVEN), False),
    ],
    ids=["all can fence it", "one can", "nobody can", "not listed", "no files", "nobody heard",
         "the other is silent", "who can is silent"],
)  # fmt: skip
def test_joining_node_attaches_disks_once_every_responding_member_can_fence_it(
    state: NodeState, may: bool
) -> None:
    assert membership_inputs.may_attach(state) == may


def test_a_founder_has_disks_once_it_can_fence_the_others_itself() -> None:
    state = founder(Durable(1, IDS[0], None, decision()))
    assert not membership_inputs.may_attach(state)
    proofs = dict.fromkeys(IDS[1:3], FencingProof(rehearsed_at=NOW))
    assert membership_inputs.may_attach(replace(state, proofs=proofs))


# --- what the others say ----------------------------------------------------------------------


def test_most_recently_heard_of_two_conductors_wins() -> None:
    assert cluster_peers.conductor_hello(newcomer()) is None
    state = heard(newcomer(), 2, at=NOW - 1.0, **FORMED, conductor=True)
    state = heard(state, 3, **FORMED, conductor=True)
    assert cluster_peers.conductor_hello(state) == state.hellos[IDS[2]].hello
    state = terminated(state, IDS[2])
    assert cluster_peers.conductor_hello(state) == state.hellos[IDS[1]].hello


def test_conductor_brings_a_member_up_to_date_that_keeps_an_older_list() -> None:
    """As after its restore from a snapshot."""
    state, _ = follow_cluster.follow(says(whole(), 2, **{**FORMED, "members": TOLD[:2]}))
    assert membership_inputs.member_next(state).step is None
    step = membership_inputs.member_next(state.at(NOW + OUTDATED_PATIENCE + 1)).step
    assert step is not None
    assert (step.verb, step.target) == (Verb.ADMIT, IDS[1])


def test_a_member_that_is_off_is_not_brought_up_to_date() -> None:
    """What it said last is old, and pcs would wait for it in vain."""
    state = heard(member(), 2, **{**FORMED, "members": TOLD[:2]})
    assert cluster_peers.outdated_members(state) == (IDS[1],)
    state = troubled(state, Topic("greet", IDS[1]), Trouble(PEER_UNHEARD()))
    assert cluster_peers.outdated_members(state) == ()


def test_a_leaving_member_needs_no_proof_of_fencing() -> None:
    """EC2 may have forgotten it: it would never be proven, and never taken out."""
    state = replace(member(), proofs={IDS[1]: FencingProof(rehearsed_at=NOW)})
    assert membership_inputs.need_proof(state)
    marked = replace(facts(laid=True, running=True), leaving=(NAMES[2],))
    assert not membership_inputs.need_proof(replace(state, facts=marked))


def test_member_marked_in_the_cib_is_to_leave() -> None:
    """Pacemaker's state does not show the marks of those that are offline."""
    assert cluster_peers.leaving_members(member()) == frozenset()
    state = replace(
        member(),
        cluster=replace(cluster(*NAMES[:2]), leaving=(NAMES[1], "ip-10-0-0-99")),
        facts=replace(facts(laid=True, running=True), leaving=(NAMES[2],)),
    )
    assert cluster_peers.leaving_members(state) == {IDS[1], IDS[2]}


# --- a member that is terminated --------------------------------------------------------------


@pytest.mark.parametrize(
    ("ec2", "dc", "condition", "awaited"),
    [
        (InstanceState.SHUTTING_DOWN, NAMES[0], NodeCondition.UNCLEAN, True),
        (InstanceState.SHUTTING_DOWN, NAMES[1], NodeCondition.UNCLEAN, False),  # the DC does it
        (InstanceState.SHUTTING_DOWN, NAMES[0], NodeCondition.OFFLINE, False),  # it ran nothing
        (InstanceState.RUNNING, NAMES[0], NodeCondition.UNCLEAN, False),  # it can be fenced
    ],
)
def test_the_end_of_an_instance_is_watched_while_resources_wait_for_it(
    ec2: InstanceState, dc: str, condition: NodeCondition, awaited: bool
) -> None:
    state = member()
    lost = replace(cluster(*NAMES[:2]), dc=dc, nodes=(ClusterNode(NAMES[2], condition),))
    instances = tuple(
        replace(one, state=ec2) if one.instance_id == IDS[2] else one
        for one in state.candidates.instances
    )
    candidates = replace(state.candidates, instances=instances)
    state = replace(state, cluster=lost, candidates=candidates)
    assert membership_inputs.awaits_end(state) == awaited


@pytest.mark.parametrize("formed", [False, True])
def test_ec2_is_read_often_until_it_has_answered_once(formed: bool) -> None:
    """A founder restarted while EC2 failed: the founding waited for its next read, five minutes."""
    settled = replace(member(), formed=formed, cluster=cluster(*NAMES))
    assert not membership_inputs.needs_frequent_reads(settled)
    assert membership_inputs.needs_frequent_reads(replace(settled, reads=()))


# --- leaving and joining ----------------------------------------------------------------------


def test_departure_that_would_end_the_cluster_is_refused_on_request() -> None:
    state = replace(member(), cluster=cluster(*NAMES[:2]))
    assert membership_inputs.leaver(state, NAMES[2]).instance_id == IDS[2]
    with refused(LEAVE_ENDS_QUORUM, missing=NAMES[2]):
        membership_inputs.leaver(state, NAMES[1])
    unknown = replace(state, cluster=None)  # the conductor will know who is away
    assert membership_inputs.leaver(unknown, NAMES[1]).instance_id == IDS[1]


def test_a_node_that_joins_with_another_spec_waits_for_the_members_spec() -> None:
    state = newcomer(2, 3, members=TOLD[1:], spec_digest="another")
    found = membership_inputs.newcomer_next(state)
    assert codes(found.waiting_for) == (JOINS_WITH_OTHER_SPEC.code,)


def test_a_removed_remote_node_ends_its_service_once() -> None:
    state = with_remote(whole())
    assert state.node is not None
    assert state.facts is not None
    node, facts = replace(state.node, instance_id=REMOTE.instance_id), state.facts
    left = replace(state, node=node, removed=True, facts=replace(facts, is_remote=True))
    step = membership_inputs.member_next(left).step
    assert step is not None
    assert step.verb is Verb.WITHDRAW
    assert left.facts is not None
    ended = replace(left, facts=bootstrap.after(step.verb, left.facts))
    assert membership_inputs.member_next(ended) == NextStep()


def test_the_conductor_ends_a_fence_before_it_does_its_own_part() -> None:
    """Its own part may fail again and again, and resources would wait for that."""
    owes = replace(terminated(whole(), IDS[2]), proofs={}, cluster=cluster(*NAMES[:2]))
    assert verb(membership_inputs.member_next(owes)) is Verb.PROBE_FENCING
    lost = replace(cluster(*NAMES[:2]), nodes=(ClusterNode(NAMES[2], NodeCondition.UNCLEAN),))
    assert verb(membership_inputs.member_next(replace(owes, cluster=lost))) is Verb.EXPEL


def test_a_fence_is_confirmed_again_only_if_pacemaker_goes_on_showing_it() -> None:
    lost = replace(cluster(*NAMES[:2]), nodes=(ClusterNode(NAMES[2], NodeCondition.UNCLEAN),))
    state = replace(terminated(whole(), IDS[2]), cluster=lost)
    step = membership_inputs.member_next(state).step
    assert step is not None
    state = StepDone(step).reduce(state, NOW)
    assert membership_inputs.member_next(state).step is None
    assert membership_inputs.member_next(state.at(NOW + fences.SHOWN)).step == step
