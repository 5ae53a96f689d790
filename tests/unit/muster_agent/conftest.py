"""Two instances of the fake region that run the address agent."""

import socket
from collections.abc import AsyncIterator
from functools import partial
from pathlib import Path

import pytest

from agent_node import FakeKernel, Node
from agent_node import own_folders as own_folders
from fake_ec2 import Region, Timing, testing
from fake_ec2.testing import ca_directory as ca_directory
from fence_pair import Pair
from muster_agent.address import aws_command
from muster_agent.fence import power
from muster_common.aws import imds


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
    monkeypatch.setattr(aws_command, "AWS", str(tmp_path / "aws"))
    found = []
    for instance in await region.run_instances(2, profile="node"):
        await region.settled(instance.instance_id)
        assert instance.interface is not None
        found.append(
            Node(region, instance, FakeKernel(instance.interface.mac), monkeypatch, tmp_path)
        )
    return found


@pytest.fixture
async def pair(region, monkeypatch):
    own, peer = await region.run_instances(2, profile="node", tags={"muster:cluster": "web"})
    for each in (own, peer):
        await region.settled(each.instance_id)
    ask = partial(socket.create_connection, source_address=(str(own.interface.primary), 0))
    monkeypatch.setattr(imds, "create_connection", ask)
    quick = {"_REPEAT": 0.05, "_REFUSED_FOR": 0.2}
    for name, seconds in quick.items():
        monkeypatch.setattr(power, name, seconds)
    monkeypatch.setattr(power, "_POLLS", ((1e9, 0.02),))
    return Pair(region, own, peer, monkeypatch)
