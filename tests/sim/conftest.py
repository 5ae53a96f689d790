"""Runs async tests in virtual time, and ends their simulations with them."""

from collections.abc import AsyncIterator, Callable, Mapping

import pytest

from muster_sim.stage import Simulate
from muster_sim.virtual import VirtualLoop
from muster_sim.world import SimRegion


def pytest_asyncio_loop_factories() -> Mapping[str, Callable[[], VirtualLoop]]:
    """The loop of the tests in this folder."""
    return {"virtual": VirtualLoop}


@pytest.fixture(autouse=True)
def quiet(quiet_daemons: None) -> None:
    """No daemon here logs."""


@pytest.fixture
async def simulate() -> AsyncIterator[Simulate]:
    """Make a region, as `SimRegion` does; its nodes are off."""
    regions: list[SimRegion] = []

    def make(seed: int, size: int, instances: int = 0) -> SimRegion:
        created = [1000.0 + number for number in range(instances or size)]
        regions.append(SimRegion(seed, size, created))
        return regions[-1]

    yield make
    for region in regions:
        await region.end()


@pytest.fixture
def boot(simulate: Simulate) -> Simulate:
    """Make a region and boot its nodes; their spec differs from the sample by what is named."""

    def booted(seed: int, size: int = 3, **spec: object) -> SimRegion:
        region = simulate(seed, size)
        region.spec_changes = spec
        for node in region.nodes:
            node.boot()
        return region

    return booted
