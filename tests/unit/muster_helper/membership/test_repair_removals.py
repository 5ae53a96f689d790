"""A repair pass removes no member that may be running, or may have newer data."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from muster_common.messages.cluster.repairs import QUORUM_RESTORED_WITH_LOSS
from muster_common.model.cloud import InstanceState
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterNode, NodeCondition
from muster_helper.repair.evaluate import evaluate
from muster_helper.repair.facts import Facts, Machine
from muster_helper.repair.memory import LastQuorum, Memory
from muster_helper.repair.rules import Action
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Replace, ReplaceMode

BRAKES = [
    {"maintained": True},
    {"unfenced": True},
    {"is_plain": False},
    {"mode": ReplaceMode.MANUAL},
]


def create_facts(
    absent, *, quorate=True, is_plain=True, mode=ReplaceMode.AUTO, shown=(), loaded="abc", **options
):
    """Return what the DC `a` sees; `absent` has the instance states of `b` and `c`."""
    present = frozenset("abc") - absent.keys()
    states = dict.fromkeys("abc", NodeCondition.ONLINE)
    states |= dict.fromkeys(absent, NodeCondition.OFFLINE) | dict(shown)
    nodes = tuple(ClusterNode(*each) for each in states.items())
    cluster = ClusterState("a", quorate, (*present,), (*absent,), (), (), nodes=nodes, **options)
    votes = SimpleNamespace(
        ring=9, quorate=quorate, present=present, loaded=frozenset(loaded), is_plain=is_plain
    )
    members = tuple(Member(name, name, "") for name in "abc")
    machines = {x: Machine(InstanceState(absent[x]), 1.0, "Server.InternalError") for x in absent}
    facts = Facts(9000.0, "boot", "run", "a", members, votes, cluster, Replace(mode=mode))
    return replace(facts, machines=machines, others={"spare": True}, retiring=frozenset("c"))


def act(facts, marked_at=0.0, **remembered):
    """Return the actions of a pass, long after `c` has gone down."""
    since, actions = {"down c": 0.0, "retiring c": marked_at}, []
    memory = Memory(boot="boot", looked=facts.now, since=since, **remembered)
    evaluate(facts, memory, lambda _: True, lambda decision: actions.append(decision.action))
    return actions


def test_member_that_a_spare_replaces_is_reported_so_that_musterd_does_not_start_it():
    facts = create_facts({"c": "stopped"})
    memory = Memory(boot="boot", looked=facts.now, since={"down c": 0.0, "retiring c": 0.0})
    result = evaluate(facts, memory, lambda _: True, lambda _: False)
    assert (result.retiring, result.spared) == (("c",), ("c",))


@pytest.mark.parametrize("doubt", [{"absent": {"b": "terminated", "c": "stopped"}}, *BRAKES])
@pytest.mark.parametrize("quorate", [True, False])
def test_lost_majority_is_removed_only_without_doubt(quorate, doubt):
    lost = {"absent": {"b": "terminated", "c": "terminated"}, "quorate": quorate}
    last = LastQuorum("run", 5, ("a", "b", "c"))
    assert act(create_facts(**lost), last=last) == [Action.REMOVE]
    assert Action.REMOVE not in act(create_facts(**lost | doubt), last=last)


@pytest.mark.parametrize(
    "doubt",
    [
        {"absent": {"c": "pending"}},
        {"shown": {"c": NodeCondition.UNCLEAN}},
        {"shown": {"b": NodeCondition.UNSETTLED}},
        *BRAKES,
    ],
)
def test_unstartable_member_is_removed_only_without_doubt(doubt):
    down = {"absent": {"c": "stopped"}}
    assert act(create_facts(**down)) == [Action.REMOVE]
    assert Action.REMOVE not in act(create_facts(**down | doubt))


def test_unstartable_member_stays_while_it_may_be_started_or_meet_a_former_member():
    facts = create_facts({"c": "stopped"})
    assert Action.REMOVE not in act(facts, marked_at=facts.now - 1)
    for others in ({}, {"spare": True, "former": False}):
        assert Action.REMOVE not in act(replace(facts, others=others))


def test_only_a_removal_that_root_has_begun_lowers_the_expected_votes():
    facts = create_facts({}, loaded="abcd")
    assert (act(facts), act(facts, removing=("d",))) == ([], [Action.RELOAD])


def test_remote_node_that_has_acted_since_may_have_newer_data():
    facts = create_facts({"b": "terminated", "c": "terminated"}, quorate=False)
    facts = replace(facts, promotable=frozenset({"db"}), histories={"remote": "start"})
    last = LastQuorum("run", 5, ("a",), {"db": ("a",)}, dict(facts.histories))
    assert act(facts, last=last) == [Action.REMOVE]
    assert Action.REMOVE not in act(replace(facts, histories={"remote": "promote"}), last=last)


def test_one_of_three_does_not_resume_alone_beside_a_stopped_member():
    facts = create_facts({"b": "stopped", "c": "running"}, quorate=False)
    last = LastQuorum("run", 5, ("a",), stopped={"b": 1.0})
    assert {Action.UNBLOCK, Action.REMOVE}.isdisjoint(act(facts, last=last))


def test_accepted_loss_is_reported_and_is_no_evidence_for_a_later_pass():
    facts = create_facts({"b": "terminated", "c": "terminated"}, quorate=False)
    facts = replace(facts, promotable=frozenset({"db"}))
    stored = [Memory(last=LastQuorum("run", 5, ("a", "b", "c"), {"db": ("a",)}))]
    accepting = replace(facts, policy=Replace(accept_data_loss=True))
    result = evaluate(accepting, stored[0], stored.append, lambda _: True)
    assert result.repair.code == QUORUM_RESTORED_WITH_LOSS.code
    assert Action.REMOVE not in act(facts, last=stored[-1].last)
