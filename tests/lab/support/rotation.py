"""Chooses a few of many slow cases, and others with each commit."""

import os
from hashlib import sha256

from muster_gate.checkpoint import commit_under_test
from muster_lab.client import CHECKOUT


def choose(cases, count, name=str):
    """Return `count` cases, or all if $MUSTER_ALL_CASES is set."""
    commit = commit_under_test(CHECKOUT)
    shuffled = sorted(cases, key=lambda case: sha256((commit + name(case)).encode()).digest())
    return shuffled if "MUSTER_ALL_CASES" in os.environ else shuffled[:count]
