"""Values exchanged between the stages: frozen dataclasses with accessors only."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import cached_property

from muster_common.messages.message import Problem, Problems
from muster_common.model.cloud import Instance
from muster_common.model.placement import ClusterNode, ClusterResource, NodeCondition, Placement
from muster_common.model.reboot_mark import RebootMark
from muster_common.model.reports.local_data import LocalData
from muster_common.model.reports.retries import Retry
from muster_common.model.reports.unit_reports import Report
from muster_common.model.scaling_group import Takeover
from muster_common.model.work_mark import WorkMark


class Phase(StrEnum):
    """The phase of a node; the status also reports its reason and start time."""

    STARTING = "starting"
    WAITING = "waiting"
    ELECTING = "electing"
    FOUNDING = "founding"
    JOINING = "joining"
    FORMED = "formed"
    LEAVING = "leaving"
    FAILED = "failed"


@dataclass(frozen=True)
class Read:
    """One EC2 query: the resulting roster and its time (this node's monotonic seconds)."""

    roster: tuple[str, ...]
    at: float


@dataclass(frozen=True)
class Candidates:
    """The latest list, ordered: founders first, later ones wait to join."""

    instances: tuple[Instance, ...] = ()
    roster: tuple[str, ...] = ()
    gone: frozenset[str] = frozenset()
    trouble: Problems = ()  # why the list cannot be used although EC2 responded
    untagged: tuple[Instance, ...] = ()  # members without the tag: unlisted, so queried by id

    @property
    def known(self) -> tuple[Instance, ...]:
        """Return the instances that EC2 has described, tagged or not."""
        return (*self.untagged, *self.instances)

    def with_newer(self, found: Instance) -> "Candidates":
        """Return the list with a later description of one of its instances."""
        instances, untagged = (
            tuple(found if one.instance_id == found.instance_id else one for one in listed)
            for listed in (self.instances, self.untagged)
        )
        return replace(self, instances=instances, untagged=untagged)


@dataclass(frozen=True, order=True)
class PastFence:
    """A completed fence action from Pacemaker's history."""

    node: str
    at: str  # completion time, as Pacemaker formats it
    # Requester: `pacemaker-controld` (the cluster), `stonith_admin` (a user), or `pacemaker-fenced`
    # (either of them, on the fenced node itself).
    by: str = ""
    assumed: bool = field(default=False, compare=False)  # a watchdog's reset; EC2 did not stop it
    commits_only: bool = field(default=False, compare=False)  # it did not wait for EC2's stop


@dataclass(frozen=True)
class FatalFailure:
    """A failed action for which Pacemaker fences its node."""

    resource: str
    action: str
    reason: str


@dataclass(frozen=True)
class Start:
    """The latest start or promotion of a resource, as Pacemaker has recorded it."""

    at: float  # whole seconds since 1970
    took: float  # seconds


@dataclass(frozen=True)
class LastAction:
    """The latest start, stop, promotion or demotion of a resource on a node."""

    task: str
    at: float  # its beginning, in whole seconds since 1970
    took: float | None  # seconds; None while it is under way


@dataclass(frozen=True)
class FailCount:
    """A resource's fail count on a node, and the threshold at which it is banned there."""

    resource: str
    node: str
    count: int
    threshold: int


@dataclass(frozen=True)
class ClusterState:
    """The running cluster, from crm_mon's XML. `online` and `offline` are members only."""

    dc: str
    quorate: bool
    online: tuple[str, ...]
    offline: tuple[str, ...]
    resources: tuple[ClusterResource, ...]
    failures: tuple[str, ...]  # failed actions, as sentences
    unfenced: bool = False  # stonith-enabled is false
    maintained: bool = False  # maintenance-mode is true
    changed_at: str = ""  # when the configuration was last changed, as crm_mon prints it
    leaving: tuple[str, ...] = ()  # online nodes that root has marked with `LEAVES`
    accepts_loss: Mapping[str, str] = field(default_factory=dict)  # online node -> `ACCEPTS_LOSS`
    # why online members run no resources, or unmanaged ones: standby, maintenance, bad health
    hindered: tuple[Problem, ...] = ()
    reboots: Mapping[str, RebootMark] = field(default_factory=dict)  # of online nodes, by name
    spec_offer: str = ""  # digest of the muster.toml that root offers to every member, if any
    specs: Mapping[str, str] = field(default_factory=dict)  # node -> digest of the one it has
    missed_spec: frozenset[str] = frozenset()  # online nodes that were offline during a push
    nodes: tuple[ClusterNode, ...] = ()
    banned: tuple[tuple[str, str], ...] = ()  # resources, and where they may not run
    unreachable: frozenset[tuple[str, str]] = frozenset()  # those bans that move an address
    moves: tuple[Problem, ...] = ()  # constraints left by `pcs resource ban` or `move`
    fences: tuple[PastFence, ...] = ()  # the successful ones
    unseen: tuple[PastFence, ...] = ()  # of `CLUSTER_CLIENTS`, since `ACKNOWLEDGED`
    failed: frozenset[tuple[str, str]] = frozenset()  # resources, and where an action failed
    being_fenced: frozenset[str] = frozenset()  # nodes
    fatal_failures: Mapping[str, FatalFailure] = field(default_factory=dict)  # by node
    fenced_by_command: frozenset[str] = frozenset()  # clean nodes that have asked for their fence
    # node -> when it was last fenced to be rebooted (seconds since 1970)
    fenced: Mapping[str, float] = field(default_factory=dict)
    # node -> when the cluster's latest attempt to reboot it has failed; EC2 may still stop it
    failed_reboots: Mapping[str, float] = field(default_factory=dict)
    # node -> when it was last fenced with `off` on request, or confirmed to be off
    fenced_off: Mapping[str, float] = field(default_factory=dict)
    # lost node -> the current time (same unit), if nobody will complete or repeat its fence
    abandoned: Mapping[str, float] = field(default_factory=dict)
    # node -> why its latest fence has failed, unless one has succeeded since
    fence_failures: Mapping[str, str] = field(default_factory=dict)
    failed_fences: Mapping[str, PastFence] = field(default_factory=dict)  # those fences, by node
    # node that is being fenced -> member -> why it cannot end that fence early
    fence_waits: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    blocked: frozenset[str] = frozenset()  # resources that Pacemaker neither stops nor recovers
    starts: Mapping[str, Start] = field(default_factory=dict)  # by resource, where it runs
    last_actions: Mapping[tuple[str, str], LastAction] = field(default_factory=dict)  # id, node
    # node -> how many unmanaged resources ran there when its Pacemaker was stopped
    left_running: Mapping[str, int] = field(default_factory=dict)
    fail_counts: tuple[FailCount, ...] = ()
    retries: Mapping[str, Retry] = field(default_factory=dict)  # by entry of `failures`
    placement: Placement = field(default_factory=Placement)  # for counting replicas
    takeovers: Mapping[str, Takeover] = field(default_factory=dict)  # by online node
    armed: frozenset[str] = frozenset()  # online members whose watchdog is on record
    unarmed: Mapping[str, str] = field(default_factory=dict)  # online member -> its reason, if any
    assumed: frozenset[str] = frozenset()  # nodes whose latest fence was only assumed
    commits_fenced: frozenset[str] = frozenset()  # those whose latest one only ended their commits
    unit_notices: tuple[Report, ...] = ()
    lacks: tuple[Report, ...] = ()  # see `model.readiness`
    packages: tuple[Report, ...] = ()  # see `model.package_reports`
    role_access: tuple[Report, ...] = ()  # see `model.instance_role`
    refusals: tuple[Report, ...] = ()  # see `model.refusals`
    unconfirmed: tuple[Report, ...] = ()  # see `model.unconfirmed`
    older_copies: tuple[Report, ...] = ()  # each with a store, and the time of its start
    stranded: Mapping[str, str] = field(default_factory=dict)  # online node -> `STRANDED`
    local_data: tuple[LocalData, ...] = ()  # of online nodes
    kills: tuple[Report, ...] = ()  # of units on online nodes
    acknowledged: float = 0.0  # the latest `ACKNOWLEDGED`
    marks: tuple[WorkMark, ...] = ()  # of online nodes, expired ones too
    stopping: Mapping[str, str] = field(default_factory=dict)  # online member -> EC2's state

    @property
    def standby(self) -> frozenset[str]:
        """Return the names of the nodes in standby."""
        return frozenset(node.name for node in self.nodes if node.standby)

    @property
    def unclean(self) -> frozenset[str]:
        """Return the names of the nodes that may still run, until they are fenced."""
        return frozenset(n.name for n in self.nodes if n.state is NodeCondition.UNCLEAN)

    @cached_property
    def unobserved(self) -> frozenset[str]:
        """Return the unclean and offline nodes. What `resources` lists there may run, or not."""
        away = {NodeCondition.UNCLEAN, NodeCondition.OFFLINE}
        return frozenset(node.name for node in self.nodes if node.state in away)

    @property
    def remotes(self) -> tuple[ClusterNode, ...]:
        """Return the nodes of Pacemaker Remote."""
        return tuple(node for node in self.nodes if node.is_remote)

    @cached_property
    def usable(self) -> frozenset[str]:
        """Return the names of all nodes on which resources can run: members and remote nodes."""
        remotes = (node.name for node in self.remotes if node.state is NodeCondition.ONLINE)
        return frozenset((*self.online, *remotes))

    def node(self, name: str) -> ClusterNode:
        """Return a node's state; one that crm_mon does not list is offline."""
        found = (node for node in self.nodes if node.name == name)
        state = NodeCondition.ONLINE if name in self.online else NodeCondition.OFFLINE
        return next(found, ClusterNode(name, state))
