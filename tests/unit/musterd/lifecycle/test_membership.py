"""The rules for joining and leaving a formed cluster."""

from dataclasses import replace

import pytest
from tests.unit.musterd.lifecycle.registers import (
    CLUSTER,
    DEAD,
    FACTS,
    LAID,
    NEWCOMER,
    OFFERED,
    QUIET,
    A,
    B,
    C,
    D,
    E,
    cluster,
    listed,
)

from muster_common.messages import phases
from muster_common.messages.cluster import membership as messages
from muster_common.messages.cluster import remote_nodes
from muster_common.messages.message import Message, Problems
from muster_common.model.cluster import Phase
from muster_common.model.placement import ClusterNode, NodeCondition
from muster_common.model.steps import NextStep, Step, Verb
from muster_spec.protocol.members import DeviceVote, Member, Membership
from muster_spec.protocol.node_facts import CorosyncConfig, NodeFacts
from musterd.lifecycle.membership import (
    MembershipInputs,
    Newcomer,
    Remotes,
    adopted,
    changed,
    departure,
    joining,
    member_step,
    newcomer_step,
    next_change,
    serving_step,
)
from samples import codes, task, verb


def test_healthy_cluster_needs_no_change() -> None:
    assert next_change(QUIET) == NextStep()


def test_node_only_in_the_host_map_is_removed_unless_still_joining() -> None:
    cut_off = replace(QUIET, lingering=(D.instance_id,))
    assert task(next_change(cut_off)) == (Verb.EXPEL, D.instance_id)
    assert verb(next_change(replace(cut_off, newcomers=(NEWCOMER,)))) is Verb.ADMIT


def test_a_member_that_missed_a_change_gets_the_list_again() -> None:
    assert task(next_change(replace(QUIET, outdated=(C.instance_id,)))) == (
        Verb.ADMIT,
        C.instance_id,
    )


# --- joining ----------------------------------------------------------------------------------


def test_a_newcomer_that_offers_is_admitted() -> None:
    assert task(next_change(replace(QUIET, newcomers=(NEWCOMER,)))) == (Verb.ADMIT, D.instance_id)


def test_a_newcomer_that_is_not_ready_is_not_admitted_yet() -> None:
    waiting = replace(NEWCOMER, facts=FACTS)
    unseen = replace(NEWCOMER, facts=None)
    for one in (waiting, unseen, replace(NEWCOMER, phase=Phase.WAITING)):
        assert next_change(replace(QUIET, newcomers=(one,))) == NextStep()


def test_newcomers_are_admitted_one_at_a_time() -> None:
    other = replace(NEWCOMER, instance_id="i-00000005", name="node5")
    assert task(next_change(replace(QUIET, newcomers=(other, NEWCOMER)))) == (
        Verb.ADMIT,
        D.instance_id,
    )
    # Admitted, and not online yet: the other one waits until it is, and is done.
    now = replace(QUIET, membership=changed(CLUSTER, D, ""), newcomers=(other,))
    asks = messages.ASKS_TO_JOIN(node="node5")
    assert next_change(now).waiting_for == (asks, phases.MEMBERS_AWAITED(members="node4"))
    now = replace(now, cluster=cluster(A, B, C, D))
    waiting = next_change(now).waiting_for
    assert waiting == (asks, messages.MEMBERS_JOINING_AWAITED(members="node4"))
    now = replace(now, formed={*QUIET.formed, D.instance_id})
    assert next_change(now).step is not None


def test_no_node_is_admitted_while_a_member_is_offline() -> None:
    now = replace(QUIET, newcomers=(NEWCOMER,), cluster=cluster(A, B, offline=(C,)))
    assert phases.MEMBERS_AWAITED(members="node3") in next_change(now).waiting_for


@pytest.mark.parametrize(
    ("newcomer", "message"),
    [
        (replace(NEWCOMER, spec_differs=("fencing.agent",)), messages.NEWCOMER_SPEC_DIFFERS),
        (replace(NEWCOMER, name=B.name), messages.NEWCOMER_NAME_TAKEN),
        (replace(NEWCOMER, name="all"), messages.NEWCOMER_NAME_UNUSABLE),
        (replace(NEWCOMER, name="10.0.0.9"), messages.NEWCOMER_NAME_UNUSABLE),
        (replace(NEWCOMER, name="sts.amazonaws.com"), messages.NEWCOMER_NAME_UNUSABLE),
    ],
)
def test_a_newcomer_that_cannot_join_is_named_with_the_reason(
    newcomer: Newcomer, message: Message
) -> None:
    found = next_change(replace(QUIET, newcomers=(newcomer,)))
    assert (found.step, codes(found.blocked)) == (None, (message.code,))
    assert found.blocked[0].params["instance"] == newcomer.instance_id


def test_ineligible_newcomer_blocks_no_other() -> None:
    other = replace(NEWCOMER, instance_id="i-00000005", name=B.name)
    assert task(next_change(replace(QUIET, newcomers=(other, NEWCOMER)))) == (
        Verb.ADMIT,
        D.instance_id,
    )


def test_a_seventeenth_member_is_refused() -> None:
    more = tuple(Member(f"i-{n:08x}", f"n{n}", f"10.0.0.{n}") for n in range(20, 33))
    full = replace(CLUSTER, members=(*CLUSTER.members, *more))
    now = replace(QUIET, membership=full, newcomers=(NEWCOMER,), cluster=cluster(*full.members))
    assert codes(next_change(now).blocked) == (messages.CLUSTER_FULL.code,)


def test_a_member_that_starts_from_nothing_is_taken_off_the_list_and_admitted_again() -> None:
    away = replace(QUIET, cluster=cluster(A, B, offline=(C,)), blank=(C.instance_id,))
    assert task(next_change(away)) == (Verb.EXPEL, C.instance_id)
    again = Newcomer(C.instance_id, C.name, Phase.JOINING, (), OFFERED)
    off = replace(away, membership=changed(CLUSTER, None, C.instance_id), cluster=cluster(A, B))
    assert task(next_change(replace(off, blank=(), newcomers=(again,)))) == (
        Verb.ADMIT,
        C.instance_id,
    )


def test_a_member_that_starts_from_nothing_stays_listed_where_quorum_needs_it() -> None:
    away = replace(QUIET, cluster=cluster(A, offline=(B, C)), blank=(C.instance_id,))
    assert codes(next_change(away).waiting_for) == (messages.QUORUM_NEEDED.code,)


def test_an_admission_that_was_cut_off_is_taken_up_again() -> None:
    """Its files are there, and this conductor's members do not have it: the verb looks and ends."""
    again = replace(NEWCOMER, facts=LAID)
    assert verb(next_change(replace(QUIET, newcomers=(again,)))) is Verb.ADMIT


# --- leaving ----------------------------------------------------------------------------------


def test_no_member_is_removed_below_quorum() -> None:
    now = replace(DEAD, gone={B.instance_id, C.instance_id}, cluster=cluster(A, offline=(B, C)))
    found = next_change(now)
    assert found.step is None
    assert codes(found.waiting_for) == (messages.QUORUM_NEEDED.code,)


def test_pair_shrinks_to_one_to_replace_a_member() -> None:
    pair = replace(CLUSTER, members=(A, C))
    assert task(next_change(replace(DEAD, membership=pair, cluster=cluster(A, offline=(C,))))) == (
        Verb.EXPEL,
        C.instance_id,
    )


def test_requested_leave_never_shrinks_a_pair() -> None:
    step = next_change(replace(QUIET, asked={B.instance_id})).step
    assert step == Step(Verb.EXPEL, messages.REMOVES_ASKED(member="node2"), B.instance_id)
    pair = replace(QUIET, membership=replace(CLUSTER, members=(A, B)), asked={B.instance_id})
    assert codes(next_change(pair).blocked) == (messages.LAST_PAIR.code,)


def test_blocked_departure_blocks_no_admission() -> None:
    """Of two, one asks to leave: another node is to be admitted first, and is."""
    pair = replace(CLUSTER, members=(A, B))
    now = replace(QUIET, membership=pair, cluster=cluster(A, B), asked={B.instance_id})
    assert codes(next_change(now).blocked) == (messages.LAST_PAIR.code,)
    assert task(next_change(replace(now, newcomers=(NEWCOMER,)))) == (Verb.ADMIT, D.instance_id)


@pytest.mark.parametrize(
    ("members", "online", "gone", "refusal"),
    [
        ((A, B, C), (A, B, C), (), None),
        ((A, B, C), (A, B), (), None),  # the one that is off leaves
        ((A, B, C), (A, C), (), messages.LEAVE_ENDS_QUORUM),
        ((A, B, C, D), (A, C, D), (), messages.LEAVE_MISSED),
        ((A, B, C, D), (A, C, D), (B,), None),  # it never comes back
        ((A, B, C, D, E), (A, C, D), (), None),  # E is off, as B is: no vote that counts goes
        ((A, B), (A, B), (), messages.LAST_PAIR),
        ((A, B), (A,), (), messages.LAST_PAIR),
        ((A, B), (A,), (B,), None),  # replacement may be manual
    ],
)
def test_a_departure_that_would_end_the_cluster_is_refused(
    members: tuple[Member, ...],
    online: tuple[Member, ...],
    gone: tuple[Member, ...],
    refusal: Message | None,
) -> None:
    """A wish that waits would be carried out hours later, when nobody thinks of it."""
    leaving = members[-1]
    found = departure(
        replace(CLUSTER, members=members),
        leaving,
        [m.name for m in online],
        {m.instance_id for m in gone},
    )
    assert (found.code if found else None) == (refusal.code if refusal else None)


def test_a_departure_waits_for_members_that_went_away_after_it_was_granted() -> None:
    """An absent member keeps the older list, and by it the rest may be no majority."""
    four = replace(CLUSTER, members=(A, B, C, D))
    away = cluster(A, B, C, offline=(D,))
    now = replace(QUIET, membership=four, asked={B.instance_id}, cluster=away)
    waiting = messages.RETURN_AWAITED(missing="node4", member="node2")
    assert next_change(now).waiting_for == (waiting,)
    assert task(next_change(replace(now, cluster=cluster(A, B, C, D)))) == (
        Verb.EXPEL,
        B.instance_id,
    )


def test_the_dc_does_not_remove_itself() -> None:
    found = next_change(replace(QUIET, asked={A.instance_id}))
    assert found.blocked == (messages.DC_LEAVES(member="node1"),)


def test_only_the_node_that_stopped_the_cluster_restarts_it() -> None:
    stopped = replace(LAID, running=False)
    assert member_step(stopped, need_proof=True) == NextStep()
    assert verb(member_step(replace(stopped, start_owed=True), need_proof=True)) is Verb.START
    foreign = replace(stopped, start_owed=True, corosync=CorosyncConfig.ABSENT)
    assert member_step(foreign, need_proof=True) == NextStep()


# --- the newcomer's own part ------------------------------------------------------------------

TOLD = changed(CLUSTER, D, "")


def own(told: Membership, facts: NodeFacts, given_up: bool = False) -> NextStep:
    return newcomer_step(D.instance_id, told, facts, given_up=given_up, need_proof=not facts.built)


def test_a_newcomer_offers_then_waits_then_starts_trusts_and_proves() -> None:
    assert own(CLUSTER, FACTS).step == Step(Verb.OFFER, phases.JOIN_OFFERED())
    assert own(CLUSTER, OFFERED) == NextStep(waiting_for=(messages.ADDITION_AWAITED(),))
    steps = [
        own(TOLD, LAID).step,
        own(TOLD, replace(LAID, running=True, enabled=True)).step,
        own(TOLD, replace(LAID, running=True, enabled=True, trusted=True)).step,
    ]
    assert [step.verb for step in steps if step] == [Verb.START, Verb.TRUST, Verb.PROBE_FENCING]
    done = replace(LAID, running=True, enabled=True, trusted=True, built=True)
    assert own(TOLD, done) == NextStep()


def test_a_newcomer_with_pacemaker_remote_and_no_offer_starts_over() -> None:
    assert verb(own(CLUSTER, replace(FACTS, is_remote=True))) is Verb.WITHDRAW
    assert verb(own(CLUSTER, replace(OFFERED, is_remote=True))) is None


def test_a_remote_node_ends_its_joining_token_once() -> None:
    joined = replace(FACTS, is_remote=True, trusted=False)
    assert verb(serving_step(joined, removed=False)) is Verb.TRUST
    assert serving_step(replace(joined, trusted=True), removed=False) == NextStep()
    assert verb(serving_step(joined, removed=True)) is Verb.WITHDRAW


def test_a_newcomer_that_could_not_have_the_disks_offers_nothing() -> None:
    elsewhere = (phases.DISKS_AWAITED(),)
    found = newcomer_step(
        D.instance_id, CLUSTER, FACTS, given_up=False, need_proof=True, barred=elsewhere
    )
    assert found == NextStep(waiting_for=elsewhere)


def test_a_newcomer_starts_once_it_shows_its_disks() -> None:
    def with_disk(facts: NodeFacts, unattached: Problems) -> NextStep:
        return newcomer_step(
            D.instance_id, TOLD, facts, given_up=False, need_proof=True, unattached=unattached
        )

    disk = (phases.DISK_AWAITED(node="node4", disk="data"),)
    assert with_disk(LAID, disk).waiting_for == disk
    assert verb(with_disk(LAID, ())) is Verb.START
    # One that runs already, as of an earlier musterd, is not kept from its part.
    assert verb(with_disk(replace(LAID, running=True, enabled=True), disk)) is Verb.TRUST


def test_a_newcomer_starts_nothing_before_the_members_name_it() -> None:
    assert own(CLUSTER, LAID).waiting_for == (messages.ADDITION_AWAITED(),)


def test_unknown_admission_is_withdrawn() -> None:
    assert verb(own(CLUSTER, LAID, True)) is Verb.WITHDRAW
    running = replace(LAID, running=True)
    assert own(CLUSTER, running, True).step is None


def test_a_newcomer_sees_itself_among_the_members() -> None:
    assert joining(D, CLUSTER).members == (A, B, C, D)
    assert joining(D, TOLD) == TOLD


# --- the register -----------------------------------------------------------------------------


def test_members_follow_the_running_cluster() -> None:
    assert adopted(CLUSTER, A.instance_id, listed(D, C, B, A)) == replace(
        CLUSTER, members=(A, B, C, D)
    )
    assert adopted(CLUSTER, A.instance_id, listed(B, A)) == replace(CLUSTER, members=(A, B))
    assert adopted(CLUSTER, A.instance_id, listed(C, B, A)) is None


@pytest.mark.parametrize(
    "facts",
    [
        None,
        listed(),
        listed(B, C),  # not this node
        listed(A, B, C, Member("", "node9", "10.0.0.9")),  # no instance known for it
        replace(listed(A, B), corosync=CorosyncConfig.FOREIGN),
        # A host map that was edited wrongly: status must keep reporting it.
        listed(A, replace(B, instance_id=C.instance_id), replace(C, instance_id=B.instance_id)),
        listed(A, B, replace(C, instance_id=B.instance_id)),
    ],
)
def test_no_list_is_followed_that_cannot_be_this_clusters(facts: NodeFacts | None) -> None:
    assert adopted(CLUSTER, A.instance_id, facts) is None


# --- with a quorum device ---------------------------------------------------------------------


def test_the_vote_of_a_device_counts_when_a_member_is_removed() -> None:
    four = replace(CLUSTER, members=(A, B, C, D))
    now = replace(QUIET, membership=four, cluster=cluster(A, offline=(B, C, D)))
    now = replace(now, blank=(D.instance_id,))
    assert codes(next_change(now).waiting_for) == (messages.QUORUM_NEEDED.code,)
    assert task(next_change(replace(now, device=DeviceVote("lms", votes=True)))) == (
        Verb.EXPEL,
        D.instance_id,
    )
    silent = replace(now, cluster=cluster(A, B, offline=(C, D)), device=DeviceVote("ffsplit"))
    assert codes(next_change(silent).waiting_for) == (messages.QUORUM_NEEDED.code,)


def test_no_member_of_three_leaves_while_the_quorum_device_is_silent() -> None:
    online = [A.name, B.name, C.name]
    silent, votes = DeviceVote("lms"), DeviceVote("lms", votes=True)
    assert departure(CLUSTER, C, online, set(), votes) is None
    assert departure(CLUSTER, C, online, set(), silent) is None  # two of three votes
    found = departure(CLUSTER, C, online[:1], set(), DeviceVote("ffsplit"))
    assert found is not None
    assert found.code == messages.LEAVE_ENDS_QUORUM.code


# --- remote nodes -----------------------------------------------------------------------------

REMOTE = ClusterNode(E.name, NodeCondition.ONLINE, is_remote=True)
FULL = replace(QUIET, remotes=Remotes(most=1, members=3), newcomers=(NEWCOMER,))


def serving(state: NodeCondition = NodeCondition.ONLINE) -> MembershipInputs:
    """A cluster with its one remote node in this state."""
    shown = replace(QUIET.cluster, nodes=(replace(REMOTE, state=state),))
    return replace(QUIET, cluster=shown, remotes=Remotes((E,), most=1, members=3))


def verb_of(now: MembershipInputs) -> tuple[Verb, str] | None:
    step = next_change(now).step
    return (step.verb, step.target) if step is not None else None


def test_node_beyond_a_full_membership_becomes_remote() -> None:
    assert verb_of(FULL) == (Verb.ADD_REMOTE, D.instance_id)
    smaller = replace(FULL, remotes=replace(FULL.remotes, members=4))
    assert verb_of(smaller) == (Verb.ADMIT, D.instance_id)


def test_a_remote_node_is_added_while_a_member_is_away() -> None:
    assert verb_of(replace(FULL, cluster=cluster(A, B, offline=(C,)))) is not None


def test_remote_node_beyond_the_specs_limit_is_refused() -> None:
    blocked = next_change(replace(serving(), newcomers=(NEWCOMER,))).blocked
    assert codes(blocked) == (remote_nodes.REMOTES_FULL.code,)


def test_a_name_that_no_resource_can_have_is_refused() -> None:
    numbered = replace(NEWCOMER, name="4th")
    blocked = next_change(replace(FULL, newcomers=(numbered,))).blocked
    assert codes(blocked) == (remote_nodes.REMOTE_NAME_UNUSABLE.code,)


@pytest.mark.parametrize("state", [NodeCondition.OFFLINE, NodeCondition.UNCLEAN])
def test_a_terminated_remote_node_is_removed(state: NodeCondition) -> None:
    lost = replace(serving(state), gone={E.instance_id})
    assert verb_of(lost) == (Verb.REMOVE_REMOTE, E.instance_id)


def test_pacemaker_notices_the_loss_first() -> None:
    waiting = next_change(replace(serving(), gone={E.instance_id})).waiting_for
    assert codes(waiting) == (messages.LOSS_AWAITED.code,)


def test_manual_mode_only_confirms_the_fence_of_a_terminated_member() -> None:
    lost = replace(serving(NodeCondition.UNCLEAN), gone={E.instance_id}, automatic=False)
    step = next_change(lost).step
    assert step is not None
    assert step.why.code == messages.CONFIRMS_TERMINATED.code
    assert verb_of(replace(serving(NodeCondition.OFFLINE), automatic=False)) is None


def test_remote_node_that_leaves_or_has_lost_its_disk_is_removed() -> None:
    there = serving()
    blank = replace(there, remotes=replace(there.remotes, blank=(E.instance_id,)))
    for now in (replace(there, asked={E.instance_id}), blank):
        assert verb_of(now) == (Verb.REMOVE_REMOTE, E.instance_id)
