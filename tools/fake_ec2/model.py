"""The region's resources as plain data. The rules are in `estate` and `addressing`."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from ipaddress import IPv4Address, IPv4Network
from typing import Any

ACCOUNT = "123456789012"


class State(StrEnum):
    """The lifecycle states of an instance, with EC2's names."""

    PENDING = "pending"
    RUNNING = "running"
    SHUTTING_DOWN = "shutting-down"
    TERMINATED = "terminated"
    STOPPING = "stopping"
    STOPPED = "stopped"

    @property
    def code(self) -> int:
        """EC2's number for the state (InstanceState.Code in the API reference)."""
        return _STATE_CODES[self]


_STATE_CODES = {
    State.PENDING: 0,
    State.RUNNING: 16,
    State.SHUTTING_DOWN: 32,
    State.TERMINATED: 48,
    State.STOPPING: 64,
    State.STOPPED: 80,
}


_VPC = IPv4Network("10.0.0.0/16")
_SUBNETS = tuple((zone, IPv4Network(f"10.0.{n}.0/24")) for n, zone in enumerate("abc"))
_ELASTIC = IPv4Network("203.0.113.0/24")
_API = IPv4Address("10.0.0.2")
_IMDS = IPv4Address("169.254.169.254")


@dataclass(frozen=True)
class Layout:
    """The region's addresses and ports. The defaults are the lab's; tests use loopback.

    Attributes:
        vpc: the VPC's block.
        subnets: one block per zone letter; instances get the first by default.
        elastic: the pool of public addresses.
        first_host: host number of the first address assigned in a subnet.
        api: address of the API and the resolver.
        api_port: TLS port of the API.
        dns_port: UDP and TCP port of the resolver.
        imds: address of the metadata service.
        imds_port: its port.
    """

    vpc: IPv4Network = _VPC
    subnets: tuple[tuple[str, IPv4Network], ...] = _SUBNETS
    elastic: IPv4Network = _ELASTIC
    first_host: int = 11
    api: IPv4Address = _API
    api_port: int = 443
    dns_port: int = 53
    imds: IPv4Address = _IMDS
    imds_port: int = 80


@dataclass(frozen=True)
class Timing:
    """The region's delays, in seconds.

    Attributes:
        start: from `pending` to the boot.
        imports: how long the import of a disk takes.
        volumes: how long a new volume is `creating`; the other delays of EBS are multiples.
        stop: from the request to stop until `stopped`, at least.
        credentials: the lifetime of a role's keys.
        status_check: until a status check notices a start, or a guest that does not answer.
        balancer_second: the length of a second in a load balancer's settings.
    """

    start: float = 1.0
    stop: float = 2.0
    imports: float = 5.0
    volumes: float = 1.0
    credentials: float = 6 * 3600.0
    status_check: float = 0.0
    balancer_second: float = 1.0

    def stop_hung(self, *, skip_shutdown: bool) -> float:
        """Return the time to stop a hung guest: 12 or 250 s if `stop` is EC2's 20 s.

        Measured on EC2 in RadiumGu/gaming-ec2-healthcheck, report D8-stop-mode-matrix.
        """
        return self.stop * (12 if skip_shutdown else 250) / 20


@dataclass(frozen=True)
class Image:
    """An image that instances can be launched from.

    Attributes:
        image_id: its id.
        name: unique in the account.
        stock: see `ports.Machine`.
        masked: see `ports.Machine`.
        snapshot_id: of its root disk, if it was registered from one.
        created: when it was registered.
        attributes: its registration parameters, in the shape of DescribeImages.
        tags: of the image.
    """

    image_id: str
    name: str
    stock: bool
    masked: tuple[str, ...] = field(default=(), kw_only=True)
    snapshot_id: str | None = None
    created: datetime | None = None
    attributes: dict[str, Any] = field(default_factory=dict)
    tags: dict[str, str] = field(default_factory=dict)


DEFAULT_TYPE = "m6i.large"
IMAGES = (
    Image("ami-00000000000000001", "muster-node", stock=False),
    Image("ami-00000000000000002", "debian-12-stock-cluster", stock=True),
    Image("ami-00000000000000003", "muster-node-next", stock=False),
    # Debian's own images. Like all the others, they boot whatever the lab was started with.
    *(
        Image(
            f"ami-000000000000000{release}",
            f"debian-{release}-amd64-20261201-2300",
            stock=True,
            attributes={"OwnerId": "136693071363", "CreationDate": "2026-12-01T00:00:00.000Z"},
        )
        for release in (12, 13)
    ),
)


@dataclass
class Subnet:
    """A block of addresses in one zone."""

    subnet_id: str
    zone: str
    block: IPv4Network
    tags: dict[str, str] = field(default_factory=dict)
    ipv6_only: bool = False

    @property
    def gateway(self) -> IPv4Address:
        """The VPC router: always the first address of the block."""
        return self.block[1]


@dataclass
class Interface:
    """An elastic network interface. In this region it is never attached or detached."""

    interface_id: str
    subnet_id: str
    mac: str
    primary: IPv4Address
    attach_time: datetime
    attachment_id: str
    secondaries: list[IPv4Address] = field(default_factory=list)
    source_dest_check: bool = True
    group_ids: tuple[str, ...] = ()
    description: str = ""
    tags: dict[str, str] = field(default_factory=dict)

    @property
    def addresses(self) -> list[IPv4Address]:
        """The primary address, then the secondaries in order of assignment."""
        return [self.primary, *self.secondaries]


@dataclass
class MetadataOptions:
    """The metadata service options of an instance."""

    tokens_required: bool = True
    enabled: bool = True
    tags: bool = False
    hop_limit: int = 2


@dataclass
class SpotRequest:
    """The Spot request that an instance was launched from."""

    request_id: str
    persistent: bool = False
    interruption: str = "terminate"


@dataclass
class Instance:
    """An instance, whose state follows its machine's.

    `others` are its secondary interfaces. They exist only in the API and IMDS: a lab machine has a
    single interface.
    """

    instance_id: str
    reservation_id: str
    launch_index: int
    image: Image
    instance_type: str
    launch_time: datetime
    subnet_id: str
    zone: str
    interface: Interface | None
    hostname: str
    private_dns: str
    state: State = State.PENDING
    tags: dict[str, str] = field(default_factory=dict)
    metadata: MetadataOptions = field(default_factory=MetadataOptions)
    user_data: bytes | None = None
    profile: str | None = None
    key_name: str | None = None
    client_token: str | None = None
    shutdown_terminates: bool = False
    placement_group: str | None = None
    transition_reason: str = ""
    state_reason: tuple[str, str] | None = None
    stop_disabled: bool = False
    spot: SpotRequest | None = None
    root_device: str = "ebs"
    hibernates: bool = False
    tenancy: str = "default"
    affinity: str | None = None
    others: list[Interface] = field(default_factory=list)
    termination_disabled: bool = False
    # Launch settings without any effect here, in the shape in which they are described.
    settings: dict[str, Any] = field(default_factory=dict)
    cpu_credits: str | None = None
    # Scheduled events: items under `meta-data/`, such as `spot/instance-action`.
    announcements: dict[str, str] = field(default_factory=dict)
    target_lifecycle_state: str | None = None  # in an Auto Scaling group

    @property
    def alive(self) -> bool:
        """True unless the instance is terminated or shutting down."""
        return self.state not in (State.TERMINATED, State.SHUTTING_DOWN)


@dataclass
class ElasticAddress:
    """An Elastic IP, and its private address while it is associated."""

    allocation_id: str
    public: IPv4Address
    association_id: str | None = None
    interface_id: str | None = None
    private: IPv4Address | None = None
    tags: dict[str, str] = field(default_factory=dict)


@dataclass
class Snapshot:
    """A copy of a disk; `size` is in GiB."""

    snapshot_id: str
    size: int
    started: datetime
    description: str
    tags: dict[str, str] = field(default_factory=dict)
    volume_id: str = "vol-ffffffff"  # what EC2 shows for an import
    encrypted: bool = False
    key: str | None = None
    pending_seconds: float = 0.0
    failed: bool = False  # it ends in the state `error`


@dataclass
class ImportTask:
    """The import of a disk image from S3.

    Attributes:
        task_id: its id.
        kind: disk format.
        bucket: the image's bucket.
        key: the image's key in the bucket.
        size: the object's size in bytes; None if it is missing, which the task detects late.
        started: when it was requested.
        description: the caller's description.
        snapshot_id: the resulting snapshot, once the task is complete.
        share: the fraction of its duration that had elapsed at the last read.
        tags: the task's tags.
        cancelled: by CancelImportTask.
    """

    task_id: str
    kind: str
    bucket: str
    key: str
    size: int | None
    started: datetime
    description: str
    snapshot_id: str | None = None
    share: float = 0.0
    tags: dict[str, str] = field(default_factory=dict)
    cancelled: bool = False


@dataclass
class PlacementGroup:
    """A group of instances that are placed close together, or on separate hardware."""

    name: str
    strategy: str
    group_id: str
    tags: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Rule:
    """A security group rule. Two rules that allow the same traffic are equal.

    Attributes:
        rule_id: its id.
        egress: whether it is outbound.
        protocol: a name, or `-1` for all.
        ports: first and last; None with all protocols.
        kind: the list of an IpPermission that the peer belongs in, such as `IpRanges`.
        peer: a CIDR block, or the id of a prefix list or security group.
        description: the caller's.
        tags: of the rule.
    """

    rule_id: str = field(compare=False)
    egress: bool
    protocol: str = "-1"
    ports: tuple[int, int] | None = None
    kind: str = "IpRanges"
    peer: str = "0.0.0.0/0"
    description: str = field(default="", compare=False)
    tags: dict[str, str] = field(default_factory=dict, compare=False)


@dataclass
class SecurityGroup:
    """A security group. Its rules are only described: the lab's network ignores them."""

    group_id: str
    name: str
    description: str
    rules: list[Rule]
    tags: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class MountTarget:
    """A file system's address in one zone."""

    target_id: str
    subnet_id: str
    interface_id: str
    address: IPv4Address


@dataclass
class FileSystem:
    """An EFS file system, with its mount targets by zone. It is only described."""

    file_system_id: str
    token: str
    created: datetime
    encrypted: bool
    key: str | None
    has_backups: bool
    throughput_mode: str
    tags: dict[str, str]
    mount_targets: dict[str, MountTarget] = field(default_factory=dict)


@dataclass
class LaunchTemplate:
    """A launch template; `versions` has the LaunchTemplateData of version 1, 2 and so on."""

    template_id: str
    name: str
    created: datetime
    versions: list[Mapping[str, Any]]
    default: int = 1
    tags: dict[str, str] = field(default_factory=dict)


@dataclass
class Attachment:
    """A volume attachment. The root volume is described, but has no device."""

    device: str
    attached: datetime
    is_root: bool = False
    delete_on_termination: bool = False
    state: str = "attached"


@dataclass(frozen=True)
class VolumeSettings:
    """The properties of a volume that can be modified."""

    size: int
    kind: str
    iops: int
    throughput: int | None
    multi_attach: bool


@dataclass
class Modification:
    """A ModifyVolume request; `effective` is when it left the state `modifying`."""

    started: datetime
    original: VolumeSettings
    target: VolumeSettings
    effective: datetime | None = None
    failed: bool = False


@dataclass
class Volume:
    """An EBS volume; `attachments` is by instance id."""

    volume_id: str
    zone: str
    size: int
    kind: str
    iops: int
    multi_attach: bool
    created: datetime
    attachments: dict[str, Attachment] = field(default_factory=dict)
    tags: dict[str, str] = field(default_factory=dict)
    encrypted: bool = False
    key: str | None = None
    throughput: int | None = None
    snapshot_id: str = ""
    modifications: list[Modification] = field(default_factory=list)


@dataclass
class Route:
    """A route for a CIDR block, to an interface or to a gateway id."""

    destination: IPv4Network
    interface_id: str | None = None
    gateway_id: str | None = None
    origin: str = "CreateRoute"


@dataclass
class PrefixList:
    """CIDR blocks, each with a description, that rules and routes can refer to by one id."""

    list_id: str
    name: str
    most: int
    entries: dict[str, str]
    tags: dict[str, str] = field(default_factory=dict)


@dataclass
class RouteTable:
    """The VPC's main and only route table; routes for prefix lists are stored separately."""

    route_table_id: str
    routes: list[Route]
    tags: dict[str, str] = field(default_factory=dict)
    prefix_lists: dict[str, str] = field(default_factory=dict)  # list -> gateway endpoint
