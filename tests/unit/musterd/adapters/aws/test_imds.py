"""Instance metadata, against the fake region and with every setting that can be disabled."""

from collections.abc import AsyncIterator, Callable
from functools import partial

import aiohttp
import pytest
from aiohttp import web

from fake_ec2 import MetadataOptions, Region
from muster_common.messages.cloud import aws as messages
from muster_common.messages.message import Message
from muster_common.messages.phases import IPV4_MISSING
from musterd.adapters.aws.imds import Imds
from musterd.lifecycle import identity
from refused import refused

# Every kind of character that a tag's key may have in the metadata.
TAGS = {"muster:cluster": "web", "Name": "a b", "a-_+=,.@:Z9": "50% off / week"}
PATHS = {"instance_id": "instance-id", "vpc_id": "network/interfaces/macs/{mac}/vpc-id"}


class VirtualClock:
    """Time that passes only where somebody sleeps."""

    def __init__(self) -> None:
        self.now = 0.0
        self.slept: list[float] = []

    def monotonic(self) -> float:
        return self.now

    def wall(self) -> float:
        return self.now

    async def sleep(self, seconds: float) -> None:
        self.now += seconds
        self.slept.append(seconds)


class FixedRandom:
    """No chance at all."""

    def fraction(self) -> float:
        return 0.5

    def hexadecimal(self, length: int) -> str:
        return "0" * length


@pytest.fixture
def clock() -> VirtualClock:
    return VirtualClock()


@pytest.fixture
async def from_instance(region: Region, monkeypatch: pytest.MonkeyPatch) -> Callable[[str], Imds]:
    """Make an adapter whose requests come from an instance's address."""

    def make(instance_id: str) -> Imds:
        interface = region.estate.instance(instance_id).interface
        assert interface is not None
        session, address = aiohttp.ClientSession, (str(interface.primary), 0)

        def bound(**options: object) -> aiohttp.ClientSession:
            connector = aiohttp.TCPConnector(local_addr=address)
            return partial(session, connector=connector)(**options)  # type: ignore[arg-type]

        monkeypatch.setattr("musterd.adapters.aws.imds.aiohttp.ClientSession", bound)
        layout = region.layout
        endpoint = f"http://{layout.imds}:{layout.imds_port}"
        return Imds(VirtualClock(), FixedRandom(), endpoint=endpoint)

    return make


async def launch(region: Region, *, tags_shown: bool) -> str:
    (made,) = await region.run_instances(
        1,
        tags=TAGS,
        metadata=MetadataOptions(tags=tags_shown),
    )
    await region.settled(made.instance_id)
    return made.instance_id


async def test_documents_and_tags_of_an_instance(
    region: Region, from_instance: Callable[[str], Imds]
) -> None:
    instance_id = await launch(region, tags_shown=True)
    imds = from_instance(instance_id)
    documents = await imds.documents({**PATHS, "none": "spot/instance-action"})
    assert documents == {"instance_id": instance_id, "vpc_id": region.estate.vpc_id}
    assert dict(await imds.tags()) == TAGS


async def test_instance_in_an_ipv6_only_subnet_is_refused(
    region: Region, from_instance: Callable[[str], Imds]
) -> None:
    instance_id = await launch(region, tags_shown=True)
    for subnet in region.estate.subnets.values():
        subnet.ipv6_only = True
    documents = await from_instance(instance_id).documents(identity.PATHS)
    with refused(IPV4_MISSING, instance=instance_id):
        identity.node_from(documents, "db1")


async def test_tags_not_enabled_name_the_setting(
    region: Region, from_instance: Callable[[str], Imds]
) -> None:
    imds = from_instance(await launch(region, tags_shown=False))
    with refused(messages.TAGS_NOT_IN_METADATA):
        await imds.tags()


class Service:
    """A metadata service whose answers are (status, text) from a script, then "ok" for ever."""

    def __init__(self) -> None:
        self.script: list[tuple[str, int]] = []  # (method, status) of answers that are not "ok"
        self.tokens = 0
        self.endpoint = ""

    async def handle(self, request: web.Request) -> web.Response:
        if self.script and self.script[0][0] == request.method:
            return web.Response(status=self.script.pop(0)[1])
        if request.method == "PUT":
            self.tokens += 1
            assert 1 <= int(request.headers["X-aws-ec2-metadata-token-ttl-seconds"]) <= 21600
            return web.Response(text=f"token-{self.tokens}")
        if request.headers.get("X-aws-ec2-metadata-token") != f"token-{self.tokens}":
            return web.Response(status=401)
        return web.Response(text="ok")


@pytest.fixture
async def service() -> AsyncIterator[Service]:
    service = Service()
    application = web.Application()
    application.router.add_route("*", "/latest/{path:.*}", service.handle)
    runner = web.AppRunner(application)
    await runner.setup()
    site = web.TCPSite(runner, "127.0.0.1", 0)
    await site.start()
    service.endpoint = f"http://127.0.0.1:{runner.addresses[0][1]}"
    yield service
    await runner.cleanup()


@pytest.mark.parametrize(
    "script",
    [
        [("GET", 401)],
        [("PUT", 503), ("PUT", 500), ("GET", 503)],
        [("GET", 429)],
    ],
    ids=["token expired", "early boot", "too many"],
)
async def test_transient_error_is_retried(
    service: Service, clock: VirtualClock, script: list[tuple[str, int]]
) -> None:
    service.script = list(script)
    imds = Imds(clock, FixedRandom(), endpoint=service.endpoint)
    assert await imds.documents({"instance_id": "instance-id"}) == {"instance_id": "ok"}
    assert len(clock.slept) == len(script)
    assert clock.slept == sorted(clock.slept)


@pytest.mark.parametrize(
    ("status", "message"),
    [(403, messages.METADATA_OFF), (400, messages.METADATA_STRANGE)],
    ids=["is disabled", "not a metadata service"],
)
async def test_permanent_error_is_reported_immediately(
    service: Service, clock: VirtualClock, status: int, message: Message
) -> None:
    service.script = [("PUT", status)]
    with refused(message):
        await Imds(clock, FixedRandom(), endpoint=service.endpoint).documents(PATHS)
    assert clock.slept == []


async def test_silence_ends_with_the_budget(clock: VirtualClock) -> None:
    nobody = "http://127.0.0.1:9"
    with refused(messages.METADATA_SILENT):
        await Imds(clock, FixedRandom(), endpoint=nobody, budget=20.0).documents(PATHS)
    assert 10 < clock.now <= 20
    assert max(clock.slept) <= 6.0


async def test_no_proxy_is_used(
    service: Service, clock: VirtualClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    for variable in ("http_proxy", "HTTP_PROXY", "ALL_PROXY"):
        monkeypatch.setenv(variable, "http://127.0.0.1:9")
    imds = Imds(clock, FixedRandom(), endpoint=service.endpoint)
    assert await imds.documents({"a": "instance-id"}) == {"a": "ok"}
