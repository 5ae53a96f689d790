"""The data plane of Network Load Balancers: health checks and forwarding. API faults miss it.

Source: the user guide, "Health checks for Network Load Balancer target groups".
"""

import asyncio
import contextlib
import secrets
import socket
import struct
from collections.abc import Coroutine
from functools import partial
from ipaddress import IPv4Address
from typing import Any

from .balancer_model import (
    CROSS_ZONE,
    DRAIN_SECONDS,
    RESETS,
    Listener,
    LoadBalancer,
    Target,
    TargetGroup,
)
from .errors import AwsError
from .estate import Estate
from .hosted_zones import Answer
from .model import Subnet, Timing

NODE_HOST = 3  # AWS reserves this address of each subnet, so no instance has it
TTL = 60
LAG = 2.0  # seconds from a verdict until the routing follows it
HANDSHAKE = 2.0  # seconds for a target to accept a client, who is reset otherwise
ZONE_NOTICED = 30.0  # seconds until the node of a lost zone leaves DNS


class Balancers:
    """All load balancers of the region."""

    def __init__(self, estate: Estate, timing: Timing) -> None:
        self._estate = estate
        self._second = timing.balancer_second
        self.balancers: dict[str, LoadBalancer] = {}
        self.listeners: dict[str, Listener] = {}
        self.groups: dict[str, TargetGroup] = {}
        self._servers: dict[str, list[asyncio.Server]] = {}  # by listener
        self._connections: dict[Target, set[asyncio.StreamWriter]] = {}
        self._tasks: set[asyncio.Task[Any]] = set()

    def users(self, group: TargetGroup) -> list[LoadBalancer]:
        """Return the balancers that forward to a group."""
        own = (each for each in self.listeners.values() if each.group_arn == group.arn)
        arns = dict.fromkeys(each.settings["LoadBalancerArn"] for each in own)
        return [self.balancers[arn] for arn in arns]

    def resolve(self, name: str) -> Answer | None:
        """Return the addresses of a balancer's DNS name."""
        now, lost = self._estate.clock(), self._estate.lost_zones
        gone = {z for z in lost if (now - lost[z]).total_seconds() >= ZONE_NOTICED * self._second}
        for each in self.balancers.values():
            if each.settings["DNSName"].lower() == name:
                subnets = [one for one in each.subnets if one.zone not in gone] or each.subnets
                return Answer(tuple(one.block[NODE_HOST] for one in subnets), TTL)
        return None

    async def listen(self, listener: Listener) -> None:
        """Open a listener's port on each node of its balancer. Raises AwsError."""
        servers = self._servers[listener.arn] = []
        self.listeners[listener.arn] = listener
        try:
            for subnet in self.balancers[listener.settings["LoadBalancerArn"]].subnets:
                accept = partial(self._accept, listener, subnet)
                address, port = str(subnet.block[NODE_HOST]), listener.settings["Port"]
                servers.append(await asyncio.start_server(accept, address, port))
        except OSError as error:
            self.unlisten(listener)
            why = f"All balancers of the lab share their addresses: {error}"
            raise AwsError("DuplicateListener", why) from error

    def unlisten(self, listener: Listener) -> None:
        """Delete a listener."""
        del self.listeners[listener.arn]
        for server in self._servers.pop(listener.arn):
            server.close()

    def register(self, group: TargetGroup, target_id: str, port: int) -> None:
        """Add a target, unless the group has it."""
        known = group.targets.get((target_id, port))
        if known is None or known.drained_at is not None:
            target = group.targets[target_id, port] = Target(target_id, port)
            self._start(self._watch(group, target))

    def deregister(self, group: TargetGroup, target: Target) -> None:
        """Send a target no more clients, and drop it after the group's delay."""
        delay = int(group.attributes[DRAIN_SECONDS]) * self._second
        target.drained_at = target.drained_at or asyncio.get_running_loop().time() + delay

    def state(self, group: TargetGroup, target: Target) -> str:
        """Return a target's state as the API shows it."""
        if target.drained_at is not None:
            return "draining"
        subnet = self._subnet(self._address(target))
        zones = {one.zone for each in self.users(group) for one in each.subnets}
        is_used = zones and (subnet is None or subnet.zone in zones)
        return target.state if is_used else "unused"

    async def close(self) -> None:
        """Stop all checks and connections."""
        for listener in list(self.listeners.values()):
            self.unlisten(listener)
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    def _start(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def _address(self, target: Target) -> IPv4Address | None:
        if not target.id.startswith("i-"):
            return IPv4Address(target.id)
        interface = self._estate.instance(target.id).interface
        return interface.primary if interface is not None else None

    def _subnet(self, address: IPv4Address | None) -> Subnet | None:
        subnets = self._estate.subnets.values()
        return next((one for one in subnets if address is not None and address in one.block), None)

    # --- health checks ---------------------------------------------------------------------------

    async def _watch(self, group: TargetGroup, target: Target) -> None:
        loop, key = asyncio.get_running_loop(), (target.id, target.port)
        last, count = False, 0
        while group.arn in self.groups and group.targets.get(key) is target:
            settings, began = group.settings, loop.time()
            if target.drained_at is not None and began >= target.drained_at:
                del group.targets[key]
            elif self.state(group, target) not in {"unused", "draining"}:
                passed = await self._check(group, target)
                last, count = passed, count + 1 if passed == last else 1
                verdict = "healthy" if passed else "unhealthy"
                if count >= settings[f"{verdict.title()}ThresholdCount"]:
                    self._start(self._follow(group, target, verdict))
            interval = settings["HealthCheckIntervalSeconds"] * self._second
            await asyncio.sleep(began + interval - loop.time())

    async def _check(self, group: TargetGroup, target: Target) -> bool:
        given = group.settings["HealthCheckPort"]
        port = target.port if given == "traffic-port" else int(given)
        timeout = group.settings["HealthCheckTimeoutSeconds"] * self._second
        try:
            _, writer = await self._connect(target, port, self.users(group)[0].subnets[0], timeout)
        except OSError:
            return False
        writer.close()
        return True

    async def _follow(self, group: TargetGroup, target: Target, verdict: str) -> None:
        await asyncio.sleep(LAG * self._second + self._estate.deviations.delay("balancer-delay"))
        if target.state == verdict:
            return
        target.state = verdict
        # It resets no connection while it fails open.
        has_healthy = any(each.state == "healthy" for each in group.targets.values())
        if verdict == "unhealthy" and has_healthy and group.attributes[RESETS] == "true":
            for writer in list(self._connections.get(target, ())):
                _reset(writer)

    # --- clients ---------------------------------------------------------------------------------

    async def _connect(
        self, target: Target, port: int, source: Subnet, seconds: float
    ) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        if (address := self._address(target)) is None:
            raise ConnectionError("the instance is terminated")
        async with asyncio.timeout(seconds):
            local = (str(source.block[NODE_HOST]), 0)
            return await asyncio.open_connection(str(address), port, local_addr=local)

    def _choose(self, listener: Listener, node: Subnet) -> Target | None:
        """Return a healthy target; without any, one of all: the balancer fails open."""
        group = self.groups[listener.group_arn]
        cross_zone = group.attributes[CROSS_ZONE]
        if cross_zone not in {"true", "false"}:
            cross_zone = self.balancers[listener.settings["LoadBalancerArn"]].attributes[CROSS_ZONE]
        usable = [
            each
            for each in group.targets.values()
            if self.state(group, each) not in {"unused", "draining"}
            if cross_zone == "true" or self._subnet(self._address(each)) in (node, None)
        ]
        healthy = [each for each in usable if each.state == "healthy"]
        return secrets.choice(healthy or usable) if usable else None

    def _accept(
        self,
        listener: Listener,
        node: Subnet,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
    ) -> None:
        self._start(self._forward(listener, node, reader, writer))

    async def _forward(
        self,
        listener: Listener,
        node: Subnet,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
    ) -> None:
        with contextlib.ExitStack() as stack, contextlib.suppress(OSError):
            stack.callback(_reset, writer)
            target = self._choose(listener, node)
            if node.zone in self._estate.lost_zones:
                await asyncio.sleep(HANDSHAKE * self._second)
            elif target is not None:
                answers, back = await self._connect(target, target.port, node, HANDSHAKE)
                stack.callback(_reset, back)
                known = self._connections.setdefault(target, set())
                known.add(writer)
                stack.callback(known.discard, writer)
                await self._carry_both(node, (reader, back), (answers, writer))

    async def _carry_both(
        self, node: Subnet, *ways: tuple[asyncio.StreamReader, asyncio.StreamWriter]
    ) -> None:
        """Copy until both sides have ended, or one is reset; the caller then resets the other."""
        with contextlib.suppress(ExceptionGroup):
            async with asyncio.TaskGroup() as both:
                for reader, writer in ways:
                    both.create_task(self._carry(node, reader, writer))
            for _, writer in ways:
                writer.close()

    async def _carry(
        self, node: Subnet, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        while received := await reader.read(65_536):
            while node.zone in self._estate.lost_zones:  # noqa: ASYNC110 - nothing signals its end
                await asyncio.sleep(self._second)
            writer.write(received)
            await writer.drain()
        writer.write_eof()


def _reset(writer: asyncio.StreamWriter) -> None:
    if not writer.is_closing():
        linger = struct.pack("ii", 1, 0)
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
        writer.transport.abort()
