"""The scheduler: the order of a node's steps, and its polling intervals."""

from dataclasses import replace
from ipaddress import IPv4Address

import pytest

from muster_common import patience
from muster_common.messages.phases import PEER_UNHEARD
from muster_common.model.cloud import InstanceState
from muster_common.model.cluster import Candidates
from muster_common.model.placement import ClusterResource, ResourceState
from muster_spec.spec.schema import Cluster
from muster_spec.spec.sections.addresses import Address
from musterd.actions import floating_ips, observe
from musterd.election import machine
from musterd.election.messages import Durable, Role
from musterd.engine import scheduler
from musterd.events.work import at_once
from musterd.lifecycle import discovery, membership_inputs, next_step
from musterd.state import queries
from musterd.state.node_state import (
    GREET_FORMED,
    Attempt,
    FencingProof,
    FloatingIp,
    NodeState,
    Token,
    Topic,
    Trouble,
)
from samples import (
    IDS,
    NAMES,
    NOW,
    cluster,
    decision,
    facts,
    founder,
    heard,
    settings,
    terminated,
    wanting,
)

DECIDED = Durable(1, IDS[0], None, decision())
JUST_READ = Token("secret", NOW)


def due(state: NodeState, now: float = NOW) -> list[str]:
    """The topics of the actions that would begin now if nothing were under way."""
    state = state.at(now)
    begin, _ = scheduler.due(scheduler.agenda(state), state, (), now)
    return [str(action.topic) for action in begin]


def begun(state: NodeState, kind: str, at: float = NOW, failures: int = 0) -> NodeState:
    topic = Topic(*kind.split(":"))
    return replace(state, attempts={**state.attempts, topic: Attempt(at, failures)})


def test_identity_is_read_before_the_spec() -> None:
    blank = NodeState(election=machine.start("", Durable()))
    assert due(blank) == ["identity"]
    assert due(replace(blank, node=founder().node)) == ["spec"]


def test_no_peer_is_called_before_the_token_is_loaded() -> None:
    keys = due(replace(founder(), token=None, facts_stale=False))
    assert "token" in keys
    assert not [key for key in keys if key.startswith(("greet", "instances"))]


def test_every_listed_instance_is_greeted_but_not_oneself() -> None:
    greeted = [key for key in due(founder()) if key.startswith("greet")]
    assert greeted == [f"greet:{peer}" for peer in IDS[1:4]]


@pytest.mark.parametrize(("own", "peer", "waits"), [(1, 2, 1.0), (2, 1, observe.PASSIVE)])
def test_one_of_two_nodes_greets_and_the_other_only_after_silence(
    own: int, peer: int, waits: float
) -> None:
    state = replace(founder(DECIDED), formed=True)
    assert state.node is not None
    state = replace(state, node=replace(state.node, instance_id=IDS[own - 1]))
    state = heard(begun(state, f"greet:{IDS[peer - 1]}"), peer, at=NOW + 10.0)
    topic, again = f"greet:{IDS[peer - 1]}", NOW + 10.0 + waits * GREET_FORMED
    assert topic not in due(state, again - 0.1)
    assert topic in due(state, again + 0.1)
    news = at_once(state, {Topic("greet", IDS[peer - 1])})
    assert topic in due(news, NOW + 10.0)


def test_of_thousands_that_carry_the_tag_the_next_few_are_greeted() -> None:
    found = founder().candidates
    others = [f"i-{0x100 + number:017x}" for number in range(5000)]
    listed = tuple(replace(found.instances[0], instance_id=other) for other in others)
    state = replace(founder(), candidates=replace(found, instances=(*found.instances, *listed)))
    first, founders = queries.greeted(state), set(found.roster) - {state.own_id}
    assert first == (*IDS[1:4], *others)[: len(first)]
    assert founders < set(first)
    assert len(first) < 2 * queries.GREETED_NEXT
    # Nobody answers there: the next ones have their turn, and founders keep theirs.
    silence = Trouble(PEER_UNHEARD())
    silent = replace(state, troubles={Topic("greet", peer): silence for peer in first})
    assert set(queries.greeted(silent)) & set(first) == founders


def test_ec2_is_not_read_more_often_than_every_ten_seconds() -> None:
    state = begun(founder(), "instances")
    assert "instances" not in due(state, NOW + discovery.READ_EVERY - 0.1)
    assert "instances" in due(state, NOW + discovery.READ_EVERY)


def test_many_founders_that_wait_read_ec2_together_as_often_as_three() -> None:
    state = begun(founder(), "instances")
    large = wanting(state, cluster=Cluster("web", 15))
    assert "instances" not in due(large, NOW + 5 * discovery.READ_EVERY - 0.1)
    assert "instances" in due(large, NOW + 5 * discovery.READ_EVERY)
    unsure = replace(large, confirmed_roster=())
    assert "instances" in due(unsure, NOW + discovery.READ_EVERY)


def test_after_the_decision_ec2_is_read_for_a_silent_founder_only() -> None:
    state, later = begun(founder(DECIDED), "instances"), NOW + 2 * discovery.READ_EVERY
    heard_all = heard(heard(state, 2, at=later), 3, at=later)
    assert "instances" not in due(heard_all, later)
    assert "instances" in due(heard(state, 2, at=later), later)


def test_later_instances_of_a_launch_put_their_first_read_off() -> None:
    node = founder().node
    assert node is not None
    later = replace(node, launch_index=2)
    state = replace(founder(), node=later, reads=(), token=JUST_READ)
    assert "instances" not in due(state)
    assert "instances" in due(state, NOW + discovery.STAGGER)


def test_failed_action_is_retried_forever_with_backoff() -> None:
    waits = []
    for failures in (*range(1, 7), 1_000_000):
        state = begun(replace(founder(), token=None), "token", failures=failures)
        waits.append(next(n / 2 for n in range(200) if "token" in due(state, NOW + n / 2)))
    assert waits == [1, 2, 4, 8, 15, 15, 15]


def test_action_can_be_made_due_despite_its_backoff() -> None:
    state = begun(founder(), "instances", failures=5)
    assert "instances" not in due(state)
    assert "instances" in due(at_once(state, {Topic("instances")}))


def test_running_action_does_not_wake_the_engine() -> None:
    state, agenda = founder(), scheduler.agenda(founder())
    begin, _ = scheduler.due(agenda, state, (), NOW)
    assert begin
    again, next_at = scheduler.due(agenda, state, begin, NOW)
    assert not again
    assert next_at > NOW


def test_helper_runs_one_step_at_a_time() -> None:
    state = replace(founder(DECIDED), facts_stale=True)
    assert "survey" in due(state)
    assert "step" not in due(state)
    surveyed = begun(replace(state, facts_stale=False), "survey")
    assert "step" in due(surveyed)


def test_a_routine_survey_does_not_delay_a_step_of_the_founding() -> None:
    state = begun(founder(DECIDED), "survey", at=NOW - observe.SURVEY_EVERY)
    assert "step" in due(state)


def test_an_unprepared_node_is_prepared_before_anything_is_decided() -> None:
    state = begun(replace(founder(), facts=replace(facts(), prepared=False)), "survey")
    assert "step" in due(state)


def test_a_decision_makes_the_next_step_due() -> None:
    assert "step" not in due(begun(founder(), "survey"))
    assert "step" in due(begun(founder(DECIDED), "survey"))


def test_terminated_instance_needs_no_fencing_proof() -> None:
    state = replace(founder(DECIDED), proofs={IDS[1]: FencingProof(rehearsed_at=0.0)})
    assert membership_inputs.need_proof(state)
    assert not membership_inputs.need_proof(terminated(state, IDS[2]))


def test_a_formed_node_takes_no_steps() -> None:
    assert "step" not in due(begun(replace(founder(DECIDED), formed=True), "survey"))


@pytest.mark.parametrize(
    ("role", "formed", "dc", "expected"),
    [
        (Role.LEADER, False, NAMES[1], True),
        (Role.FOLLOWER, False, NAMES[0], False),
        (Role.FOLLOWER, True, NAMES[0], True),
        (Role.LEADER, True, NAMES[1], False),
    ],
)
def test_the_conductor_is_the_leader_and_once_formed_the_dc(
    role: Role, formed: bool, dc: str, expected: bool
) -> None:
    state = replace(founder(DECIDED), formed=formed, cluster=replace(cluster(*NAMES[:3]), dc=dc))
    state = replace(state, election=replace(state.election, role=role))
    assert next_step.conductor(state) is expected


def test_formed_cluster_has_no_conductor_without_quorum() -> None:
    alone = replace(cluster(*NAMES[:3]), quorate=False)
    assert not next_step.conductor(replace(founder(DECIDED), formed=True, cluster=alone))


# --- who is served ----------------------------------------------------------------------------


def test_peer_port_accepts_only_listed_instances_and_members() -> None:
    state = founder(DECIDED)
    assert queries.member_addresses(state, IDS[3]) == frozenset({"10.0.0.14"})
    assert queries.member_addresses(state, "i-0000000000000beef") is None
    assert queries.member_addresses(state, IDS[0]) is None
    unlisted = replace(state, candidates=Candidates())
    assert queries.member_addresses(unlisted, IDS[1]) == frozenset({"10.0.0.12"})
    assert queries.member_addresses(unlisted, IDS[3]) is None


def test_a_terminated_member_is_not_served_any_more() -> None:
    state = replace(founder(DECIDED), candidates=Candidates(gone=frozenset({IDS[1]})))
    assert queries.member_addresses(state, IDS[1]) is None
    assert IDS[1] not in queries.peers(state)


@pytest.mark.parametrize("kept", list(InstanceState))
def test_an_instance_that_keeps_its_address_is_a_member(kept: InstanceState) -> None:
    """A stopped one too: if it calls it was started, and EC2 is late in saying so."""
    first, second, *rest = founder().candidates.instances
    listed = Candidates((first, replace(second, state=kept), *rest))
    found = queries.member_addresses(replace(founder(), candidates=listed), second.instance_id)
    assert (found is None) == (kept in {InstanceState.SHUTTING_DOWN, InstanceState.TERMINATED})


# --- the token --------------------------------------------------------------------------------


def test_the_token_is_read_again_now_and_then() -> None:
    state = begun(replace(founder(), token=JUST_READ), "token")
    assert "token" not in due(state, NOW + observe.TOKEN_EVERY - 1)
    assert "token" in due(state, NOW + observe.TOKEN_EVERY)


def test_a_member_reads_the_token_within_minutes() -> None:
    member = replace(founder(DECIDED), token=JUST_READ, formed=True)
    assert "token" not in due(begun(member, "token"), NOW + 119)
    assert "token" in due(begun(member, "token"), NOW + 120)


def test_a_doubted_token_is_read_again_but_not_more_than_once_a_minute() -> None:
    state = begun(replace(founder(), token=replace(JUST_READ, doubted=True)), "token")
    assert "token" not in due(state, NOW + patience.TOKEN_REREAD.seconds - 1)
    assert "token" in due(state, NOW + patience.TOKEN_REREAD.seconds)
    failed = begun(state, "token", at=NOW + patience.TOKEN_REREAD.seconds, failures=3)
    assert "token" not in due(failed, NOW + 2 * patience.TOKEN_REREAD.seconds - 1)


def test_while_keys_are_laid_the_token_stays() -> None:
    state = replace(founder(DECIDED), token=replace(JUST_READ, doubted=True))
    assert "token" not in due(state)
    assert "token" in due(replace(state, formed=True))


# --- floating addresses -----------------------------------------------------------------------


@pytest.mark.parametrize(
    ("holder", "led", "every"),
    [
        (IDS[1], IDS[1], patience.HOLDERS_READ.seconds),
        (IDS[0], IDS[1], floating_ips.HOLDERS_DOUBTED),
        (IDS[1], IDS[0], floating_ips.HOLDERS_DOUBTED),
    ],
)
def test_moved_address_is_located_soon(holder: str, led: str, every: float) -> None:
    """Pacemaker has it on the second node; EC2 should, and lead the elastic one there."""
    address = Address(IPv4Address("10.0.0.100"), elastic_ip=IPv4Address("203.0.113.1"))
    known = FloatingIp(address, "203.0.113.1", "eipalloc-1", holder=holder, elastic_holder=led)
    vip = ClusterResource("vip-10-0-0-100", "IPaddr2", "g", ResourceState.STARTED, NAMES[1])
    found = settings()
    state = replace(
        founder(DECIDED),
        settings=replace(found, spec=replace(found.spec, address=(address,))),
        formed=True,
        cluster=replace(cluster(*NAMES[:3]), resources=(vip,)),
        floating_ips={"10.0.0.100": known},
    )
    state = begun(state, "holders")
    assert "holders" not in due(state, NOW + every - 1.0)
    assert "holders" in due(state, NOW + every)


@pytest.mark.parametrize("here", [True, False])
def test_an_address_is_watched_until_a_stopping_pacemaker_has_removed_it(here: bool) -> None:
    address, found = Address(IPv4Address("10.0.0.100")), settings()
    state = replace(
        founder(DECIDED),
        settings=replace(found, spec=replace(found.spec, address=(address,))),
        formed=True,
        floating_ips={"10.0.0.100": FloatingIp(address, here=here)},
    )
    later = NOW + floating_ips.HOLDERS_DOUBTED
    assert ("holders" in due(begun(state, "holders"), later)) is here
