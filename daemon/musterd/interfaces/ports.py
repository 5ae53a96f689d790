"""What the engine needs from outside: one Protocol for each port, one adapter for each Protocol."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Protocol

from muster_common.model.cloud import (
    Attributes,
    Contact,
    GroupRule,
    Instance,
    InstanceType,
    Node,
    Volume,
)
from muster_common.model.cluster import ClusterState, FoundingDecision, Member
from muster_common.model.cluster_export import ClusterExport
from muster_common.model.config_diff import Comparison
from muster_common.model.helper_protocol import (
    Done,
    Params,
    ProbeResult,
    SharedSpec,
    ValidateResult,
)
from muster_common.model.node_facts import NodeFacts
from muster_common.model.repair import RepairResult
from muster_common.model.steps import Verb
from muster_common.model.supervision import Supervision
from muster_common.spec.loader import Settings
from muster_common.spec.schema import DnsName, NewVolume, Spec, Tags
from musterd.election.messages import Durable, Message
from musterd.interfaces.peer_protocol import Hello, Probe, Probed


class Clock(Protocol):
    """Time. Code compares `monotonic`; `wall` is for people."""

    def monotonic(self) -> float:
        """Return seconds that never go back."""

    def wall(self) -> float:
        """Return seconds since 1970, as good as the host's clock."""

    async def sleep(self, seconds: float) -> None:
        """Wait."""


class Random(Protocol):
    """Chance: jitter, identifiers, seeds."""

    def fraction(self) -> float:
        """Return a number in [0, 1)."""

    def hexadecimal(self, length: int) -> str:
        """Return `length` hexadecimal digits, fit for secrets."""


class Metadata(Protocol):
    """IMDSv2."""

    async def documents(self, paths: Mapping[str, str]) -> Mapping[str, str]:
        """Return the text of each path below meta-data/, by the same keys; absent ones left out.

        `{mac}` in a path is the primary interface's. Raises MetadataError.
        """

    async def tags(self) -> Mapping[str, str]:
        """Return the instance's tags.

        Raises:
            TagsOffError: tags in metadata are off.
            MetadataError: it is not known.
        """


REHEARSED = frozenset(
    {"ec2:AllocateAddress", "ec2:AssociateAddress", "ec2:AttachVolume", "ec2:CreateVolume",
     "ec2:ReplaceRoute", "ec2:StartInstances", "ec2:StopInstances"}
)  # fmt: skip
"""Actions that `Cloud.rehearse` knows. AssignPrivateIpAddresses has no DryRun."""


SMALLEST = NewVolume(size=4, iops=100)


class Cloud(Protocol):
    """EC2. Each call is bounded in time and raises CloudError; an error is never an empty list."""

    async def instances(self, tag: str, value: str) -> tuple[Instance, ...]:
        """Return every instance with the tag, terminated ones included (all pages)."""

    async def allocation(self, elastic_ip: str) -> str:
        """Return the allocation id of an elastic address of this account."""

    async def holders(self, addresses: tuple[str, ...]) -> Mapping[str, str]:
        """Return private address -> instance id, for those addresses that an interface has.

        An interface without an instance is listed by its own id.
        """

    async def elastic_holders(self, addresses: tuple[str, ...]) -> Mapping[str, str]:
        """Return elastic address -> instance or interface it leads to, for those that lead."""

    async def routed(
        self, tables: tuple[str, ...], addresses: tuple[str, ...], role: str = ""
    ) -> Mapping[tuple[str, str], str]:
        """Return (route table, address) -> what its /32 route leads to.

        That is an instance, an interface without one, a gateway, or `NO_TABLE`. `role` is the ARN
        of a role that reads the tables, "" for this node's own.
        """

    async def may_fence(self, instance_ids: tuple[str, ...]) -> None:
        """Prove by DryRun that this node may stop the instances, and start them again.

        Raises:
            CloudError: it may not, or EC2 did not answer.
        """

    async def described(self, instance_ids: tuple[str, ...]) -> tuple[Instance, ...]:
        """Return these instances, whatever their tags; unknown ones are left out."""

    async def group_rules(self, group_ids: tuple[str, ...]) -> Mapping[str, tuple[GroupRule, ...]]:
        """Return security group -> its permissions, in both directions."""

    async def rehearse(
        self,
        action: str,
        about: str,
        where: str = "",
        volume: NewVolume = SMALLEST,
        role: str = "",
    ) -> None:
        """Prove by DryRun that this node may do an action to a resource. Raises CloudError.

        `action` is one of `REHEARSED`, `about` the resource's id (several instances: with spaces
        between), `where` the instance to which it would be attached (the interface for addresses
        and routes), or the zone in which `volume` would be created. `role` is the ARN of a role
        that would do it, "" for this node's own.
        """

    async def types(self, names: tuple[str, ...]) -> Mapping[str, InstanceType]:
        """Return instance type -> what its instances can have; unknown ones are left out."""

    async def attributes(self, instances: tuple[Instance, ...]) -> Mapping[str, Attributes]:
        """Return instance id -> what decides whether it can be stopped and started again."""

    async def ending(self, instance_ids: tuple[str, ...]) -> frozenset[str]:
        """Return those of the instances that are terminated when their system shuts down."""

    async def volume_keys(self, instance_ids: tuple[str, ...]) -> Mapping[str, str]:
        """Return instance id -> the KMS key of an encrypted volume that it has, if any."""

    async def elastic_room(self, wanted: tuple[Mapping[str, str], ...]) -> tuple[int, int]:
        """Return how many Elastic IPs are to be allocated, and how many the account still can.

        `wanted` has the tags of each; one that has them already is there.
        """


class Provision(Protocol):
    """What muster changes in EC2. Bounded in time, raises CloudError.

    Everything that it creates has its tags from the start, and is found by them.
    """

    async def elastics(self, tags: Mapping[str, str]) -> tuple[tuple[str, str], ...]:
        """Return the elastic addresses with all these tags, each with its allocation id."""

    async def allocate(self, tags: Mapping[str, str]) -> tuple[str, str]:
        """Allocate an elastic address with these tags; return it and its allocation id."""

    async def volumes(self, volume_ids: tuple[str, ...]) -> tuple[Volume, ...]:
        """Return these volumes; unknown ones are left out."""

    async def tagged_volumes(self, tags: Mapping[str, str]) -> tuple[Volume, ...]:
        """Return the volumes with all these tags."""

    async def create_volume(
        self, wanted: NewVolume, zone: str, tags: Mapping[str, str], token: str
    ) -> Volume:
        """Create a Multi-Attach volume. EC2 creates only one for each token."""

    async def attach(self, volume_id: str, instance_id: str, device: str) -> None:
        """Attach a volume to an instance; nothing happens if it is attached already."""

    async def start(self, instance_id: str) -> None:
        """Start a stopped instance; nothing happens if it runs already."""


class HostedZones(Protocol):
    """Route 53. Bounded in time, raises CloudError."""

    async def record_of(self, name: DnsName) -> str:
        """Return the address in the name's record, "" without a record; several with commas."""

    async def create_record(self, name: DnsName, address: str) -> None:
        """Create the name's record; nothing happens if it is there.

        So a second call proves that this node may change records.
        """


class Disks(Protocol):
    """The NVMe disks this node's kernel has."""

    def serials(self) -> Mapping[str, str]:
        """Return serial number -> kernel's name of the disk, such as `nvme1n1`."""


class Secrets(Protocol):
    """The one configured source of the cluster token."""

    async def token(self) -> str:
        """Return the token text (created by the first node to ask). Raises SecretError."""


class Peers(Protocol):
    """Other nodes' musterd, over mutual TLS. Each call is bounded in time, raises PeerError."""

    async def open(self, token: str, cluster: str, own_id: str) -> tuple[str, ...]:
        """Take the cluster token: open the peer port, and be able to call. Idempotent.

        Returns the names of all tokens that the source trusts now, this one's first.
        """

    async def hello(self, instance_id: str, address: str, hello: Hello) -> Hello:
        """Exchange states with the peer that must prove to be `instance_id`."""

    async def send(self, instance_id: str, address: str, message: Message, term: int) -> None:
        """Deliver one election message."""

    async def probe(self, instance_id: str, address: str, probe: Probe) -> Probed:
        """Ask the peer to try this node's ports, and return what it found."""

    async def offer(self, instance_id: str, address: str) -> str:
        """Return the token by which a newcomer's pcsd accepts this node, the conductor."""

    async def spec(self, instance_id: str, address: str, challenge: str) -> SharedSpec:
        """Return the conductor's spec, as its root has signed it for this node."""

    async def ask_status(self, instance_id: str, address: str) -> dict[str, object]:
        """Return what the peer shows its own users; its version may have other keys."""


class Network(Protocol):
    """Connections to another node, tried from this one. Failures are returned, not raised."""

    async def connect(self, address: str, port: int) -> Contact:
        """Try a TCP port; two seconds at most."""

    async def exchange(
        self, nonce: str, own_address: str, peer_address: str, seconds: float
    ) -> bool | None:
        """Exchange `nonce` with the peer over UDP 5405; return True if the peer's arrived.

        Listens for at most `seconds`. None if this node's port is taken, by Corosync or by `close`.
        """

    async def resolve(self, name: str) -> str:
        """Return the IPv4 address that this node's resolver has for a name, "" for none."""

    def close(self) -> None:
        """Give the port up for good: Corosync is about to need it."""


class Helper(Protocol):
    """muster-helper, one verb at a time. Raises HelperError."""

    async def survey(self, params: Params) -> NodeFacts:
        """Survey this node."""

    async def change(self, verb: Verb, params: Params, progress: Callable[[str], None]) -> Done:
        """Perform a verb that changes the node; `progress` gets each of its sentences."""

    async def validate(self, params: Params) -> ValidateResult:
        """Build the spec's CIB on trial; other verbs do not wait for it."""

    async def probe(self, params: Params) -> ProbeResult:
        """Ask the fencing agent for each member's status."""

    async def repair(self, params: Params, progress: Callable[[str], None]) -> RepairResult:
        """Have root apply the repair rules."""

    async def compare(self, params: Params) -> Comparison:
        """Compare the running cluster with the spec."""

    async def share(self, params: Params) -> SharedSpec:
        """Return this node's spec, signed for a newcomer."""

    async def export(self, params: Params) -> ClusterExport:
        """Return the running cluster as a spec."""


class Cluster(Protocol):
    """The running cluster, as the watch unit's file shows it."""

    def state(self) -> ClusterState | None:
        """Return the latest state, None while there is none (not running, or not written yet)."""

    def supervision(self) -> Supervision | None:
        """Return the supervisor's report as of the last `state`; None if there can be none."""

    async def changed(self) -> None:
        """Return when the file may have changed."""

    def holds(self, address: str) -> bool:
        """Return True if this node's kernel has the address."""


@dataclass(frozen=True)
class Record:
    """Everything durable: the election's part, whether the cluster was formed, fencing proofs.

    `joining` is the formed cluster that this node has asked to join; with `left` the members have
    removed this node, so that it joins again only when asked to.
    """

    durable: Durable
    formed: bool = False
    proofs: dict[str, tuple[str, float]] = field(default_factory=dict)  # id -> how, wall time
    real: dict[str, float] = field(default_factory=dict)  # id -> when really fenced, wall time
    real_for: str = ""  # the fingerprint of the fencing that was proven
    fences: dict[str, float] = field(default_factory=dict)  # id -> latest one (wall time)
    started: tuple[str, ...] = ()  # of those, the instances that were started again since
    applied: dict[str, str] = field(default_factory=dict)  # as NodeState.applied
    joining: FoundingDecision | None = None
    left: bool = False
    instance_id: str = ""  # of the writer: an image may carry the file to another instance
    remotes: tuple[Member, ...] = ()  # the cluster's nodes of Pacemaker Remote


class Store(Protocol):
    """Durable memory (temp file, fsync, rename, fsync of the folder)."""

    def load(self) -> Record | None:
        """Return the record, None when never written. Raises StoreError when it is broken."""

    def save(self, record: Record) -> None:
        """Make the record durable before returning."""


@dataclass(frozen=True)
class Ports:
    """All ports but the store's. AWS clients are created once the region is known."""

    clock: Clock
    metadata: Metadata
    cloud: Callable[[Node], Cloud]
    provision: Callable[[Node], Provision]
    hosted_zones: Callable[[Node], HostedZones]
    disks: Disks
    secrets: Callable[[Spec, Node], Secrets]
    peers: Peers
    helper: Helper
    cluster: Cluster
    network: Network
    random: Random
    load: Callable[[Tags], Settings]
    host_name: Callable[[], str]
