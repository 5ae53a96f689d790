"""The schema of `/etc/muster/muster.toml`, as frozen dataclasses.

This module has `Spec` and the tables that configure muster itself; the other tables' shapes are in
modules beside it. They define only types and bounds. `loader` reads and merges the sources,
validates them with pydantic, and turns every violation into a message.
"""

from dataclasses import dataclass, field
from enum import StrEnum
from ipaddress import IPv4Address
from typing import Annotated, ClassVar

from pydantic import ConfigDict, Field

from muster_common.model.instance_role import USER
from muster_spec.spec.sections.acls import AclRole, AclUser
from muster_spec.spec.sections.addresses import (
    EitherAddress,
    HasAddresses,
)
from muster_spec.spec.sections.alerts import Alert
from muster_spec.spec.sections.auto_scaling import AutoScaling
from muster_spec.spec.sections.backup import Backup
from muster_spec.spec.sections.cluster_tables import Corosync, Founding, Quorum, Remote
from muster_spec.spec.sections.constraints import Constraint
from muster_spec.spec.sections.efs import Efs, FileSystemId
from muster_spec.spec.sections.fencing import Fencing, StonithDevice
from muster_spec.spec.sections.nodes import NodeSettings
from muster_spec.spec.sections.resources import Bundle, DefaultsSet, Group, Resource, Tag
from muster_spec.spec.sections.shared_disks import SharedDisk
from muster_spec.spec.sections.values import HOST_NAME, STRICT, Options, text

# No leading dash: the name is an argument of pcs, and must never read as an option.
CLUSTER_NAME = r"^[A-Za-z0-9_][A-Za-z0-9_-]{0,31}$"
INSTANCE_ID = r"^i-(?:[0-9a-f]{8}|[0-9a-f]{17})$"

Name = Annotated[str, text(CLUSTER_NAME, "1 to 32 letters, digits, _ and -, and begin with no -")]
AgentSet = Annotated[int, Field(ge=1, le=6)]


@dataclass(frozen=True)
class Cluster:
    """`[cluster]`: its name, the number of founding members, and its set of agents."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    name: Name
    size: Annotated[int, Field(ge=2, le=16)]
    edition: AgentSet | None = None  # None: the cluster's own, muster's for a new cluster


class DiscoverySource(StrEnum):
    """The source of candidate instances."""

    EC2_TAGS = "ec2-tags"
    STATIC = "static"


@dataclass(frozen=True)
class StaticPeer:
    """One entry of `[discovery] peers`, for `source = "static"`."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    instance_id: Annotated[
        str, text(INSTANCE_ID, "the id of an instance, such as i-0123456789abcdef0")
    ]
    address: IPv4Address
    name: Annotated[str, text(HOST_NAME, "a host name")]


@dataclass(frozen=True)
class Discovery:
    """`[discovery]`: how the node finds the cluster's instances."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    source: DiscoverySource = DiscoverySource.EC2_TAGS
    tag: Annotated[str, Field(min_length=1, max_length=128)] = "muster:cluster"
    peers: tuple[StaticPeer, ...] = ()


class SecretSource(StrEnum):
    """The source of the 256-bit cluster token; never more than one, with no fallback."""

    SECRETS_MANAGER = "secretsmanager"
    FILE = "file"
    INLINE = "inline"


@dataclass(frozen=True)
class Secret:
    """`[secret]`: the source of the token."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    source: SecretSource = SecretSource.SECRETS_MANAGER
    name: Annotated[str, Field(max_length=512)] = ""
    path: str = "/etc/muster/token"
    token: str = field(default="", repr=False)


class ReplaceMode(StrEnum):
    """Whether muster or an administrator removes a terminated member."""

    AUTO = "auto"
    MANUAL = "manual"


@dataclass(frozen=True)
class Replace:
    """`[replace]`: the policy for a member that is terminated or cannot be started."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    mode: ReplaceMode = ReplaceMode.AUTO
    start_timeout_s: Annotated[int, Field(ge=120, le=604_800)] = 600
    accept_data_loss: bool = False


class ScheduledEventsMode(StrEnum):
    """The action that muster takes before EC2 interrupts an instance."""

    TELL = "tell"
    STANDBY = "standby"


@dataclass(frozen=True)
class ScheduledEvents:
    """`[scheduled-events]`: the policy for announced EC2 interruptions of a member."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    mode: ScheduledEventsMode = ScheduledEventsMode.TELL


@dataclass(frozen=True)
class Monitoring:
    """`[monitoring]`: where the nodes publish their health, and what they check."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    cloudwatch: bool = False
    route_check_interval_s: Annotated[int, Field(ge=110, le=2_592_000)] | None = None


ROLE_USERS_KEY = "instance-role.users"
User = Annotated[str, text(USER, "a user's name, a uid, @dynamic or @containers")]


@dataclass(frozen=True)
class InstanceRole:
    """`[instance-role]`: the further users of a node that may use its IAM role."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    # None: no further user, but a cluster that was founded without the guard stays open.
    users: Annotated[tuple[User, ...], Field(max_length=64)] | None = None


class _HasAgentSet:
    """Apart from `Spec`, whose `property` table hides the decorator."""

    cluster: Cluster

    @property
    def agent_set(self) -> int:
        """Return the number that selects unnamed agents; see `agent_sets`."""
        return self.cluster.edition or 6


@dataclass(frozen=True)
class Spec(HasAddresses, _HasAgentSet):
    """The whole spec. Equal specs have equal digests (`settings.digest`)."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    cluster: Cluster
    discovery: Discovery = field(default_factory=Discovery)
    secret: Secret = field(default_factory=Secret)
    corosync: Corosync = field(default_factory=Corosync)
    fencing: Fencing = field(default_factory=Fencing)
    replace: Replace = field(default_factory=Replace)
    scheduled_events: Annotated[ScheduledEvents, Field(alias="scheduled-events")] = field(
        default_factory=ScheduledEvents, metadata={"key": "scheduled-events"}
    )
    auto_scaling: Annotated[AutoScaling, Field(alias="auto-scaling")] = field(
        default_factory=AutoScaling, metadata={"key": "auto-scaling"}
    )
    monitoring: Monitoring = field(default_factory=Monitoring)
    instance_role: Annotated[InstanceRole, Field(alias="instance-role")] = field(
        default_factory=InstanceRole, metadata={"key": "instance-role"}
    )
    backup: Backup | None = None
    property: Options = field(default_factory=dict)
    resource_defaults: Annotated[Options, Field(alias="resource-defaults")] = field(
        default_factory=dict, metadata={"key": "resource-defaults"}
    )
    resource_op_defaults: Annotated[Options, Field(alias="resource-op-defaults")] = field(
        default_factory=dict, metadata={"key": "resource-op-defaults"}
    )
    resource_defaults_set: Annotated[
        tuple[DefaultsSet, ...], Field(alias="resource-defaults-set")
    ] = field(default=(), metadata={"key": "resource-defaults-set"})
    resource_op_defaults_set: Annotated[
        tuple[DefaultsSet, ...], Field(alias="resource-op-defaults-set")
    ] = field(default=(), metadata={"key": "resource-op-defaults-set"})
    address: tuple[EitherAddress, ...] = ()
    resource: tuple[Resource, ...] = ()
    group: tuple[Group, ...] = ()
    bundle: tuple[Bundle, ...] = ()
    constraint: tuple[Annotated[Constraint, Field(discriminator="type")], ...] = ()
    shared_disk: tuple[SharedDisk, ...] = ()
    efs: tuple[Efs, ...] = ()
    # A table, not a key of `efs`: a later source replaces a list whole, but keeps a table's keys.
    efs_ids: Annotated[dict[str, FileSystemId], Field(alias="efs-ids")] = field(
        default_factory=dict, metadata={"key": "efs-ids"}
    )
    node: tuple[NodeSettings, ...] = ()
    alert: tuple[Alert, ...] = ()
    quorum: Quorum = field(default_factory=Quorum)
    founding: Founding = field(default_factory=Founding)
    remote: Remote = field(default_factory=Remote)
    stonith: tuple[StonithDevice, ...] = ()
    acl_role: tuple[AclRole, ...] = ()
    acl_user: tuple[AclUser, ...] = ()
    acl_group: tuple[AclUser, ...] = ()
    tag: tuple[Tag, ...] = ()


@dataclass(frozen=True)
class Tags:
    """The two values instance tags may set; everything else comes from root-owned files."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    cluster: (
        Annotated[str, text(CLUSTER_NAME, "1 to 32 letters, digits, _ and -, and begin with no -")]
        | None
    ) = None
    size: Annotated[int, Field(ge=2, le=16)] | None = None
