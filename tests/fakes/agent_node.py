"""A node that runs the address agent: an instance of the fake region, and a fake kernel."""

import asyncio
import socket
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path

import pytest

from fake_ec2 import Instance, Region, addressing
from fake_ec2.model import Route
from muster_agent import cluster, ec2, ocf
from muster_agent.address import __main__ as agent
from muster_agent.address import actions, aws_command, kernel
from muster_common.aws import imds, resolver

IP = "127.10.0.100"


@contextmanager
def lenient_timeouts(region: Region) -> Iterator[None]:
    """Time out no request unless the test makes one hang.

    The region runs in the test's process, which a busy machine can stall for seconds.
    """
    with pytest.MonkeyPatch.context() as patch:
        if not any(fault.hang for fault, _ in region.faults.list().values()):
            for name in ("_MIN_TIMEOUT", "_FIRST_TIMEOUT"):
                patch.setattr(ec2, name, 30.0)
            patch.setattr(imds, "_TIMEOUT", 30.0)
        yield


@dataclass
class FakeKernel:
    """The addresses of one kernel, in place of `muster_agent.address.kernel`."""

    mac: str
    held: set[str] = field(default_factory=set)
    announced: list[str] = field(default_factory=list)
    refuses: OSError | None = None

    def holding(self, ip: str) -> list[kernel.Held]:
        socket.inet_aton(ip)
        return [(2, 32)] if ip in self.held else []

    def add(self, ip: str, interface: str) -> None:
        if self.refuses:
            raise self.refuses
        assert interface == "eth0"
        self.held.add(ip)

    def delete(self, ip: str, held: kernel.Held) -> None:
        if self.refuses:
            raise self.refuses
        assert held == (2, 32)
        self.held.discard(ip)

    def announce(self, ip: str, interface: str) -> None:
        assert interface == "eth0"
        self.announced.append(ip)

    def name_of(self, _: kernel.Held) -> str:
        return "eth0"

    def mac_of(self, _: str) -> str:
        return self.mac

    def interface_with(self, mac: str) -> str:
        assert mac == self.mac
        return "eth0"


@dataclass
class Node:
    """One instance that runs the agent, as Pacemaker does."""

    region: Region
    instance: Instance
    kernel: FakeKernel
    patch: pytest.MonkeyPatch
    folder: Path
    options: dict[str, str] = field(default_factory=lambda: {"ip": IP})
    interval: int = 10_000
    timeout: int = 20_000
    quick: float = 8.0

    async def run(self, action: str) -> int:
        """Run one action and return its exit status."""
        return await self._run(agent.main, action, action)

    async def aws(self, action: str, *arguments: str) -> int:
        """Run `muster-aws` as one of the distribution's agents does in an action."""
        return await self._run(aws_command.main, action, *arguments)

    async def _run(self, main: Callable[[], int], action: str, *arguments: str) -> int:
        # In the same process: only one node at a time.
        for name in ("holding", "add", "delete", "announce", "name_of", "mac_of", "interface_with"):
            self.patch.setattr(kernel, name, getattr(self.kernel, name))
        assert self.instance.interface is not None
        at = (str(self.instance.interface.primary), 0)
        ask = partial(socket.create_connection, source_address=at)
        self.patch.setattr(imds, "create_connection", ask)
        meta = {"interval": str(self.interval), "timeout": str(self.timeout)}
        meta |= {"name": action, "on_node": "here"}
        given = {**self.options, **{f"CRM_meta_{name}": value for name, value in meta.items()}}
        for name in ("ip", "elastic_ip", "allocation_id", "route_tables", "interface"):
            self.patch.delenv(f"OCF_RESKEY_{name}", raising=False)
        for name, value in given.items():
            self.patch.setenv(f"OCF_RESKEY_{name}", value)
        self.patch.setenv("OCF_RESOURCE_INSTANCE", "vip")
        self.patch.setattr(actions, "_SEEN", 1.5)
        self.patch.setattr(actions, "_QUICK", self.quick)
        self.patch.setattr(ocf, "STATE", str(self.folder / self.instance.instance_id))
        self.patch.setattr(sys, "argv", ["agent", *arguments])
        with lenient_timeouts(self.region):
            return await asyncio.to_thread(main)

    def tool(self, name: str, script: str) -> Path:
        """Provide a program that the agent calls; return the file that logs its arguments."""
        program, log = self.folder / name, self.folder / f"{name}.log"
        program.write_text(f'#!/bin/sh\necho "$@" >>{log}\n{script}\n', encoding="ascii")
        program.chmod(0o755)
        log.touch()
        return log

    @property
    def assigned(self) -> bool:
        """Return True if EC2 routes the address's traffic to this node."""
        assert self.instance.interface is not None
        return IPv4Address(IP) in self.instance.interface.addresses

    def allocate(self) -> tuple[str, str]:
        """Allocate an Elastic IP; return it and its allocation id."""
        made = addressing.allocate(self.region.estate, None, {})
        return str(made.public), made.allocation_id

    def leads(self, public: str) -> bool:
        """Return True if an Elastic IP is associated with the address on this node."""
        assert self.instance.interface is not None
        target = (self.instance.interface.interface_id, IPv4Address(IP))
        return target in [
            (one.interface_id, one.private)
            for one in self.region.estate.elastic.values()
            if str(one.public) == public
        ]

    def free(self, public: str) -> None:
        """Disassociate an Elastic IP, as a user would in the console."""
        for one in self.region.estate.elastic.values():
            if str(one.public) == public:
                addressing.disassociate(self.region.estate, one)

    def route(self) -> str:
        """Add a route for the address that has no target yet; return its table."""
        table = self.region.estate.route_table
        table.routes.append(Route(IPv4Network(f"{IP}/32")))
        return table.route_table_id

    def calls(self) -> list[str]:
        """Return the EC2 actions that were called, in order."""
        return [call.action for call in self.region.calls.list(service="ec2")]


@pytest.fixture(autouse=True)
def own_folders(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep the agents from this machine's state and programs."""
    monkeypatch.setattr(cluster, "TOOLS", str(tmp_path))
    monkeypatch.setattr(ocf, "STATE", str(tmp_path))
    monkeypatch.setattr(resolver, "FOLDER", str(tmp_path))
