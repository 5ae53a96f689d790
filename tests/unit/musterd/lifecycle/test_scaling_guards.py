"""Further cases in which musterd lets nobody terminate, drain or fence a node with data."""

from dataclasses import replace
from unittest.mock import Mock

import pytest
from tests.unit.musterd.lifecycle.test_scaling import (
    BEHIND,
    BRAKES,
    CURRENT,
    DOWN,
    GOING,
    LAUNCHING,
    LONG,
    OLD,
    PRIMARY,
    SERVING,
    A,
    B,
    D,
    acts,
    fenced,
    four,
    holds,
    in_group,
    manual,
    offline,
    read,
    seeing,
    three,
    unstartable,
    with_database,
)
from tests.unit.musterd.operations.members import formed
from tests.unit.musterd.operations.test_waiting_for_copies import ASKED, drained, with_scores

from muster_common.errors import MusterError
from muster_common.model.placement import ResourceState
from muster_common.model.scaling_group import Takeover
from musterd.actions import scaling as actions
from musterd.lifecycle.scaling_rules import Act
from musterd.operations import fence_verification
from musterd.operations.requests import Requests
from musterd.state import repairs
from musterd.state.node_state import ApplyRequest, FenceTest
from samples import NAMES, founder

SECOND_GOES = (SERVING, GOING, SERVING)
LATE = {"fenced": fenced, "manual mode": manual, "maintenance": BRAKES["maintenance"]}


def list_calls(state):
    return [target for target, _ in actions.CALL_GROUP.when_due(state)]


def test_waiting_or_departing_member_only_has_its_hook_extended():
    """Any other call would complete the hook."""
    last_copy = with_database(four(), PRIMARY, BEHIND, BEHIND, BEHIND)
    for state in (last_copy, four()):
        assert list_calls(read(state, *OLD)) == [f"extend {A}"]


def test_no_member_departs_during_an_apply_or_a_change_of_the_members(monkeypatch):
    monkeypatch.setattr(actions.next_step, "of", lambda _: membership_change)
    membership_change = Mock(step=None)
    state = read(four(), *OLD)
    assert [*actions.SCALING_STEP.when_due(state)]
    applying = replace(state, apply_request=ApplyRequest("operation", "plan", restart=False))
    assert not [*actions.SCALING_STEP.when_due(applying)]
    membership_change.step = "admit"
    assert not [*actions.SCALING_STEP.when_due(state)]


def test_node_departs_only_for_its_own_termination():
    assert acts(read(four(), *SECOND_GOES, SERVING), B) == {Act.EXTEND}


def test_leaving_member_that_has_gone_offline_with_the_last_copy_is_kept():
    state = with_database(offline(three(), NAMES[1]), CURRENT, DOWN, CURRENT)
    leaving = seeing(state, leaving=(NAMES[1],))
    assert acts(read(leaving, *SECOND_GOES, seconds=LONG), B) == {Act.EXTEND}


@holds(LATE | {"removed": lambda x: replace(x, removed=True), "no DC": lambda x: seeing(x, dc="")})
def test_hold_that_begins_after_the_wait_still_keeps_an_offline_member(hold):
    overdue = read(offline(three(), NAMES[1]), *SECOND_GOES, seconds=LONG)
    assert acts(hold(overdue), B) == {Act.EXTEND}


@holds({"fenced": fenced, "no quorum": BRAKES["no quorum"], "online": lambda _: three()})
def test_wait_for_an_offline_member_does_not_run_during_a_hold(hold):
    state = offline(three(), NAMES[1])
    held = read(hold(state), *SECOND_GOES, seconds=LONG)
    assert acts(replace(held, cluster=state.cluster, fences={}), B) == {Act.EXTEND}


@holds({"manual mode": manual, "other DC": BRAKES["not the conductor"]})
def test_hold_that_begins_after_the_wait_keeps_an_unstartable_member(hold):
    state = hold(read(unstartable(), *[SERVING] * 3, seconds=LONG))
    assert not acts(replace(state, repair_asked=repairs.situation(state)), B)


def test_founder_that_has_served_or_has_a_copy_is_not_released():
    waiting, group = in_group(founder()), (GOING, LAUNCHING, LAUNCHING)
    assert acts(read(waiting, *group), A) == {Act.EXTEND}
    fresh = read(read(waiting, *[LAUNCHING] * 3), *group)
    copies = with_database(three(), CURRENT, BEHIND, BEHIND).cluster
    assert acts(replace(fresh, cluster=copies), A) == {Act.EXTEND}


def test_launch_is_not_completed_during_its_takeover():
    state = seeing(four(), takeovers={NAMES[3]: Takeover.BEGUN})
    assert Act.CONTINUE not in acts(read(state, *[SERVING] * 3, LAUNCHING), D)


@pytest.mark.parametrize(("score", "asks"), [(5, True), (-1, False)])
def test_primary_asks_for_its_own_fence_only_with_current_replicas(score, asks):
    state = replace(with_scores(score, score), fence_test=FenceTest("", (A,), 1000.0))
    assert fence_verification.asks(state) is asks
    assert not fence_verification.asks(seeing(state, maintained=True))


@pytest.mark.parametrize("trouble", [{"unmanaged": "web"}, {"state": ResourceState.PENDING}])
def test_no_node_is_drained_while_a_service_cannot_move_or_still_moves(trouble):
    state = with_scores(5, 5, reboots={NAMES[1]: ASKED})
    resources = tuple(replace(each, **trouble) for each in state.cluster.resources)
    assert drained(seeing(state, resources=resources)) == ""


def test_two_plans_are_not_applied_at_once():
    requests = Requests(Mock(), str)
    with pytest.raises(MusterError):
        requests.apply(seeing(formed(), dc=NAMES[1]), "anna", "0" * 64, restart=False)
    requests.apply(formed(), "anna", "0" * 64, restart=False)
    with pytest.raises(MusterError):
        requests.apply(formed(), "bert", "1" * 64, restart=False)
