"""Stops that never end, and the loss of a zone, as seen by a caller."""

import asyncio
from collections.abc import Awaitable, Callable

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from fake_ec2 import AwsError, Instance, Outage, Region, State
from fake_ec2.ports import ExitKind
from fake_ec2.testing import Aws, RecordingMachines

Running = Callable[..., Awaitable[list[str]]]


@pytest.fixture
async def pair(region: Region, running: Running) -> list[Instance]:
    """One instance in the zone that is lost, and one elsewhere."""
    subnets = list(region.estate.subnets)[:2]
    return [region.estate.instance((await running(subnet_id=each))[0]) for each in subnets]


async def refusal(call: Awaitable[object]) -> str:
    with pytest.raises(ClientError) as caught:
        await call
    return caught.value.response["Error"]["Code"]


async def state(region: Region, one: Instance) -> State:
    return (await region.settled(one.instance_id)).state


@pytest.mark.parametrize("end", [State.STOPPED, State.TERMINATED])
async def test_held_stop_leaves_the_guest_running_until_it_lands(
    region: Region, machines: RecordingMachines, pair: list[Instance], end: State
) -> None:
    one = pair[0]
    region.lifecycle.hold_stops(one)
    for _ in range(2):
        await region.stop_instance(one.instance_id, force=True)
    if end is State.TERMINATED:
        await region.terminate_instance(one.instance_id)
    assert await state(region, one) in (State.STOPPING, State.SHUTTING_DOWN)
    del machines.booted[one.instance_id]
    machines.guest_ends(one.instance_id, ExitKind.REBOOT)
    await region.settled(one.instance_id)
    assert one.instance_id in machines.booted

    region.lifecycle.land_stops(one)
    assert await state(region, one) is end
    assert one.instance_id not in machines.booted


async def test_stop_can_land_long_after_the_zone_is_back(
    aws: Aws, region: Region, machines: RecordingMachines, pair: list[Instance]
) -> None:
    lost, other = pair
    await region.zones.lose(lost.zone, Outage())
    assert (lost.state, list(machines.booted)) == (State.RUNNING, [other.instance_id])
    assert region.lifecycle.status_check(lost)[0] == "impaired"
    await aws.ec2("stop_instances", InstanceIds=[lost.instance_id], Force=True)
    with pytest.raises(AwsError, match="InsufficientInstanceCapacity"):
        await region.run_instances(subnet_id=lost.subnet_id)

    await region.zones.restore(lost.zone, land=False)
    assert lost.state is State.STOPPING
    assert lost.instance_id in machines.booted
    region.lifecycle.land_stops(lost)
    assert await state(region, lost) is State.STOPPED


@pytest.mark.parametrize("stopped", [False, True])
async def test_return_boots_what_was_not_stopped(
    region: Region, machines: RecordingMachines, pair: list[Instance], stopped: bool
) -> None:
    lost = pair[0]
    await region.zones.lose(lost.zone, Outage())
    if stopped:
        await region.stop_instance(lost.instance_id)
    await region.zones.restore(lost.zone)
    assert (lost.state is State.STOPPED) == (lost.instance_id not in machines.booted) == stopped


async def test_only_calls_about_the_zone_fail(
    aws: Aws, region: Region, machines: RecordingMachines, pair: list[Instance]
) -> None:
    lost, other = pair
    both = [lost.instance_id, other.instance_id]
    await region.zones.lose(lost.zone, Outage(nodes="cut", calls="fail"))
    assert lost.instance_id in machines.booted
    assert await refusal(aws.ec2("describe_instances", InstanceIds=both)) == "Unavailable"
    assert await refusal(aws.ec2("stop_instances", InstanceIds=both[:1])) == "Unavailable"
    assert lost.state is State.RUNNING
    assert len((await aws.ec2("describe_instances"))["Reservations"]) == 2

    await region.zones.lose(lost.zone, Outage(nodes="cut", calls="fail", listings=True))
    assert await refusal(aws.ec2("describe_instances")) == "Unavailable"
    assert (await aws.ec2("describe_instances", InstanceIds=both[1:]))["Reservations"]


async def test_unanswered_stop_is_accepted(aws: Aws, region: Region, pair: list[Instance]) -> None:
    lost, accepted = pair[0], asyncio.Event()
    await region.zones.lose(lost.zone, Outage(calls="hang"))
    region.lifecycle.listeners.append(lambda _: accepted.set())
    call = asyncio.ensure_future(aws.ec2("stop_instances", InstanceIds=[lost.instance_id]))
    await accepted.wait()
    assert not call.done()
    await region.zones.restore(lost.zone)
    with pytest.raises(BotoCoreError):
        await call
    assert lost.state is State.STOPPED


async def test_elastic_ip_stays_in_the_lost_zone(
    aws: Aws, region: Region, pair: list[Instance]
) -> None:
    lost, other = pair
    address = {"AllocationId": (await aws.ec2("allocate_address"))["AllocationId"]}
    await aws.ec2("associate_address", InstanceId=lost.instance_id, **address)
    await region.zones.lose(lost.zone, Outage())
    move = aws.ec2("associate_address", InstanceId=other.instance_id, **address)
    assert await refusal(move) == "Unavailable"
    await region.zones.restore(lost.zone)
    await aws.ec2("associate_address", InstanceId=other.instance_id, **address)


async def test_unknown_zone_or_mode_is_refused(region: Region) -> None:
    with pytest.raises(AwsError, match="InvalidParameterValue"):
        await region.zones.lose("a", Outage())
    with pytest.raises(ValueError, match="calls"):
        Outage(calls="drop")
