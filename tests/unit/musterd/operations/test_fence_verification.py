"""Real fence tests: their order and executor, when a node counts as back, and when none runs."""

from collections.abc import Callable
from dataclasses import replace
from ipaddress import IPv4Address
from typing import Any
from unittest.mock import Mock

import pytest
from tests.unit.musterd.operations.members import (
    REAL,
    REMOTE,
    conductor,
    done,
    formed,
    says,
    with_remote,
)

from muster_common.messages import phases
from muster_common.messages.cluster import running as messages
from muster_common.messages.cluster.membership import MEMBER_UNKNOWN
from muster_common.messages.message import Message, Problem
from muster_common.model.cluster import Phase
from muster_common.model.placement import ClusterResource, NodeCondition, ResourceState
from muster_spec.protocol.helper_protocol import WireMember
from muster_spec.protocol.members import Member
from muster_spec.spec.sections.addresses import Address
from muster_spec.spec.sections.fencing import Fencing, Proof
from musterd.actions.fencing import FENCED
from musterd.election.messages import Role
from musterd.events.work import ReturnDenied, troubled
from musterd.operations import fence_verification
from musterd.operations.fence_verification import asks, begin, check, disturbance, progress, target
from musterd.state import fencing_proofs
from musterd.state.fencing_proofs import with_fence
from musterd.state.node_state import (
    Attempt,
    FencedMember,
    NodeState,
    Topic,
    Trouble,
)
from musterd.status import problems
from refused import refused
from samples import (
    ADDRESSES,
    IDS,
    MEMBERS,
    NAMES,
    NOW,
    cluster,
    codes,
    terminated,
    wanting,
)


def under_test(node: str = "") -> NodeState:
    """A member of a formed cluster on which somebody asked for real fences."""
    return replace(formed(), fence_test=begin(formed(), node, 10.0))


def fenced(state: NodeState, number: int) -> NodeState:
    """The state of a node that has had a member fenced a moment ago."""
    gone = {IDS[number - 1]: FencedMember(f"boot-{number}-1", 1.0, NOW)}
    return replace(state, fenced={**state.fenced, **gone})


def test_the_conductor_fences_the_others_and_then_asks_for_itself() -> None:
    state = conductor()
    for member, at in ((IDS[1], 5.0), (IDS[2], 6.0)):
        assert (target(state), asks(state)) == (member, False)
        state = with_fence(state, member, at)
    assert (target(state), asks(state)) == ("", True)
    state = with_fence(state, IDS[0], 7.0)
    assert (target(state), asks(state)) == ("", False)


def test_only_the_conductor_fences_unasked() -> None:
    state = conductor(Role.FOLLOWER)
    assert (target(state), asks(state)) == ("", False)


def test_only_the_first_peer_fences_the_requester() -> None:
    state = conductor(Role.FOLLOWER)
    assert target(says(state, 3, fence_me=True)) == IDS[2]
    second = says(state, 2, fence_me=True)
    assert target(second) == IDS[1]
    assert second.node is not None
    third = replace(second.node, instance_id=IDS[2], name=NAMES[2])
    assert target(replace(second, node=third)) == "", "seen from there, the first is nearer"


def test_requester_unaware_of_its_fence_is_not_fenced_again() -> None:
    """A node that asks for another fence knows of the first one."""
    state = with_fence(conductor(Role.FOLLOWER), IDS[2], 5.0)
    assert target(says(state, 3, fence_me=True)) == ""
    knows: dict[str, Any] = {"real": {IDS[2]: 5.0}, "real_for": fencing_proofs.fingerprint(state)}
    assert target(says(state, 3, fence_me=True, **knows)) == IDS[2]


def test_no_fence_starts_while_another_member_awaits_its_target() -> None:
    state = says(conductor(), 3, awaits=(IDS[1],))
    assert target(state) == ""
    assert disturbance(state) == (messages.FENCED_AWAITED(members=NAMES[1]),)


def test_a_fencer_that_has_fallen_silent_holds_nothing_up() -> None:
    said_at = NOW - fence_verification.ASKED_WITHIN - 1.0
    assert not disturbance(says(formed(), 3, said_at, phase=Phase.FORMED, awaits=(IDS[1],)))


def test_a_fencer_does_not_keep_the_others_waiting_for_good() -> None:
    state = fenced(formed(), 2)
    assert fence_verification.awaited(state) == (IDS[1],)
    assert fence_verification.awaited(state.at(NOW + fence_verification.PATIENCE + 1.0)) == ()


def test_stale_request_is_ignored() -> None:
    asked_at = NOW - fence_verification.ASKED_WITHIN - 1.0
    assert target(says(formed(), 3, asked_at, phase=Phase.FORMED, fence_me=True)) == ""


MEMBER = WireMember.of(MEMBERS[2])


@pytest.mark.parametrize(
    ("said", "expected"),
    [
        ({"phase": Phase.JOINING}, IDS[2]),
        ({"phase": Phase.JOINING, "members": (MEMBER,)}, ""),
        ({"phase": Phase.STARTING}, ""),
        ({"phase": Phase.FORMED}, ""),
    ],
)
def test_only_a_joining_node_is_fenced_on_arrival(said: dict[str, Any], expected: str) -> None:
    """A member that starts again says who its members are, or that it is formed."""
    state = says(formed(), 3, **said)
    assert target(state) == expected
    another = replace(cluster(*NAMES[:3]), dc=NAMES[1])
    assert target(replace(state, cluster=another)) == "", "another one conducts"


@pytest.mark.parametrize("prove", [Proof.NONE, Proof.PERMISSIONS])
def test_no_real_fence_unless_the_spec_or_an_operator_requests_it(prove: Proof) -> None:
    state = wanting(conductor(), fencing=Fencing(prove=prove))
    assert (target(state), fencing_proofs.missing(state)) == ("", ())


def test_address_holder_is_fenced_last() -> None:
    held = tuple(
        ClusterResource(name, "x", "networking-group", ResourceState.STARTED, NAMES[1])
        for name in ("privip-10-0-0-68", "vip-10-0-0-68")
    )
    whole = cluster(*NAMES[:3])
    state = wanting(conductor(), address=(Address(IPv4Address("10.0.0.68")),))
    state = replace(state, cluster=replace(whole, resources=whole.resources + held))
    state = says(state, 3, reaches=("10.0.0.68",))
    assert target(state) == IDS[2]
    assert target(with_fence(state, IDS[2], 5.0)) == IDS[1]


Change = Callable[[NodeState], NodeState]
DISTURBED: dict[str, tuple[Change, Problem]] = {
    "a member is offline": (
        lambda s: replace(s, cluster=cluster(*NAMES[:2])),
        phases.MEMBERS_AWAITED(members=NAMES[2]),
    ),
    "a resource is stopped": (
        lambda s: replace(s, cluster=cluster(*NAMES[:3], started=False)),
        phases.RESOURCES_AWAITED(resources="fence-web"),
    ),
    "a fenced member is not back": (
        lambda s: fenced(s, 2),
        messages.FENCED_AWAITED(members=NAMES[1]),
    ),
}


@pytest.mark.parametrize("state", [conductor(), under_test()], ids=["founding", "tested"])
@pytest.mark.parametrize("case", DISTURBED)
def test_nothing_is_fenced_while_something_is_wrong(case: str, state: NodeState) -> None:
    spoil, wait = DISTURBED[case]
    state = spoil(state)
    assert disturbance(state) == (wait,)
    assert (target(state), asks(state)) == ("", False)


@pytest.mark.parametrize("state", [conductor(), under_test()], ids=["founding", "tested"])
def test_nothing_is_fenced_before_every_member_has_reported_its_boot(state: NodeState) -> None:
    state = says(state, 3, facts=None)
    assert disturbance(state)
    assert (target(state), asks(state)) == ("", False)


def test_node_has_returned_once_it_is_online_with_a_new_boot() -> None:
    state = fenced(conductor(), 2)
    assert fence_verification.returned(state) == ""
    booted = replace(done(2), boot_id="boot-2-2")
    back = says(state, 2, facts=booted, online=NAMES[:3])
    assert fence_verification.returned(back) == IDS[1]
    assert list(FENCED.when_due(back)) == [("", 0.0)]
    offline = replace(back, cluster=cluster(NAMES[0], NAMES[2]))
    assert fence_verification.returned(offline) == ""
    early = says(state, 2, facts=booted, online=())
    assert fence_verification.returned(early) == "", "Corosync has not missed it yet"


async def test_where_another_agent_fences_the_new_boot_is_the_proof() -> None:
    """EC2 is asked nothing then: a call of the cloud would fail here."""
    state = fenced(wanting(conductor(), fencing=Fencing(agent="fence_virsh")), 2)
    state = says(state, 2, facts=replace(done(2), boot_id="boot-2-2"), online=NAMES[:3])
    tools = Mock(cloud=Mock(side_effect=AssertionError))
    tools.ports.clock.wall.return_value = 5.0
    confirmed = await FENCED.run(tools, state, "", print)
    after = confirmed.reduce(state, NOW)
    assert (fencing_proofs.fenced(after), after.fenced) == ({IDS[1]: 5.0}, {})


def test_proof_is_void_after_its_inputs_change() -> None:
    state = with_fence(conductor(), IDS[1], 5.0)
    assert fencing_proofs.fenced(state) == {IDS[1]: 5.0}
    faulty = replace(done(1), map_faults=(messages.HOST_MAP_WRONG(fault="it leaves out b"),))
    assert fencing_proofs.fenced(replace(state, facts=faulty)) == {}
    other = wanting(state, fencing=replace(REAL, options={"power_wait": 5}))
    assert fencing_proofs.fenced(other) == {}
    # The old one does not come back with the new.
    assert fencing_proofs.fenced(with_fence(other, IDS[2], 6.0)) == {IDS[2]: 6.0}


def test_wrong_host_map_is_a_finding() -> None:
    """A fence would stop another instance, and its target would keep running."""
    wrong = messages.HOST_MAP_WRONG(fault="b is the instance of c")
    state = replace(conductor(), facts=replace(done(1), map_faults=(wrong,)))
    assert wrong.code in {each.code for each in problems.findings(state, 0.0)}


def test_proofs_of_the_same_fencing_are_taken_over_from_members() -> None:
    device = fencing_proofs.fingerprint(conductor())
    state = says(conductor(), 3, real={IDS[1]: 8.0}, real_for="another")
    state = fencing_proofs.adopt(says(state, 2, real={IDS[0]: 7.0}, real_for=device), 10.0)
    assert fencing_proofs.fenced(state) == {IDS[0]: 7.0}
    state = says(state, 4, real={IDS[2]: 9.0}, real_for=device)
    state = fencing_proofs.adopt(says(state, 2, real={IDS[0]: 6.0}, real_for=device), 10.0)
    assert fencing_proofs.fenced(state) == {IDS[0]: 7.0}, "the latest, and no stranger's word"


def test_a_proof_of_the_future_or_of_no_member_is_not_taken_over() -> None:
    """It would count before every later fence, and stand in the record for good."""
    told = {IDS[0]: 1e11, IDS[1]: 9.0, "i-0000000000000000f": 8.0}
    state = says(formed(), 2, real=told, real_for=fencing_proofs.fingerprint(formed()))
    assert fencing_proofs.fenced(fencing_proofs.adopt(state, 10.0)) == {IDS[1]: 9.0}


def test_requested_test_covers_all_nodes_and_ends() -> None:
    state = under_test()
    test = state.fence_test
    assert test is not None
    assert test.targets == (IDS[1], IDS[2], IDS[0])
    for number, member in enumerate(IDS[:3]):
        state = with_fence(state, member, float(number))  # older proofs do not count
    for member in (IDS[1], IDS[2]):
        assert (target(state), progress(state, test)[0]) == (member, "running")
        state = with_fence(state, member, 11.0)
    assert asks(state)
    assert messages.FENCE_TEST_ITSELF() in progress(state, test)[1]
    back = ", ".join(NAMES[number] for number in (1, 2, 0))
    state = with_fence(state, IDS[0], 12.0)
    assert progress(state, test) == ("done", (messages.FENCE_TESTED(members=back),))


def test_a_test_that_is_over_stays_over_when_a_member_joins() -> None:
    """The newcomer voids all proofs; it alone is fenced for having come."""
    state = check(with_fence(under_test(IDS[2]), IDS[2], 11.0))
    assert state.membership is not None
    newcomer = Member(IDS[3], NAMES[3], ADDRESSES[3])
    grown = replace(state.membership, members=(*MEMBERS, newcomer))
    state = replace(state, membership=grown, cluster=cluster(*NAMES))
    state = check(says(state, 4, phase=Phase.JOINING))
    assert state.fence_test is not None
    assert progress(state, state.fence_test)[0] == "done"
    assert target(state) == newcomer.instance_id


@pytest.mark.parametrize("node", [NAMES[2], IDS[2]])
def test_node_is_selected_by_name_or_instance_id(node: str) -> None:
    assert target(under_test(node)) == IDS[2]


REFUSED: dict[str, tuple[NodeState, str, Message]] = {
    "itself": (formed(), NAMES[0], messages.FENCE_TEST_ALONE),
    "a stranger": (formed(), "nobody", MEMBER_UNKNOWN),
    "before it is formed": (conductor(), "", messages.FENCE_TEST_TOO_EARLY),
    "in trouble": (
        replace(formed(), cluster=cluster(*NAMES[:2])),
        "",
        messages.FENCE_TEST_DISTURBED,
    ),
}


@pytest.mark.parametrize("case", REFUSED)
def test_impossible_test_is_refused_with_the_reason(case: str) -> None:
    state, node, message = REFUSED[case]
    with refused(message):
        begin(state, node, 10.0)


LATE = NOW + fence_verification.PATIENCE
THROTTLED = Trouble(Problem("throttled", "EC2 throttles"))
LATE_CODE = messages.FENCED_LATE.code


@pytest.mark.parametrize(
    ("state", "now", "failure"),
    [
        (troubled(under_test(), Topic("fence"), THROTTLED), NOW, ("throttled",)),
        (fenced(under_test(NAMES[1]), 2), LATE - 1.0, ()),
        (fenced(under_test(NAMES[1]), 2), LATE, (LATE_CODE,)),
        (
            troubled(fenced(under_test(), 2), Topic("fenced"), THROTTLED),
            LATE,
            (LATE_CODE, "throttled"),
        ),
    ],
    ids=["a fence failed", "not back yet", "never back", "EC2 could not be asked"],
)
def test_a_fence_that_fails_ends_the_test(
    state: NodeState, now: float, failure: tuple[str, ...]
) -> None:
    after = check(state.at(now))
    assert after.fence_test is not None
    assert codes(after.fence_test.failure) == failure
    assert progress(after, after.fence_test)[0] == ("failed" if failure else "running")
    assert target(after) == ""


def test_a_reboot_that_was_no_fence_is_fenced_again() -> None:
    state = fenced(conductor(), 2)
    for _ in range(fence_verification.CONFIRMATIONS):
        state = check(state)
        assert target(state) == "", "EC2's answers can be old"
        state = ReturnDenied(IDS[1]).reduce(state, NOW)
    state = check(state)
    assert target(state) == IDS[1]
    assert state.troubles[Topic("fence")].problem.code == messages.FENCE_UNCONFIRMED.code


def test_unreachable_ec2_proves_no_fence() -> None:
    """However often it fails: who has come back is not fenced for that."""
    state = troubled(fenced(conductor(), 2), Topic("fenced"), THROTTLED)
    assert target(check(replace(state, attempts={Topic("fenced"): Attempt(NOW, 50)}))) == ""


def test_a_fenced_member_that_was_terminated_is_not_waited_for() -> None:
    """EC2 could not start it again, and it was replaced: the next test may begin."""
    state = check(fenced(formed(), 3))
    assert disturbance(state)
    assert set(state.fenced) == {IDS[2]}
    assert check(terminated(state, IDS[2])).fenced == {}


def test_a_remote_node_is_fenced_and_back_when_it_sees_the_members_again() -> None:
    state = with_remote(formed())
    state = replace(state, fence_test=begin(state, REMOTE.name, 10.0))
    assert target(state) == REMOTE.instance_id
    state = fenced(state, 4)
    assert fence_verification.returned(state) == ""
    booted = replace(done(4), boot_id="boot-4-2")
    state = says(state, 4, phase=Phase.FORMED, facts=booted)
    assert fence_verification.returned(state) == "", "it is not connected yet"
    state = says(state, 4, phase=Phase.FORMED, facts=booted, online=NAMES[:3])
    assert fence_verification.returned(state) == REMOTE.instance_id


def test_nothing_is_fenced_while_a_remote_node_is_away() -> None:
    away = with_remote(formed(), state=NodeCondition.OFFLINE)
    with refused(messages.FENCE_TEST_DISTURBED):
        begin(away, NAMES[1], 10.0)
