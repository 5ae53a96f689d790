"""The comparison with Patroni, from synthetic figures."""

from dataclasses import replace

import pytest

from muster_bench.commits import Row, longest_pause
from muster_bench.database_table import (
    DELAYED,
    IDLE,
    LOADED,
    SATURATED,
    SLOW,
    Result,
    missed,
    table,
)
from muster_bench.switchover_steps import STEPS, divide

TIMES = {"crash": 10.0, "pause": 1.0, "switchover": 3.0}
OURS = Result("muster", IDLE, TIMES, acknowledged=600, lost=0, load=1.0)
THEIRS = Result("patroni", IDLE, TIMES | {"crash": 25.0}, acknowledged=400, lost=0, load=1.0)


def test_the_sides_are_compared_by_their_medians():
    later = replace(OURS, seconds={"crash": 20.0}, acknowledged=1200, lost=2)
    text = table([OURS, later, THEIRS, THEIRS])
    assert "| 2 | 15.0 (10.0 to 20.0) | 25.0 (25.0 to 25.0) | **0.60** |" in text
    assert "| 2 of 1,200 | 0 of 400 |" in text


def test_one_side_alone_has_no_ratio_and_misses_nothing():
    assert "| - | 25.0 | - |" in table([THEIRS])
    assert missed([THEIRS]) == missed([OURS]) == missed([OURS, THEIRS]) == []


def test_slow_stop_is_compared_with_patronis_idle_crash_and_has_no_goal():
    found = [replace(OURS, condition=SLOW, seconds={"crash": 30.0}), THEIRS]
    assert "| 30.0 | 25.0 | **1.20** | - |" in table(found)
    assert missed(found) == []


def test_only_the_slow_ec2_is_compared_with_patronis_idle_switchover():
    found = [replace(OURS, condition=each, seconds={"pause": 2.0}) for each in (DELAYED, SATURATED)]
    text = table([*found, THEIRS, replace(THEIRS, condition=SATURATED, seconds={"pause": 4.0})])
    assert "| 2.0 | 1.0 | **2.00** | - |" in text
    assert "| 2.0 | 4.0 | **0.50** | - |" in text


def test_steps_add_up_to_the_pause():
    journal = """9.0 a notice: Initiating demote operation db_demote_0 on b
10.5 a notice: Initiating demote operation db_demote_0 on a
12.5 a notice: Initiating promote operation db_promote_0 on b
17.0 a notice: Initiating start operation vip-10-0-0-100_start_0 on b
11.5 a notice: Result of demote operation for db on a: ok
16.5 b notice: Result of promote operation for db on b: ok
20.5 b notice: Result of start operation for vip-10-0-0-100 on b: ok"""
    steps = divide(journal, 10.0, 20.0)
    assert [*steps.values()] == [0.5, 1, 1, 4, 0.5, 3, 0]
    assert f"| {STEPS[3]} | 4.00 |" in table([replace(OURS, seconds=steps)])
    assert divide(journal, 11.0, 20.0) == {}


@pytest.mark.parametrize("condition", [IDLE, LOADED])
@pytest.mark.parametrize("name", TIMES)
def test_each_goal_can_be_missed(condition, name):
    ours = replace(OURS, condition=condition, seconds={name: TIMES[name] + 0.1})
    assert missed([ours, replace(THEIRS, condition=condition)]) == [f"{name}, {condition}"]


def test_a_lost_row_misses_the_goal():
    assert missed([replace(OURS, lost=1)]) == ["lost rows"]


def test_a_commit_just_after_the_crash_does_not_end_the_outage():
    rows = [Row(number, at) for number, at in enumerate((1.0, 50.0, 50.1, 60.0, 60.5))]
    assert longest_pause(rows, since=50.05) == (50.1, 60.0)
