"""Two instances of the fake region, of which one runs the fence agent."""

import asyncio
import copy
import io
import sys
from dataclasses import dataclass
from functools import partial

import pytest

from agent_node import lenient_timeouts
from fake_ec2 import Instance, Region, views
from fake_ec2.faults import Fault
from muster_agent.fence import __main__ as fence


@dataclass
class Pair:
    """The instance on which the agent runs, and its peer."""

    region: Region
    own: Instance
    peer: Instance
    patch: pytest.MonkeyPatch

    async def run(self, action, **options):
        given = {"action": action, "nodename": "peer", "port": self.peer.instance_id}
        given |= {"api_timeout": 2, "power_timeout": 20, **options}
        lines = "".join(f"{name}={value}\n" for name, value in given.items())
        self.patch.setattr(sys, "stdin", io.StringIO(f"# from Pacemaker\n\n{lines}"))
        return await self.command()

    async def command(self, *arguments):
        self.patch.setattr(sys, "argv", ["fence_muster", *arguments])
        with lenient_timeouts(self.region):
            return await asyncio.to_thread(fence.main)

    def fault(self, **fields):
        self.region.faults.add(Fault(**fields))

    def stops(self):
        calls = self.region.calls.list(action="StopInstances")
        return [(call.outcome, "SkipOsShutdown=true" in call.detail) for call in calls]

    async def reads(self, count):
        """Return after that many more reads by the agent."""
        read = partial(self.region.calls.list, action="DescribeInstances")
        wanted = len(read()) + count
        async with asyncio.timeout(30):
            while len(read()) < wanted:  # noqa: ASYNC110 - the log has no event
                await asyncio.sleep(0.01)

    async def stop_peer(self):
        await self.region.stop_instance(self.peer.instance_id, force=True)
        await self.region.settled(self.peer.instance_id)
        self.peer.transition_reason = "User initiated (2026-01-01 00:00:00 GMT)"

    async def restart_unseen(self, *instances):
        """Stop and start instances; reads keep showing them as stopped."""
        for each in instances:
            await self.region.stop_instance(each.instance_id, force=True)
            await self.region.settled(each.instance_id)
        before = copy.copy(self.region.estate)
        before.instances = copy.deepcopy(before.instances)
        for each in instances:
            await self.region.start_instance(each.instance_id)
            await self.region.settled(each.instance_id)
        describe = views.instance
        self.patch.setattr(
            views, "instance", lambda _, one: describe(before, before.instances[one.instance_id])
        )
