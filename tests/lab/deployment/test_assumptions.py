"""Each measurement of the rehearsal notices its own deviation, and no other. No node boots."""

import asyncio
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import pytest
from aiohttp.test_utils import unused_port

from fake_ec2 import Timing, testing
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import region as region
from muster_rehearsal import on_node
from muster_rehearsal.assumptions import ASSUMPTIONS, OF_EC2
from muster_rehearsal.clock import Clock
from muster_rehearsal.results import DIFFERS, UNMEASURED
from rehearsed import ProbeMachines, SteppingClock, measure_ec2, use_region

pytestmark = pytest.mark.long

SPEED, BALANCER_SPEED = 30, 4
DELAYS = {"read-lag", "stop-hung-force", "stop-hung-skip"}


@pytest.fixture
def machines():
    return ProbeMachines()


@pytest.fixture
def timing():
    return Timing(start=0.0, stop=0.004, volumes=0.0, balancer_second=1 / BALANCER_SPEED)


@pytest.mark.parametrize("name", [each.name for each in OF_EC2])
async def test_probe_finds_only_the_one_that_differs(region, monkeypatch, name):
    use_region(region, monkeypatch)
    region.estate.deviations.choose([name])
    region.estate.deviations.second = 1 / SPEED
    results = await measure_ec2(region, Clock(SPEED) if name in DELAYS else SteppingClock())
    assert results.named(DIFFERS) == [name], results.rows()
    assert results.named(UNMEASURED) == (["stop-hung-skip"] if name == "skip-os-shutdown" else [])


class Page(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


def serve(address, port):
    server = ThreadingHTTPServer((address, port), Page)
    Thread(target=server.serve_forever).start()
    return server


def stop(server):
    server.shutdown()
    server.server_close()


@pytest.mark.parametrize("deviations", [[], ["balancer-delay"]], ids=str)
async def test_balancer_is_timed_by_its_clients(region, aws, deviations):
    port, target_port, old, new = unused_port(), unused_port(), "127.10.0.11", "127.10.1.11"
    name, group = await testing.create_balancer(aws, "web", port)
    targets = [{"Id": each, "Port": target_port} for each in (old, new)]
    server = serve(old, target_port)
    try:
        await aws.call("elbv2", "register_targets", TargetGroupArn=group, Targets=targets)
        registered = region.balancers.groups[group].targets.values()
        while [each.state for each in registered] != ["healthy", "unhealthy"]:  # noqa: ASYNC110
            await asyncio.sleep(0.1)
        region.estate.deviations.choose(deviations)
        region.estate.deviations.second = 1 / BALANCER_SPEED
        stop(server)
        server = serve(new, target_port)
        addresses = [*map(str, region.balancers.resolve(name.lower()).addresses)]
        now = Clock(BALANCER_SPEED).now
        seconds = await asyncio.to_thread(on_node.time_failures, addresses, port, now)
    finally:
        stop(server)
    assert seconds > 0
    assert ASSUMPTIONS["balancer-delay"].holds(seconds) == (not deviations)
