"""Root's persistent state between repair passes, and the conclusions drawn from it.

A pass runs only at musterd's request, so the state may be arbitrarily old. Each use is therefore
validated against a value that changes independently of muster: the ring number, the run of the
services, Pacemaker's operation history, or EC2's LaunchTime.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from muster_common.model.cloud import HIBERNATED, InstanceState
from muster_common.model.placement import NodeCondition
from muster_helper.repair.facts import Facts
from muster_spec.protocol.members import Member

# Each new membership raises the ring number by at least this much (exec/totemsrp.c).
RING_STEP = 4
LONGEST_GAP = 180.0  # maximum seconds between evaluations; a longer gap restarts the timers
UNRIVALLED = "unrivalled"  # timer: the absent members are terminated, and no successor appears
RETIRED_BY_EC2 = "Server.ScheduledStop"
# Every other StateReason is EC2's: it stopped the instance, or accepted a start and then failed it.
_BY_OWNER = {"Client.UserInitiatedShutdown", "Client.InstanceInitiatedShutdown", HIBERNATED}
# Seconds by which a failed status check may precede the last sight of a member: EC2 gives whole
# minutes, and Corosync keeps a hung node in the ring until its token times out.
_CHECK_MARGIN = 120.0
_OFF = {InstanceState.STOPPING, InstanceState.STOPPED}


@dataclass(frozen=True)
class LastQuorum:
    """The cluster as root last saw it with quorum, and with every absent member known to be off.

    Attributes:
        run: of Corosync and Pacemaker on this node.
        ring: the ring number.
        present: names of the members in that ring.
        promoted: resource id -> the nodes on which it was promoted.
        histories: as in `Facts`.
        stopped: instance id -> LaunchTime, of the absent members that EC2 showed as off.
        cleared: terminated members whose data was found not to be newer. Confirming their fence
            erases the history that proved it.
    """

    run: str
    ring: int
    present: tuple[str, ...]
    promoted: dict[str, tuple[str, ...]] = field(default_factory=dict)
    histories: dict[str, str] = field(default_factory=dict)
    stopped: dict[str, float] = field(default_factory=dict)
    cleared: tuple[str, ...] = ()


@dataclass(frozen=True)
class Memory:
    """Everything that root keeps for the rules.

    Attributes:
        last: None before the first pass with quorum.
        fenced: instance id -> LaunchTime, of members that were fenced and not started since.
            Pacemaker forgets its fences when the last node stops.
        resting: instance id -> LaunchTime, of members that their owner has stopped. After a
            restart of the whole cluster Pacemaker fences those too.
        started: instance id -> LaunchTime before root started it.
        removing: names of the members that root is removing, until Corosync has dropped them.
        seen: instance id -> when root last saw the member in the ring (`Facts.wall`).
        restarted: instance id -> LaunchTime of each hung boot that root has ended, until the member
            is back in the ring.
        blank: instances that have reported no cluster files since the timer `UNRIVALLED` began.
        boot: the boot that the timers belong to.
        looked: when the timers were last updated (seconds since boot).
        since: timer -> since when its condition has held at every pass (seconds since boot).
    """

    last: LastQuorum | None = None
    fenced: dict[str, float] = field(default_factory=dict)
    resting: dict[str, float] = field(default_factory=dict)
    started: dict[str, float] = field(default_factory=dict)
    removing: tuple[str, ...] = ()
    seen: dict[str, float] = field(default_factory=dict)
    restarted: dict[str, tuple[float, ...]] = field(default_factory=dict)
    blank: tuple[str, ...] = ()
    boot: str = ""
    looked: float = 0.0
    since: dict[str, float] = field(default_factory=dict)

    def age(self, timer: str, facts: Facts) -> float:
        """Return the seconds for which a timer has run, 0 if it does not."""
        return facts.now - self.since.get(timer, facts.now)


def down_timer(member: Member) -> str:
    """Return the timer that runs while a member should be running and is not."""
    return f"down {member.instance_id}"


def retiring_timer(member: Member) -> str:
    """Return the timer that runs while a member is marked for replacement."""
    return f"retiring {member.instance_id}"


def impaired_timer(facts: Facts, member: Member) -> str:
    """Return the timer that runs while EC2 reports this boot of a member as hung."""
    return f"impaired {member.instance_id} {facts.machine(member).launched:.0f}"


def updated(before: Memory, facts: Facts) -> Memory:
    """Return the memory after an observation."""
    ids = {member.instance_id for member in facts.members}
    absent = {member.instance_id for member in facts.absent}
    missing = facts.votes.loaded - facts.votes.present
    resting = dict(_unchanged(before.resting, facts))
    fenced = dict(_unchanged(before.fenced, facts))
    for member in facts.absent:
        own, machine = member.instance_id, facts.machine(member)
        if machine.state in _OFF and machine.reason_code == HIBERNATED:
            fenced.pop(own, None)  # it would resume with its mounts and addresses
            resting[own] = machine.launched
        if machine.state not in _OFF or own in resting or own in fenced:
            continue
        if facts.cluster.fenced.get(member.name, 0.0) > machine.launched:
            fenced[own] = machine.launched
        elif is_settled(facts) and machine.reason_code in _BY_OWNER:
            resting[own] = machine.launched
    memory = Memory(
        last=_last_quorum(before.last, facts),
        fenced=fenced,
        resting=resting,
        started={one: at for one, at in before.started.items() if one in ids},
        removing=tuple(name for name in before.removing if name in missing),
        seen={one: before.seen.get(one, 0.0) if one in absent else facts.wall for one in ids},
        restarted={one: boots for one, boots in before.restarted.items() if one in absent},
    )
    is_recent = before.boot == facts.boot and facts.now - before.looked <= LONGEST_GAP
    running = before.since if is_recent else {}
    since = {timer: running.get(timer, facts.now) for timer in _timers(memory, facts)}
    # An instance that has responded once and is then slow does not restart this timer.
    answered = before.blank if UNRIVALLED in running else ()
    are_gone = bool(facts.absent) and all(map(facts.is_terminated, facts.absent))
    if are_gone and facts.others is not None and set(facts.unexplained).issubset(answered):
        since[UNRIVALLED] = running.get(UNRIVALLED, facts.now)
        memory = replace(memory, blank=tuple(sorted(facts.others)))
    return replace(memory, boot=facts.boot, looked=facts.now, since=since) if since else memory


def is_settled(facts: Facts) -> bool:
    """Return True if this partition has quorum, and no member outside it can be running anything.

    Both halves of a split pair have quorum, and each shows the other as unclean.
    """
    states = (facts.cluster.node(member.name).state for member in facts.absent)
    are_off = all(state is NodeCondition.OFFLINE for state in states)
    return facts.votes.quorate and facts.cluster.quorate and are_off and not facts.cluster.unfenced


def nobody_came(last: LastQuorum, facts: Facts) -> bool:
    """Return True if the current ring is the recorded one or its direct successor."""
    return 0 <= facts.votes.ring - last.ring < 2 * RING_STEP


def never_left(memory: Memory, facts: Facts) -> bool:
    """Return True if this node has had quorum since Corosync and Pacemaker started here.

    The others remove a member only once it has been fenced or has stopped. So this node was not
    removed, and no node was added without it.
    """
    return memory.last is not None and bool(facts.run) and memory.last.run == facts.run


def should_run(memory: Memory, facts: Facts, member: Member) -> bool:
    """Return True if a member is stopped because of a fence or of EC2, not because of its owner.

    After an assumed fence it can be `stopping` for hours, and no start has been tried.
    """
    machine = facts.machine(member)
    by_ec2 = machine.reason_code not in {"", *_BY_OWNER}
    is_stopped = machine.state is InstanceState.STOPPED
    return is_stopped and (by_ec2 or member.instance_id in memory.fenced)


def is_hung(memory: Memory, facts: Facts, member: Member) -> bool:
    """Return True if EC2 reports a running member as impaired, and nothing contradicts that."""
    machine = facts.machine(member)
    return (
        machine.state is InstanceState.RUNNING
        and machine.check.failed_at is not None
        and failed_in_this_boot(facts, member)
        and failed_since_last_seen(memory, facts, member)
        and is_silent(facts, member)
        and is_another_boot(memory, facts, member)
    )


def failed_in_this_boot(facts: Facts, member: Member) -> bool:
    """Return True if a member's status check has failed since its instance was last started."""
    machine = facts.machine(member)
    return (machine.check.failed_at or 0.0) >= machine.launched


def failed_since_last_seen(memory: Memory, facts: Facts, member: Member) -> bool:
    """Return False if a member has been in the ring although its status check had failed.

    The verdict is then out of date, or this guest works without passing the check.
    """
    unseen_for = facts.wall - memory.seen.get(member.instance_id, 0.0)
    return facts.machine(member).check.failed_for <= unseen_for + _CHECK_MARGIN


def is_silent(facts: Facts, member: Member) -> bool:
    """Return True unless a program on the member has just answered this node."""
    return not facts.machine(member).answers


def is_another_boot(memory: Memory, facts: Facts, member: Member) -> bool:
    """Return False if EC2 still describes a boot that root has ended."""
    boots = memory.restarted.get(member.instance_id, ())
    return all(facts.machine(member).launched > ended for ended in boots)


def possibly_behind(memory: Memory, facts: Facts) -> tuple[str, ...]:
    """Return the promotable resources whose newest data may be outside this partition."""
    last, present = memory.last, facts.votes.present
    if last is None:
        return tuple(sorted(facts.promotable))
    outside = {*last.histories, *facts.histories, *(one.name for one in facts.absent)} - present
    is_current = all(was_idle(last, facts, node) for node in outside.difference(last.cleared))
    return tuple(
        resource
        for resource in sorted(facts.promotable)
        if not (is_current and was_promoted_here(last, facts, resource))
    )


def was_promoted_here(last: LastQuorum, facts: Facts, resource: str) -> bool:
    """Return True if a resource was last seen promoted, and only within this partition."""
    nodes = last.promoted.get(resource, ())
    return bool(nodes) and facts.votes.present.issuperset(nodes)


def was_idle(last: LastQuorum, facts: Facts, node: str) -> bool:
    """Return True if nothing was promoted on a node outside this partition since the last pass."""
    history = last.histories.get(node)
    if history and history == facts.histories.get(node):
        return True
    is_member = any(member.name == node for member in facts.members)
    return is_member and node not in last.present and nobody_came(last, facts)


def _last_quorum(last: LastQuorum | None, facts: Facts) -> LastQuorum | None:
    present = tuple(sorted(facts.votes.present))
    if not is_settled(facts):
        # Follow a ring with the same members, so that the evidence survives the next boot too.
        follows = last is not None and last.present == present and nobody_came(last, facts)
        return replace(last, ring=facts.votes.ring) if last is not None and follows else last
    promoted: dict[str, tuple[str, ...]] = {}
    for one in facts.cluster.resources:
        if one.role == "Promoted":
            promoted[one.id] = (*promoted.get(one.id, ()), one.node)
    stopped = {
        member.instance_id: facts.machine(member).launched
        for member in facts.absent
        if facts.machine(member).state in _OFF
    }
    histories = dict(facts.histories)
    return LastQuorum(facts.run, facts.votes.ring, present, promoted, histories, stopped)


def _unchanged(known: dict[str, float], facts: Facts) -> Iterator[tuple[str, float]]:
    """Yield the entries of the absent members that are not known to have been started since."""
    for member in facts.absent:
        machine, launched = facts.machine(member), known.get(member.instance_id)
        # An earlier LaunchTime is a stale read, and an unknown instance has none.
        if launched is not None and machine.launched <= launched:
            yield member.instance_id, launched


def _timers(memory: Memory, facts: Facts) -> Iterator[str]:
    for member in facts.absent:
        if is_hung(memory, facts, member):
            yield impaired_timer(facts, member)
        # A start that EC2 accepts and then fails passes through `pending`.
        is_tried = facts.machine(member).state is InstanceState.PENDING
        if is_tried or should_run(memory, facts, member):
            yield down_timer(member)
            if member.name in facts.retiring:
                yield retiring_timer(member)
