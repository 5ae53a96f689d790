"""What the gate makes of a campaign's results, and whether its command replays the campaign."""

import itertools
import re
from dataclasses import replace
from types import SimpleNamespace

import pytest

from muster_chaos import __main__ as command_line
from muster_chaos import gate
from muster_chaos.campaign import create_setup, draw_for
from muster_chaos.checker import ChaosError, Violation

DONE, REFUSED = (SimpleNamespace(of=lambda _, steps=steps: steps) for steps in (["move"], []))
LOST = Violation("lost-write", 0, "3 acknowledged writes are missing")


@pytest.fixture
def played(monkeypatch, tmp_path):
    """Play seed 7 with these results, each on a new cluster, instead of a lab."""

    def play(*results, workload="unit", fallback=False):
        def play_all(workload, rounds, folders, restores):
            play.given = (workload.setup, [*itertools.islice(rounds, 20)], restores)
            try:
                for result, _ in zip(results, folders, strict=False):
                    if isinstance(result, Exception):
                        raise result
                    yield result
            finally:
                play.has_ended = True

        monkeypatch.setattr(gate, "play_all", play_all)
        gate.require_no_violation(create_setup(workload, fallback=fallback), 7, 9, tmp_path)

    return play


@pytest.mark.parametrize("workload", ["unit", "postgresql"])
def test_only_postgresql_ends_with_a_restore(played, workload):
    played((DONE, []), (REFUSED, []), workload=workload)
    assert played.given[-1] == (workload == "postgresql")


def test_the_first_violation_ends_the_run_and_names_its_report(played, tmp_path):
    with pytest.raises(AssertionError, match=f"lost-write: {LOST.text}") as caught:
        played((DONE, []), (DONE, [LOST]), (DONE, []))
    assert played.has_ended
    assert caught.value.__notes__[-1].endswith(f"REPLAY={tmp_path}/cluster-2/schedule.json")


@pytest.mark.parametrize("result", [(REFUSED, []), ChaosError("a witness saw nothing")])
def test_a_run_without_a_verdict_fails(played, result):
    with pytest.raises(ChaosError, match="make chaos SEED=7"):
        played(result)


@pytest.mark.parametrize(
    ("workload", "fallback"),
    [("postgresql", False), ("mariadb", False), ("unit", True), ("two-tiers", False)],
)
def test_the_printed_command_draws_the_same_rounds(played, workload, fallback):
    with pytest.raises(AssertionError) as caught:
        played((DONE, [LOST]), workload=workload, fallback=fallback)
    options = dict(re.findall(r"(\w+)=(\S+)", caught.value.__notes__[0]))
    suite, more = options.pop("SUITE"), options.pop("CHAOS", "").split()
    words = [*more, *(f"--{name.lower()}={value}" for name, value in options.items())]
    setup, rounds = command_line._schedule(command_line._parser().parse_args(words))
    assert (replace(setup, suite=suite), [*itertools.islice(rounds, 20)]) == played.given[:2]


def test_the_seed_chooses_the_workload():
    options = (command_line._parser().parse_args([f"--seed={seed}"]) for seed in range(1, 6))
    workloads = [command_line._schedule(each)[0].workload for each in options]
    assert workloads == ["postgresql", "unit", "two-tiers", "unit", "postgresql"]


def test_no_round_begins_after_the_minutes():
    assert list(draw_for(0, 7, create_setup("unit"), ["move"])) == []
