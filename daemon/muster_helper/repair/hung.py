"""The rule for a hung majority: which member a partition without quorum may fence.

Pacemaker fences only with quorum, so hung members that took the quorum with them stay hung. The
fence is a real one, and nothing is confirmed on EC2's verdict: a wrong verdict costs a reboot, and
never gives two partitions quorum. ADR 53 justifies each condition.
"""

from collections.abc import Callable

from muster_common.messages.cluster import repairs as messages
from muster_common.messages.message import Problem
from muster_common.model.cloud import InstanceState
from muster_common.safety.activity import Kind
from muster_helper.repair import memory as proof
from muster_helper.repair.facts import Facts, named
from muster_helper.repair.memory import Memory
from muster_spec.protocol.members import Member

# Seconds for which every read must repeat the verdict. EC2 checks once a minute, and a read may be
# out of date.
IMPAIRED_FOR = 120.0
MOST_RESTARTS = 3  # of one member, until it has joined again

_DOWN = {
    InstanceState.STOPPING,
    InstanceState.STOPPED,
    InstanceState.SHUTTING_DOWN,
    InstanceState.TERMINATED,
}

Condition = Callable[[Facts, Memory, Member], Problem | None]


def candidates(facts: Facts, memory: Memory) -> list[Member]:
    """Return the hung members in the order in which to restart them.

    One whose fence has failed must not hold up the others. The last primary goes before a replica,
    so that the first quorum has the newest data.
    """
    promoted = memory.last.promoted.values() if memory.last is not None else ()
    primaries = {name for names in promoted for name in names}
    return sorted(
        (member for member in facts.absent if proof.impaired_timer(facts, member) in memory.since),
        key=lambda member: (
            member.name in facts.cluster.fence_failures,
            len(memory.restarted.get(member.instance_id, ())),
            member.name not in primaries,
        ),
    )


def obstacle(facts: Facts, memory: Memory, member: Member) -> Problem | None:
    """Return why a hung member is not restarted now, None if it may be."""
    return next(filter(None, (each(facts, memory, member) for each in HUNG_MAJORITY)), None)


def majority_awaited(facts: Facts, memory: Memory) -> Problem:
    """Return the wait for the absent members that still exist, with EC2's view of each."""
    alive = [member for member in facts.absent if not facts.is_terminated(member)]
    return messages.MAJORITY_AWAITED(
        states=", ".join(f"{named([one])} is {_state(facts, memory, one)}" for one in alive),
        instances=" ".join(member.instance_id for member in alive),
    )


def _state(facts: Facts, memory: Memory, member: Member) -> str:
    machine = facts.machine(member)
    if machine.state is not InstanceState.RUNNING:
        return machine.state
    if machine.check.error:
        return f"running (status check unknown: {machine.check.error})"
    doubt = ""
    if machine.check.failed_at is not None and not proof.is_hung(memory, facts, member):
        doubt = ", but its pcsd answers" if machine.answers else ", but not by a new failure"
    return f"running (status check: {machine.check.status or 'none yet'}{doubt})"


def _held(facts: Facts, memory: Memory, why: str) -> Problem:
    hung = candidates(facts, memory)
    ids = " ".join(member.instance_id for member in hung)
    return messages.HUNG_NOT_RESTARTED(members=named(hung), instances=ids, why=why)


def all_are_down(facts: Facts, memory: Memory, _: Member) -> Problem | None:
    """No member outside this partition may be working: it could have quorum, or act as well."""
    hung = candidates(facts, memory)
    for member in facts.absent:
        is_up = facts.machine(member).state not in _DOWN and member not in hung
        if is_up and proof.is_another_boot(memory, facts, member):
            return majority_awaited(facts, memory)
    return None


def keeps_its_data(facts: Facts, _: Memory, member: Member) -> Problem | None:
    """A stop erases instance store, and without quorum no other copy is known to be current."""
    if facts.policy.accept_data_loss or not facts.machine(member).may_have_instance_store:
        return None
    return messages.HUNG_WITH_INSTANCE_STORE(member=member.name, instance=member.instance_id)


def fencing_is_enabled(facts: Facts, memory: Memory, _: Member) -> Problem | None:
    """The administrator allows fences."""
    is_disabled = Kind.FENCING_OFF in facts.held_by
    return _held(facts, memory, "fencing is disabled") if is_disabled else None


def is_managed(facts: Facts, memory: Memory, _: Member) -> Problem | None:
    """Neither the cluster nor a node is in maintenance mode."""
    why = "the cluster or a node is in maintenance mode"
    return _held(facts, memory, why) if Kind.MAINTENANCE in facts.held_by else None


def is_automatic(facts: Facts, memory: Memory, _: Member) -> Problem | None:
    """The spec leaves repairs to muster."""
    if Kind.MANUAL_MODE not in facts.held_by:
        return None
    return _held(facts, memory, '`[replace] mode = "manual"` disables automatic recovery')


def has_restarts_left(_: Facts, memory: Memory, member: Member) -> Problem | None:
    """Restarts have not failed to bring this member back."""
    if len(memory.restarted.get(member.instance_id, ())) < MOST_RESTARTS:
        return None
    return messages.HUNG_AT_EVERY_BOOT(
        member=member.name, instance=member.instance_id, count=MOST_RESTARTS
    )


def verdicts_have_lasted(facts: Facts, memory: Memory, _: Member) -> Problem | None:
    """EC2 has checked each hung member again, and a stale read has had time to catch up."""
    hung = candidates(facts, memory)
    if all(memory.age(proof.impaired_timer(facts, one), facts) >= IMPAIRED_FOR for one in hung):
        return None
    return messages.HUNG_AWAITED(
        members=named(hung),
        instances=" ".join(member.instance_id for member in hung),
        seconds=f"{IMPAIRED_FOR:.0f}",
    )


HUNG_MAJORITY: tuple[Condition, ...] = (
    all_are_down,
    keeps_its_data,
    fencing_is_enabled,
    is_managed,
    is_automatic,
    has_restarts_left,
    verdicts_have_lasted,
)
