"""Runs a simulated region in virtual time."""

from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from muster_sim.virtual import VirtualLoop
from muster_sim.world import SimRegion

T = TypeVar("T")
Simulate = Callable[..., SimRegion]
"""What tests make regions with, see tests/sim/conftest.py."""


def play(whole: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine to its end in virtual time, and return what it returns."""
    loop = VirtualLoop()
    try:
        return loop.run_until_complete(whole)
    finally:
        loop.close()
