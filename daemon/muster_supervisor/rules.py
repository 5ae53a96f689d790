"""The decisions on a node's Pacemaker and Corosync, as a pure function of the observations."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from muster_common import patience
from muster_common.model.reports.disks import Filesystem
from muster_common.model.reports.supervision import Fault, Hold, Remedy
from muster_common.safety import holds
from muster_common.safety.holds import Action
from muster_supervisor.observation import Observation, Placement, Ring, Signal

# All times are in seconds.
REPORT_AFTER = 15.0  # two probes in a row have failed
# pacemakerd replaces a single hung daemon within about 40 s; it gets the first try.
PATIENCE = {
    Remedy.RESUME: 60.0,
    Remedy.KILL_FENCER: 40.0,
    Remedy.KILL: 60.0,
    Remedy.START: 20.0,  # systemd's own restarts come first
    Remedy.START_COROSYNC: 20.0,
}
VERDICTS_DUE = 35.0  # the peers have had time to judge a hung node; earlier than any kill
NEXT_REMEDY = 20.0  # time for a milder remedy to work
FIRST_PAUSE, LONGEST_PAUSE = 20.0, 900.0  # after any restart; it doubles each time
SETTLING = 60.0  # after a restart; the DC has decided by then whether to fence this node
# A peer with the same fatal error keeps its vote while its daemons end, for up to a minute.
QUORUM_HOLDS = 60.0
PEER_RETURN = 120.0  # for a peer that may have been fenced for its restart

SHARED_MEMORY = 64 * 1024**2  # bytes; the daemons' connections take about 40 MiB
SHARED_FILES = 500

# A fence can wait for the reply of every member's fencer, for longer than stonith-timeout
# (fenced_remote.c). No node is fenced for the loss of this daemon alone.
FENCER = "pacemaker-fenced"
# With FENCER, the keys of `Memory.pauses`.
WATCH, REBOOT, COROSYNC = "muster-watch", "reboot", "corosync"


@dataclass(frozen=True)
class Standing:
    """This node's part in the cluster, when Pacemaker and Corosync last answered."""

    joined: bool = False
    has_resources: bool = False
    serving: bool = False
    has_peers: bool = False
    is_rejoining: bool = False  # started after a fatal error, with its resources still active


@dataclass(frozen=True)
class Pause:
    """The pause after the latest of a series of restarts."""

    attempts: int = 0
    until: float = 0.0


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
    pauses: Mapping[str, Pause] = field(default_factory=dict)  # of the other kinds of restart
    standing: Standing = Standing()
    quorate_since: float | None = None  # during a fault
    is_pending: bool = False  # it is rejoining, and peers with quorum may have seen it do so


@dataclass(frozen=True)
class Decision:
    """The new state, and the reports, announcement and action that are due."""

    memory: Memory
    signal: Signal | None
    fault: Fault | None = None
    hold: Hold | None = None
    remedy: Remedy | None = None
    lacks_successor: bool = False


def decide(memory: Memory, seen: Observation) -> Decision:
    """Return the decision for a new observation."""
    if _may_have_been_fenced(memory.standing, seen) or _has_left_while_pending(memory, seen):
        seen = replace(seen, fault=Fault.FENCED)
    memory = replace(_updated(memory, seen), is_pending=_is_pending(memory, seen))
    if seen.fault is Fault.FENCED:
        return _reboot(memory, seen)
    lasted = seen.now - memory.since
    if seen.fault is None or lasted < REPORT_AFTER:
        return Decision(memory, _signal(memory, seen))
    remedy = _remedy(memory, seen)
    hold = _hold(memory, seen, remedy)
    if hold is Hold.NO_SUCCESSOR:
        if lasted < VERDICTS_DUE:
            hold = None
        else:  # others may have taken the turn, and must first see that this node wants it back
            memory = replace(memory, not_before=max(memory.not_before, seen.now + NEXT_REMEDY))
    # Peers see a failed unit in Pacemaker; no turn is needed.
    signal = None if seen.fault is Fault.UNIT_FAILED else Signal.HUNG
    lacks_successor = signal is not None and _lacks_successor(memory, seen)
    decision = Decision(memory, signal, seen.fault, hold, lacks_successor=lacks_successor)
    if hold is not None or lasted < PATIENCE[remedy] or seen.now < memory.not_before:
        return decision
    if remedy is Remedy.START_COROSYNC and is_paused(memory, COROSYNC, seen.now):
        return decision
    if seen.fatal and memory.standing.has_resources:
        memory = replace(memory, standing=replace(memory.standing, is_rejoining=True))
    return replace(decision, memory=_after(memory, remedy, seen.now), remedy=remedy)


def is_paused(memory: Memory, kind: str, now: float) -> bool:
    """Return True if it is too early for another restart of this kind."""
    return now < memory.pauses.get(kind, Pause()).until


def paused(memory: Memory, kind: str, now: float) -> Memory:
    """Return the memory after a restart of this kind."""
    attempts = memory.pauses.get(kind, Pause()).attempts + 1
    return replace(memory, pauses={**memory.pauses, kind: Pause(attempts, now + _pause(attempts))})


def after_boot(attempts: int, reboots: int, now: float) -> Memory:
    """Return the first memory of a boot, from the numbers of restarts and reboots before it."""
    pauses = {REBOOT: Pause(reboots, now + _pause(reboots))} if reboots else {}
    return Memory(since=now, attempts=attempts, not_before=now + _pause(attempts), pauses=pauses)


def lacks_shared_memory(usage: Filesystem | None) -> bool:
    """Return True if the daemons would fail again in a /dev/shm with this usage."""
    if usage is None:
        return False
    needed = min(SHARED_MEMORY, (usage.used_bytes + usage.free_bytes) // 2)
    return usage.free_bytes < needed or (usage.used_inodes > 0 and usage.free_inodes < SHARED_FILES)


def rejoin_delay(memory: Memory) -> float:
    """Return how long the next boot keeps out of the cluster.

    A fenced node cannot put off its reboot, so the growing pause comes after it.
    """
    return _pause(memory.pauses.get(REBOOT, Pause()).attempts - 1)


def _pause(attempts: int) -> float:
    return min(FIRST_PAUSE * (1 << min(attempts - 1, 16)), LONGEST_PAUSE) if attempts > 0 else 0.0


def _may_have_been_fenced(standing: Standing, seen: Observation) -> bool:
    """Return True if the stack has ended in a way that hides whether the peers have fenced it."""
    if seen.fault is not Fault.UNIT_FAILED or not (standing.joined and standing.has_peers):
        return False
    if holds.reason(Action.REBOOT_UNCERTAIN, seen.options.activities) is not None:
        return False
    is_unexplained = seen.fatal and not seen.has_other_cause
    return is_unexplained or (seen.options.fabric_fencing and standing.has_resources)


def _is_pending(memory: Memory, seen: Observation) -> bool:
    if not memory.standing.is_rejoining:
        return False
    if (ring := seen.ring) is None:
        return memory.is_pending
    working = _find_peers(seen, Signal.OK, Signal.RESTARTED)
    return bool(working) and (memory.is_pending or _have_quorum(ring, working))


def _find_peers(seen: Observation, *signals: Signal) -> set[int]:
    return {peer for peer, signal in seen.peer_signals.items() if signal in signals}


def _have_quorum(ring: Ring, members: set[int]) -> bool:
    others = sum(votes for node, votes in ring.votes.items() if node not in members)
    return ring.total - others >= ring.quorum


def _has_left_while_pending(memory: Memory, seen: Observation) -> bool:
    """Return True if the peers may take this node for cleanly stopped, and start its resources.

    A new DC fences a node that it has never seen, and waits for one that is only in the ring. If
    that one leaves before it has joined, only a placeholder gets it fenced, and a peer whose
    supervisor does not run writes none (ADR 91).
    """
    if not (memory.is_pending and memory.standing.is_rejoining):
        return False
    if holds.reason(Action.REBOOT_UNCERTAIN, seen.options.activities) is not None:
        return False
    if (ring := seen.ring) is None:
        return COROSYNC in seen.silent
    return not ring.quorate or len(ring.votes) == 1


def _awaits_quorum(memory: Memory, seen: Observation) -> bool:
    """Return True if a start of Pacemaker would only stop the resources, for lack of quorum.

    The peers run, so they probably have the same fault. If they have quorum, they fence this node.
    """
    since, restarted = memory.quorate_since, _find_peers(seen, Signal.RESTARTED)
    if seen.ring and restarted and _have_quorum(seen.ring, {seen.ring.own_id, *restarted}):
        return False  # their votes last, and until it has joined they would not fence it
    has_quorum = since is not None and (not seen.fatal or seen.now - since >= QUORUM_HOLDS)
    is_waiting_safe = seen.reaches_majority and seen.options.fencing
    return memory.standing.has_resources and is_waiting_safe and not has_quorum


def _reboot(memory: Memory, seen: Observation) -> Decision:
    """Complete the fence at once: the cluster already counts this node as off."""
    if not seen.managed:
        return Decision(memory, None, Fault.FENCED, Hold.UNMANAGED)
    if Remedy.REBOOT in memory.tried and is_paused(memory, REBOOT, seen.now):
        return Decision(memory, None, Fault.FENCED)
    memory = replace(paused(memory, REBOOT, seen.now), tried=frozenset({Remedy.REBOOT}))
    return Decision(memory, None, Fault.FENCED, remedy=Remedy.REBOOT)


def _updated(memory: Memory, seen: Observation) -> Memory:
    if seen.fault is not memory.fault:
        memory = replace(memory, fault=seen.fault, since=seen.at, tried=frozenset())
    kept = patience.RESTARTS_FORGOTTEN.seconds
    if seen.fault is None:
        recent = {k: one for k, one in memory.pauses.items() if seen.now < one.until + kept}
        memory = replace(memory, pauses=recent)
    if seen.fault is None and seen.now - memory.since >= kept:
        memory = replace(memory, attempts=0, not_before=0.0)
    ahead = {peer: at for peer, at in memory.ahead.items() if seen.now - at < PEER_RETURN}
    own_id = seen.ring.own_id if seen.ring is not None else 0
    for peer, signal in seen.peer_signals.items():
        goes_first = signal is Signal.HUNG and peer < own_id and peer not in seen.held_peers
        if signal is Signal.RESTARTED or goes_first:
            ahead[peer] = seen.now
        else:
            ahead.pop(peer, None)
    is_quorate = seen.fault is not None and seen.ring is not None and seen.ring.quorate
    quorate_since = seen.now if memory.quorate_since is None else memory.quorate_since
    return replace(memory, ahead=ahead, quorate_since=quorate_since if is_quorate else None)


def _signal(memory: Memory, seen: Observation) -> Signal:
    if seen.options.maintenance:
        return Signal.MAINTENANCE
    if memory.restarted is None:
        return Signal.OK
    fenced_soon = seen.placement is not None and seen.placement.being_fenced
    return Signal.RESTARTED if fenced_soon or seen.now - memory.restarted < SETTLING else Signal.OK


def _remedy(memory: Memory, seen: Observation) -> Remedy:
    if seen.fault is Fault.UNIT_FAILED:
        # A pacemakerd that has outlived Corosync resumes with it, so there is no choice.
        is_split = seen.fatal and seen.ring is None and _awaits_quorum(memory, seen)
        return Remedy.START_COROSYNC if is_split else Remedy.START
    if seen.suspended and Remedy.RESUME not in memory.tried:
        return Remedy.RESUME
    is_due = Remedy.KILL_FENCER not in memory.tried and not is_paused(memory, FENCER, seen.now)
    if FENCER in seen.parts and is_due:
        return Remedy.KILL_FENCER
    return Remedy.KILL


def _hold(memory: Memory, seen: Observation, remedy: Remedy) -> Hold | None:
    if not seen.managed:
        return Hold.UNMANAGED
    if not seen.allows(Action.RESTART_STACK):
        return Hold.MAINTENANCE
    if seen.lacks_memory and remedy is not Remedy.RESUME:  # it might last just long enough to fence
        return Hold.SHARED_MEMORY
    if remedy in {Remedy.KILL, Remedy.KILL_FENCER} and _lacks_successor(memory, seen):
        return Hold.NO_SUCCESSOR
    if (
        remedy in {Remedy.KILL, Remedy.START}
        and seen.ring is not None
        and _awaits_quorum(memory, seen)
    ):
        return Hold.PEERS_DOWN
    if remedy in {Remedy.KILL, Remedy.START} and seen.held_peers and not seen.relieves_peers:
        return Hold.PEER_WITHOUT_SUCCESSOR  # the next DC may fence a node that does not join it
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


def _lacks_successor(memory: Memory, seen: Observation) -> bool:
    """A serving node needs a peer's verdict; one peer's objection holds any node."""
    return False in seen.verdicts or (memory.standing.serving and not seen.verdicts)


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
    if remedy is Remedy.START_COROSYNC:
        return paused(memory, COROSYNC, now)
    if remedy is Remedy.START:  # until it has joined again, its end is no sign of a fence
        memory = replace(memory, standing=replace(memory.standing, joined=False))
    if remedy is Remedy.KILL_FENCER:
        memory = paused(memory, FENCER, now)
    if remedy in {Remedy.RESUME, Remedy.KILL_FENCER}:
        return replace(memory, tried=memory.tried | {remedy}, not_before=now + NEXT_REMEDY)
    attempts = memory.attempts + 1
    return replace(memory, attempts=attempts, not_before=now + _pause(attempts), restarted=now)
