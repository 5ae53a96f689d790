"""The comparison with Patroni, from synthetic figures."""

from dataclasses import replace
from math import inf

import pytest

import database
from muster_bench import saved
from muster_bench.commits import Row, longest_pause
from muster_bench.database_scenarios import MUSTER, PATRONI, TUNED
from muster_bench.database_table import Result, missed, table
from muster_bench.switchover_steps import STEPS, divide


def result(side, scenario, **seconds):
    return Result(side, scenario, seconds, acknowledged=600, lost=0, load=1.0)


OURS, THEIRS = result(MUSTER, "crash", outage=8.0), result(PATRONI, "crash", outage=25.0)


def test_the_sides_are_compared_by_their_medians():
    later = replace(OURS, seconds={"outage": 22.0}, lost=2)
    text = table([OURS, later, THEIRS, result(TUNED, "crash", outage=21.0)])
    assert "| 2, 1, 1 | 15.0 (8.0 to 22.0) | 25.0 | 21.0 | **0.60** | 0.35, and 9.6 s |" in text
    assert "| 2 of 1,200 | 0 of 600 | 0 of 600 |" in text


def test_one_side_alone_has_no_ratio_and_misses_nothing():
    assert "| - | 25.0 | - | - |" in table([THEIRS])
    assert missed([THEIRS]) == missed([OURS]) == missed([OURS, THEIRS]) == []


def test_one_round_without_a_failover_is_not_hidden_by_the_median():
    found = [*(result(MUSTER, "held-stop", outage=each) for each in (8.0, 8.0, inf)), THEIRS]
    assert "| no failover in 1 of 3 | 25.0 | - | - |" in table(found)
    assert missed(found) == ["held-stop: no failover"]


def test_only_the_slow_ec2_is_compared_with_patronis_idle_switchover():
    found = [result(MUSTER, each, pause=2.0) for each in ("slow-ec2", "saturated")]
    found += [result(PATRONI, "switchover", pause=1.0), result(PATRONI, "saturated", pause=4.0)]
    assert "| 2.0 | 1.0 | - | **2.00** | - |" in table(found)
    assert "| 2.0 | 4.0 | - | **0.50** | - |" in table(found)


def test_run_continues_after_the_saved_rounds_and_crashes_patroni_once_for_both_stops():
    asked = database.parse(["--scenarios", "crash", "held-stop"])
    assert [*database.find_missing(asked, [OURS] * 5 + [THEIRS] * 3)] == [
        (MUSTER, "held-stop", [0.5, 0.3, 0.7, 0.1, 0.9]),
        (PATRONI, "crash", [0.1, 0.9]),
        (TUNED, "crash", [0.5, 0.3, 0.7, 0.1, 0.9]),
    ]


@pytest.mark.parametrize(("outage", "rounds", "code"), [(8.0, 1, 0), (8.0, 2, 1), (inf, 1, 1)])
def test_exit_code_needs_every_round_and_every_goal(tmp_path, capsys, outage, rounds, code):
    saved.write(tmp_path / "kept", [result(MUSTER, "crash", outage=outage), THEIRS])
    words = f"--report --rounds {rounds} --scenarios crash --sides muster patroni"
    assert database.main([*words.split(), f"--kept={tmp_path}/kept"]) == code
    assert "| 25.0 |" in capsys.readouterr().out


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


@pytest.mark.parametrize(
    ("ours", "theirs", "key", "goal"),
    [
        ("crash", "crash", "outage", 0.35),
        ("held-stop", "crash", "outage", 0.35),
        ("both-tiers", "crash", "outage", 0.35),
        ("pgbench-crash", "pgbench-crash", "outage", 0.4),
        ("pgbench-held-stop", "pgbench-crash", "outage", 0.4),
        ("switchover", "switchover", "pause", 1.0),
        ("pgbench-switchover", "pgbench-switchover", "pause", 1.0),
    ],
)
def test_each_ratio_can_be_met_and_missed(ours, theirs, key, goal):
    beside = result(PATRONI, theirs, **{key: 20.0})
    met, slow = (result(MUSTER, ours, **{key: 20 * goal + more}) for more in (0, 0.1))
    assert missed([met, beside]) == []
    assert missed([slow, beside]) == [f"{ours}: above {goal} of Patroni's time"]


def test_outage_must_be_near_an_unchanged_detection():
    assert missed([result(MUSTER, "crash", outage=9.7)]) == ["crash: above 9.6 s"]
    early = result(MUSTER, "crash", outage=5.0, detection=3.0)
    assert missed([early]) == ["crash: Corosync's detection is shortened"]


def test_a_lost_row_misses_the_goal():
    assert missed([replace(OURS, lost=1)]) == ["lost rows"]


def test_a_commit_just_after_the_crash_does_not_end_the_outage():
    rows = [Row(number, at) for number, at in enumerate((1.0, 50.0, 50.1, 60.0, 60.5))]
    assert longest_pause(rows, since=50.05) == (50.1, 60.0)
