"""The engine's external dependencies: one Protocol per port, one adapter per Protocol."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Protocol

from muster_common.model.api_path import ApiPath
from muster_common.model.balancer import Target, TargetGroup
from muster_common.model.cloud import (
    Attributes,
    BackupJob,
    Contact,
    GroupRule,
    Inherited,
    Instance,
    InstanceType,
    Node,
    ScheduledVolume,
    Tagged,
    Volume,
    VolumeSnapshot,
)
from muster_common.model.cluster import ClusterState
from muster_common.model.config_diff import Comparison
from muster_common.model.repair import RepairResult
from muster_common.model.reports.disks import Filesystem
from muster_common.model.reports.supervision import Supervision
from muster_common.model.scaling_group import ScalingGroup
from muster_common.model.steps import Verb
from muster_spec.protocol.cluster_export import ClusterExport
from muster_spec.protocol.helper_protocol import (
    Done,
    Params,
    ProbeResult,
    SharedSpec,
    ValidateResult,
)
from muster_spec.protocol.members import FoundingDecision, Member
from muster_spec.protocol.node_facts import NodeFacts
from muster_spec.spec.loader import Settings
from muster_spec.spec.schema import Spec, Tags
from muster_spec.spec.sections.addresses import DnsName
from muster_spec.spec.sections.shared_disks import NewVolume
from musterd.election.messages import Durable, Message
from musterd.interfaces.peer_protocol import Hello, Probe, Probed


class Clock(Protocol):
    """Time. Code compares `monotonic`; `wall` is for display."""

    def monotonic(self) -> float:
        """Return monotonic seconds."""

    def wall(self) -> float:
        """Return seconds since 1970, from the host's clock."""

    async def sleep(self, seconds: float) -> None:
        """Wait."""


class Random(Protocol):
    """Randomness for jitter, identifiers and seeds."""

    def fraction(self) -> float:
        """Return a number in [0, 1)."""

    def hexadecimal(self, length: int) -> str:
        """Return `length` hexadecimal digits, suitable for secrets."""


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
            MetadataError: the tags could not be read.
        """


REHEARSED = frozenset(
    {"ec2:AllocateAddress", "ec2:AssociateAddress", "ec2:AttachVolume", "ec2:CreateVolume",
     "ec2:DescribeInstanceStatus", "ec2:ReplaceRoute", "ec2:StartInstances", "ec2:StopInstances"}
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
        """Return Elastic IP -> its instance or interface, for those that are associated."""

    async def routed(
        self, tables: tuple[str, ...], addresses: tuple[str, ...], role: str = ""
    ) -> Mapping[tuple[str, str], str]:
        """Return (route table, address) -> the target of its /32 route.

        That is an instance, an interface without one, a gateway, or `NO_TABLE`. `role` is the ARN
        of a role that reads the tables, "" for this node's own.
        """

    def last_tags(self) -> Mapping[str, Tagged]:
        """Return the resources that the three methods above have seen last, without a call.

        The keys are an interface's primary address, an Elastic IP, and a route table's id.
        """

    def follow_profile(self, profile: str) -> None:
        """Use new credentials if this node's instance profile differs from the previous one."""

    async def api_paths(self, subnet_ids: tuple[str, ...]) -> Mapping[str, ApiPath]:
        """Return subnet -> how its nodes reach EC2's API."""

    async def may_fence(self, instance_ids: tuple[str, ...]) -> None:
        """Prove by DryRun that this node may stop the instances, and start them again.

        Raises:
            CloudError: it may not, or EC2 did not respond.
        """

    async def described(self, instance_ids: tuple[str, ...]) -> tuple[Instance, ...]:
        """Return these instances, whatever their tags; unknown ones are left out."""

    async def group_rules(self, group_ids: tuple[str, ...]) -> Mapping[str, tuple[GroupRule, ...]]:
        """Return security group -> its ingress and egress rules."""

    async def rehearse(
        self,
        action: str,
        about: str,
        where: str = "",
        volume: NewVolume = SMALLEST,
        role: str = "",
        *,
        inherited: Inherited | None = None,
    ) -> None:
        """Prove by DryRun that this node may do an action to a resource. Raises CloudError.

        `action` is one of `REHEARSED`, `about` the resource's id (several instances: with spaces
        between; a route: TABLE=ADDRESS), `where` the instance to which it would be attached (the
        interface for addresses and routes), or the zone in which `volume` would be created. `role`
        is the ARN of a role that would do it, "" for this node's own. A new resource would get
        what is `inherited`.
        """

    async def probe_assignment(self, interface_id: str, primary: str) -> None:
        """Request an interface's own primary address, which changes nothing. Raises CloudError."""

    async def types(self, names: tuple[str, ...]) -> Mapping[str, InstanceType]:
        """Return instance type -> its capabilities; unknown ones are left out."""

    async def attributes(self, instances: tuple[Instance, ...]) -> Mapping[str, Attributes]:
        """Return instance id -> the attributes that affect stopping and starting it."""

    async def ending(self, instance_ids: tuple[str, ...]) -> frozenset[str]:
        """Return those of the instances that are terminated when their system shuts down."""

    async def volume_keys(self, instance_ids: tuple[str, ...]) -> Mapping[str, str]:
        """Return instance id -> the KMS key of an encrypted volume that it has, if any."""

    async def elastic_room(self, wanted: tuple[Mapping[str, str], ...]) -> tuple[int, int]:
        """Return how many Elastic IPs are to be allocated, and how many the account still can.

        `wanted` has the tags of each; an address with those tags counts as allocated.
        """


class Provision(Protocol):
    """muster's changes in EC2. Each call has a timeout and raises CloudError.

    Every resource is tagged at creation and looked up by its tags.
    """

    async def elastics(self, tags: Mapping[str, str]) -> tuple[tuple[str, str], ...]:
        """Return the elastic addresses with all these tags, each with its allocation id."""

    async def allocate(self, tags: Mapping[str, str]) -> tuple[str, str]:
        """Allocate an elastic address with these tags; return it and its allocation id."""

    async def volumes(self, volume_ids: tuple[str, ...]) -> tuple[Volume, ...]:
        """Return these volumes; unknown ones are left out."""

    async def tagged_volumes(self, tags: Mapping[str, str]) -> tuple[Volume, ...]:
        """Return the volumes with all these tags."""

    async def snapshots(self, volume: Volume) -> tuple[VolumeSnapshot, ...]:
        """Return a volume's snapshots; without any, the one that it was created from."""

    async def scheduled_volumes(
        self, groups: tuple[str, ...], instance_ids: tuple[str, ...]
    ) -> tuple[ScheduledVolume, ...]:
        """Return the instances' data volumes, if a security group's tags announce snapshots."""

    async def backup_jobs(self, resource_arn: str) -> tuple[BackupJob, ...]:
        """Return AWS Backup's jobs of the last 30 days for a resource."""

    async def create_volume(
        self,
        wanted: NewVolume,
        zone: str,
        tags: Mapping[str, str],
        token: str,
        like: tuple[str, ...] = (),
    ) -> Volume:
        """Create a Multi-Attach volume. EC2 creates only one for each token.

        It also gets the key and the tags that the volumes `like` have in common.
        """

    async def attach(self, volume_id: str, instance_id: str, device: str) -> None:
        """Attach a volume, under another name if `device` is in use; unless it is attached."""

    async def start(self, instance_id: str) -> None:
        """Start a stopped instance; nothing happens if it runs already."""


class HostedZones(Protocol):
    """Route 53. Each call has a timeout and raises CloudError."""

    async def record_of(self, name: DnsName) -> str:
        """Return the address in the name's record, "" without a record; several with commas."""

    async def create_record(self, name: DnsName, address: str) -> None:
        """Create the name's record; nothing happens if it exists.

        So a second call proves that this node may change records.
        """

    async def probe_change(self, name: DnsName) -> None:
        """Request a change of the record that Route 53 must reject, unless it denies it first."""


class TargetGroups(Protocol):
    """Elastic Load Balancing. Each call has a timeout and raises CloudError."""

    async def describe(self, name: str) -> TargetGroup | None:
        """Return a target group with its load balancers, None if it does not exist."""

    async def targets(self, group: TargetGroup) -> tuple[Target, ...]:
        """Return the registered targets, with their health."""

    async def register(self, group: TargetGroup, target: Target) -> None:
        """Add a target; nothing happens if the group has it."""

    async def deregister(self, group: TargetGroup, target: Target) -> None:
        """Remove a target."""


class ScalingGroups(Protocol):
    """EC2 Auto Scaling. Each call has a timeout and raises CloudError.

    A change returns False if it came too late, usually because another node was faster.
    """

    async def describe(self, group: str) -> ScalingGroup:
        """Return a group with its hooks and its latest instance refresh."""

    async def complete(self, group: str, hook: str, instance_id: str, *, abandon: bool) -> bool:
        """End an instance's wait for a hook."""

    async def extend(self, group: str, hook: str, instance_id: str) -> bool:
        """Restart the timeout of that wait."""

    async def report_unhealthy(self, instance_id: str) -> bool:
        """Have the group replace an instance."""

    async def suspend(self, group: str, process: str) -> bool:
        """Suspend one of the group's processes."""

    async def cancel_refresh(self, group: str) -> bool:
        """Cancel the group's instance refresh."""

    async def disable_source_check(self, interface_id: str) -> None:
        """Turn off an interface's source/destination check, which a group cannot do."""


class Disks(Protocol):
    """The NVMe disks that this node's kernel has detected."""

    def serials(self) -> Mapping[str, str]:
        """Return serial number -> kernel's name of the disk, such as `nvme1n1`."""


class Secrets(Protocol):
    """The one configured source of the cluster token."""

    async def token(self) -> str:
        """Return the token text. Raises SecretError."""

    async def create(self, token: str = "") -> str:
        """Create a missing secret with this token or a new one, and return the token that it has.

        That is another node's if it was faster. Raises SecretError.
        """


class Peers(Protocol):
    """Other nodes' musterd, over mutual TLS. Each call is bounded in time, raises PeerError."""

    async def open(self, token: str, cluster: str, own_id: str) -> tuple[str, ...]:
        """Load the cluster token, open the peer port and enable outgoing calls. Idempotent.

        Returns the names of all tokens that the source trusts now, this one's first.
        """

    async def hello(self, instance_id: str, address: str, hello: Hello) -> Hello:
        """Exchange states with the peer that must prove to be `instance_id`."""

    async def send(self, instance_id: str, address: str, message: Message, term: int) -> None:
        """Deliver one election message."""

    async def probe(self, instance_id: str, address: str, probe: Probe) -> Probed:
        """Have the peer probe this node's ports, and return its results."""

    async def offer(self, instance_id: str, address: str) -> str:
        """Return the token by which a newcomer's pcsd accepts this node, the conductor."""

    async def spec(self, instance_id: str, address: str, challenge: str) -> SharedSpec:
        """Return the conductor's spec, as its root has signed it for this node."""

    async def files(self, instance_id: str, address: str, challenge: str) -> SharedSpec:
        """Return a member's cluster files, as its root has encrypted them for this node's."""

    async def ask_status(self, instance_id: str, address: str) -> dict[str, object]:
        """Return the peer's public status; another version may have different keys."""


class Network(Protocol):
    """Network probes from this node to another. Failures are returned, not raised."""

    async def connect(self, address: str, port: int) -> Contact:
        """Probe a TCP port, with a timeout of two seconds."""

    async def exchange(
        self, nonce: str, own_address: str, peer_address: str, seconds: float
    ) -> bool | None:
        """Exchange `nonce` with the peer over UDP 5405; return True if the peer's arrived.

        Listens for at most `seconds`. None if this node's port is taken, by Corosync or by `close`.
        """

    async def resolve(self, name: str) -> str:
        """Return the IPv4 address that this node's resolver has for a name, "" for none."""

    def close(self) -> None:
        """Release the port permanently: Corosync is about to bind it."""


class Helper(Protocol):
    """muster-helper, one verb at a time. Raises HelperError."""

    async def survey(self, params: Params) -> NodeFacts:
        """Survey this node."""

    async def change(self, verb: Verb, params: Params, progress: Callable[[str], None]) -> Done:
        """Perform a verb that changes the node; `progress` receives each progress message."""

    async def validate(self, params: Params) -> ValidateResult:
        """Do a trial build of the spec's CIB; other verbs do not wait for it."""

    async def probe(self, params: Params) -> ProbeResult:
        """Query the fence agent for each member's status."""

    async def repair(self, params: Params, progress: Callable[[str], None]) -> RepairResult:
        """Have root apply the repair rules."""

    async def compare(self, params: Params) -> Comparison:
        """Compare the running cluster with the spec."""

    async def share(self, params: Params) -> SharedSpec:
        """Return this node's spec, signed for a newcomer."""

    async def share_files(self, params: Params) -> SharedSpec:
        """Return this node's cluster files, encrypted for root on another member."""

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

    `joining` is the formed cluster that this node has requested to join; `left` means that the
    members have removed this node, so it rejoins only on request.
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
    remotes: tuple[Member, ...] = ()  # the cluster's remote nodes


class Store(Protocol):
    """Durable storage (temporary file, fsync, rename, fsync of the directory)."""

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
    target_groups: Callable[[Node], TargetGroups]
    scaling_groups: Callable[[Node], ScalingGroups]
    disks: Disks
    secrets: Callable[[Spec, Node], Secrets]
    peers: Peers
    helper: Helper
    cluster: Cluster
    network: Network
    random: Random
    load: Callable[[Tags], Settings]
    host_name: Callable[[], str]
    filesystems: Callable[[], tuple[Filesystem, ...]] = tuple  # those with the cluster's state
