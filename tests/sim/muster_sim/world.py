"""A whole region in one process: real engines, simulated ports, virtual time, one seed."""

import asyncio
import math
import random
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from fake_cluster import FakeCluster
from fake_host import Disk, FakeHost
from identities import member
from muster_api.models import Status
from muster_common.errors import PeerError, StoreError
from muster_common.messages.message import Problem
from muster_common.messages.phases import ACTION_CRASHED
from muster_common.model.cloud import Contact, Instance, InstanceState
from muster_sim.ec2 import Ec2
from muster_sim.estate import Estate, Permissions
from muster_sim.faults import Faults
from muster_sim.foundings import Foundings
from muster_sim.invariants import InvariantError, check_together
from muster_sim.watch import Watch
from muster_sim.wording import told
from muster_spec.spec.loader import Settings, load
from muster_spec.spec.schema import Spec, Tags
from musterd.election.messages import Durable, Message
from musterd.engine.engine import Engine
from musterd.interfaces.peer_protocol import Hello, Probe, Probed
from musterd.interfaces.ports import Ports, Record, ScalingGroups
from musterd.lifecycle.discovery import CONFIRM_AFTER, READ_EVERY, STALE_AFTER
from musterd.state.evolve import evolve

LARGEST = 16  # founders a spec may ask for; simulated spaces may have more
TOKEN = "mst1_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8_Yw3NKW"


BOOT = 10.0  # seconds from the start of an instance until its daemon runs
LAUNCHES = 1_000_000.0  # EC2's clock at the start of a simulation
LONGEST_LAG = 30.0  # maximum staleness of an EC2 response, in seconds
REMEMBERED = LONGEST_LAG + STALE_AFTER  # seconds for which daemons may act on old data


@dataclass
class Counts:
    """The cost of the founding for one node."""

    hellos: int = 0  # requests; each is answered by a hello
    messages: int = 0  # of the election, as sent
    reads: int = 0  # of EC2


class SimNode(Permissions):
    """One instance: its disk and record survive a restart, its daemon does not."""

    profile = "arn:aws:iam::123456789012:instance-profile/muster"

    def __init__(self, region: "SimRegion", number: int, created: float) -> None:
        self.region = region
        self.number = number
        one = member(number)
        self.instance_id, self.address = one.instance_id, one.address
        self.created = created
        self.launch_index = number - 1
        self.state = InstanceState.RUNNING
        self.tagged = True
        self.tagged_since = float("-inf")  # when it was restored; -inf if launched with it
        self.wall_ahead = 0.0  # seconds by which this node's wall clock is wrong
        self.chance = random.Random(f"{region.seed}/{number}")
        self.host = FakeHost(one.instance_id, one.name, one.address, region.cluster, self.chance)
        region.cluster.hosts.append(self.host)
        self.host.began = lambda verb: region.moment(verb, self)
        self.host.fence = region.fence
        self.host.reboot = self.reboot
        self.launched = created
        self.record: Record | None = None
        self.engine: Engine | None = None
        self.task: asyncio.Task[None] | None = None
        self.status: Status | None = None
        self.written: Status | None = None  # the file in /run, which a boot empties
        self.counts = Counts()
        self.read_at = -math.inf  # when this daemon last read EC2
        self.read_early = False
        self.open_door = False  # this daemon has the token, so it can make and accept calls
        self.talks: set[str] = set()  # what it sends by UDP now
        self.stays_off = False  # fenced while it was leaving: nobody starts it (ADR 27)

    @property
    def short(self) -> str:
        """Return the node's name in transcripts."""
        return f"n{self.number}"

    @property
    def terminated(self) -> bool:
        """Return True if the instance is terminated."""
        return self.state is InstanceState.TERMINATED

    # --- ports --------------------------------------------------------------------------------

    def monotonic(self) -> float:
        return self.region.now()

    def wall(self) -> float:
        return 1_700_000_000.0 + self.monotonic() + self.wall_ahead

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def fraction(self) -> float:
        return self.chance.random()

    def hexadecimal(self, length: int) -> str:
        return f"{self.chance.getrandbits(4 * length):0{length}x}"

    async def documents(self, paths: Mapping[str, str]) -> Mapping[str, str]:
        await asyncio.sleep(0.05)
        return await super().documents(paths)

    async def tags(self) -> Mapping[str, str]:
        if not self.tagged:
            return {}
        size = min(self.region.size, LARGEST)
        return {"muster:cluster": "web", "muster:size": str(size)}

    async def instances(self, tag: str, value: str) -> tuple[Instance, ...]:
        assert (tag, value) == ("muster:cluster", "web")
        # A founder may repeat a read once, to confirm it.
        gap, was_early = self.monotonic() - self.read_at + 0.001, self.read_early
        self.read_early = gap < READ_EVERY
        if self.read_early and (was_early or gap < CONFIRM_AFTER):
            self.region.broken.append(f"{self.short} read EC2 again before {READ_EVERY} s")
        self.read_at = self.monotonic()
        return await self._listed()

    async def _listed(self) -> tuple[Instance, ...]:
        self.counts.reads += 1
        await asyncio.sleep(self.chance.uniform(0.05, 0.3))
        return self.region.ec2.answer(self.instance_id)

    async def described(self, instance_ids: tuple[str, ...]) -> tuple[Instance, ...]:
        self.counts.reads += 1
        await asyncio.sleep(self.chance.uniform(0.05, 0.3))
        return self.region.ec2.described(self.instance_id, instance_ids)

    async def token(self) -> str:
        await asyncio.sleep(0.2)
        return TOKEN

    async def open(self, token: str, cluster: str, own_id: str) -> tuple[str, ...]:
        assert (token, cluster, own_id) == (TOKEN, "web", self.instance_id)
        self.open_door = True
        return ("a-token",)

    async def hello(self, instance_id: str, address: str, hello: Hello) -> Hello:
        self.counts.hellos += 1
        peer = await self.region.reach(self, address)
        if peer.instance_id != instance_id or peer.engine is None:
            raise PeerError(Problem("made-up", f"{address} is not {instance_id}"), rejected=True)
        await self._be_known_to(peer.engine, address)
        answer = await peer.engine.hello(_on_the_wire(hello))
        await self.region.reach(peer, self.address)
        return _on_the_wire(answer)

    async def send(self, instance_id: str, address: str, message: Message, term: int) -> None:
        del term
        self.counts.messages += 1
        peer = await self.region.reach(self, address)
        engine = peer.engine
        if peer.instance_id != instance_id or engine is None or engine.formed():
            raise PeerError(Problem("made-up", f"{address} takes no messages"), rejected=True)
        await self._be_known_to(engine, address)
        copies = 2 if self.chance.random() < self.region.faults.repeat else 1
        for _ in range(copies):
            if self.region.transcript is not None:
                self.region.tell(f"{peer.short} hears {self.short}: {told(message)}")
            await engine.receive(self.instance_id, message)

    async def probe(self, instance_id: str, address: str, probe: Probe) -> Probed:
        peer = await self.region.reach(self, address)
        if peer.instance_id != instance_id or peer.engine is None:
            raise PeerError(Problem("made-up", f"{address} is not {instance_id}"), rejected=True)
        return await peer.engine.probe(self.instance_id, probe)

    async def offer(self, instance_id: str, address: str) -> str:
        peer = await self.region.reach(self, address)
        if peer.instance_id != instance_id or peer.engine is None:
            raise PeerError(Problem("made-up", f"{address} is not {instance_id}"), rejected=True)
        return peer.engine.offer(self.instance_id)

    async def ask_status(self, instance_id: str, address: str) -> dict[str, object]:
        peer = await self.region.reach(self, address)
        if peer.instance_id != instance_id or peer.engine is None:
            raise PeerError(Problem("made-up", f"{address} is not {instance_id}"), rejected=True)
        return {"phase": peer.engine.status().phase}

    async def connect(self, address: str, port: int) -> Contact:
        assert 0 < port < 2**16
        try:
            await self.region.reach(self, address)
        except PeerError:
            return Contact.SILENT
        return Contact.OPEN

    async def exchange(
        self, nonce: str, own_address: str, peer_address: str, seconds: float
    ) -> bool | None:
        assert (len(nonce), own_address) == (32, self.address)
        peer = next(node for node in self.region.nodes if node.address == peer_address)
        cut = (peer.instance_id, self.instance_id) in self.region.faults.cut
        self.talks.add(nonce)
        try:
            heard = await self.region.until(lambda: nonce in peer.talks and not cut, seconds)
            await asyncio.sleep(0.5 if heard else 0.0)  # so that the peer hears this node too
        finally:
            self.talks.discard(nonce)
        return heard

    async def _be_known_to(self, engine: Engine, address: str) -> None:
        """Pass the peer's door: it serves members, and has EC2 read again for a stranger."""
        if engine.member_addresses(self.instance_id) is None:
            await engine.refresh_members(self.instance_id)
            raise PeerError(Problem("made-up", f"{address} does not know this node"), rejected=True)

    def load(self) -> Record | None:
        if self.record is None:
            return None
        return replace(self.record, durable=self.region.recall(self.record.durable))

    def save(self, record: Record) -> None:
        if self.instance_id in self.region.full:
            raise StoreError(Problem("made-up", "disk full"))
        before, self.record = self.record, record
        old = before.durable if before is not None else Durable()
        if record.durable.voted_for != old.voted_for:
            self.region.moment("voted", self)
        if record.durable.accepted not in {None, old.accepted}:
            self.region.moment("accepted", self)
        decided = record.durable.decided
        if decided is not None and old.decided is None:
            self.region.moment("decided", self)
            self.region.tell(f"{self.short} knows {decided.uuid[:8]} to be decided")
            self.region.foundings.learned(self, decided)
        self.region.saved(self)

    # --- lifecycle ----------------------------------------------------------------------------

    def becomes(self, state: InstanceState | None = None, *, tagged: bool | None = None) -> None:
        """Change the instance's state in EC2."""
        self.state = self.state if state is None else state
        if tagged and not self.tagged:
            self.tagged_since = self.region.now()
        self.tagged = self.tagged if tagged is None else tagged
        self.region.ec2.note(self._as_instance(), tagged=self.tagged)

    def _as_instance(self) -> Instance:
        return Instance(
            self.instance_id,
            self.state,
            self.created,
            self.address,
            (self.address,),
            "eu-west-1a",
            "subnet-1",
            "vpc-1",
            started=self.launched,
            scaling_group=self.region.group_name,
            tags=frozenset({("muster:cluster", "web")} if self.tagged else ()),
            profile=self.profile,
        )

    def settings(self, tags: Tags) -> Settings:
        """Read the spec as the daemon would, from a file that does not exist and the tags."""
        settings = load(tags, Path("/nonexistent"), Path("/nonexistent"))
        cluster = replace(settings.spec.cluster, size=self.region.size)
        spec: Spec = replace(settings.spec, cluster=cluster, **self.region.spec_changes)  # type: ignore[arg-type]
        return replace(settings, spec=spec)

    def boot(self) -> None:
        """Start the daemon, and the cluster too if it is enabled on this node."""
        self.host.is_on = True
        if self.host.disk.serves:
            self.host.starts.set()
        if self.host.disk.enabled:
            self.host.start_cluster()
        watch = self.region.watch(self)
        ports = Ports(
            clock=self,
            metadata=self,
            cloud=lambda _node: self,
            provision=lambda _node: self.region.estate,
            hosted_zones=lambda _node: self.region.estate,
            target_groups=lambda _node: self.region.estate,  # no simulated spec has a balancer
            scaling_groups=lambda _node: self.region.group,
            disks=self.region.estate.at(self.instance_id),
            secrets=lambda _spec, _node: self,
            peers=self,
            helper=self.host,
            cluster=watch,
            network=self,
            random=self,
            load=self.settings,
            host_name=lambda: self.host.name,
        )
        self.read_at, self.open_door = -math.inf, False
        self.engine = Engine(ports, self, self._publish, self.written)
        self.task = asyncio.create_task(self.engine.run())

    def _publish(self, status: Status) -> None:
        if self.status is None or status.phase != self.status.phase:
            self.region.tell(f"{self.short} is {status.phase}: {status.reason}")
        self.status = self.written = status
        crashed = (one for one in status.findings if one.code == ACTION_CRASHED.code)
        self.region.broken += (f"{self.short}: {one.what}" for one in crashed)

    def kill(self) -> None:
        """SIGKILL the daemon; unsaved state is lost."""
        if self.task is not None:
            self.task.cancel()
            self.region.ended.append(self.task)
        self.engine, self.task = None, None

    async def leave(self) -> None:
        """Run `muster leave` on the node. Raises MusterError."""
        assert self.engine is not None
        await self.engine.leave("", "uid 0")
        self.region.cluster.marked.add(self.instance_id)

    def crash(self) -> None:
        """Crash the node: the daemon, Corosync and everything else but the disk is lost."""
        self.kill()
        self.written = None
        self.host.power_off()

    def reboot(self) -> None:
        """Reboot the operating system, as on an administrator's request."""
        self.crash()
        self.host.boots += 1
        self.region.boot_later(self)

    def lose_disk(self) -> None:
        """Crash the node, and reset its root volume to its state at launch."""
        self.crash()
        self.record, self.host.disk = None, Disk()
        self.region.foundings.forgets(self)

    def terminate(self) -> None:
        """Terminate the instance."""
        self.crash()
        self.becomes(InstanceState.TERMINATED)


def _on_the_wire(hello: Hello) -> Hello:
    """Return the hello as it arrives: what its sender may still change is a copy."""
    return evolve(hello, proofs=dict(hello.proofs))


class SimRegion:
    """All nodes, the network between them, and their state in EC2."""

    def __init__(self, seed: int, size: int, created: Sequence[float] = ()) -> None:
        self.seed = seed
        self.size = size
        self.faults = Faults()
        self.chance = random.Random(seed)
        self.now = asyncio.get_running_loop().time
        self.cluster = FakeCluster(self.now, ("fence-web",))
        self.cluster.connected = lambda a, b: not {(a, b), (b, a)} & self.faults.cut
        self.cluster.terminated = lambda one: any(
            node.instance_id == one and node.terminated for node in self.nodes
        )
        self.transcript: list[str] | None = None
        self.foundings = Foundings(self, REMEMBERED)
        self.moments: dict[str, asyncio.Future[SimNode]] = {}
        self.ended: list[asyncio.Task[None]] = []
        self.spec_changes: dict[str, object] = {}
        self.full: set[str] = set()  # instances whose disk is full
        self.broken: list[str] = []  # invariant violations, recorded as they happened
        self.recall: Callable[[Durable], Durable] = lambda durable: durable
        self.watch: Callable[[SimNode], Watch] = Watch
        self.ec2 = Ec2(self.now, self.chance)
        self.estate = Estate(self.chance, self.start)
        self.group: ScalingGroups | None = None  # see muster_sim.group
        self.group_name = ""
        self.nodes: list[SimNode] = []
        # Each fence: its time, its target, and the daemons that ran then.
        self.fences: list[tuple[float, str, tuple[str, ...]]] = []
        self._at: dict[str, SimNode] = {}  # by address
        for at in created or [1000.0 + n for n in range(size)]:
            self.launch(at)

    async def reach(self, sender: SimNode, address: str) -> SimNode:
        """Deliver a call over the network, or drop it."""
        assert sender.open_door
        low, high = self.faults.latency
        await asyncio.sleep(self.chance.uniform(low, high))
        peer = self._at.get(address)
        cut = peer is not None and (sender.instance_id, peer.instance_id) in self.faults.cut
        if peer is None or cut or self.chance.random() < self.faults.lose:
            await asyncio.sleep(4.0)
            raise PeerError(Problem("made-up", f"{address} does not answer"), rejected=False)
        if peer.engine is None or not peer.open_door:
            raise PeerError(Problem("made-up", f"{address} refuses the connection"), rejected=False)
        return peer

    def moment(self, what: str, node: SimNode) -> None:
        """Signal to waiters that a node reached this moment; only the first node counts."""
        if what not in self.moments:
            self.moments[what] = asyncio.get_running_loop().create_future()
        if not self.moments[what].done():
            self.moments[what].set_result(node)

    async def await_moment(self, what: str) -> SimNode:
        """Wait for the first node to reach this moment, and return it."""
        if what not in self.moments:
            self.moments[what] = asyncio.get_running_loop().create_future()
        return await asyncio.shield(self.moments[what])

    def saved(self, node: SimNode) -> None:
        """Check the invariants across all daemons when one of them has saved its record."""
        there = (n for n in self.nodes if self.foundings.binds(n))
        elections = (n.engine.election() for n in there if n.engine is not None)
        try:
            check_together(elections)
        except InvariantError as broken:
            self.broken.append(f"{broken}, as {node.short} writes it down")

    def tell(self, what: str) -> None:
        """Write a line of the transcript, if there is one."""
        if self.transcript is not None:
            self.transcript.append(f"{self.now():8.3f} {what}")

    def launch(self, created: float) -> SimNode:
        """Return one more instance, not yet booted."""
        node = SimNode(self, len(self.nodes) + 1, created)
        self.nodes.append(node)
        self._at[node.address] = node
        node.becomes(InstanceState.RUNNING)
        return node

    async def end(self) -> None:
        """Stop every daemon and wait for it; one that does not exit is a bug."""
        for node in self.nodes:
            node.crash()
        if self.ended:
            _, stuck = await asyncio.wait(self.ended, timeout=5.0)
            assert not stuck, f"{len(stuck)} daemons do not end when cancelled"
        await asyncio.sleep(0.01)  # until their pending work has ended too

    def fence(self, instance_id: str) -> None:
        """Stop an instance through EC2; it stays off until it is started."""
        node = next(each for each in self.nodes if each.instance_id == instance_id)
        now = self.now()
        self.fences.append((now, instance_id, tuple(n.host.name for n in self.nodes if n.engine)))
        node.stays_off |= instance_id in self.cluster.marked
        node.crash()
        node.becomes(InstanceState.STOPPED)
        self.cluster.fenced[node.host.name] = LAUNCHES + now

    def start(self, instance_id: str) -> None:
        """Start a stopped instance through EC2; its daemon runs after the boot time."""
        node = next(each for each in self.nodes if each.instance_id == instance_id)
        if node.state is not InstanceState.STOPPED:
            return
        node.launched = LAUNCHES + self.now()
        node.stays_off = False
        node.becomes(InstanceState.RUNNING)
        node.host.boots += 1
        self.boot_later(node)

    def boot_later(self, node: SimNode) -> None:
        """Start a node's daemon after the boot time."""
        self.ended.append(asyncio.create_task(self._boot_later(node)))

    async def _boot_later(self, node: SimNode) -> None:
        await asyncio.sleep(BOOT)
        if node.engine is None and node.state is InstanceState.RUNNING:
            node.boot()

    async def until(self, condition: Callable[[], bool], seconds: float) -> bool:
        """Advance virtual time until the condition holds; return False on timeout."""
        loop = asyncio.get_running_loop()
        end = loop.time() + seconds
        while not condition():
            if loop.time() >= end:
                return False
            await asyncio.sleep(0.25)
        return True

    def phases(self) -> list[str]:
        """Return every node's phase."""
        return [node.status.phase if node.status else "off" for node in self.nodes]
