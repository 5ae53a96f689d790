"""A Network Load Balancer checks, lags, fails open and forwards."""

import asyncio
import socket
from contextlib import closing, suppress

import pytest
from botocore.exceptions import ClientError

from fake_ec2 import Timing
from fake_ec2.testing import create_balancer

PORT, NODE = 28_061, "127.10.0.3"
FIRST, SECOND = "127.10.0.11", "127.10.1.11"


@pytest.fixture
def timing():
    return Timing(balancer_second=0.02)


async def serve(address, port):
    def greet(_reader, writer):
        with closing(writer):
            writer.write(address.encode())

    return await asyncio.start_server(greet, address, port)


async def answers():
    """Return who answers 30 clients; "" for a reset."""
    found = set()
    for _ in range(30):
        received = b""
        with suppress(ConnectionError):
            reader, writer = await asyncio.open_connection(NODE, PORT)
            with closing(writer):
                received = await reader.read()
        found.add(received.decode())
    return found


async def test_clients_follow_the_checks_and_reach_all_targets_if_none_is_healthy(aws, region):
    name, arn = await create_balancer(aws, "web", PORT, HealthCheckPort=str(PORT + 1))
    targets = [{"Id": FIRST}, {"Id": SECOND}]
    await aws.call("elbv2", "register_targets", TargetGroupArn=arn, Targets=targets)

    async def until(*wanted):
        async with asyncio.timeout(20):
            while True:
                shown = await aws.call("elbv2", "describe_target_health", TargetGroupArn=arn)
                found = shown["TargetHealthDescriptions"]
                if tuple(each["TargetHealth"]["State"] for each in found) == wanted:
                    return

    with closing(await serve(FIRST, PORT)), closing(await serve(SECOND, PORT)):
        await until("unhealthy", "unhealthy")
        assert await answers() == {FIRST, SECOND}
        # A plain socket: an asyncio server leaks a check's connection if it closes during accept.
        with socket.create_server((SECOND, PORT + 1), backlog=1024):
            assert region.balancers.groups[arn].targets[SECOND, PORT].state == "unhealthy"
            await until("unhealthy", "healthy")
            assert await answers() == {SECOND}
        await aws.call("elbv2", "deregister_targets", TargetGroupArn=arn, Targets=targets[1:])
        await until("unhealthy", "draining")
        assert await answers() == {FIRST}

    assert len(region.balancers.resolve(name).addresses) == 3
    region.estate.lost_zones["eu-west-1a"] = region.estate.clock().replace(year=2000)
    assert NODE not in map(str, region.balancers.resolve(name).addresses)


async def test_unknown_group_and_impossible_checks_are_refused(aws):
    with pytest.raises(ClientError, match="TargetGroupNotFound"):
        await aws.call("elbv2", "describe_target_groups", Names=["web"])
    with pytest.raises(ClientError, match="ValidationError"):
        await create_balancer(aws, "not_valid", PORT)
