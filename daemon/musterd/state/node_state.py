"""The complete state of a node: an immutable value, replaced by each event.

Pure code queries it, `musterd.events` computes the next one, and only the engine holds the current
one.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import wraps
from typing import Any, NamedTuple, TypeVar

from muster_common import patience
from muster_common.errors import (
    HelperError,
    MusterError,
    NoClusterError,
    SettingsError,
    StoreError,
    UnfitError,
)
from muster_common.messages import phases
from muster_common.messages.cloud.aws import ROUTE_TABLE_MISSING
from muster_common.messages.message import Problem, Problems, Severity, sentence
from muster_common.model.balancer import Target, TargetGroup
from muster_common.model.cloud import (
    BackupJob,
    Node,
    ScheduledVolume,
    Tagged,
    Volume,
    VolumeSnapshot,
)
from muster_common.model.cluster import Candidates, ClusterState, PastFence, Phase, Read
from muster_common.model.repair import RepairResult
from muster_common.model.reports.supervision import Supervision
from muster_common.model.scaling_group import ScalingGroup
from muster_common.model.steps import Step
from muster_spec.protocol.aws_fault import AwsFault
from muster_spec.protocol.disk_space import DiskAlarm
from muster_spec.protocol.fence_cause import FenceCause
from muster_spec.protocol.members import Member, Membership
from muster_spec.protocol.node_facts import NodeFacts
from muster_spec.spec.loader import Settings
from muster_spec.spec.schema import Tags
from muster_spec.spec.sections.addresses import ALLOCATE, Address, Balancer, DnsName
from musterd.election.messages import State
from musterd.interfaces.peer_protocol import Hello
from musterd.preflight.observations import Check
from musterd.state.evolve import evolve
from musterd.state.moment import Moment

GREET_FORMED = patience.HELLO.usual  # most seconds between hellos to a peer, once formed
RECENT = 15.0  # seconds for which a hello counts as recent while forming
STRANGER_FOR = 60.0  # seconds for which a call by an instance that EC2 does not list is reported

Answer = TypeVar("Answer")


class Topic(NamedTuple):
    """The key of attempts and troubles: an action type and its target ("" for none)."""

    kind: str
    target: str = ""

    def __str__(self) -> str:
        """Return the form used in events."""
        return f"{self.kind}:{self.target}" if self.target else self.kind


@dataclass(frozen=True)
class Trouble:
    """A failure; a `fatal` one needs an administrator."""

    problem: Problem
    fatal: bool = False

    @classmethod
    def of(cls, error: MusterError) -> "Trouble":
        """Return the trouble that describes an error."""
        broken = isinstance(error, SettingsError | StoreError | UnfitError)
        wrong = broken and not isinstance(error, NoClusterError)
        refused = isinstance(error, HelperError) and error.refused
        return cls(error.problem, fatal=wrong or refused)


@dataclass(frozen=True)
class ReceivedHello:
    """A peer's latest hello and its arrival time (monotonic seconds)."""

    hello: Hello
    at: float

    @property
    def read_at(self) -> float:
        """Return when the peer last read EC2 (monotonic seconds of this node)."""
        return self.at - self.hello.roster_age


@dataclass(frozen=True)
class Token:
    """The cluster token, in memory only."""

    text: str = field(repr=False)
    read_at: float  # monotonic seconds
    doubted: bool = False  # it may have been rotated: read it again
    names: tuple[str, ...] = ()  # of all tokens that are trusted, this one's first


@dataclass(frozen=True)
class FencingProof:
    """Evidence that a member can be fenced. Times are seconds since 1970, None for never."""

    rehearsed_at: float | None = None  # from this node: EC2's DryRun and the agent's own status
    fenced_at: float | None = None  # it was really fenced, by any member
    device: str = ""  # fingerprint of the stonith device that fenced it
    shared: bool = False  # the DryRun was another node's, which has the same role


@dataclass(frozen=True)
class FencedMember:
    """A member that this node had fenced and that has not come back yet."""

    boot_id: str  # its boot before that
    started: float  # when EC2 had started it (seconds since 1970)
    at: float  # when the fence was done (monotonic seconds)
    denials: int = 0  # reads since its boot in which EC2 showed no restart


@dataclass(frozen=True)
class Fence:
    """A member's latest fence by this cluster, which leaves its instance stopped."""

    at: float  # when it was done (seconds since 1970)
    noticed: float  # when this node learned of it (monotonic seconds)
    started: bool = False  # EC2 has started it since: if it is off, it was stopped externally
    returned: bool = False  # the member has been online since that start
    # Until when a stop counts as part of this fence; None until this node has started the instance.
    watched_until: float | None = None
    stopped_late: bool = False  # such a stop has ended a boot; `at` is then that boot's LaunchTime


@dataclass(frozen=True)
class ExpectedFence:
    """The cause of a fence that has not ended yet."""

    cause: FenceCause
    gone: float | None = None  # since when Pacemaker no longer shows it (monotonic seconds)


@dataclass(frozen=True)
class FenceTest:
    """A fence test that was requested on this node."""

    operation: str
    targets: tuple[str, ...]  # instance ids, this node's own last
    since: float  # proofs after this time (seconds since 1970) belong to this test
    failure: Problems = ()  # why nothing more is fenced
    done: bool = False  # final: a proof that expires later does not restart it


@dataclass(frozen=True)
class ApplyRequest:
    """A request to apply a plan, and its status."""

    operation: str
    plan: str  # its digest
    restart: bool  # whether the whole cluster may be stopped for it
    state: str = "running"  # running, done or failed
    result: Problem | None = None
    waits_since: float | None = None  # for the members to see a volume; monotonic seconds


@dataclass(frozen=True, kw_only=True)
class Moving:
    """An address or name that Pacemaker moves between nodes."""

    # The node where Pacemaker last started it, when it started and stopped (monotonic), and whether
    # that node was lost.
    runs_on: str = ""
    runs_since: float | None = None
    down_since: float | None = None
    is_deserted: bool = False


class Part(NamedTuple):
    """A primitive that clients need, and whether it must be promoted."""

    id: str
    is_promoted: bool = False


@dataclass(frozen=True)
class Service:
    """Where an address last served clients, and the other resources that ran there for them."""

    node: str
    parts: frozenset[Part]
    started_at: float = 0.0  # the latest start of any of them, by that node's clock


@dataclass(frozen=True)
class Outage:
    """The latest time in which an address did not serve clients. Times are monotonic seconds."""

    source: str  # the node that served them before
    since: float  # when this node saw that end
    silent_since: float | None = None  # after a crash, the last sign of life of that node, if known
    target: str = ""  # the node that serves them again, "" until one does
    parts: frozenset[Part] = frozenset()  # see `Service`
    stopped_at: float | None = None  # the first stop that clients noticed, by Pacemaker's records
    is_crash: bool = False  # the source was lost or fenced before the service had left it
    has_left: bool = False  # another node has at least tried to start a part
    idle_since: float | None = None  # the group runs, and Pacemaker does not start the other parts


@dataclass(frozen=True)
class ReplicaChange:
    """When a replica last started, or saw the promoted instance change."""

    promoted: tuple[str, ...]  # the nodes with a promoted instance since then
    is_running: bool
    at: float | None  # monotonic seconds; None once the agent has confirmed the replica
    inherited_score: int | None  # its score from before, until the agent changes it


@dataclass(frozen=True)
class NameRecord(Moving):
    """One DNS name of the spec, and the addresses that it resolves to."""

    name: DnsName
    record: str | None = None  # in Route 53, "" for no record; None: not read
    resolved: str = ""  # this node's resolver result, "" for none


@dataclass(frozen=True)
class BalancerView(Moving):
    """One balancer's port of the spec, and its target group as it was last read."""

    address: Balancer
    read_at: float | None = None  # when that read began (monotonic); None: not read
    group: TargetGroup | None = None  # None after a read: it does not exist
    group_read_at: float = 0.0
    targets: tuple[Target, ...] = ()
    refusals: Problems = ()  # why targets could not be changed


@dataclass(frozen=True)
class FloatingIp(Moving):
    """One floating address of the spec, as EC2 and this node's kernel report it."""

    address: Address
    elastic_ip: str = ""  # "" for none, or none yet
    allocation: str = ""  # the elastic address's allocation id
    missing_since: float | None = None  # when EC2 first had no elastic address for it (monotonic)
    # The instance that holds it (for an overlay address, per its route tables). None: not read.
    holder: str | None = None
    elastic_holder: str | None = None  # the Elastic IP's target
    missing_tables: tuple[str, ...] = ()  # its route tables that do not exist
    here: bool = False  # this node's kernel has it
    reached: bool = False  # this node has reached it on another one
    unreachable: bool = False  # its node is reachable, but not at this address

    @property
    def faults(self) -> tuple[Problem, ...]:
        """Return a problem for each of its route tables that does not exist."""
        address = self.address.private_ip
        return tuple(ROUTE_TABLE_MISSING(table=one, address=address) for one in self.missing_tables)

    @classmethod
    def of(cls, address: Address) -> "FloatingIp":
        """Return an address of which only the spec is known."""
        given = address.elastic_ip not in {None, ALLOCATE}
        return cls(address, str(address.elastic_ip) if given else "")


@dataclass(frozen=True)
class SharedDisks:
    """The shared disks of the spec, as EC2 and this node's kernel show them."""

    read: bool = False  # whether EC2 was queried at all
    volumes: Mapping[str, Volume] = field(default_factory=dict)  # by disk name
    faults: tuple[Problem, ...] = ()  # why disks must not be attached
    visible: tuple[str, ...] = ()  # volumes visible to this node's kernel
    detached: tuple[Problem, ...] = ()  # why this member cannot attach a volume again
    # Disk name -> its volumes, while a restore has given its tags to several.
    rivals: Mapping[str, tuple[str, ...]] = field(default_factory=dict)


@dataclass(frozen=True)
class Limits:
    """The limits that EC2 imposes on instances regardless of their IAM role."""

    about: frozenset[str] = frozenset()  # the instances that were checked
    errors: Problems = ()  # problems that block founding or joining a cluster


@dataclass(frozen=True)
class GroupMemory:
    """The cluster's Auto Scaling group, and what this daemon has observed of its instances."""

    group: ScalingGroup | None = None
    read_at: float = 0.0  # monotonic seconds
    fresh: frozenset[str] = frozenset()  # instances that were seen launching, and never in service
    is_new: bool = False  # that has held for all of them since the first read
    # Seconds by instance id; see `scaling_rules.Subject`.
    overdue: Mapping[str, float] = field(default_factory=dict)
    proven: Mapping[str, float] = field(default_factory=dict)
    terminating: Mapping[str, float] = field(default_factory=dict)  # seconds in the hook
    failed_launches: int = 0  # since an instance last went into service


@dataclass(frozen=True)
class Validation:
    """The result of the helper's trial build."""

    subject: str = ""  # identifies the spec
    problems: Problems = ()
    refused: bool = False  # the problems are in the spec, and need an administrator


@dataclass(frozen=True)
class Attempt:
    """The history of an action: its last start, and its consecutive failures."""

    began: float
    failures: int = 0


@dataclass(frozen=True)
class Outlook:
    """The node's phase and the reason for it."""

    phase: Phase
    problems: Problems
    step: str = ""  # the helper's verb that they are about

    @property
    def reason(self) -> str:
        """Return why the node is in the phase."""
        return sentence(self.problems)

    @property
    def next(self) -> str:
        """Return the recommended action for an administrator, "" if there is none."""
        return next((problem.fix for problem in self.problems if problem.fix), "")

    @property
    def code(self) -> str:
        """Return the code of the first warning or error, otherwise of the last message."""
        wrong = [one for one in self.problems if one.severity is not Severity.OK]
        return (wrong or self.problems[-1:])[0].code


@dataclass(frozen=True)
class NodeState:
    """The state of the node. Absent values are None or empty, never guesses."""

    election: State
    moment: Moment = field(default_factory=lambda: Moment(0.0), compare=False)
    started: float = 0.0  # monotonic seconds
    climbed_at: float = float("-inf")  # when it last followed peers to a far later term (monotonic)

    # --- this node, its spec and its token
    node: Node | None = None
    node_stale: bool = False  # read it again before anything is decided
    tags: Tags | None = None
    settings: Settings | None = None
    spec_stale: bool = True  # read the sources (again)
    conflict: Problems = ()  # why the spec cannot be implemented on this network
    validation: Validation = field(default_factory=Validation)
    token: Token | None = None
    facts: NodeFacts | None = None
    facts_stale: bool = True  # survey before doing anything
    change_seen: float | None = None  # of the CIB, since the last survey
    move_seen: float | None = None  # survey for its cause, once that no longer slows it down
    facts_assumed: bool = False  # predicted from the last step; survey before `formed`
    damaged_since: float | None = None  # when a survey first found damaged cluster files
    surveying: bool = False  # a survey is in progress
    disk_alarms: tuple[DiskAlarm, ...] = ()

    # --- EC2
    candidates: Candidates = field(default_factory=Candidates)
    reads: tuple[Read, ...] = ()
    confirmed_roster: tuple[str, ...] = ()  # the roster that two reads of EC2 agreed on
    floating_ips: Mapping[str, FloatingIp] = field(default_factory=dict)  # by private address
    dns_names: Mapping[str, NameRecord] = field(default_factory=dict)  # by name
    balancers: Mapping[str, BalancerView] = field(default_factory=dict)  # by label
    disks: SharedDisks = field(default_factory=SharedDisks)
    snapshots: Mapping[str, tuple[VolumeSnapshot, ...]] = field(default_factory=dict)  # by volume
    scheduled_volumes: tuple[ScheduledVolume, ...] | None = None  # None until they are read
    backup_jobs: Mapping[str, tuple[BackupJob, ...]] = field(default_factory=dict)  # by file system
    limits: Limits = field(default_factory=Limits)
    tagged: Mapping[str, Tagged] = field(default_factory=dict)  # see `Cloud.last_tags`
    has_tagged_interfaces: bool = False  # some node's has had the cluster's tag
    aws_faults: Mapping[str, tuple[AwsFault, ...]] = field(default_factory=dict)  # by failed check
    aws_answered: Mapping[str, bool] = field(default_factory=dict)  # by check, at its last run
    scaling: GroupMemory = field(default_factory=GroupMemory)

    notices: Problems = ()  # EC2's scheduled events for this instance
    # The id of an interruption due within minutes, "" for none; None: not read yet.
    interruption: str | None = None

    # --- peers
    hellos: Mapping[str, ReceivedHello] = field(default_factory=dict)
    # Instances that called with the token although EC2 does not list them (yet): id -> when.
    strangers: Mapping[str, float] = field(default_factory=dict)

    # --- the cluster this node founds, asks to join, or belongs to
    membership: Membership | None = None
    remotes: tuple[Member, ...] = ()  # its remote nodes, which are not members
    joining: bool = False  # this node asks to join it
    formed: bool = False  # this node belongs to it, and it is complete
    removed: bool = False  # the members removed this node: it rejoins only on request
    join_pending: bool = False  # such a request waits for a survey that may show the removal
    listed: bool = False  # the members count this node among them
    mismatch_since: float | None = None  # when a member first listed others, or none at all
    offer: str = field(default="", repr=False)  # the conductor's token for this node's pcsd
    files_since: float | None = None  # while joining: when the cluster's files were first seen here
    was_conductor: bool = False  # this node was the formed cluster's conductor at the last check
    # The spec last applied to the cluster: dotted key -> short hash.
    applied: Mapping[str, str] = field(default_factory=dict)
    cluster: ClusterState | None = None
    clock_offset: float = 0.0  # wall minus monotonic seconds, for the times in that view
    supervision: Supervision | None = None  # None: not read yet
    # resource -> its node, and the beginning of the start (seconds since 1970)
    unrecorded_starts: Mapping[str, tuple[str, float]] = field(default_factory=dict)
    services: Mapping[str, Service] = field(default_factory=dict)  # by address or name
    outages: Mapping[str, Outage] = field(default_factory=dict)  # by address or name
    recent_fences: Mapping[str, float] = field(default_factory=dict)  # node -> when first seen
    # By resource and node; None before the first view of the cluster.
    replica_changes: Mapping[tuple[str, str], ReplicaChange] | None = None
    quorate_since: float | None = None
    lost: frozenset[str] = frozenset()  # names of nodes that were online, and are not now

    # --- the helper's work, and fencing
    step: Step | None = None  # being performed by the helper now
    progress: str = ""  # the helper's latest progress message
    pushed_at: float | None = None  # when this node last pushed the configuration
    proofs: Mapping[str, FencingProof] = field(default_factory=dict)  # by instance id
    fenced: Mapping[str, FencedMember] = field(default_factory=dict)  # by instance id
    fences: Mapping[str, Fence] = field(default_factory=dict)  # the latest, by instance id
    expected_fences: Mapping[str, ExpectedFence] = field(default_factory=dict)  # by node
    fence_causes: tuple[FenceCause, ...] = ()  # the latest, oldest first
    rechecked_at: float | None = None  # when the daily dry run last succeeded (monotonic)
    recheck_refused: bool = False  # EC2 has denied it since
    # terminated instance -> when this node told Pacemaker that it is off (monotonic)
    confirmed: Mapping[str, float] = field(default_factory=dict)
    # node -> its last failed fence, if the node has been clean since then
    past_failures: Mapping[str, PastFence] = field(default_factory=dict)
    fence_ended: float | None = None  # when Pacemaker last knew a lost node to be off (monotonic)
    moving_since: float | None = None  # when a resource was last seen to stop running (monotonic)
    repair: RepairResult = field(default_factory=RepairResult)  # root's latest result
    repair_asked: tuple[object, ...] = ()  # the situation that it is about

    # --- administrators' requests on this node
    fence_test: FenceTest | None = None  # the latest
    apply_request: ApplyRequest | None = None  # the latest
    reboot_begun: bool = False  # the helper has begun a planned reboot of this node
    avoided: str = ""  # the interruption for which this node has requested evacuation

    # --- progress
    preflight: tuple[Check, ...] = ()  # the latest preflight results, while forming
    troubles: Mapping[Topic, Trouble] = field(default_factory=dict)
    attempts: Mapping[Topic, Attempt] = field(default_factory=dict)
    outlook: Outlook = Outlook(Phase.STARTING, (phases.STARTED(),))
    phase_since: float = 0.0  # wall time the phase was entered

    # Cached results of `once` functions; each new state starts empty.
    answers: dict[object, Any] = field(default_factory=dict, init=False, compare=False, repr=False)

    @property
    def now(self) -> float:
        """Return the time of this state (monotonic seconds)."""
        return self.moment.now

    @property
    def own_id(self) -> str:
        """Return this node's instance id, "" until the metadata has been read."""
        return self.node.instance_id if self.node is not None else ""

    @property
    def own_name(self) -> str:
        """Return this node's name in the cluster, "" until the metadata has been read."""
        return self.node.name if self.node is not None else ""

    @property
    def members(self) -> tuple[Member, ...]:
        """Return the members of this node's cluster, none before there is one."""
        return self.membership.members if self.membership is not None else ()

    @property
    def moving(self) -> Mapping[str, Moving]:
        """Return the addresses of all kinds."""
        return {**self.floating_ips, **self.dns_names, **self.balancers}

    def at(self, now: float) -> "NodeState":
        """Return the same state at another time (monotonic seconds)."""
        return evolve(self, moment=Moment(now))

    def recent(self, peer: str) -> Hello | None:
        """Return a peer's hello if it is recent."""
        received = self.hellos.get(peer)
        if received is None or self.moment.passed(received.at, RECENT):
            return None
        return received.hello


def once(question: Callable[[NodeState], Answer]) -> Callable[[NodeState], Answer]:
    """Cache the result of a query for each state."""

    @wraps(question)
    def answer(state: NodeState) -> Answer:
        answers: dict[object, Answer] = state.answers
        if question not in answers:
            answers[question] = question(state)
        return answers[question]

    return answer
