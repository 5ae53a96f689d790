"""The supervisor's decisions, as a pure function of its observations."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum

from muster_common.model.supervision import Fault, Hold, Remedy

# All times are in seconds.
REPORT_AFTER = 15.0  # two probes in a row have failed
# pacemakerd replaces a single hung daemon within about 40 s; it gets the first try.
PATIENCE = {
    Remedy.RESUME: 60.0,
    Remedy.KILL_FENCER: 40.0,
    Remedy.KILL: 60.0,
    Remedy.START: 20.0,  # systemd's own restarts come first
}
NEXT_REMEDY = 20.0  # time for a milder remedy to work
FIRST_PAUSE, LONGEST_PAUSE = 20.0, 900.0  # after a kill or a start; it doubles each time
FORGET_AFTER = 600.0  # time without a fault that resets the pauses
SETTLING = 60.0  # after a restart; the DC has decided by then whether to fence this node
PEER_RETURN = 120.0  # for a peer that may have been fenced for its restart

# A fence can wait for the reply of every member's fencer, for longer than stonith-timeout
# (fenced_remote.c). No node is fenced for the loss of this daemon alone.
FENCER = "pacemaker-fenced"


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


@dataclass(frozen=True)
class Placement:
    """Pacemaker's last reported placement on this node, by node id."""

    dc: int | None
    serving: frozenset[int]  # nodes that run a service
    being_fenced: bool  # this node


@dataclass(frozen=True)
class Options:
    """Cluster options from this node's on-disk CIB."""

    maintenance: bool = False  # of the cluster, or of any node
    fencing: bool = True
    recent: bool = False  # the peers may not have announced the last change yet


@dataclass(frozen=True)
class Observation:
    """One observation of the node, from `at` to `now` (monotonic seconds)."""

    at: float
    now: float
    fault: Fault | None = None
    parts: tuple[str, ...] = ()
    suspended: bool = False  # a process of the faulty unit is stopped by a signal
    managed: bool = True
    options: Options = Options()
    ring: Ring | None = None
    signals: Mapping[int, Signal] = field(default_factory=dict)  # by node id, this node's too
    placement: Placement | None = None


@dataclass(frozen=True)
class Memory:
    """The rules' state between two observations. Times are monotonic seconds."""

    fault: Fault | None = None
    since: float = 0.0  # start of the fault, or of its absence
    tried: frozenset[Remedy] = frozenset()  # the milder remedies, for this fault
    attempts: int = 0
    not_before: float = 0.0
    restarted: float | None = None
    ahead: Mapping[int, float] = field(default_factory=dict)  # peer -> when it last had the turn


@dataclass(frozen=True)
class Decision:
    """The new state, and the reports, announcement and action that are due."""

    memory: Memory
    signal: Signal | None
    fault: Fault | None = None
    hold: Hold | None = None
    remedy: Remedy | None = None


def decide(memory: Memory, seen: Observation) -> Decision:
    """Return the decision for a new observation."""
    memory = _updated(memory, seen)
    lasted = seen.now - memory.since
    if seen.fault is None or lasted < REPORT_AFTER:
        return Decision(memory, _signal(memory, seen))
    remedy = _remedy(memory, seen)
    hold = _hold(memory, seen, remedy)
    decision = Decision(memory, Signal.HUNG, seen.fault, hold)
    if seen.fault is Fault.UNIT_FAILED:  # peers see this in Pacemaker; no turn is needed
        decision = replace(decision, signal=None)
    if hold is not None or lasted < PATIENCE[remedy] or seen.now < memory.not_before:
        return decision
    return replace(decision, memory=_after(memory, remedy, seen.now), remedy=remedy)


def _updated(memory: Memory, seen: Observation) -> Memory:
    if seen.fault is not memory.fault:
        memory = replace(memory, fault=seen.fault, since=seen.at, tried=frozenset())
    if seen.fault is None and seen.now - memory.since >= FORGET_AFTER:
        memory = replace(memory, attempts=0, not_before=0.0)
    ahead = {peer: at for peer, at in memory.ahead.items() if seen.now - at < PEER_RETURN}
    own_id = seen.ring.own_id if seen.ring is not None else 0
    for peer, signal in _of_peers(seen).items():
        if signal is Signal.RESTARTED or (signal is Signal.HUNG and peer < own_id):
            ahead[peer] = seen.now
        else:
            ahead.pop(peer, None)
    return replace(memory, ahead=ahead)


def _of_peers(seen: Observation) -> dict[int, Signal]:
    own_id = seen.ring.own_id if seen.ring is not None else None
    return {node: signal for node, signal in seen.signals.items() if node != own_id}


def _signal(memory: Memory, seen: Observation) -> Signal:
    if seen.options.maintenance:
        return Signal.MAINTENANCE
    if memory.restarted is None:
        return Signal.OK
    fenced_soon = seen.placement is not None and seen.placement.being_fenced
    return Signal.RESTARTED if fenced_soon or seen.now - memory.restarted < SETTLING else Signal.OK


def _remedy(memory: Memory, seen: Observation) -> Remedy:
    if seen.fault is Fault.UNIT_FAILED:
        return Remedy.START
    if seen.suspended and Remedy.RESUME not in memory.tried:
        return Remedy.RESUME
    if FENCER in seen.parts and Remedy.KILL_FENCER not in memory.tried:
        return Remedy.KILL_FENCER
    return Remedy.KILL


def _hold(memory: Memory, seen: Observation, remedy: Remedy) -> Hold | None:
    if not seen.managed:
        return Hold.UNMANAGED
    if _in_maintenance(seen):
        return Hold.MAINTENANCE
    if remedy is not Remedy.KILL:  # no other remedy can lose a vote
        return None
    if not seen.options.fencing:  # the DC would start this node's resources a second time
        return Hold.FENCING_OFF
    if seen.fault is Fault.COROSYNC_HUNG:  # it left the membership long ago
        return None
    ring = seen.ring
    if ring is None or seen.signals.get(ring.own_id) is not Signal.HUNG or memory.ahead:
        return Hold.OTHER_NODE
    return None if _may_be_fenced(ring, seen.placement) else Hold.QUORUM


def _in_maintenance(seen: Observation) -> bool:
    """Prefer the peers' view to the CIB on disk: a hung Pacemaker misses changes."""
    peers = set(_of_peers(seen).values())
    if Signal.MAINTENANCE in peers:
        return True
    return seen.options.maintenance and (seen.options.recent or Signal.OK not in peers)


def _may_be_fenced(ring: Ring, placement: Placement | None) -> bool:
    """The DC may fence a node whose controller was killed; return True if that costs nothing."""
    without = ring.total - ring.votes.get(ring.own_id, 0)
    if not ring.quorate or without >= ring.quorum or set(ring.votes) == {ring.own_id}:
        return True
    # A DC on another member fences the missing node, whose vote then returns. Without a DC there is
    # no progress, and if no service runs either, quorum protects nothing.
    return (
        placement is not None
        and (placement.dc == ring.own_id or placement.dc not in ring.votes)
        and placement.serving.isdisjoint(ring.votes)
    )


def _after(memory: Memory, remedy: Remedy, now: float) -> Memory:
    if remedy in {Remedy.RESUME, Remedy.KILL_FENCER}:
        return replace(memory, tried=memory.tried | {remedy}, not_before=now + NEXT_REMEDY)
    pause = min(FIRST_PAUSE * 2 ** min(memory.attempts, 16), LONGEST_PAUSE)
    return replace(memory, attempts=memory.attempts + 1, not_before=now + pause, restarted=now)
