"""Problems that appear only after hours: persistent failures, and instance turnover."""

import asyncio

import pytest

from muster_common import patience
from muster_common.model.cloud import InstanceState
from muster_sim.members import whole
from muster_sim.stage import Simulate

HOUR = 3600.0


@pytest.mark.long
async def test_a_founder_that_is_started_an_evening_later_is_still_awaited(
    simulate: Simulate,
) -> None:
    region = simulate(1, 2)
    early, late = region.nodes
    late.becomes(InstanceState.STOPPED)
    early.boot()
    await asyncio.sleep(5 * HOUR)
    assert early.counts.hellos > 1024  # two to this power is too much for a float
    region.start(late.instance_id)
    await whole(region)


async def test_instance_terminated_while_joining_is_forgotten(boot: Simulate) -> None:
    region = boot(1, 2)
    await whole(region)
    members, newcomer = tuple(region.nodes), region.launch(2000.0)
    newcomer.boot()
    assert await region.until(lambda: region.phases()[-1] == "joining", 60.0)
    await asyncio.sleep(0.25)  # until the members have heard that
    newcomer.terminate()
    await asyncio.sleep(patience.INSTANCES_READ.seconds)
    before = [member.counts.reads for member in members]
    await asyncio.sleep(2 * patience.INSTANCES_READ.seconds)
    most = 3 + 2 * patience.INSTANCES_READ.seconds / patience.AWS_CHECK.seconds  # with the checks
    assert all(one.counts.reads - reads <= most for one, reads in zip(members, before, strict=True))
