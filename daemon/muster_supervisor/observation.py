"""What the supervisor knows about its node and the cluster in one turn."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from xml.etree.ElementTree import Element

from muster_common.model.reports.supervision import Fault
from muster_common.safety import holds
from muster_common.safety.activity import Activities, Activity, Kind
from muster_common.safety.holds import Action


class Signal(StrEnum):
    """A supervisor's announcement to its peers: the name of a Corosync process group."""

    OK = "muster-ok"
    MAINTENANCE = "muster-maintenance"
    HUNG = "muster-hung"
    RESTARTED = "muster-restarted"


@dataclass(frozen=True)
class Ring:
    """Corosync's membership."""

    own_id: int
    votes: Mapping[int, int]  # by node id
    total: int  # includes a quorum device
    quorum: int
    quorate: bool
    number: int = field(default=0, compare=False)  # it grows with every change


@dataclass(frozen=True)
class Placement:
    """Pacemaker's last reported placement on this node, by node id."""

    dc: int | None
    serving: frozenset[int]  # nodes that run a service
    being_fenced: bool  # this node


@dataclass(frozen=True)
class Options:
    """Cluster options from this node's on-disk CIB, or from Pacemaker if that file is behind."""

    maintenance: bool = False  # of the cluster, or of any node
    fencing: bool = True
    recent: bool = False  # the peers may not have announced the last change yet
    fabric_fencing: bool = False  # a fence device cuts a node off, and leaves it running
    fallback: bool = False  # the watchdog fallback is on
    commit_fence: bool = False  # a fence may end once its target can commit nothing
    fence_holds: frozenset[tuple[str, float]] = frozenset()  # their targets, and since when

    @property
    def activities(self) -> Activities:
        """Return the options for the table of holds."""
        kinds = {Kind.MAINTENANCE: self.maintenance, Kind.FENCING_OFF: not self.fencing}
        return tuple(Activity(kind) for kind, is_set in kinds.items() if is_set)


@dataclass(frozen=True)
class Observation:
    """One observation of the node, whose probes ran from `at` to `now` (monotonic seconds)."""

    at: float
    now: float
    fault: Fault | None = None
    parts: tuple[str, ...] = ()
    silent: tuple[str, ...] = ()  # the daemons that do not respond, also while they start or stop
    managed: bool = True
    options: Options = Options()
    ring: Ring | None = None
    names: Mapping[int, str] = field(default_factory=dict)  # of the configured members, by node id
    signals: Mapping[int, Signal] = field(default_factory=dict)  # by node id, this node's too
    status: Element | None = None  # crm_mon's, if Pacemaker works here and has answered
    placement: Placement | None = None
    fatal: bool = False  # pacemakerd has exited with "do not respawn"
    has_other_cause: bool = False  # and its journal shows that no fence was the reason
    verdicts: frozenset[bool] = frozenset()  # of the peers: could others take over from this node?
    held_peers: frozenset[int] = frozenset()  # hung, and waiting for a successor
    # The stack's duty adds these, for a fault.
    suspended: bool = False  # a process of the faulty unit is stopped by a signal
    relieves_peers: bool = False  # restarted, this node would give all held peers a successor
    lacks_memory: bool = False  # /dev/shm has no room for the daemons
    reaches_majority: bool = False  # with this node, most members' machines respond

    def name_of(self, node: int) -> str:
        """Return the name of the node with this id."""
        return node_name(self.names, node)

    @property
    def own_name(self) -> str:
        """Return this node's name, "" while Corosync does not respond."""
        return self.name_of(self.ring.own_id) if self.ring is not None else ""

    @property
    def is_dc(self) -> bool:
        """Return True if this node was the DC when Pacemaker last answered."""
        dc = self.placement.dc if self.placement is not None else None
        return self.ring is not None and self.ring.own_id == dc

    @property
    def hung_peers(self) -> frozenset[int]:
        """Return the other nodes that announce a hung Pacemaker."""
        return frozenset(node for node, one in self.peer_signals.items() if one is Signal.HUNG)

    @property
    def peer_signals(self) -> dict[int, Signal]:
        """Return the announcements of the other nodes."""
        own_id = self.ring.own_id if self.ring is not None else None
        return {node: signal for node, signal in self.signals.items() if node != own_id}

    @property
    def activities(self) -> Activities:
        """Return the hangs and the maintenance, which are known without Pacemaker's answer.

        The peers' view outranks the CIB on disk, because a hung Pacemaker misses changes.
        """
        peers, options = set(self.peer_signals.values()), self.options
        in_maintenance = Signal.MAINTENANCE in peers or (
            options.maintenance and (options.recent or Signal.OK not in peers)
        )
        hung = [self.name_of(node) for node, one in self.signals.items() if one is Signal.HUNG]
        return (
            *([Activity(Kind.MAINTENANCE)] if in_maintenance else ()),
            *(Activity(Kind.HANG, name) for name in hung),
            *([Activity(Kind.HANG, self.own_name)] if self.fault is not None else ()),
        )

    def allows(self, action: Action, others: Iterable[Activity] = ()) -> bool:
        """Return True if muster is in charge, and no activity, own or given, holds the action."""
        return self.managed and holds.reason(action, (*self.activities, *others)) is None


def node_name(names: Mapping[int, str], node: int) -> str:
    """Return a node's name, or its id if corosync.conf lacks it."""
    return names.get(node, f"node {node}")
