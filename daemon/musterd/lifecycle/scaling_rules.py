"""What to do about each instance of the cluster's Auto Scaling group (ADR 57).

Every node applies the rules to its own view. Any node deals with terminated instances and extends
hooks. A node decides its own departure. Everything else needs quorum, and is the conductor's.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum

from muster_common import patience
from muster_common.messages.cloud import auto_scaling as messages
from muster_common.messages.message import Problem, Severity
from muster_common.model.scaling_group import (
    HEALTH_CHECK,
    GroupInstance,
    Lifecycle,
    ScalingGroup,
    Takeover,
)
from muster_common.safety import holds
from muster_common.safety.activity import Activities, Activity, Kind
from muster_common.safety.holds import Action

PROVEN_AFTER = 30.0  # seconds for which a new member must run what it has taken over
OFFLINE_FOR = 120.0  # seconds for an offline member to be removed in order, or to finish a reboot
LONGEST_PAUSE = 21_600.0  # seconds after failed launches; AWS ends a hook after 48 hours
PAIR = 2  # members; nobody leaves a cluster of that size


class Act(StrEnum):
    """What a node does about an instance."""

    WAIT = "wait"
    EXTEND = "extend"  # restart the timeout of its hook
    CONTINUE = "continue"  # complete its hook
    ABANDON = "abandon"
    CANCEL = "cancel"  # the instance refresh
    REPORT = "report"  # as unhealthy
    SUSPEND = "suspend"  # the group's health check
    TAKE_OVER = "take-over"  # root moves an old member's resources to it
    DEPART = "depart"  # root marks it as leaving


@dataclass(frozen=True)
class Subject:
    """An instance of the group, as this node sees it.

    Attributes:
        instance: as the group lists it.
        name: its name if it is a member, otherwise "".
        is_terminated: EC2 says so.
        is_online: in Pacemaker.
        is_leaving: root has marked it.
        is_expected: it is being added or fenced, or muster starts it after a fence.
        is_fresh: it is known never to have been in service.
        is_heard: its musterd responds, and has not failed.
        is_unstartable: root waits only for a spare to replace it, and its starts do reach EC2.
        needed: why its data must stay.
        unmovable: why it cannot leave: quorum, maintenance, or resources that would stay on it.
        fault: why it is not a healthy member.
        has_failures: that fault is a failed resource.
        excuse: what it waits for through no fault of its own.
        source: during a roll, the old member whose resources it is to take over.
        predates_roll: it was launched before the present instance refresh.
        takeover: how far that has got.
        overdue_for: seconds for which `is_overdue` has held in this lifecycle state.
        proven_for: seconds for which it has been healthy since its takeover.
    """

    instance: GroupInstance
    name: str = ""
    is_terminated: bool = False
    is_online: bool = False
    is_leaving: bool = False
    is_expected: bool = False
    is_fresh: bool = False
    is_heard: bool = False
    is_unstartable: bool = False
    needed: Problem | None = None
    unmovable: Problem | None = None
    fault: Problem | None = None
    has_failures: bool = False
    excuse: Problem | None = None
    source: str = ""
    predates_roll: bool = False
    takeover: Takeover | None = None
    overdue_for: float = 0.0
    proven_for: float = 0.0

    @property
    def id(self) -> str:
        """Return its instance id."""
        return self.instance.instance_id

    @property
    def lifecycle(self) -> Lifecycle:
        """Return its state in the group."""
        return self.instance.lifecycle


@dataclass(frozen=True)
class ScalingInputs:
    """The inputs of the rules.

    Attributes:
        group: as last read.
        subjects: its instances.
        own_id: this node.
        is_founding: this node knows of no formed cluster.
        is_new_group: every instance was still launching when this node first read the group.
        has_quorum: this node is a member, and sees the cluster with quorum.
        is_conductor: and it is the DC.
        activities: what is under way.
        failed_launches: since an instance last went into service.
        serving: the instance ids of the members that are online and not on standby.
        join_timeout: seconds that a new instance may be unhealthy.
        start_timeout: seconds that a member may be unstartable.
    """

    group: ScalingGroup
    subjects: tuple[Subject, ...]
    own_id: str
    is_founding: bool = False
    is_new_group: bool = False
    has_quorum: bool = False
    is_conductor: bool = False
    activities: Activities = ()
    failed_launches: int = 0
    serving: frozenset[str] = frozenset()
    join_timeout: float = 0.0
    start_timeout: float = 0.0


@dataclass(frozen=True)
class Decision:
    """An act, the instance that it concerns ("" for the group), and the reason."""

    act: Act
    instance_id: str
    why: Problem


def decide(inputs: ScalingInputs) -> Iterator[Decision]:
    """Yield what this node does, and what it waits for."""
    if HEALTH_CHECK not in inputs.group.suspended:
        yield Decision(Act.SUSPEND, "", messages.HEALTH_CHECK_SUSPENDED(group=inputs.group.name))
    for one in inputs.subjects:
        if one.is_terminated:
            yield from _terminated(one)
        elif one.lifecycle is Lifecycle.IN_SERVICE:
            yield from _in_service(inputs, one)
        elif one.lifecycle.hook:
            is_launch = one.lifecycle is Lifecycle.LAUNCH_WAIT
            decision = _launch(inputs, one) if is_launch else _termination(inputs, one)
            yield decision
            if decision.act not in {Act.CONTINUE, Act.ABANDON} and _is_extended(inputs, one):
                yield Decision(Act.EXTEND, one.id, decision.why)


def is_overdue(inputs: ScalingInputs, one: Subject) -> bool:
    """Return True while the time counts that an instance has for its present lifecycle state."""
    if not inputs.has_quorum or _held(inputs, Action.GIVE_UP_INSTANCE):
        return False
    if one.lifecycle is Lifecycle.LAUNCH_WAIT:
        return one.fault is not None and one.excuse is None
    if one.lifecycle is Lifecycle.TERMINATION_WAIT:
        return not (one.is_online or one.is_expected)
    return one.is_unstartable


def launch_pause(failed: int) -> float:
    """Return the seconds for which a failed instance is kept, so that no other is launched."""
    doubled = patience.LAUNCH_PAUSE.seconds * (1 << min(failed, 16)) / 2
    return min(doubled, LONGEST_PAUSE) if failed else 0.0


def _held(inputs: ScalingInputs, action: Action, *more: Activity) -> Problem | None:
    """Return what an action waits for, None if it may go ahead."""
    if (reason := holds.reason(action, (*inputs.activities, *more))) is None:
        return None
    warnings = {Kind.MANUAL_MODE: messages.MANUAL_MODE, Kind.MAINTENANCE: messages.IN_MAINTENANCE}
    return warnings[reason.kind]() if reason.kind in warnings else holds.waiting(action, reason)


def _terminated(one: Subject) -> Iterator[Decision]:
    if one.lifecycle is Lifecycle.TERMINATION_WAIT:
        yield Decision(Act.CONTINUE, one.id, messages.TERMINATION_ALLOWED(instance=one.id))
    elif one.lifecycle is Lifecycle.LAUNCH_WAIT:
        yield Decision(Act.ABANDON, one.id, messages.TERMINATED_REPORTED(instance=one.id))
    elif one.lifecycle is Lifecycle.IN_SERVICE and one.instance.is_healthy:
        yield Decision(Act.REPORT, one.id, messages.TERMINATED_REPORTED(instance=one.id))


def _in_service(inputs: ScalingInputs, one: Subject) -> Iterator[Decision]:
    """Report a member that cannot be started. The replacement is the spare that root waits for."""
    is_due = is_overdue(inputs, one) and one.overdue_for >= inputs.start_timeout
    is_kept = one.needed is not None or one.instance.is_protected
    if inputs.is_conductor and is_due and one.instance.is_healthy and not is_kept:
        why = messages.UNSTARTABLE_REPORTED(instance=one.id, seconds=f"{inputs.start_timeout:.0f}")
        yield Decision(Act.REPORT, one.id, why)


def _is_extended(inputs: ScalingInputs, one: Subject) -> bool:
    """Return False for a silent or failed founder: the timeout of its hook replaces it."""
    return one.is_heard or not (inputs.is_founding and one.lifecycle.is_launching)


# --- the launch hook -----------------------------------------------------------------------------


def _launch(inputs: ScalingInputs, one: Subject) -> Decision:
    def wait(why: Problem) -> Decision:
        return Decision(Act.WAIT, one.id, messages.LAUNCH_WAITS(instance=one.id, why=why.sentence))

    if (failure := _failure(inputs, one)) is not None:
        return _give_up(inputs, one, failure) if inputs.is_conductor else wait(failure)
    held = _held(inputs, Action.COMPLETE_LAUNCH) if inputs.group.displaces_instances else None
    if obstacle := one.fault or one.excuse or held or _predecessor(inputs):
        return wait(obstacle)
    if one.takeover is Takeover.BEGUN or (one.source and one.takeover is None):
        why = messages.TAKES_OVER(node=one.name, source=one.source or "an old member")
        held = _held(inputs, Action.TAKE_OVER)
        may_move = inputs.is_conductor and held is None
        return Decision(Act.TAKE_OVER, one.id, why) if may_move else wait(held or why)
    if one.takeover is Takeover.DONE and one.proven_for < PROVEN_AFTER:
        return wait(messages.TAKEOVER_OBSERVED(seconds=f"{PROVEN_AFTER:.0f}"))
    done = messages.LAUNCH_COMPLETED(instance=one.id)
    return Decision(Act.CONTINUE if inputs.is_conductor else Act.WAIT, one.id, done)


def _failure(inputs: ScalingInputs, one: Subject) -> Problem | None:
    """Return why a new instance is given up, None while it has a chance."""
    if one.takeover is not None and one.has_failures:
        return one.fault
    if one.takeover is Takeover.FAILED:
        return messages.TAKEOVER_FAILED()
    is_late = is_overdue(inputs, one) and one.overdue_for >= inputs.join_timeout
    return one.fault if is_late else None


def _give_up(inputs: ScalingInputs, one: Subject, failure: Problem) -> Decision:
    """Stop the roll first: otherwise the group launches the same image again, for an hour."""
    group, why = inputs.group, failure.sentence
    # A roll may be the cure for the image of an instance that is kept for its pause.
    is_superseded = group.is_rolling and one.predates_roll and inputs.failed_launches > 0
    if group.is_rolling and not is_superseded:
        cancelled = messages.ROLL_CANCELLED(group=group.name, instance=one.id, why=why)
        return Decision(Act.CANCEL, one.id, cancelled)
    is_early = one.overdue_for < inputs.join_timeout + launch_pause(inputs.failed_launches)
    is_paused = inputs.failed_launches and is_early and one.takeover is None and not is_superseded
    pause = [Activity(Kind.LAUNCH_PAUSE)] if is_paused else []
    if held := _held(inputs, Action.ABANDON_LAUNCH, *pause) or one.needed:
        waits = messages.LAUNCH_WAITS(instance=one.id, why=f"{why}; {held.sentence}")
        return Decision(Act.WAIT, one.id, waits)
    return Decision(Act.ABANDON, one.id, messages.LAUNCH_ABANDONED(instance=one.id, why=why))


def _predecessor(inputs: ScalingInputs) -> Problem | None:
    """Return the member that must have left before the group may choose the next one.

    Not while the group lacks instances in service: then that member waits for this one.
    """
    alive = [one for one in inputs.subjects if not one.is_terminated]
    if sum(one.lifecycle is Lifecycle.IN_SERVICE for one in alive) < inputs.group.desired:
        return None
    going = (one for one in alive if one.name and one.lifecycle is Lifecycle.TERMINATION_WAIT)
    return next((messages.DEPARTURE_AWAITED(instance=one.id) for one in going), None)


# --- the termination hook ------------------------------------------------------------------------


def _termination(inputs: ScalingInputs, one: Subject) -> Decision:
    allowed = messages.TERMINATION_ALLOWED(instance=one.id)
    is_founder = inputs.is_founding and (inputs.is_new_group or one.id == inputs.own_id)
    if is_founder and one.is_fresh and one.needed is None:
        return Decision(Act.CONTINUE, one.id, allowed)
    if (obstacle := _obstacle(inputs, one)) is not None:
        return _hold(inputs, one, obstacle)
    if not one.is_online:
        return Decision(Act.CONTINUE if inputs.is_conductor else Act.WAIT, one.id, allowed)
    departs = messages.DEPARTS(node=one.name)
    first = _next_to_leave(inputs)
    if first is not one:
        return _hold(inputs, one, messages.DEPARTURE_AWAITED(instance=first.id))
    if one.id == inputs.own_id and (inputs.is_conductor or not one.is_leaving):
        held = _held(inputs, Action.DEPART)
        return _hold(inputs, one, held) if held else Decision(Act.DEPART, one.id, departs)
    return _hold(inputs, one, departs)


def _obstacle(inputs: ScalingInputs, one: Subject) -> Problem | None:
    """Return why an instance can neither leave the cluster nor be terminated now."""
    if not inputs.has_quorum:
        return messages.NO_QUORUM_TO_JUDGE()
    if one.is_leaving and one.is_online:  # from here on as after `muster leave`
        return None
    if one.needed is not None:
        return one.needed
    if not one.is_online:
        is_late = not one.name or one.overdue_for >= OFFLINE_FOR
        held = _held(inputs, Action.GIVE_UP_INSTANCE)
        if is_late and not one.is_expected and not (one.name and held):
            return None
        return held or messages.OFFLINE_MEMBER_AWAITED(node=one.name or one.id)
    # One that was given up has no successor to wait for: those would be given up in turn.
    wanted = PAIR if one.is_fresh else max(inputs.group.desired, PAIR)
    passing = {
        other.id
        for other in inputs.subjects
        if other.lifecycle.is_terminating or (other.lifecycle.is_launching and not one.is_fresh)
    }
    if (count := len(inputs.serving - passing)) < wanted:
        return messages.SUCCESSOR_AWAITED(count=count, wanted=wanted)
    return one.unmovable


def _next_to_leave(inputs: ScalingInputs) -> Subject:
    """Return the member that is leaving, or else the first one that may."""
    leaving = (one for one in inputs.subjects if one.is_leaving and not one.is_terminated)
    ready = (
        one
        for one in inputs.subjects
        if one.lifecycle is Lifecycle.TERMINATION_WAIT and one.is_online
        if _obstacle(inputs, one) is None
    )
    return next(leaving, None) or next(ready)


def _hold(inputs: ScalingInputs, one: Subject, obstacle: Problem) -> Decision:
    why = obstacle.sentence
    if obstacle.severity is Severity.OK:
        return Decision(Act.WAIT, one.id, messages.TERMINATION_WAITS(instance=one.id, why=why))
    held = messages.TERMINATION_HELD(instance=one.id, group=inputs.group.name, why=why)
    if one.needed is obstacle:  # AWS ends the wait even so
        held = held.having(Severity.ERROR)
    return Decision(Act.WAIT, one.id, held)
