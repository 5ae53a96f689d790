"""When a joining node requests the members' spec, and when it may continue without it."""

from dataclasses import replace

import pytest
from tests.unit.musterd.lifecycle.test_membership_inputs import FORMED

from muster_common.messages.cluster.membership import JOINS_WITH_OTHER_SPEC
from muster_common.messages.cluster.spreading import (
    PCSD_UNREACHABLE,
    SPEC_INHERITING,
)
from musterd.lifecycle import inheritance
from musterd.state.node_state import Attempt, Trouble
from samples import codes, decision, facts, founder, heard

OTHER = {"spec_digest": "another", "spec_keys": {"resource": "abc"}, "spec_sources": "theirs"}
FAILED = {inheritance.TOPIC: Trouble(PCSD_UNREACHABLE(address="10.0.0.12", why="refused"))}


def newcomer(own=None, **said):
    state = replace(founder(), joining=True, membership=decision().membership, facts=own or facts())
    return heard(state, 2, **{**FORMED, "conductor": True, **said})


@pytest.mark.parametrize("said", [OTHER, {"spec_sources": "with a comment"}])
def test_a_node_with_other_sources_takes_the_conductors_first(said) -> None:
    state = newcomer(**said)
    assert inheritance.source(state).conductor
    assert codes(inheritance.obstacle(state)) == (SPEC_INHERITING.code,)


def failing(state, times):
    return replace(state, troubles=FAILED, attempts={inheritance.TOPIC: Attempt(0.0, times)})


def test_a_busy_conductor_is_waited_for() -> None:
    state = failing(newcomer(spec_sources="commented"), 1)
    assert codes(inheritance.obstacle(state)) == (SPEC_INHERITING.code,)


def test_after_lasting_failures_only_the_same_spec_joins() -> None:
    other = failing(newcomer(**OTHER), inheritance.ATTEMPTS)
    assert codes(inheritance.obstacle(other)) == (JOINS_WITH_OTHER_SPEC.code, PCSD_UNREACHABLE.code)
    assert inheritance.obstacle(failing(newcomer(spec_sources="commented"), 10)) == ()


def test_trouble_ends_once_the_conductor_has_the_same_sources() -> None:
    state = newcomer()
    assert inheritance.source(state) is None
    assert inheritance.check(replace(state, troubles=FAILED)).troubles == {}


def test_without_a_conductor_a_node_offers_itself_with_any_spec() -> None:
    state = newcomer(**OTHER, conductor=False)
    assert (inheritance.source(state), inheritance.obstacle(state)) == (None, ())


@pytest.mark.parametrize("inside", [{"laid": True, "running": True}, {"is_remote": True}])
def test_a_node_on_which_the_cluster_runs_inherits_nothing(inside) -> None:
    state = newcomer(replace(facts(), **inside), **OTHER)
    assert (inheritance.source(state), inheritance.obstacle(state)) == (None, ())
