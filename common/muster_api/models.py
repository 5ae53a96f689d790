"""The public models: the responses of musterd on its control sockets.

Standard library only, because the client must start quickly; musterd validates them with pydantic.
Schema 1: keys may be added, and none changes its meaning. Readers ignore unknown keys; musterd
rejects requests with unknown keys.
"""

from dataclasses import dataclass, field

from muster_api.constants import ADMIN_SOCKET as ADMIN_SOCKET
from muster_api.constants import PREFLIGHT_SECONDS as PREFLIGHT_SECONDS
from muster_api.constants import SCHEMA as SCHEMA
from muster_api.constants import SPEC_FILE as SPEC_FILE
from muster_api.constants import STATUS_FILE as STATUS_FILE
from muster_api.constants import STATUS_SOCKET as STATUS_SOCKET
from muster_api.constants import Exit as Exit


@dataclass(frozen=True)
class SelfStatus:
    """The responding node. Strings are empty until they are known."""

    instance_id: str = ""
    """The id of its EC2 instance."""
    name: str = ""
    """Its host name, which is its name in the cluster."""
    address: str = ""
    """Its primary private address."""
    zone: str = ""
    """Its availability zone."""
    conductor: bool = False
    """Whether it is the conductor, which acts for the cluster."""
    alerts: bool = False
    """Whether it sends findings to the spec's alert targets, and the last delivery succeeded."""


@dataclass(frozen=True)
class ClusterStatus:
    """The cluster."""

    name: str = ""
    """The name in the spec."""
    uuid: str = ""
    """Its permanent identifier; empty until the founding nodes have agreed on it."""
    size: int = 0
    """The number of founding nodes."""
    quorate: bool = False
    """Whether this node's partition has quorum."""
    dc: str = ""
    """Pacemaker's designated controller, by name."""
    spec_digest: str = ""
    """SHA-256 of the spec; must be identical on every node."""


@dataclass(frozen=True)
class NodeStatus:
    """One node, as seen by the responding node. Times are RFC 3339 in UTC."""

    instance_id: str
    """The id of its EC2 instance."""
    name: str
    """Its host name; empty before its first hello."""
    address: str
    """Primary private address."""
    zone: str
    """Availability zone."""
    phase: str
    """Its phase; empty before its first hello."""
    online: bool
    """Whether Pacemaker on the responding node reports it as online."""
    last_heard: str
    """Time of its last hello; empty if there was none."""
    reason: str = ""
    """The reason that the node reports for its phase, or why it does not respond."""
    code: str = ""
    """The message code of the reason (docs/reference/messages.md)."""
    state: str = ""
    """Its state in Pacemaker: online, offline, unclean (lost and not yet fenced) or unsettled
    (starting or stopping); empty if it is not a member or Pacemaker does not respond.
    """
    standby: bool = False
    """Whether it is in standby: Pacemaker runs no resources on it."""
    maintenance: bool = False
    """Whether it is in maintenance mode: Pacemaker does not manage its resources."""
    tokens: tuple[str, ...] = ()
    """Names of the cluster tokens that it accepts, the one in use first. They are not secret."""
    role: str = ""
    """Its role in the formed cluster: member, or remote (runs resources but has no vote);
    otherwise empty.
    """
    armed: bool = False
    """Whether it is online and its watchdog is armed, so that the fallback can fence it."""


@dataclass(frozen=True)
class ProofStatus:
    """A proof that a node can be fenced."""

    node: str
    """Name of the node."""
    how: str
    """permissions (a dry run, and the status of the agent) or real (the node was rebooted)."""
    at: str
    """Time of the proof."""


@dataclass(frozen=True)
class RuleStatus:
    """A setting that depends on the number of nodes."""

    name: str
    """Its name in Pacemaker or Corosync."""
    value: str
    """Its value."""
    why: str
    """The reason, as a sentence."""


@dataclass(frozen=True)
class FencingStatus:
    """The stonith device, and the proofs that it works."""

    device: str = ""
    """Id of the stonith resource; empty if none runs."""
    agent: str = ""
    """Its agent."""
    map: dict[str, str] = field(default_factory=dict)
    """Node name to instance id."""
    proved: tuple[ProofStatus, ...] = ()
    """For each node, the latest proof that another node can fence it."""
    rules: tuple[RuleStatus, ...] = ()
    """Settings that depend on the number of nodes."""
    fallback: str = "none"
    """How a node is fenced when EC2 does not stop it: none or watchdog."""


@dataclass(frozen=True)
class AddressStatus:
    """A floating address."""

    private_ip: str
    """The address."""
    node: str
    """The node on which Pacemaker runs it."""
    agrees: bool
    """Whether all views name the same node."""
    views: dict[str, str] = field(default_factory=dict)
    """The node that holds it according to pacemaker, ec2 and kernel; "" for none."""
    elastic_ip: str = ""
    """Its Elastic IP, if any."""


@dataclass(frozen=True)
class NameStatus:
    """A DNS name that resolves to the node running its group."""

    name: str
    """The name."""
    node: str
    """The node on which Pacemaker runs it."""
    agrees: bool
    """Whether all views name the same node."""
    views: dict[str, str] = field(default_factory=dict)
    """Its target according to pacemaker, route53 and resolver; "" for none."""


@dataclass(frozen=True)
class BalancerStatus:
    """A port behind a load balancer, whose healthy target is the node running its group."""

    port: int
    """The service's port."""
    target_group: str
    """The name of the target group."""
    node: str
    """The node on which Pacemaker runs it."""
    agrees: bool
    """Whether all views name the same node."""
    views: dict[str, str] = field(default_factory=dict)
    """Its node according to pacemaker and, if it can be read, the balancer; "" for none."""
    targets: dict[str, str] = field(default_factory=dict)
    """Each node's state in the target group; a standby is `unhealthy`. Empty if unread."""
    dns_name: str = ""
    """The load balancer's DNS name, if known."""
    settling: bool = False
    """Whether the balancer is still following a move, or registering a node."""


@dataclass(frozen=True)
class ResourceStatus:
    """One Pacemaker resource."""

    id: str
    """Its id."""
    agent: str
    """As `pcs resource list` prints it."""
    group: str
    """Its group, if any."""
    state: str
    """Started, Stopped, Failed or Pending. It is never Started or Stopped with `lost_on`."""
    node: str
    """The node on which it runs, if any."""
    role: str = ""
    """Started, Promoted, Unpromoted, Stopped, Unknown, or a transition: Starting, Stopping, ..."""
    managed: bool = True
    """Whether Pacemaker starts, stops and moves it."""
    disabled: bool = False
    """Whether it, its group or its clone is disabled."""
    health: str = ""
    """The kind of its health check: http, https, tcp or command; empty without one."""
    lost_on: str = ""
    """The unclean or offline node on which it was last seen, and may still run."""


@dataclass(frozen=True)
class ReplicaStatus:
    """One instance of a promotable resource, or a node that lacks its instance."""

    resource: str
    """The id of the resource, or of a cloned group."""
    node: str
    """The name of the node."""
    state: str
    """promoted, ready, copying, behind, waiting, banned, excluded, stopped, offline or unknown."""
    data: str = "unknown"
    """Its copy, regardless of bans: current, behind, copying, waiting, none or unknown."""
    can_take_over: str = "unknown"
    """Whether it is promoted, or could be now: yes, no or unknown."""
    settling: bool = False
    """Whether its agent has yet to confirm it, after its start or a promotion."""
    score: str = ""
    """Its promotion score, if it runs and has one."""
    bans: tuple[str, ...] = ()
    """The constraints that prevent its promotion; also standby and maintenance of its node."""
    note: str = ""
    """What its agent reports that needs no action, such as the space that replaced data takes."""


@dataclass(frozen=True)
class HeldStatus:
    """A temporary administrative override."""

    kind: str
    """standby, maintenance, disabled, unmanaged, or move (a constraint left by a move)."""
    name: str
    """The node, resource or constraint; empty for the whole cluster."""
    since: str
    """Start time; empty if Pacemaker does not report it."""
    user: str
    """The user who set it, as recorded by Pacemaker."""
    node: str
    """The node from which it was set."""


@dataclass(frozen=True)
class FindingStatus:
    """A problem."""

    severity: str
    """error or warning."""
    what: str
    """Description of the problem."""
    cure: str
    """How to fix it."""
    code: str = ""
    """The code of its message (docs/reference/messages.md)."""


@dataclass(frozen=True)
class ActivityStatus:
    """Work that is under way in the cluster, and that other actions may wait for."""

    kind: str
    """maintenance, fence, join, leave, reboot, event, roll, drill, apply, restore, or a new one."""
    node: str
    """The node that it concerns or runs on; empty for the whole cluster."""
    what: str
    """The same in words."""


@dataclass(frozen=True)
class RestorePointStatus:
    """The newest restore point of a store."""

    store: str
    """The name of the shared disk or the database."""
    id: str
    """The snapshot or the backup; empty if there is none yet."""
    time: str
    """When it was taken; empty if there is none yet."""
    overdue: bool = False
    """Whether a newer one should exist."""


@dataclass(frozen=True)
class Status:
    """`GET /v1/status`, and the content of the status file."""

    phase: str
    """starting, waiting, electing, founding, joining, formed, leaving or failed."""
    reason: str
    """The reason for the phase, as a sentence."""
    since: str
    """When the phase began."""
    next: str
    """The recommended next step; empty if no action is needed."""
    self: SelfStatus = field(default_factory=SelfStatus)
    """The responding node."""
    cluster: ClusterStatus = field(default_factory=ClusterStatus)
    """The cluster."""
    nodes: tuple[NodeStatus, ...] = ()
    """All known nodes, members first."""
    fencing: FencingStatus = field(default_factory=FencingStatus)
    """The fencing configuration."""
    addresses: tuple[AddressStatus, ...] = ()
    """The floating addresses."""
    names: tuple[NameStatus, ...] = ()
    """The DNS names that resolve to nodes."""
    balancers: tuple[BalancerStatus, ...] = ()
    """The ports behind load balancers."""
    resources: tuple[ResourceStatus, ...] = ()
    """The Pacemaker resources."""
    held: tuple[HeldStatus, ...] = ()
    """Temporary administrative overrides, and the users who set them."""
    findings: tuple[FindingStatus, ...] = ()
    """The problems, errors first."""
    unseen: tuple[FindingStatus, ...] = ()
    """Nodes fenced since the last `muster history --acknowledge`."""
    written: str = ""
    """Time of writing, which gives the age of a status read from the file."""
    schema: int = SCHEMA
    """Version of this document; 1."""
    code: str = ""
    """The code of the most significant message in the reason (docs/reference/messages.md)."""
    replicas: tuple[ReplicaStatus, ...] = ()
    """The replicas of the promotable resources."""
    activities: tuple[ActivityStatus, ...] = ()
    """What is under way."""
    restore_points: tuple[RestorePointStatus, ...] = ()
    """The newest restore point of each store."""


@dataclass(frozen=True)
class MemberStatus:
    """The status that another member reports to its own users, or why it did not respond."""

    instance_id: str
    name: str
    status: dict[str, object] = field(default_factory=dict)  # the fields of Status
    why: str = ""


@dataclass(frozen=True)
class Members:
    """`GET /v1/members`: the other members' own status."""

    members: tuple[MemberStatus, ...] = ()
    schema: int = SCHEMA


@dataclass(frozen=True)
class Config:
    """`GET /v1/config`: the effective spec without secrets; empty until it is known."""

    spec: dict[str, object] = field(default_factory=dict)
    origins: dict[str, str] = field(default_factory=dict)  # dotted key -> source, in words
    digest: str = ""
    meanings: dict[str, str] = field(default_factory=dict)  # dotted key -> what its value means


@dataclass(frozen=True)
class CheckStatus:
    """One check of `muster doctor`: `outcome` is ok, warning, error or unproven.

    `check` is its group ("ports", "permissions", ...), `code` that of its message
    (docs/reference/messages.md); `cure` is "" if nothing is wrong.
    """

    check: str
    outcome: str
    what: str
    cure: str = ""
    code: str = ""


@dataclass(frozen=True)
class ZoneGap:
    """Something that a failover out of a lost zone needs: `outcome` is missing or unknown.

    `need` is votes, data, placement, api, address or fallback.
    """

    need: str
    outcome: str
    code: str
    what: str
    fix: str = ""


@dataclass(frozen=True)
class ZoneVerdict:
    """Whether the cluster survives the loss of a zone: yes, no or unknown.

    `zone` is "" if the zones of the nodes are unknown.
    """

    zone: str
    survives: str
    gaps: tuple[ZoneGap, ...] = ()


@dataclass(frozen=True)
class HostVerdict:
    """Whether the services fail over from an instance that EC2 cannot stop: yes, no or unknown."""

    fails_over: str = "unknown"
    code: str = ""
    what: str = ""
    fix: str = ""


@dataclass(frozen=True)
class Preflight:
    """`GET /v1/preflight`: all checks, problems first, and their duration in seconds."""

    checks: tuple[CheckStatus, ...] = ()
    seconds: float = 0.0
    zones: tuple[ZoneVerdict, ...] = ()  # once the cluster is formed
    schema: int = SCHEMA
    failed_host: HostVerdict = HostVerdict()  # empty unless this node sees the cluster


@dataclass(frozen=True)
class PlanCommand:
    """One command of a plan; with `restart`, it requires stopping the whole cluster."""

    command: str
    why: str
    restart: bool = False


@dataclass(frozen=True)
class PlanDifference:
    """A difference between the cluster and the spec.

    `live` and `wanted` are "" for an absent value. With `drift`, the cluster was changed manually:
    muster does not revert the change, and `cure` gives the command to run. `kind` and `id` are set
    for objects that exist only in the cluster, which `muster apply --prune` deletes. `option` is
    the name of the value, or "" if a whole object differs.
    """

    what: str
    live: str
    wanted: str
    drift: bool
    cure: str = ""
    kind: str = ""
    id: str = ""
    option: str = ""


@dataclass(frozen=True)
class PlanAction:
    """An action that crm_simulate predicts Pacemaker will take once the plan is applied.

    `action` is start, stop, restart, reload, move, migrate, promote, demote or fence. `node` is
    where it runs; a move goes from `node` to `to`. `resource` is empty for a fence.
    """

    action: str
    resource: str
    node: str
    to: str = ""
    why: str = ""


@dataclass(frozen=True)
class Plan:
    """`GET /v1/plan`: every difference, and the commands of `muster apply`; `plan` is its name."""

    plan: str
    commands: tuple[PlanCommand, ...] = ()
    differences: tuple[PlanDifference, ...] = ()
    schema: int = SCHEMA
    effects: tuple[PlanAction, ...] = ()
    effects_unknown: str = ""  # why the effects could not be predicted; empty if they were
    unapplied: tuple[str, ...] = ()  # changed keys of the spec that the cluster does not follow yet


@dataclass(frozen=True)
class ExportUnsaid:
    """A part of the cluster that the spec cannot express, and the command that recreates it."""

    what: str
    command: str
    why: str = ""


@dataclass(frozen=True)
class ExportObstacle:
    """A condition that prevents adopting the cluster; `cure` gives the command to run."""

    what: str
    cure: str
    code: str


@dataclass(frozen=True)
class Export:
    """`GET /v1/export`: the running cluster as the tables of `muster.toml`."""

    spec: dict[str, object]
    unsaid: tuple[ExportUnsaid, ...] = ()
    obstacles: tuple[ExportObstacle, ...] = ()
    schema: int = SCHEMA
    hidden: tuple[str, ...] = ()  # dotted keys of `spec` whose value has `(hidden)` for a secret
    temporary: tuple[ExportUnsaid, ...] = ()  # standby, maintenance, disabled resources, moves


@dataclass(frozen=True)
class Event:
    """One line of `GET /v1/events`; `seconds` counts from the start of musterd."""

    at: str
    # phase | step | action | node | election | peer | finding | members | moved | failover | fenced
    # | promoted | recovered | lost | work | scheduled
    kind: str
    message: str
    phase: str
    seconds: float
    fields: dict[str, str] = field(default_factory=dict)  # code, step, node, instance_id ...


@dataclass(frozen=True)
class Problem:
    """`application/problem+json` (RFC 9457), extended with `kind`, `remedy` and `code`."""

    type: str
    title: str
    status: int
    detail: str
    kind: str
    remedy: str
    code: str = ""  # of the message (docs/reference/messages.md)


@dataclass(frozen=True)
class Operation:
    """`GET /v1/operations/ID`: a requested change and its progress."""

    id: str
    verb: str
    state: str  # running | done | failed
    asked_by: str  # "uid 0"
    at: str
    detail: str = ""
    member: str = ""  # the name of the member that leaves
    code: str = ""  # of the message in `detail`, for an apply
