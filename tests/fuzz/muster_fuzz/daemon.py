"""A daemon on loopback: the real engine, store, peer port and TLS, with a fake EC2 and node.

The tests act as its peers, and hold member certificates.
"""

import asyncio
import math
import random
import time
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives.asymmetric.ec import SECP256R1, generate_private_key

import samples
from fake_cluster import FakeCluster
from fake_host import Disk, FakeHost
from muster_api.models import Status
from muster_common.errors import SecretError
from muster_common.messages.message import Problem
from muster_common.model.cloud import Contact, Instance, InstanceState
from muster_common.model.cluster import ClusterState, Phase
from muster_common.model.steps import Verb
from muster_spec.protocol.members import FoundingDecision
from muster_spec.spec.loader import Settings, load
from muster_spec.spec.schema import Tags
from musterd.adapters.node.clock import SystemClock, SystemRandom
from musterd.adapters.node.record_file import FileStore
from musterd.adapters.peers.client import HttpPeers
from musterd.api.peer import peer_application
from musterd.api.refusal_log import Refusals
from musterd.api.server import PeerListener
from musterd.engine.engine import Engine
from musterd.interfaces.peer_protocol import Hello
from musterd.interfaces.ports import Ports
from musterd.security import certificates, cluster_token
from musterd.security.issue_in_child import Minted
from musterd.security.tls import Tls
from samples import ROSTER
from surroundings import Surroundings

FIRST, SECOND, OWN = ROSTER  # the last of the roster lets the others go first
ADDRESS = "127.0.0.1"
MEMBERS = tuple(replace(member, address=ADDRESS) for member in samples.MEMBERS)
UNTIL = 30.0  # seconds; the wait usually takes about one


def settings() -> Settings:
    """Return the spec that all founders share."""
    return load(Tags(cluster="db", size=3), samples.NOWHERE, samples.NOWHERE)


def decision(uuid: str = "ab" * 16) -> FoundingDecision:
    """Return a founding of the three."""
    return FoundingDecision(uuid, MEMBERS, settings().digest, "cd" * 32)


def hello_of(own_id: str) -> Hello:
    """Return the hello of a founder that agrees about everything."""
    said = samples.hello(ROSTER.index(own_id) + 1, Phase.ELECTING)
    keys = settings().keys
    return replace(said, address=ADDRESS, spec_digest=settings().digest, spec_keys=keys)


def host_with(disk: Disk) -> FakeHost:
    """Return the last founder's host, on which the first mutating verb never finishes."""
    looks = dict.fromkeys((Verb.SURVEY, Verb.PROBE_FENCING, Verb.COMPARE), 0.0)
    durations = dict.fromkeys(Verb, math.inf) | looks
    own, cluster = MEMBERS[-1], FakeCluster(time.monotonic, ())
    return FakeHost(
        own.instance_id, own.name, own.address, cluster, random.Random(0), disk, durations
    )


class ShiftedClock(SystemClock):
    """The host's clock; tests can advance it, and set its wall time."""

    ahead = 0.0
    wrong = 0.0  # seconds by which the wall clock is wrong

    def monotonic(self) -> float:
        return super().monotonic() + self.ahead

    def wall(self) -> float:
        return super().wall() + self.ahead + self.wrong


@dataclass
class Founder(Surroundings):
    """The daemon's dependencies other than peers: metadata, EC2, token source and helper."""

    secret: str
    heard: Callable[[cluster_token.Tokens], None] = lambda _tokens: None
    ec2_reads: int = 0
    secret_reads: int = 0
    host: FakeHost = field(default_factory=lambda: host_with(Disk(prepared=True)))
    instance_id = OWN
    address = ADDRESS

    async def tags(self) -> Mapping[str, str]:
        return {"muster:cluster": "db", "muster:size": "3"}

    async def instances(self, _tag: str, _value: str) -> tuple[Instance, ...]:
        self.ec2_reads += 1
        address = (ADDRESS, (ADDRESS,), "eu-west-1a", "subnet-1", "vpc-1")
        return tuple(
            Instance(own_id, InstanceState.RUNNING, float(at), *address)
            for at, own_id in enumerate(ROSTER)
        )

    async def described(self, instance_ids: tuple[str, ...]) -> tuple[Instance, ...]:
        every = await self.instances("muster:cluster", "db")
        return tuple(each for each in every if each.instance_id in instance_ids)

    async def connect(self, _address: str, _port: int) -> Contact:
        return Contact.OPEN

    async def exchange(
        self, _nonce: str, _own_address: str, _peer_address: str, _seconds: float
    ) -> bool | None:
        return True

    async def token(self) -> str:
        self.secret_reads += 1
        if not self.secret:
            raise SecretError(
                Problem("made-up", "the secret cannot be read", "AccessDenied", "allow it")
            )
        tokens = cluster_token.parse_secret(self.secret)
        self.heard(tokens)
        return tokens.issue.text()

    def state(self) -> ClusterState | None:
        return None

    async def changed(self) -> None:
        await asyncio.Event().wait()


@dataclass
class Daemon:
    """A running daemon and its environment."""

    engine: Engine
    around: Founder
    clock: ShiftedClock
    listener: PeerListener
    record: Path
    published: asyncio.Condition

    @property
    def port(self) -> int:
        return self.listener.port

    def remembered(self) -> bytes:
        """Return the bytes of its durable record, or b"" if there is none yet."""
        return self.record.read_bytes() if self.record.exists() else b""

    def said(self) -> list[str]:
        """Return the messages of its events."""
        return [event.message for event in self.engine.events(-1)]

    async def until(self, wanted: Callable[[Status], bool]) -> None:
        """Wait for a status."""
        async with asyncio.timeout(UNTIL), self.published:
            await self.published.wait_for(lambda: wanted(self.engine.status()))

    async def until_said(self, words: str) -> None:
        """Wait for an event."""
        async with asyncio.timeout(UNTIL):
            async for event in self.engine.follow(-1):
                if words in event.message:
                    return

    async def later(self, seconds: float) -> None:
        """Advance its clock, and let it react."""
        self.clock.ahead += seconds
        await self.engine.ping()


@asynccontextmanager
async def whole_daemon(folder: Path, around: Founder) -> AsyncIterator[Daemon]:
    """Run a daemon with its state in `folder` (a record may be there already)."""
    clock, chance, refusals = ShiftedClock(), SystemRandom(), Refusals()
    record = folder / "record.json"
    held: list[Daemon] = []
    tls = Tls(refusals.handshake, lambda: held[0].engine.doubt_token())
    around.heard = tls.hear
    peers = HttpPeers(tls, clock, chance, lambda context: held[0].listener.listen(context))
    nothing: Any = None  # this spec needs nothing from EC2: any call is a bug
    ports = Ports(
        clock=clock,
        metadata=around,
        cloud=lambda _node: around,
        provision=lambda _node: nothing,
        hosted_zones=lambda _node: nothing,
        target_groups=lambda _node: nothing,
        scaling_groups=lambda _node: nothing,
        disks=nothing,
        secrets=lambda _spec, _node: around,
        peers=peers,
        helper=around.host,
        cluster=around,
        network=around,
        random=chance,
        load=lambda _tags: settings(),
        host_name=lambda: MEMBERS[-1].name,
    )
    published = asyncio.Condition()
    telling: set[asyncio.Task[None]] = set()

    async def tell() -> None:
        async with published:
            published.notify_all()

    def publish(_status: Status) -> None:
        telling.add(task := asyncio.create_task(tell()))
        task.add_done_callback(telling.discard)

    engine = Engine(ports, FileStore(record), publish)
    listener = PeerListener(peer_application(engine, refusals), refusals, host="127.0.0.1", port=0)
    held.append(Daemon(engine, around, clock, listener, record, published))
    running = asyncio.create_task(engine.run())
    try:
        yield held[0]
    finally:
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
        around.host.power_off()
        await peers.close()
        await listener.close()


async def mint_here(
    issue: cluster_token.Token,
    trusted: Iterable[cluster_token.Token],
    cluster: str,
    own_id: str,
    now: float,
) -> Minted:
    """Issue certificates like `adapters.mint`, but in process: children would dominate the time."""
    issuer = certificates.authority(issue, cluster)
    believed = [certificates.authority(token, cluster).pem() for token in trusted]
    own = certificates.leaf(issuer, own_id, generate_private_key(SECP256R1()), now)
    return Minted(issuer.name(), "".join(believed), own.pem())
