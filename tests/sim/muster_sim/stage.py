"""Runs a simulated region in virtual time."""

from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from muster_sim.virtual import VirtualLoop
from muster_sim.world import SimRegion

T = TypeVar("T")
Simulate = Callable[..., SimRegion]
"""The type of the fixture that creates regions; see tests/sim/conftest.py."""


def play(whole: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine to completion in virtual time, and return its result."""
    loop = VirtualLoop()
    try:
        return loop.run_until_complete(whole)
    finally:
        loop.close()
