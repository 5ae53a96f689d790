"""Chooses a few of many slow cases, and others with each commit."""

import os
import subprocess
from hashlib import sha256

from muster_lab.client import CHECKOUT


def choose(cases, count, name=str):
    """Return `count` cases, or all if $MUSTER_ALL_CASES is set."""
    commit = subprocess.run(["git", "rev-parse", "HEAD"], cwd=CHECKOUT, capture_output=True).stdout
    shuffled = sorted(cases, key=lambda case: sha256(commit + name(case).encode()).digest())
    return shuffled if "MUSTER_ALL_CASES" in os.environ else shuffled[:count]
