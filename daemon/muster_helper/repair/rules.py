"""The repair rules: map facts and memory to one action, or to the reason for waiting.

A rule is a tuple of conditions. Each returns None if it holds, and otherwise the problem that
status reports. ADR 42 justifies each.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from enum import StrEnum

from muster_common.messages.cluster import repairs as messages
from muster_common.messages.cluster.last_copy import REPLACEMENT_NEEDS_COPY
from muster_common.messages.message import Problem
from muster_common.model.cloud import InstanceState
from muster_common.model.placement import NodeCondition
from muster_common.safety import last_copy, local_data
from muster_common.safety.activity import Kind
from muster_helper.repair import hung
from muster_helper.repair import memory as proof
from muster_helper.repair.facts import Facts, named
from muster_helper.repair.memory import Memory
from muster_spec.protocol.members import Member

# Seconds for which EC2 must list no possible successor; a young instance may be missing from it.
LISTED_WITHIN = 120.0
# Seconds from marking a member until its removal. By then the other members have seen the mark and
# stopped starting the instance, and a successful start is visible.
RETIRED_AFTER = 60.0


class Action(StrEnum):
    """A repair action."""

    NOTHING = "nothing"
    UNBLOCK = "unblock"  # confirm that the targets are off, and end wait_for_all
    REMOVE = "remove"  # confirm that they are off, and remove them in one change
    RELOAD = "reload"  # complete a removal that was interrupted
    START = "start"  # start their instances
    RESTART = "restart"  # have Pacemaker fence them; musterd starts what is fenced
    RETIRE = "retire"  # try one more start, and mark them for replacement
    REINSTATE = "reinstate"  # remove that mark


@dataclass(frozen=True)
class Decision:
    """An action on some members.

    Attributes:
        action: the action to perform.
        targets: the members that it concerns.
        repair: the report to record on success.
        waiting: the condition that does not hold.
    """

    action: Action = Action.NOTHING
    targets: tuple[Member, ...] = ()
    repair: Problem | None = None
    waiting: Problem | None = None


Condition = Callable[[Facts, Memory], Problem | None]


def decide(facts: Facts, memory: Memory) -> Decision:
    """Return the repair decision; `memory` already reflects these facts."""
    if not facts.is_dc:
        elsewhere = facts.cluster.dc and not facts.votes.quorate
        return Decision(waiting=messages.DC_DECIDES(dc=facts.cluster.dc) if elsewhere else None)
    if unlisted := facts.votes.loaded - {member.name for member in facts.members}:
        return Decision(Action.RELOAD if unlisted.issubset(memory.removing) else Action.NOTHING)
    decision = _for_absent(facts, memory)
    if decision.action is not Action.NOTHING:
        return decision
    if decision.waiting is not None and decision.waiting.code == messages.RETIRING.code:
        return decision
    if marked := tuple(member for member in facts.members if member.name in facts.retiring):
        return replace(decision, action=Action.REINSTATE, targets=marked)
    return _start_retired(facts, memory, decision)


def before_acting(memory: Memory, facts: Facts, decision: Decision) -> Memory:
    """Return the memory that lets root complete a removal if it is interrupted."""
    if decision.action is not Action.REMOVE:
        return memory
    names = tuple(member.name for member in decision.targets)
    last = memory.last
    if last is not None and not facts.votes.quorate and not proof.possibly_behind(memory, facts):
        last = replace(last, cleared=names)
    return replace(memory, last=last, removing=names)


def after_acting(memory: Memory, facts: Facts, decision: Decision) -> Memory:
    """Return the memory once an action has succeeded."""
    if decision.action is Action.RESTART:
        [member] = decision.targets
        boots = (*memory.restarted.get(member.instance_id, ()), facts.machine(member).launched)
        return replace(memory, restarted={**memory.restarted, member.instance_id: boots})
    if decision.action is not Action.START:
        return memory
    started = {one.instance_id: facts.machine(one).launched for one in decision.targets}
    return replace(memory, started={**memory.started, **started})


def _for_absent(facts: Facts, memory: Memory) -> Decision:
    if not facts.absent:
        return Decision()
    if facts.votes.quorate:
        return _remove_together(facts, memory) or _replace_unstartable(facts, memory)
    if candidates := hung.candidates(facts, memory):
        return _restart_hung(facts, memory, candidates)
    if facts.is_half_of_pair and not facts.is_terminated(facts.absent[0]):
        done = messages.RESUMED_ALONE(node=facts.own, member=named(facts.absent))
        return _unless(LAST_OF_PAIR, facts, memory) or Decision(Action.UNBLOCK, facts.absent, done)
    done = messages.QUORUM_RESTORED(members=named(facts.absent))
    if behind := proof.possibly_behind(memory, facts):
        done = messages.QUORUM_RESTORED_WITH_LOSS(
            members=named(facts.absent), resources=", ".join(behind)
        )
    return _unless(LOST_MAJORITY, facts, memory) or Decision(Action.REMOVE, facts.absent, done)


def _restart_hung(facts: Facts, memory: Memory, candidates: list[Member]) -> Decision:
    """Restart one member. Once there is quorum, Pacemaker fences the rest."""
    for member in candidates:
        if hung.obstacle(facts, memory, member) is None:
            done = messages.HUNG_RESTARTED(member=member.name, instance=member.instance_id)
            return Decision(Action.RESTART, (member,), done)
    return Decision(waiting=hung.obstacle(facts, memory, candidates[0]))


def _unless(rule: Iterable[Condition], facts: Facts, memory: Memory) -> Decision | None:
    """Return the wait for the first condition that does not hold, None if all do."""
    unmet = next(filter(None, (condition(facts, memory) for condition in rule)), None)
    return Decision(waiting=unmet) if unmet is not None else None


def _by_hand(facts: Facts) -> str:
    """Return the commands by which an administrator gives this partition quorum."""
    names = [member.name for member in facts.absent]
    if facts.is_half_of_pair:
        return "sudo pcs quorum unblock"
    confirm = "".join(f"sudo pcs stonith confirm {name}; " for name in names)
    return f"{confirm}sudo pcs cluster node remove {' '.join(names)} --skip-offline --force"


# --- conditions of several rules -----------------------------------------------------------------


def is_automatic(facts: Facts, _: Memory) -> Problem | None:
    """The spec leaves repairs to muster."""
    if Kind.MANUAL_MODE not in facts.held_by:
        return None
    return messages.REPAIR_MANUAL(commands=_by_hand(facts))


def is_managed(facts: Facts, _: Memory) -> Problem | None:
    """Neither the cluster nor a node is in maintenance mode."""
    return messages.REPAIR_IN_MAINTENANCE() if Kind.MAINTENANCE in facts.held_by else None


def has_plain_quorum(facts: Facts, _: Memory) -> Problem | None:
    """An absent member cannot get quorum alone, and Pacemaker fences."""
    if facts.votes.is_plain and Kind.FENCING_OFF not in facts.held_by:
        return None
    return messages.REPAIR_UNSUPPORTED(members=named(facts.absent))


def has_current_data(facts: Facts, memory: Memory) -> Problem | None:
    """No replica that may be behind would be promoted, unless the spec accepts that."""
    behind = proof.possibly_behind(memory, facts)
    if not behind or facts.policy.accept_data_loss:
        return None
    return messages.REPLICA_MAY_BE_BEHIND(
        resources=", ".join(behind), members=named(facts.absent), commands=_by_hand(facts)
    )


# --- of two members, the one that ran last starts alone ------------------------------------------


def _peer_awaited(facts: Facts, why: str) -> Problem:
    [peer] = facts.absent
    return messages.PEER_AWAITED(member=peer.name, instance=peer.instance_id, why=why)


def peer_is_stopped(facts: Facts, _: Memory) -> Problem | None:
    """EC2 shows the other member as stopped."""
    [peer] = facts.absent
    state = facts.machine(peer).state
    if state is InstanceState.STOPPED:
        return None
    return messages.PEER_NOT_STOPPED(member=peer.name, instance=peer.instance_id, state=state)


def ran_last(facts: Facts, memory: Memory) -> Problem | None:
    """This node had quorum alone while the other member was off."""
    last, [peer] = memory.last, facts.absent
    if last is not None and last.present == (facts.own,) and peer.instance_id in last.stopped:
        return None
    return _peer_awaited(facts, "this node has no record of running without it")


def peer_has_not_joined(facts: Facts, memory: Memory) -> Problem | None:
    """Corosync has had no ring with the other member since. A stale EC2 response can hide one."""
    if memory.last is None or proof.nobody_came(memory.last, facts):
        return None
    return _peer_awaited(facts, "the membership has changed since this node ran alone")


def peer_was_not_started(facts: Facts, memory: Memory) -> Problem | None:
    """The other instance has not run since, so nobody can have given it quorum manually."""
    [peer] = facts.absent
    launched = facts.machine(peer).launched
    if memory.last is None or memory.last.stopped.get(peer.instance_id, launched) == launched:
        return None
    return _peer_awaited(facts, "it was started after this node ran alone")


LAST_OF_PAIR: tuple[Condition, ...] = (
    peer_is_stopped,
    ran_last,
    peer_has_not_joined,
    peer_was_not_started,
    has_plain_quorum,
    has_current_data,
    is_managed,
    is_automatic,
)


# --- the survivors of a terminated majority continue ---------------------------------------------


def all_are_terminated(facts: Facts, memory: Memory) -> Problem | None:
    """Every member outside this partition is terminated, so at most one partition acts."""
    if all(map(facts.is_terminated, facts.absent)):
        return None
    return hung.majority_awaited(facts, memory)


def has_no_successor(facts: Facts, memory: Memory) -> Problem | None:
    """This node was not removed while it was off, or none of the nodes that removed it remains."""
    if proof.never_left(memory, facts):
        return None
    if facts.others is None:
        return messages.SUCCESSORS_UNKNOWN(commands=_by_hand(facts))
    if facts.unexplained:
        return messages.SUCCESSOR_POSSIBLE(instances=", ".join(facts.unexplained))
    return None


def list_has_settled(facts: Facts, memory: Memory) -> Problem | None:
    """EC2 has had time to list a successor."""
    is_open = facts.others is not None and not facts.unexplained
    if proof.never_left(memory, facts) or not is_open:
        return None
    if memory.age(proof.UNRIVALLED, facts) >= LISTED_WITHIN:
        return None
    return messages.LIST_AWAITED(members=named(facts.absent), seconds=f"{LISTED_WITHIN:.0f}")


LOST_MAJORITY: tuple[Condition, ...] = (
    all_are_terminated,
    has_no_successor,
    list_has_settled,
    has_plain_quorum,
    has_current_data,
    is_managed,
    is_automatic,
)


def _remove_together(facts: Facts, memory: Memory) -> Decision | None:
    """Remove terminated members from a partition whose expected votes were lowered manually.

    Removing one at a time would reload the full count, and end the quorum again.
    """
    if len(facts.absent) < 2 or len(facts.votes.present) * 2 > len(facts.members) - 1:
        return None
    if _unless((all_are_terminated, has_plain_quorum, is_managed, is_automatic), facts, memory):
        return None
    done = messages.REMOVED_TOGETHER(members=named(facts.absent))
    return Decision(Action.REMOVE, facts.absent, done)


# --- a spare replaces a member that cannot be started --------------------------------------------


def is_only_absentee(facts: Facts, _: Memory) -> Problem | None:
    """Every other member is online and learns of the removal, and this one is known to be off."""
    states = [facts.cluster.node(member.name).state for member in facts.members]
    is_online = states.count(NodeCondition.ONLINE) == len(states) - 1
    if is_online and len(facts.absent) == 1 and proof.is_settled(facts):
        return None
    return messages.REPLACEMENT_NEEDS_MEMBERS(members=named(facts.absent))


def needs_quorum(facts: Facts, _: Memory) -> Problem | None:
    """A removed member that boots again starts nothing, although it keeps its shared disks."""
    if not facts.runs_without_quorum:
        return None
    return messages.REPLACEMENT_NEEDS_QUORUM(members=named(facts.absent))


def leaves_current_copy(facts: Facts, _: Memory) -> Problem | None:
    """No resource may need the member's data."""
    member = facts.absent[0]
    if only := local_data.objection(facts.local_data, (), member.name, last_copy.Request.LEAVE):
        return REPLACEMENT_NEEDS_COPY(
            member=member.name,
            instance=member.instance_id,
            resource=only.params["resource"],
            copies=only.what,
        )
    needed = last_copy.objection(facts.replicas, member.name, last_copy.Request.LEAVE)
    if needed is None:
        return None
    resource, copies = needed.params["resource"], needed.params["copies"]
    return REPLACEMENT_NEEDS_COPY(
        member=member.name, instance=member.instance_id, resource=resource, copies=copies
    )


def has_spare(facts: Facts, _: Memory) -> Problem | None:
    """An instance without cluster files waits to join."""
    if any((facts.others or {}).values()):
        return None
    return messages.SPARE_AWAITED(members=named(facts.absent))


def has_no_former_member(facts: Facts, _: Memory) -> Problem | None:
    """No earlier member still exists: several could be a majority of an old list."""
    if not facts.unexplained:
        return None
    instances = ", ".join(facts.unexplained)
    return messages.FORMER_MEMBER_EXISTS(members=named(facts.absent), instances=instances)


def has_waited(facts: Facts, memory: Memory) -> Problem | None:
    """The member has been down for the time set in the spec, once the mark has aged."""
    wait = facts.policy.start_timeout_s
    if memory.age(proof.down_timer(facts.absent[0]), facts) >= wait - RETIRED_AFTER:
        return None
    return messages.START_AWAITED(members=named(facts.absent), seconds=wait)


def mark_has_aged(facts: Facts, memory: Memory) -> Problem | None:
    """No start of the member is under way."""
    member = facts.absent[0]
    is_stopped = facts.machine(member).state is InstanceState.STOPPED
    if is_stopped and memory.age(proof.retiring_timer(member), facts) >= RETIRED_AFTER:
        return None
    return messages.RETIRING(members=named(facts.absent))


BRAKES: tuple[Condition, ...] = (is_managed, is_automatic)
UNSTARTABLE: tuple[Condition, ...] = (
    is_only_absentee,
    has_plain_quorum,
    needs_quorum,
    leaves_current_copy,
    has_spare,
    has_no_former_member,
    has_waited,
)
RETIRED: tuple[Condition, ...] = (mark_has_aged,)


def _replace_unstartable(facts: Facts, memory: Memory) -> Decision:
    down = [one for one in facts.absent if proof.down_timer(one) in memory.since]
    if not down or down[0].name in facts.leaving or _unless(BRAKES, facts, memory):
        return Decision()
    member = down[0]
    if waiting := _unless(UNSTARTABLE, facts, memory):
        # A fenced member normally returns before a replacement is worth reporting.
        is_late = memory.age(proof.down_timer(member), facts) >= RETIRED_AFTER
        return waiting if is_late else Decision()
    if member.name not in facts.retiring:
        is_stopped = facts.machine(member).state is InstanceState.STOPPED
        return Decision(Action.RETIRE, (member,)) if is_stopped else Decision()
    done = messages.UNSTARTABLE_REMOVED(
        member=member.name, instance=member.instance_id, seconds=facts.policy.start_timeout_s
    )
    return _unless(RETIRED, facts, memory) or Decision(Action.REMOVE, (member,), done)


# --- a member that EC2 stopped for a scheduled event is started ----------------------------------


def was_retired_by_ec2(facts: Facts, memory: Memory, member: Member) -> bool:
    """Return True if EC2 stopped a member for a scheduled event, and root has not started it."""
    machine = facts.machine(member)
    is_retired = (
        machine.state is InstanceState.STOPPED and machine.reason_code == proof.RETIRED_BY_EC2
    )
    return is_retired and memory.started.get(member.instance_id) != machine.launched


def _start_retired(facts: Facts, memory: Memory, idle: Decision) -> Decision:
    staying = (member for member in facts.absent if member.name not in facts.leaving)
    member = next((one for one in staying if was_retired_by_ec2(facts, memory, one)), None)
    if member is None or _unless(BRAKES, facts, memory):
        return idle
    done = messages.RETIRED_STARTED(member=member.name, instance=member.instance_id)
    return Decision(Action.START, (member,), done, idle.waiting)
