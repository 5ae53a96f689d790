"""A node's phase, and when it votes: every wait has a stated reason."""

from collections.abc import Callable
from dataclasses import replace
from ipaddress import IPv4Address
from typing import Any

import pytest

from muster_common.messages import phases
from muster_common.messages.cluster import membership
from muster_common.messages.cluster.running import NODE_ON_STANDBY
from muster_common.messages.message import Message, Problem
from muster_common.messages.peers import PEER_REFUSED
from muster_common.messages.platforms import SBD_FAILED
from muster_common.model.cluster import Candidates, Phase
from muster_spec.protocol.helper_protocol import WireMember
from muster_spec.protocol.members import FoundingDecision, Member, Membership
from muster_spec.protocol.node_facts import CorosyncConfig
from muster_spec.spec.sections.addresses import Address
from muster_spec.tables.resource_ids import wanted_ids
from musterd.election.messages import Accepted, Durable, Role
from musterd.events.work import survey_begun, troubled
from musterd.lifecycle import readiness
from musterd.lifecycle.completion import may_say_formed, unverified
from musterd.state import cluster_peers
from musterd.state.node_state import (
    RECENT,
    STRANGER_FOR,
    Attempt,
    FencingProof,
    NodeState,
    Token,
    Topic,
    Trouble,
)
from musterd.status.phase import ELECTED_WITHIN, SEEN_WITHIN, STUCK_AFTER, outlook
from samples import (
    IDS,
    MEMBERS,
    NAMES,
    NOW,
    ROSTER,
    cluster,
    codes,
    decision,
    facts,
    founder,
    heard,
    settings,
    terminated,
    unheard,
)

DECIDED = Durable(1, IDS[0], None, decision())
FEW = phases.INSTANCES_TOO_FEW(count=1, size=3, tag="muster:cluster", cluster="web", missing=2)
REFUSED = PEER_REFUSED(peer=IDS[1], why="403: not a member")
THROTTLED = Trouble(Problem("throttled", "EC2 throttles", fix="wait"))


def test_when_all_agree_a_founder_votes_for_the_roster_with_every_name() -> None:
    view = readiness.view(founder())
    assert view is not None
    assert (view.roster, view.members) == (ROSTER, MEMBERS)
    assert outlook(founder()).phase is Phase.ELECTING


def test_an_election_that_lasts_names_the_founder_that_takes_no_part() -> None:
    """Only some founders know who has an address that is to float."""
    state = heard(founder(), 2, phase=Phase.WAITING, reason="10.0.0.100 belongs to i-1")
    [waits] = outlook(state).problems
    assert (waits.code, waits.params["node"]) == (phases.FOUNDER_WAITS.code, NAMES[1])
    begun = replace(state, token=Token("", read_at=NOW - ELECTED_WITHIN + 1.0))
    assert codes(outlook(begun).problems) == (phases.ELECTING.code,)


def test_a_roster_that_was_confirmed_stays_so_until_another_is_read() -> None:
    state = readiness.confirm(replace(founder(), confirmed_roster=()))
    assert state.confirmed_roster == ROSTER
    later = replace(state, reads=()).at(NOW + 1000.0)
    assert readiness.confirm(later).confirmed_roster == ROSTER
    other = replace(later, candidates=replace(state.candidates, roster=IDS[1:4]))
    assert readiness.confirm(other).confirmed_roster == ()


Change = Callable[[NodeState], NodeState]


def _silent(state: NodeState) -> NodeState:
    return heard(state, 2, at=NOW - RECENT - 1.0)


DISAGREEMENTS: tuple[tuple[Change, Message, str], ...] = (
    (_silent, phases.PEERS_AWAITED, f"{NAMES[1]} ({IDS[1]}, 10.0.0.12)"),
    (lambda state: unheard(state, IDS[2]), phases.PEERS_AWAITED, f"{IDS[2]} (10.0.0.13)"),
    (
        lambda state: heard(state, 2, spec_digest="x", spec_keys={}),
        phases.PEER_SPEC_DIFFERS,
        NAMES[1],
    ),
    (lambda state: heard(state, 2, roster=()), phases.PEER_READ_AWAITED, NAMES[1]),
    (lambda state: heard(state, 3, roster=IDS[1:4]), phases.ROSTER_DIFFERS, NAMES[2]),
    (lambda state: heard(state, 3, facts=None), phases.PEER_PREPARED_AWAITED, NAMES[2]),
    (
        lambda state: heard(state, 3, facts=replace(facts(3), prepared=False)),
        phases.PEER_PREPARED_AWAITED,
        NAMES[2],
    ),
    (
        lambda state: heard(state, 3, phase=Phase.FAILED, reason="no pcs"),
        phases.PEER_FAILED,
        "no pcs",
    ),
    (lambda state: replace(state, confirmed_roster=()), phases.SECOND_READ_AWAITED, ""),
    (
        lambda state: replace(state, candidates=Candidates(trouble=(FEW,))),
        phases.INSTANCES_TOO_FEW,
        "1 of 3",
    ),
    (lambda state: replace(state, candidates=Candidates()), phases.EC2_AWAITED, ""),
)


@pytest.mark.parametrize(("spoil", "message", "names"), DISAGREEMENTS)
def test_unsure_founder_does_not_vote_and_reports_why(
    spoil: Change, message: Message, names: str
) -> None:
    state = spoil(founder())
    assert readiness.view(state) is None
    stands = outlook(state)
    assert stands.phase is Phase.WAITING
    assert stands.problems[0].code == message.code
    assert names in stands.reason


def test_a_silent_founder_is_named_before_one_that_sees_another_roster() -> None:
    """Every founder misses the same one, so that all name the same cause."""
    state = unheard(heard(founder(), 2, roster=IDS[1:4]), IDS[2])
    assert outlook(state).code == phases.PEERS_AWAITED.code


def test_every_silent_founder_is_named_with_the_first_known_cause() -> None:
    """Another founder may know only one of them. Found by seed 34994 of the mixed ones."""
    state = unheard(_silent(founder()), IDS[2])
    state = troubled(state, Topic("greet", IDS[1]), Trouble(REFUSED))
    stands = outlook(state)
    nodes = f"{NAMES[1]} ({IDS[1]}, 10.0.0.12), {IDS[2]} (10.0.0.13)"
    assert stands.problems == (phases.PEERS_AWAITED(nodes=nodes), REFUSED)
    assert stands.next == REFUSED.fix


def test_an_error_of_ec2_is_the_reason_while_there_is_no_roster() -> None:
    state = replace(founder(), candidates=Candidates())
    state = troubled(state, Topic("instances"), THROTTLED)
    assert outlook(state).problems == (THROTTLED.problem,)


def test_an_instance_that_calls_with_the_token_and_is_not_listed_is_named() -> None:
    state = replace(
        founder(),
        candidates=Candidates(trouble=(FEW,)),
        strangers={IDS[1]: NOW - 30.0, IDS[2]: NOW - STRANGER_FOR - 1.0},
    )
    stands = outlook(state)
    unlisted, few = stands.problems
    assert (unlisted.code, few) == (phases.CALLERS_UNLISTED.code, FEW)
    assert unlisted.params["instances"] == IDS[1]
    assert stands.next == unlisted.fix, "more instances would not help"
    assert outlook(terminated(state, IDS[1])).problems == (FEW,)


def test_list_without_this_node_does_not_judge_its_callers() -> None:
    lags = phases.OWN_INSTANCE_UNLISTED(tag="muster:cluster", cluster="web")
    strangers = {IDS[1]: NOW - 30.0}
    state = replace(founder(), candidates=Candidates(trouble=(lags,)), strangers=strangers)
    assert outlook(state).problems == (lags,)


def test_later_instance_always_names_the_founders() -> None:
    state = founder()
    others = replace(state.candidates, roster=IDS[1:])
    stands = outlook(replace(state, candidates=others, hellos={}))
    assert (stands.phase, stands.next) == (Phase.WAITING, "")
    assert stands.problems == (phases.NOT_A_FOUNDER(size=3, founders=", ".join(IDS[1:])),)


def test_an_error_of_ec2_does_not_undo_a_roster_that_is_known() -> None:
    state = troubled(founder(), Topic("instances"), THROTTLED)
    assert readiness.view(state) is not None


def test_a_node_that_must_not_be_touched_fails_and_votes_for_nothing() -> None:
    state = replace(
        founder(),
        facts=replace(facts(), corosync=CorosyncConfig.FOREIGN, corosync_detail="cluster x"),
    )
    assert readiness.view(state) is None
    assert outlook(state).phase is Phase.FAILED


def test_any_formed_peer_ends_the_founding() -> None:
    state = heard(founder(), 4, at=NOW - 1000.0, phase=Phase.FORMED, uuid="cd" * 16)
    assert readiness.view(state) is None
    assert outlook(state).problems == (phases.FORMED_ELSEWHERE(cluster="web", node=NAMES[3]),)


def test_unknown_decision_is_reported() -> None:
    state = heard(founder(), 2, uuid="cd" * 16)
    assert outlook(state).problems == (phases.DECIDED_ELSEWHERE(node=NAMES[1], uuid="cd" * 16),)


@pytest.mark.parametrize("topic", ["store", "identity", "spec", "token"])
def test_first_failure_is_the_reason(topic: str) -> None:
    state = founder() if topic != "token" else replace(founder(), token=None)
    state = troubled(state, Topic("greet", "x"), Trouble(REFUSED))
    state = troubled(state, Topic(topic), THROTTLED)
    stands = outlook(state)
    assert (stands.phase, stands.problems) == (Phase.WAITING, (THROTTLED.problem,))


def test_problem_that_needs_an_operator_is_a_failure() -> None:
    state = troubled(founder(), Topic("spec"), Trouble(REFUSED, fatal=True))
    assert outlook(state).phase is Phase.FAILED


# --- founding ---------------------------------------------------------------------------------


def done() -> NodeState:
    """The state of the conductor when everything is done and verified."""
    state = founder(DECIDED)
    state = replace(
        state,
        election=replace(state.election, role=Role.LEADER),
        facts=replace(facts(laid=True, running=True), trusted=True, built=True),
        cluster=cluster(*NAMES[:3]),
        proofs=dict.fromkeys(ROSTER[1:], FencingProof(rehearsed_at=0.0)),
    )
    for number in (2, 3):
        others = {m: ("permissions", 0.0) for m in ROSTER if m != IDS[number - 1]}
        look = replace(facts(number, laid=True, running=True), trusted=True)
        state = heard(state, number, facts=look, proofs=others, uuid=decision().uuid)
    return state


def test_conductor_reports_formed_once_everything_is_verified() -> None:
    assert unverified(done()) == ()
    assert may_say_formed(done())
    assert not may_say_formed(survey_begun(done()))


UNFINISHED: tuple[tuple[Change, Problem], ...] = (
    (lambda state: heard(state, 2, facts=None), phases.MEMBER_REPORT_AWAITED(member=NAMES[1])),
    (_silent, phases.MEMBER_REPORT_AWAITED(member=NAMES[1])),
    (
        lambda state: heard(state, 3, facts=facts(3, laid=True)),
        phases.MEMBER_PROOF_AWAITED(member=NAMES[2]),
    ),
    (
        lambda state: replace(state, cluster=cluster(*NAMES[:3], started=False)),
        phases.RESOURCES_AWAITED(resources="fence-web"),
    ),
)


@pytest.mark.parametrize(("spoil", "wait"), UNFINISHED)
def test_unverified_condition_prevents_formed(spoil: Change, wait: Problem) -> None:
    state = spoil(done())
    assert unverified(state) == (wait,)
    assert not may_say_formed(state)
    assert outlook(state).phase is Phase.FOUNDING


def test_a_member_that_is_offline_does_not_hold_up_the_others() -> None:
    state = unheard(replace(done(), cluster=cluster(*NAMES[:2])), IDS[2])
    assert unverified(state) == ()


def test_a_member_that_is_terminated_needs_no_proof_that_it_can_be_fenced() -> None:
    look = replace(facts(2, laid=True, running=True), trusted=True)
    state = replace(done(), cluster=cluster(*NAMES[:2]))
    state = heard(state, 2, facts=look, proofs={IDS[0]: ("permissions", 0.0)})
    assert unverified(state) == (phases.MEMBER_PROOF_AWAITED(member=NAMES[1]),)
    assert unverified(terminated(state, IDS[2])) == ()


def test_no_address_is_reached_while_pacemaker_waits_for_the_fence_of_the_terminated() -> None:
    found = settings()
    wants = replace(found.spec, address=(Address(IPv4Address("10.0.0.100")),))
    stopped = cluster(*NAMES[:2], started=False)
    resources = tuple(replace(stopped.resources[0], id=one) for one in wanted_ids(wants))
    state = replace(
        done(),
        settings=replace(found, spec=wants),
        cluster=replace(stopped, resources=(*stopped.resources, *resources)),
    )
    assert not may_say_formed(state)
    assert may_say_formed(terminated(state, IDS[2]))


def test_follower_reports_formed_only_after_a_member_of_its_cluster() -> None:
    state = done()
    state = replace(state, election=replace(state.election, role=Role.FOLLOWER))
    assert not may_say_formed(state)
    assert not may_say_formed(heard(state, 2, phase=Phase.FORMED, uuid="cd" * 16))
    assert may_say_formed(heard(state, 2, phase=Phase.FORMED, uuid=decision().uuid))


def test_another_spec_than_the_founding_was_decided_for_stops_the_node() -> None:
    state = replace(done(), membership=replace(decision(), spec_digest="other").membership)
    assert not may_say_formed(state)
    assert outlook(state).phase is Phase.FAILED
    assert outlook(state).code == phases.SPEC_NOT_FOUNDED.code


@pytest.mark.parametrize(("fatal", "failures"), [(True, 1), (False, 1), (False, STUCK_AFTER)])
def test_impossible_founding_reports_how_to_abandon_it(fatal: bool, failures: int) -> None:
    """What was decided is final; a single failure may pass."""
    refused = Trouble(Problem("renamed", "no member has this name", fix="rename it"), fatal=fatal)
    state = replace(founder(DECIDED), attempts={Topic("step"): Attempt(NOW, failures)})
    held = outlook(troubled(state, Topic("step"), refused))
    assert (held.phase, held.code) == (Phase.FOUNDING, "renamed")
    assert held.next.startswith("rename it")
    ending = f"aws ec2 terminate-instances --instance-ids {' '.join(ROSTER)}`"
    assert (ending in held.next) == (fatal or failures > 1)


# --- formed -----------------------------------------------------------------------------------


def formed(**changes: Any) -> NodeState:
    """The state of a member of a formed cluster, Pacemaker's DC."""
    return replace(done(), formed=True, **changes)


NO_QUORUM = replace(cluster(NAMES[0]), quorate=False)
NOT_CONDUCTING = replace(cluster(*NAMES[:2]), dc=NAMES[1])
RESTING = replace(cluster(*NAMES[:3]), hindered=(NODE_ON_STANDBY(node=NAMES[2]),))
STOPPED = replace(facts(laid=True), start_owed=True)
BLOCKED = replace(facts(laid=True), blocked=(SBD_FAILED(state="failed", unit="pacemaker"),))
FORMED: tuple[tuple[NodeState, Message], ...] = (
    (formed(), phases.HEALTHY),
    (formed(cluster=cluster(*NAMES[:2])), phases.MEMBER_OFFLINE),
    (formed(cluster=RESTING), NODE_ON_STANDBY),
    (formed(cluster=replace(cluster(*NAMES[:3]), maintained=True)), phases.MAINTENANCE_MODE),
    (terminated(formed(cluster=cluster(*NAMES[:2])), IDS[2]), phases.STEP_UNDER_WAY),
    (terminated(formed(cluster=NOT_CONDUCTING), IDS[2]), membership.MEMBER_REPLACED),
    (formed(cluster=NO_QUORUM), phases.CLUSTER_NOT_QUORATE),
    (formed(cluster=None), phases.PACEMAKER_SILENT),
    (formed(cluster=None, facts=BLOCKED), SBD_FAILED),
    (formed(cluster=None, facts=STOPPED), phases.RESTARTING),
)


@pytest.mark.parametrize(("state", "message"), FORMED, ids=[each.code for _, each in FORMED])
def test_formed_cluster_reports_its_problems(state: NodeState, message: Message) -> None:
    stands = outlook(replace(state, started=NOW - SEEN_WITHIN))
    assert (stands.phase, stands.code) == (Phase.FORMED, message.code)


def test_a_restarted_member_shows_offline_members_before_it_has_read_its_spec() -> None:
    state = formed(cluster=cluster(*NAMES[:2]), settings=None, facts=None)
    assert outlook(state).code == phases.MEMBER_OFFLINE.code


def test_a_silent_daemon_on_pacemakers_dc_is_named() -> None:
    state = formed(cluster=replace(cluster(*NAMES[:3]), dc=NAMES[1]))
    state = troubled(state, Topic("greet", IDS[1]), Trouble(REFUSED))
    _, silent = outlook(state).problems
    assert silent == phases.CONDUCTOR_SILENT(member=NAMES[1], instance=IDS[1])
    answers = replace(state, cluster=replace(cluster(*NAMES[:3]), dc=NAMES[2]))
    assert outlook(answers).code == phases.HEALTHY.code


def test_node_of_a_pair_that_restarts_alone_reports_its_wait_and_the_fix() -> None:
    alone = replace(cluster(NAMES[0]), offline=(NAMES[1],), quorate=False)
    pair = replace(decision(), members=MEMBERS[:2]).membership
    state = formed(membership=pair, cluster=alone)
    assert outlook(state).code == phases.CLUSTER_NOT_QUORATE.code  # it may come back
    assert outlook(terminated(state, IDS[1])).code == phases.QUORUM_BLOCKED.code


def joining() -> NodeState:
    """The state of a node that asks to join the cluster of all three."""
    return replace(founder(), membership=Membership("a" * 32, MEMBERS, "digest"), joining=True)


def test_joining_a_cluster_of_terminated_members_is_reported() -> None:
    """One living member is enough to wait for, however silent it is."""
    terminal = membership.MEMBERS_TERMINATED.code
    assert outlook(terminated(joining(), *ROSTER[1:-1])).code != terminal
    now = outlook(terminated(joining(), *ROSTER[1:]))
    assert (now.phase, now.code) == (Phase.JOINING, terminal)


def test_a_node_that_waits_to_join_names_the_silent_members() -> None:
    """One of them may be the conductor; found by seed 76292 of the mixed ones."""
    state = replace(joining(), started=NOW - RECENT - 1.0)
    silent = phases.MEMBERS_SILENT(members=NAMES[1])
    assert silent.code not in codes(outlook(state).problems)
    stands = outlook(_silent(state))
    assert (stands.phase, stands.problems[-1]) == (Phase.JOINING, silent)


NAMED = tuple(WireMember.of(member) for member in MEMBERS)


def test_last_hello_of_a_terminated_conductor_is_ignored() -> None:
    """It conducted, and its list is old: a joining node asks those who are left."""
    said: dict[str, Any] = {"phase": Phase.FORMED, "uuid": "a" * 32}
    state = heard(founder(), 2, **said, members=NAMED, conductor=True)
    state = heard(state, 3, **said, members=(NAMED[0], NAMED[2]))
    reported = cluster_peers.reported_membership(state)
    assert reported is not None
    assert reported.roster == ROSTER
    reported = cluster_peers.reported_membership(terminated(state, IDS[1]))
    assert reported is not None
    assert reported.roster == (IDS[0], IDS[2])


def test_member_removed_while_offline_reports_it_with_a_fix() -> None:
    state = formed(cluster=NO_QUORUM)
    gone_on: dict[str, Any] = {
        "phase": Phase.FORMED,
        "uuid": decision().uuid,
        "members": NAMED[1:],
    }
    # That one may be as much out of it.
    assert outlook(heard(state, 2, **gone_on)).code == phases.CLUSTER_NOT_QUORATE.code
    state = heard(state, 2, conductor=True, **gone_on)
    assert outlook(state).phase is Phase.LEAVING
    assert outlook(state).code == membership.REMOVED_WHILE_AWAY.code
    assert outlook(replace(state, cluster=cluster(*NAMES[:3]))).phase is Phase.FORMED


def test_failed_token_reload_blocks_nothing() -> None:
    state = troubled(founder(), Topic("token"), THROTTLED)
    assert outlook(state) == outlook(founder())


def test_leader_and_followers_name_the_missing_voters() -> None:
    lost = "i-0000000000000dead"
    elsewhere = FoundingDecision(
        "ef" * 16, (Member(lost, "gone", "10.0.0.9"), *MEMBERS[1:]), "x", ""
    )
    state = founder(Durable(1))
    leading = replace(
        state.election,
        view=readiness.view(state),
        role=Role.LEADER,
        read_all=True,
        votes=((IDS[0], None), (IDS[1], Accepted(1, elsewhere)), (IDS[2], None)),
    )
    stands = outlook(replace(state, election=leading))
    assert stands.phase is Phase.ELECTING
    assert stands.problems == (phases.ELECTION_VOICES_AWAITED(nodes=lost),)
    follower = replace(founder(), election=replace(founder().election, leader=IDS[1]))
    follower = heard(follower, 2, phase=Phase.ELECTING, reason=stands.reason, unheard=(lost,))
    assert outlook(follower).code == phases.LEADER_WAITS.code
    assert lost in outlook(follower).reason


def test_a_decision_elsewhere_comes_before_a_disagreement() -> None:
    state = heard(founder(), 2, uuid="ab" * 16, roster=IDS[1:4])
    assert outlook(state).code == phases.DECIDED_ELSEWHERE.code
