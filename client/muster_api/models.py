"""The public models: the answers of musterd on its control sockets.

Standard library only, because the client must start quickly; musterd validates them with pydantic.
Schema 1: keys may be added, and none changes its meaning. Readers ignore unknown keys; musterd
refuses requests with unknown keys.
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
    """The node that answers. Strings are empty until they are known."""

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
    """Whether it sends its findings to the spec's alerts, and the latest ones were delivered."""


@dataclass(frozen=True)
class ClusterStatus:
    """The cluster."""

    name: str = ""
    """The name in the spec."""
    uuid: str = ""
    """Its identity, which never changes; empty until the founders have decided on it."""
    size: int = 0
    """The number of founding nodes."""
    quorate: bool = False
    """Whether this node's partition has quorum."""
    dc: str = ""
    """Pacemaker's designated controller, by name."""
    spec_digest: str = ""
    """SHA-256 of the spec; every node must have the same."""


@dataclass(frozen=True)
class NodeStatus:
    """One node, as the answering node sees it. Times are RFC 3339 in UTC."""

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
    """Whether Pacemaker on the answering node counts it as online."""
    last_heard: str
    """Time of its last hello; empty if there was none."""
    reason: str = ""
    """Why, as it says itself, or why it does not answer."""
    code: str = ""
    """Names the message of the reason (docs/messages.md)."""
    state: str = ""
    """In Pacemaker: online, offline, unclean (lost, and not fenced yet) or unsettled (it starts or
    stops); empty if it is no member, or Pacemaker does not answer."""
    standby: bool = False
    """Whether Pacemaker runs no resources there."""
    maintenance: bool = False
    """Whether Pacemaker leaves the resources there alone."""
    tokens: tuple[str, ...] = ()
    """Names of the cluster tokens that it accepts, the one in use first. They are not secret."""
    role: str = ""
    """In the formed cluster: member, or remote (it runs resources, and has no vote); otherwise
    empty."""


@dataclass(frozen=True)
class ProofStatus:
    """A proof that a node can be fenced."""

    node: str
    """Name of the node."""
    how: str
    """permissions (a dry run, and the status of the agent) or real (the node was rebooted)."""
    at: str
    """When."""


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
    """The node that has it according to pacemaker, ec2 and kernel; "" for no node."""
    elastic_ip: str = ""
    """Its Elastic IP, if any."""


@dataclass(frozen=True)
class NameStatus:
    """A DNS name that leads to the node that runs its group."""

    name: str
    """The name."""
    node: str
    """The node on which Pacemaker runs it."""
    agrees: bool
    """Whether all views name the same node."""
    views: dict[str, str] = field(default_factory=dict)
    """Where it leads according to pacemaker, route53 and resolver; "" for nowhere."""


@dataclass(frozen=True)
class ResourceStatus:
    """One resource of Pacemaker."""

    id: str
    """Its id."""
    agent: str
    """As `pcs resource list` prints it."""
    group: str
    """Its group, if any."""
    state: str
    """Started, Stopped, Failed or Pending."""
    node: str
    """The node on which it runs, if any."""
    role: str = ""
    """Started, Promoted, Unpromoted, Stopped, or what is being done: Starting, Stopping, ..."""
    managed: bool = True
    """Whether Pacemaker starts, stops and moves it."""
    disabled: bool = False
    """Whether somebody has disabled it, its group or its clone."""


@dataclass(frozen=True)
class HeldStatus:
    """Something that somebody does to the cluster for a while."""

    kind: str
    """standby, maintenance, disabled, unmanaged, or move: a constraint that a move has left."""
    name: str
    """The node, resource or constraint; empty for the whole cluster."""
    since: str
    """When it began; empty if Pacemaker does not say it."""
    user: str
    """Who began it, as Pacemaker knows them."""
    node: str
    """Where they did."""


@dataclass(frozen=True)
class FindingStatus:
    """A problem."""

    severity: str
    """error or warning."""
    what: str
    """What is wrong."""
    cure: str
    """How to fix it."""
    code: str = ""
    """The code of its message (docs/messages.md)."""


@dataclass(frozen=True)
class Status:
    """`GET /v1/status`, and the file with the last status."""

    phase: str
    """starting, waiting, electing, founding, joining, formed, leaving or failed."""
    reason: str
    """The reason for the phase, as a sentence."""
    since: str
    """When the phase began."""
    next: str
    """What to do next; empty if there is nothing to do."""
    self: SelfStatus = field(default_factory=SelfStatus)
    """The node that answers."""
    cluster: ClusterStatus = field(default_factory=ClusterStatus)
    """The cluster."""
    nodes: tuple[NodeStatus, ...] = ()
    """All known nodes, members first."""
    fencing: FencingStatus = field(default_factory=FencingStatus)
    """How nodes are fenced."""
    addresses: tuple[AddressStatus, ...] = ()
    """The floating addresses."""
    names: tuple[NameStatus, ...] = ()
    """The DNS names that lead to nodes."""
    resources: tuple[ResourceStatus, ...] = ()
    """The resources of Pacemaker."""
    held: tuple[HeldStatus, ...] = ()
    """What somebody does to the cluster for a while, and who began it."""
    findings: tuple[FindingStatus, ...] = ()
    """The problems, errors first."""
    unseen: tuple[FindingStatus, ...] = ()
    """Nodes that the cluster has fenced since somebody typed `muster history --acknowledge`."""
    written: str = ""
    """When this was written: the age of a status read from the file."""
    schema: int = SCHEMA
    """Version of this document; 1."""
    code: str = ""
    """Names the message that matters most in the reason (docs/messages.md)."""


@dataclass(frozen=True)
class MemberStatus:
    """Another member: what it shows its own users, or why it has not answered."""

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
    (docs/messages.md); `cure` is "" if nothing is wrong.
    """

    check: str
    outcome: str
    what: str
    cure: str = ""
    code: str = ""


@dataclass(frozen=True)
class Preflight:
    """`GET /v1/preflight`: all checks, problems first, and the seconds that they took."""

    checks: tuple[CheckStatus, ...] = ()
    seconds: float = 0.0
    schema: int = SCHEMA


@dataclass(frozen=True)
class PlanCommand:
    """One command of a plan; with `restart`, the whole cluster stops for it."""

    command: str
    why: str
    restart: bool = False


@dataclass(frozen=True)
class PlanDifference:
    """A difference between the cluster and the spec.

    `live` and `wanted` are "" where there is nothing. With `drift`, somebody changed the cluster by
    hand: muster does not change it, and `cure` says what to type. `kind` and `id` are set for what
    only the cluster has: `muster apply --prune` deletes it.
    """

    what: str
    live: str
    wanted: str
    drift: bool
    cure: str = ""
    kind: str = ""
    id: str = ""


@dataclass(frozen=True)
class PlanAction:
    """Something that Pacemaker would do once the plan is applied, as crm_simulate predicts it.

    `action` is start, stop, restart, reload, move, migrate, promote, demote or fence. `node` is
    where it happens; a move goes from there to `to`. `resource` is empty for a fence.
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


@dataclass(frozen=True)
class ExportUnsaid:
    """A part of the cluster that the spec cannot express, and the command that recreates it."""

    what: str
    command: str
    why: str = ""


@dataclass(frozen=True)
class ExportObstacle:
    """Something that keeps muster from taking the cluster over; `cure` says what to type."""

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
    """`application/problem+json` (RFC 9457), with `kind`, `remedy` and `code` of our own."""

    type: str
    title: str
    status: int
    detail: str
    kind: str
    remedy: str
    code: str = ""  # of the message (docs/messages.md)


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
