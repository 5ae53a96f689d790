"""Two instances of the fake region that run the address agent."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from agent_node import FakeKernel, Node
from fake_ec2 import Region, Timing, testing
from fake_ec2.testing import ca_directory as ca_directory
from muster_agent import aws_command, cluster, imds


@pytest.fixture
async def region(
    tmp_path: Path, ca_directory: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[Region]:
    machines, timing = testing.RecordingMachines(), Timing(start=0.0, stop=0.0)
    async with testing.on_loopback(machines, timing, tmp_path, ca_directory) as region:
        environment = testing.environment(region)
        for name in ("AWS_ENDPOINT_URL", "AWS_CA_BUNDLE"):  # the keys are those of the role
            monkeypatch.setenv(name, environment[name])
        monkeypatch.setattr(imds, "SERVICE", (str(region.layout.imds), region.layout.imds_port))
        yield region


@pytest.fixture
async def nodes(region: Region, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> list[Node]:
    """Two instances of one subnet."""
    monkeypatch.setattr(cluster, "TOOLS", str(tmp_path))
    monkeypatch.setattr(aws_command, "AWS", str(tmp_path / "aws"))
    found = []
    for instance in await region.run_instances(2, profile="node"):
        await region.settled(instance.instance_id)
        assert instance.interface is not None
        found.append(
            Node(region, instance, FakeKernel(instance.interface.mac), monkeypatch, tmp_path)
        )
    return found
