"""Test fixtures: a region on loopback, machines that only record requests, and real clients.

Import the fixtures in a conftest; `timing` is meant to be overridden.
"""

import asyncio
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path
from typing import Any, TypeVar

import aiohttp
import boto3
import pytest
from botocore.config import Config

from .credentials import ADMIN_KEY, ADMIN_SECRET
from .model import Layout, Timing
from .ports import ExitKind, Machine, MachineError
from .region import Region

Answer = TypeVar("Answer")
ADMINISTRATOR = "administrator"  # in the user agent: a test's own calls, not the product's

LAYOUT = Layout(
    vpc=IPv4Network("127.10.0.0/16"),
    subnets=tuple((zone, IPv4Network(f"127.10.{n}.0/24")) for n, zone in enumerate("abc")),
    api=IPv4Address("127.10.0.2"),
    api_port=0,
    dns_port=0,
    imds=IPv4Address("127.10.0.1"),
    imds_port=0,
)


@dataclass
class RecordingMachines:
    """A fake hypervisor that records each call; boots can be delayed or made to fail."""

    asked: list[tuple[str, ...]] = field(default_factory=list)
    addresses: dict[str, frozenset[IPv4Address]] = field(default_factory=dict)
    elastic: dict[IPv4Address, IPv4Address] = field(default_factory=dict)
    routes: dict[IPv4Network, IPv4Address] = field(default_factory=dict)
    volumes: dict[str, dict[str, int]] = field(default_factory=dict)
    consoles: dict[str, bytes] = field(default_factory=dict)
    booted: dict[str, Machine] = field(default_factory=dict)
    answers: Callable[[str, str], tuple[int, str, str]] = lambda _instance, _script: (0, "", "")
    refuse: bool = False
    hung: set[str] = field(default_factory=set)
    hung_at: float = 0.0
    gate: asyncio.Event = field(default_factory=asyncio.Event)
    booting: asyncio.Event = field(default_factory=asyncio.Event)
    callbacks: list[Callable[[str, ExitKind], None]] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.gate.set()

    async def boot(self, machine: Machine) -> None:
        self.asked.append(("boot", machine.instance_id))
        self.booting.set()
        await self.gate.wait()
        if self.refuse:
            raise MachineError(f"cannot boot {machine.instance_id}: refused by the test")
        self.booted[machine.instance_id] = machine

    async def power_off(self, instance_id: str, *, graceful: bool) -> None:
        self.asked.append(("power_off" if graceful else "crash", instance_id))
        await self.gate.wait()
        self.booted.pop(instance_id, None)

    async def crash(self, instance_id: str) -> None:
        self.asked.append(("crash", instance_id))
        self.booted.pop(instance_id, None)
        self.hung.discard(instance_id)

    def frozen(self, instance_id: str) -> bool:
        return instance_id in self.hung

    def silent_since(self, instance_id: str) -> float | None:
        return self.hung_at if instance_id in self.hung else None

    async def discard(self, instance_id: str) -> None:
        self.asked.append(("discard", instance_id))

    def on_exit(self, callback: Callable[[str, ExitKind], None]) -> None:
        self.callbacks.append(callback)

    async def set_addresses(self, instance_id: str, addresses: frozenset[IPv4Address]) -> None:
        self.addresses[instance_id] = addresses

    async def set_routes(self, routes: Mapping[IPv4Network, IPv4Address]) -> None:
        self.routes = dict(routes)

    async def set_volumes(self, instance_id: str, volumes: Mapping[str, int]) -> None:
        self.volumes[instance_id] = dict(volumes)

    async def copy_volume(self, source: str, target: str) -> None:
        self.asked.append(("copy_volume", source, target))

    async def console(self, instance_id: str) -> bytes:
        return self.consoles.get(instance_id, b"")

    async def execute(self, instance_id: str, script: str) -> tuple[int, str, str]:
        self.asked.append(("execute", instance_id, script))
        return self.answers(instance_id, script)

    async def set_elastic(self, associations: Mapping[IPv4Address, IPv4Address]) -> None:
        self.elastic = dict(associations)

    def guest_ends(self, instance_id: str, kind: ExitKind) -> None:
        for callback in self.callbacks:
            callback(instance_id, kind)


@dataclass
class Aws:
    """Real boto3 clients of one caller; their calls run in threads."""

    region: Region
    access_key: str = ADMIN_KEY
    secret_key: str = ADMIN_SECRET
    token: str | None = None
    clients: dict[str, Any] = field(default_factory=dict)

    def client(self, service: str, region: str | None = None) -> Any:
        layout = self.region.layout
        return boto3.client(
            service,  # type: ignore[call-overload]
            region_name=region or self.region.estate.region,
            endpoint_url=f"https://{layout.api}:{layout.api_port}",
            verify=str(self.region.ca_certificate),
            aws_access_key_id=self.access_key,
            aws_secret_access_key=self.secret_key,
            aws_session_token=self.token,
            config=Config(
                connect_timeout=60,
                read_timeout=60,
                retries={"mode": "standard", "total_max_attempts": 1},
                user_agent_extra=ADMINISTRATOR,
            ),
        )

    async def raw(self, form: dict[str, str], service: str = "ec2") -> tuple[int, str]:
        """Send a form that boto3 would not; return the response's status and body."""
        scope = f"{self.access_key}/20261123/eu-west-1/{service}/aws4_request"
        layout = self.region.layout
        trust = ssl.create_default_context(cafile=self.region.ca_certificate)
        async with (
            aiohttp.ClientSession() as session,
            session.post(
                f"https://{layout.api}:{layout.api_port}/",
                data=form,
                headers={"Authorization": f"AWS4-HMAC-SHA256 Credential={scope}"},
                ssl=trust,
            ) as answer,
        ):
            return answer.status, await answer.text()

    async def ec2(self, action: str, **params: Any) -> Any:
        return await self.call("ec2", action, **params)

    async def call(self, service: str, action: str, **params: Any) -> Any:
        def run() -> Any:
            if service not in self.clients:
                self.clients[service] = self.client(service)
            return getattr(self.clients[service], action)(**params)

        return await asyncio.to_thread(run)


@asynccontextmanager
async def on_loopback(
    machines: RecordingMachines, timing: Timing, folder: Path, ca_directory: Path
) -> AsyncIterator[Region]:
    """Provide a region that listens on ephemeral ports."""
    region = Region(
        machines,
        state_dir=folder / "region",
        ca_directory=ca_directory,
        layout=LAYOUT,
        timing=timing,
    )
    await region.start()
    yield region
    await region.stop()


def environment(region: Region) -> dict[str, str]:
    """Return the variables that make boto3 call the region as its administrator."""
    return {
        **region.endpoint(),
        "AWS_ACCESS_KEY_ID": ADMIN_KEY,
        "AWS_SECRET_ACCESS_KEY": ADMIN_SECRET,
    }


async def create_balancer(aws: Aws, name: str, port: int, **settings: Any) -> tuple[str, str]:
    """Create a load balancer in all zones; return its DNS name and its target group's ARN."""
    subnets = (await aws.ec2("describe_subnets"))["Subnets"]
    tcp: dict[str, Any] = {"Protocol": "TCP", "Port": port}
    wanted = {"Name": name, "TargetType": "ip", "VpcId": subnets[0]["VpcId"], **tcp, **settings}
    fast: dict[str, Any] = {"HealthCheckIntervalSeconds": 5, "HealthyThresholdCount": 2}
    made = await aws.call("elbv2", "create_target_group", **fast, **wanted)
    group = made["TargetGroups"][0]["TargetGroupArn"]
    ids = [each["SubnetId"] for each in subnets]
    made = await aws.call("elbv2", "create_load_balancer", Name=name, Type="network", Subnets=ids)
    [balancer] = made["LoadBalancers"]
    own = {"LoadBalancerArn": balancer["LoadBalancerArn"]}
    cross_zone = [{"Key": "load_balancing.cross_zone.enabled", "Value": "true"}]
    await aws.call("elbv2", "modify_load_balancer_attributes", Attributes=cross_zone, **own)
    actions = [{"Type": "forward", "TargetGroupArn": group}]
    await aws.call("elbv2", "create_listener", DefaultActions=actions, **own, **tcp)
    return balancer["DNSName"], group


@pytest.fixture(scope="session")
def ca_directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("authority") / "ca"


@pytest.fixture
def machines() -> RecordingMachines:
    return RecordingMachines()


@pytest.fixture
def timing() -> Timing:
    return Timing(start=0.02, stop=0.04, volumes=0.0)


@pytest.fixture
async def region(
    machines: RecordingMachines, timing: Timing, tmp_path: Path, ca_directory: Path
) -> AsyncIterator[Region]:
    async with on_loopback(machines, timing, tmp_path, ca_directory) as region:
        yield region


@pytest.fixture
def aws(region: Region) -> Aws:
    """Provide the administrator's clients."""
    return Aws(region)


@pytest.fixture
def running(region: Region) -> Callable[..., Awaitable[list[str]]]:
    """Launch a number of instances, and return their ids once they run."""

    async def launch(count: int = 1, **wanted: Any) -> list[str]:
        wanted.setdefault("tags", {"muster:cluster": "web"})
        made = await region.run_instances(count, **wanted)
        for instance in made:
            await region.settled(instance.instance_id)
        return [instance.instance_id for instance in made]

    return launch
