"""Instances, volumes and security groups, as EC2 describes them."""

from dataclasses import dataclass, field
from enum import StrEnum


@dataclass(frozen=True)
class Node:
    """This node, as IMDS and its own host name describe it."""

    instance_id: str
    name: str
    address: str
    zone: str
    region: str
    vpc_id: str
    subnet_id: str
    subnet_cidr: str
    launch_index: int  # position among the instances of one launch request
    vpc_cidrs: str = ""  # the VPC's address blocks, separated by white space
    interface_id: str = ""  # of the primary interface


class InstanceState(StrEnum):
    """EC2's instance states (API reference, InstanceState).

    A state that EC2 adds later maps to UNKNOWN: neither terminated nor known to be running.
    """

    PENDING = "pending"
    RUNNING = "running"
    SHUTTING_DOWN = "shutting-down"
    TERMINATED = "terminated"
    STOPPING = "stopping"
    STOPPED = "stopped"
    UNKNOWN = "unknown"

    @classmethod
    def _missing_(cls, value: object) -> "InstanceState":
        del value
        return cls.UNKNOWN


HIBERNATED = "Client.UserInitiatedHibernate"
"""The StateReason of an instance that resumes with its memory, mounts included, when started."""


@dataclass(frozen=True)
class Instance:
    """One instance, from DescribeInstances.

    `created` is the attach time of the primary interface in seconds since 1970: EC2's LaunchTime
    moves at every start, the attach time does not.
    """

    instance_id: str
    state: InstanceState
    created: float
    address: str
    addresses: tuple[str, ...]
    zone: str
    subnet_id: str
    vpc_id: str
    started: float = 0.0  # LaunchTime: updated at each start from stopped (seconds since 1970)
    scaling_group: str = ""  # the Auto Scaling group that manages it
    tags: frozenset[tuple[str, str]] = frozenset()
    source_dest_check: bool = True
    tokens_required: bool = True  # IMDSv2 only
    has_metadata: bool = True  # its metadata service is enabled
    hop_limit: int = 1  # of the response to an IMDSv2 token request
    profile: str = ""  # ARN of its instance profile
    groups: tuple[str, ...] = ()  # security groups
    kind: str = ""  # instance type
    interface_id: str = ""  # of the primary interface
    interfaces: int = 1  # number of network interfaces
    held: tuple[str, ...] = ()  # private addresses of the primary interface
    volumes: tuple[str, ...] = ()  # EBS volumes that are attached
    spot_request: str = ""  # id of the Spot request it was launched from, "" for none
    root_device: str = "ebs"
    hibernates: bool = False  # it may be hibernated
    host_bound: bool = False  # it starts again only on its own dedicated host
    auto_recovery: bool = False  # EC2 restarts it on another host after a host failure
    has_automatic_public_ip: bool = False  # from EC2's pool; a stop releases it
    hibernated: bool = False  # it is off, and keeps its memory


@dataclass(frozen=True)
class Inherited:
    """What the resources that a cluster creates take from its nodes."""

    tags: tuple[tuple[str, str], ...] = ()  # for an Elastic IP
    volumes: tuple[str, ...] = ()  # a shared disk gets their common key and tags


@dataclass(frozen=True)
class InstanceType:
    """The capabilities of an instance type, from DescribeInstanceTypes."""

    nitro: bool = True
    addresses: int = 0  # private IPv4 addresses per interface, 0 if unknown
    volumes: int = 0  # EBS volumes, including the root volume, 0 if unknown


@dataclass(frozen=True)
class Attributes:
    """Instance attributes that EC2 returns only on a separate request."""

    stop_disabled: bool = False  # `disableApiStop`
    spot_persistent: bool = True  # its Spot request, where it has one
    spot_interruption: str = ""  # stop, hibernate or terminate; "" without a Spot request


@dataclass(frozen=True)
class Volume:
    """One EBS volume, from DescribeVolumes.

    `attachments` is instance id -> state (attaching, attached, busy, detaching).
    """

    volume_id: str
    kind: str  # gp3, io2, ...
    zone: str
    state: str  # creating, available, in-use, error, ...
    multi_attach: bool
    attachments: dict[str, str] = field(default_factory=dict)
    created: float = 0.0  # seconds since 1970
    snapshot_id: str = ""  # the one that it was created from


@dataclass(frozen=True)
class VolumeSnapshot:
    """One EBS snapshot, from DescribeSnapshots."""

    snapshot_id: str
    started: float  # seconds since 1970
    state: str  # pending, completed, error, ...
    error: str = ""
    every_hours: int = 0  # the interval of the schedule that took it, if known


@dataclass(frozen=True)
class ScheduledVolume:
    """A node's data volume, which is to get a snapshot `every_hours`."""

    volume: Volume
    every_hours: int
    snapshots: tuple[VolumeSnapshot, ...]


AUTOMATIC_VAULT = "aws/efs/automatic-backup-vault"  # EFS's own; it denies restores


@dataclass(frozen=True)
class BackupJob:
    """One job of AWS Backup, from ListBackupJobs."""

    job_id: str
    created: float  # seconds since 1970
    state: str  # RUNNING, COMPLETED, FAILED, ...
    vault: str = ""
    error: str = ""
    category: str = ""  # MessageCategory

    @property
    def has_ended(self) -> bool:
        """Whether its state is final."""
        return self.state in {"ABORTED", "COMPLETED", "EXPIRED", "FAILED", "PARTIAL"}

    @property
    def is_complete(self) -> bool:
        """Whether it has all the data. A job "completed with issues" is COMPLETED too."""
        has_issues = self.category.upper() != "SUCCESS" if self.category else bool(self.error)
        return self.state == "COMPLETED" and not has_issues

    @property
    def failure(self) -> str:
        """Why it is not complete."""
        if self.state == "COMPLETED":
            return f"it has completed with issues, and may lack data: {self.error or self.category}"
        return self.error or f"its state is {self.state}"


@dataclass(frozen=True)
class Tagged:
    """An interface, route table or Elastic IP, whose tags a policy may require."""

    id: str
    tags: dict[str, str]


@dataclass(frozen=True)
class GroupRule:
    """One permission of a security group.

    Attributes:
        egress: whether it is for outgoing traffic.
        protocol: `tcp`, `udp`, ..., or `-1` for all.
        ports: first and last port; all of them for protocol -1.
        groups: the allowed security groups.
        ranges: the allowed CIDR blocks.
        lists: the allowed prefix lists; a node may not read their entries.
    """

    egress: bool
    protocol: str
    ports: tuple[int, int]
    groups: tuple[str, ...] = ()
    ranges: tuple[str, ...] = ()
    lists: tuple[str, ...] = ()


class Contact(StrEnum):
    """The result of an attempt to reach a TCP port."""

    OPEN = "open"
    REFUSED = "refused"  # the host responds, but nothing listens
    SILENT = "silent"  # timeout, or no route


NO_TABLE = "no such table"
"""The target of a route whose route table does not exist."""
