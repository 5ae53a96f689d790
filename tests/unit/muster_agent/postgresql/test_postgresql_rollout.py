"""Whose turn it is to restart for new settings."""

from itertools import product

import pytest

from muster_agent.postgresql.rules import Record, Voters
from muster_agent.postgresql.settings.rollout import LAST_STANDBY, Situation, Stage, Step, next_step

PENDING, CURRENT = Stage.PENDING, Stage.CURRENT


def step(node, stages, streaming=None, voters=None, **more):
    standbys = [name for name in stages if name != "a"]
    record = Record("1", "aa", "a", Voters.of(standbys) if voters is None else voters)
    streaming = standbys if streaming is None else streaming
    return next_step(Situation(node, record, stages, streaming, **more))


@pytest.mark.parametrize(
    ("stages", "streaming", "voters"),
    [
        ({"a": PENDING, "b": PENDING}, "b", None),
        ({"a": PENDING, "b": PENDING}, "b", Voters((), 0)),  # min_copies = 1, just reconnected
        ({"a": PENDING, "b": PENDING, "c": CURRENT}, "b", None),
        ({"a": PENDING, "b": PENDING, "c": CURRENT}, "bc", Voters.of("b")),  # c lags
        ({"a": PENDING, "b": PENDING, "c": CURRENT}, "bc", Voters((), 0)),  # ALTER SYSTEM
        (dict.fromkeys("abcde", PENDING), "bc", None),  # a commit needs two of four
    ],
)
def test_last_synchronous_standby_restarts_only_with_consent(stages, streaming, voters):
    assert step("b", stages, streaming, voters) == (Step.HOLD, LAST_STANDBY)
    assert step("b", stages, streaming, voters, may_pause=True)[0] is Step.RESTART


@pytest.mark.parametrize("voters", ["b", "bc"])
@pytest.mark.parametrize("node", "ab")
def test_member_queues_while_the_primary_changes_its_voters(node, voters):
    stages = {"a": PENDING, "b": CURRENT, "c": CURRENT} | {node: PENDING}
    assert step(node, stages, "bc", Voters.of(voters), are_voters_changing=True)[0] is Step.QUEUE


def test_nobody_goes_beside_a_restart_a_refusal_or_a_member_that_has_not_validated():
    for node, other in product("abc", repeat=2):
        for stage in (Stage.RESTARTING, Stage.REFUSED, Stage.SILENT, Stage.UNHEARD):
            stages = dict.fromkeys("abc", CURRENT) | {node: PENDING, other: stage}
            if node != other:
                assert step(node, stages, may_pause=True)[0] in {Step.QUEUE, Step.HOLD}


def test_standbys_restart_one_at_a_time_and_the_primary_switches_over_last():
    stages, order = dict.fromkeys("abc", PENDING), []
    while waiting := [name for name in stages if stages[name] is PENDING]:
        steps = {name: step(name, stages)[0] for name in waiting}
        [name] = (name for name in steps if steps[name] is not Step.QUEUE)
        order.append((name, steps[name]))
        stages[name] = CURRENT
    assert order == [("b", Step.RESTART), ("c", Step.RESTART), ("a", Step.SWITCH_OVER)]


def test_primary_restarts_in_place_for_a_lower_limit_once_the_standbys_have_the_rest():
    stages = {"a": PENDING, "b": Stage.READY, "c": PENDING}
    assert step("a", stages, lowers_limits=True)[0] is Step.QUEUE
    assert step("a", stages | {"c": Stage.READY}, lowers_limits=True)[0] is Step.RESTART


def test_nothing_restarts_without_a_stream():
    stages = {"a": PENDING, "b": CURRENT, "c": CURRENT}
    assert step("a", stages, streaming="")[0] is Step.HOLD
    assert step("b", stages | {"b": PENDING}, streaming="c", may_pause=True)[0] is Step.HOLD
