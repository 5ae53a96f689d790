"""Whole daemons in virtual time: whatever goes wrong, one cluster or a named reason to wait.

The seeds are chosen so that all troubles happen here, and any two together; `make sim` runs more.
"""

import os
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest

import by_commit
from muster_sim import many, report
from muster_sim.run import run
from muster_sim.scenarios import story, varied

ROOT = Path(__file__).parents[2]
# A founder restarts while EC2 fails or a tag is missing: it does not know who has its role.
RESTARTED = (533, 851, 1561)
SEEDS = tuple(sorted({*varied(range(2_000), 1), *RESTARTED}))
MIXED = tuple(varied(range(2_000), 1, mixed=True))
BIG = 999  # a seed with sixteen founders
WAITING = (8, 9, 52)  # seeds whose founding waits for somebody lost


@pytest.mark.timeout(900)
def test_every_seed_ends_with_one_cluster_or_a_named_reason() -> None:
    found = tuple(many.results(run, SEEDS, many.processors()))
    print(report.summary(sorted(found, key=lambda result: result.seed), ("this one",)))
    broken = [f"seed {result.seed}: {result.problem}" for result in found if result.problem]
    assert not broken, "\n".join((*broken, "replay: python -m muster_sim --seed N --transcript"))
    assert len({result.seed for result in found}) == len(SEEDS)
    assert sum(result.formed_at is not None for result in found) > len(SEEDS) / 2


@pytest.mark.timeout(900)
@pytest.mark.long
def test_membership_changes_may_begin_during_the_founding() -> None:
    """Instances come, leave, are replaced and lose their disk amid the troubles of a story."""
    waiting = {seed for seed in MIXED if story(seed).absent}  # drawn apart, so that most can form
    seeds = (*by_commit.choose(waiting, 1), *by_commit.choose({*MIXED} - waiting, 10))
    found = tuple(many.results(partial(run, mixed=True), seeds, many.processors()))
    broken = [f"seed {result.seed}: {result.problem}" for result in found if result.problem]
    assert not broken, "\n".join((*broken, "replay: python -m muster_sim --mixed --seed N"))
    assert sum(result.formed_at is not None for result in found) > len(seeds) / 2


def test_sixteen_founders_found_one_cluster() -> None:
    assert story(BIG).size == 16
    assert not run(BIG).problem


@pytest.mark.parametrize("seed", WAITING)
def test_stalled_run_is_judged_as_if_simulated_to_the_end(seed: int) -> None:
    early, late = run(seed), run(seed, patient=True)
    assert early.formed_at is None
    assert early.seconds < late.seconds
    assert (early.problem, early.formed_at) == (late.problem, late.formed_at) == ("", None)


def test_scenario_is_independent_of_the_hash_seed() -> None:
    def told(hash_seed: str) -> str:
        folders = ("sim", "fakes", "bench")
        parts = [*(f"tests/{folder}" for folder in folders), "common", "daemon", "client"]
        return subprocess.run(
            [sys.executable, "-m", "muster_sim", "--seed", "7", "--transcript"],
            env={
                "PYTHONPATH": os.pathsep.join(str(ROOT / part) for part in parts),
                "PYTHONHASHSEED": hash_seed,
            },
            capture_output=True,
            check=True,
            text=True,
        ).stdout

    first = told("1")
    assert len(first.splitlines()) > 50
    assert first == told("2")
