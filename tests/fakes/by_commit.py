"""Seeds and cases for long tests. They change with each commit, so that no story is repeated."""

import os
import subprocess
from functools import cache
from hashlib import sha256
from pathlib import Path


@cache
def first_seed():
    """Return $MUSTER_SEED, or else the first six digits of the commit's hash as a number."""
    if "MUSTER_SEED" in os.environ:
        return int(os.environ["MUSTER_SEED"])
    command = ["git", "rev-parse", "HEAD"]
    return int(subprocess.check_output(command, cwd=Path(__file__).parent)[:6], 16)


def seeds(count):
    """Return `count` consecutive seeds, or as many as $MUSTER_SEEDS says."""
    return list(range(first_seed(), first_seed() + int(os.environ.get("MUSTER_SEEDS", count))))


def choose(cases, count, name=str):
    """Return `count` cases, or all if $MUSTER_ALL_CASES is set."""
    drawn = sorted(cases, key=lambda case: sha256(f"{first_seed()}{name(case)}".encode()).digest())
    return drawn if "MUSTER_ALL_CASES" in os.environ else drawn[:count]
