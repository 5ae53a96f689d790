"""The fake region, for adapters that speak to AWS."""

from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest

from aws_contract import held_to_aws as held_to_aws
from fake_ec2 import Region, Timing, testing
from fake_ec2.testing import ca_directory as ca_directory
from musterd.adapters.aws.session import Aws


@pytest.fixture
async def region(
    tmp_path: Path, ca_directory: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[Region]:
    """A region that the standard AWS variables point to, with an administrator's keys."""
    machines, timing = testing.RecordingMachines(), Timing(start=0.0, stop=0.0, volumes=0.0)
    async with testing.on_loopback(machines, timing, tmp_path, ca_directory) as region:
        for name, value in testing.environment(region).items():
            monkeypatch.setenv(name, value)
        yield region


@pytest.fixture
def aws(region: Region) -> Iterator[Aws]:
    """The adapters' session in that region."""
    session = Aws(region.estate.region, deadline=300.0)  # the region shares a busy processor
    yield session
    session.close()
