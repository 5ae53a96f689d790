"""The one answer to "may I act now?": which action waits for which activity (ADR 67).

It is not a lock. Each caller evaluates it on its own reads, immediately before it acts. Fences,
failovers and the watchdog never ask, and no repair waits for planned work.
"""

from collections.abc import Collection, Iterable, Mapping
from enum import StrEnum

from muster_common.messages.cluster.holds import ACTION_HELD, ACTION_WAITS
from muster_common.messages.message import Problem
from muster_common.safety.activity import Activities, Activity, Kind


class Action(StrEnum):
    """An action on the cluster; the value completes "waiting to"."""

    RETRY = "clear a resource's failure"
    PROBE = "probe a resource whose failure has expired"
    MOVE_ADDRESS = "move an unreachable address"
    RESTART_STACK = "resume or restart Pacemaker or Corosync"
    REBOOT_UNCERTAIN = "reboot a node that may have been fenced"
    RESTORE_QUORUM = "remove lost members, or restart a hung majority"
    GIVE_UP_INSTANCE = "have the Auto Scaling group replace an instance"
    DRAIN_FOR_EVENT = "move resources off a node before EC2 interrupts it"

    DRAIN = "move resources off a node for its reboot"
    REBOOT = "reboot a drained node"
    TAKE_OVER = "move services to a new member in a roll"
    DEPART = "remove a member that its group is to terminate"
    FENCE_TEST = "fence a node as a test"
    DRILL_KILL = "kill a service for a drill"

    VACATE = "accept `muster standby` or `muster move`"
    REQUEST_REBOOT = "accept `muster reboot`"
    DRILL = "run a drill"
    APPLY = "apply a plan"
    ROLL = "replace the next instance in `muster image roll`"


_MEMBER_DOWN = (Kind.NO_QUORUM, Kind.FENCE, Kind.OFFLINE, Kind.START_OR_STOP)
_MEMBER_AWAY = (*_MEMBER_DOWN, Kind.STANDBY)
_NODE_AWAY = (*_MEMBER_AWAY, Kind.REMOTE_AWAY)
_OF_NODE = frozenset({*_NODE_AWAY, Kind.REBOOT, Kind.JOIN, Kind.LEAVE})

# In each row, the first activity is the reason that is reported.
REPAIRS: Mapping[Action, tuple[Kind, ...]] = {
    Action.RETRY: (Kind.NO_QUORUM, Kind.MAINTENANCE, Kind.FENCE, Kind.START_OR_STOP, Kind.HANG),
    Action.PROBE: (Kind.MAINTENANCE, Kind.HANG),  # a hung node is fenced for an unanswered action
    Action.MOVE_ADDRESS: (Kind.NO_QUORUM, Kind.MAINTENANCE, Kind.FENCE, Kind.HANG, Kind.TRANSITION),
    Action.RESTART_STACK: (Kind.MAINTENANCE,),
    Action.REBOOT_UNCERTAIN: (Kind.MAINTENANCE, Kind.FENCING_OFF),
    Action.RESTORE_QUORUM: (Kind.MANUAL_MODE, Kind.MAINTENANCE, Kind.FENCING_OFF),
    Action.GIVE_UP_INSTANCE: (Kind.MANUAL_MODE, Kind.MAINTENANCE),
    Action.DRAIN_FOR_EVENT: _NODE_AWAY,
}
"""What answers a fault. These rows never contain `activity.MARKED`."""

PLANNED: Mapping[Action, tuple[Kind, ...]] = {
    Action.DRAIN: (*_NODE_AWAY, Kind.REBOOT, Kind.JOIN, Kind.DRILL, Kind.APPLY),
    Action.REBOOT: (*_NODE_AWAY, Kind.APPLY),
    Action.TAKE_OVER: (
        *(Kind.MANUAL_MODE, Kind.MAINTENANCE, *_MEMBER_AWAY),
        *(Kind.LEAVE, Kind.DRILL, Kind.APPLY),
    ),
    Action.DEPART: (*_MEMBER_DOWN, Kind.DRILL, Kind.APPLY),
    Action.FENCE_TEST: (*_MEMBER_DOWN, Kind.REMOTE_AWAY, Kind.MAINTENANCE, Kind.APPLY),
    Action.DRILL_KILL: (Kind.NO_QUORUM, Kind.MAINTENANCE, Kind.FENCE, Kind.HANG),
}
"""The steps of planned work."""

COMMANDS: Mapping[Action, tuple[Kind, ...]] = {
    Action.VACATE: (Kind.REBOOT, *_MEMBER_AWAY),
    Action.REQUEST_REBOOT: (Kind.REBOOT, *_NODE_AWAY),
    Action.DRILL: (
        *(Kind.DRILL, Kind.APPLY, Kind.ROLL, Kind.MAINTENANCE, Kind.FENCING_OFF),
        *(Kind.LEAVE, *_NODE_AWAY),
    ),
    Action.APPLY: (Kind.DRILL, Kind.APPLY),
    Action.ROLL: (Kind.DRILL, Kind.APPLY),
}
"""What an administrator starts."""

TABLE = {**REPAIRS, **PLANNED, **COMMANDS}


def reasons(
    action: Action, activities: Iterable[Activity], *, ignore: Collection[str] = ()
) -> Activities:
    """Return the activities that an action waits for; empty if it may go ahead.

    Args:
        action: its row.
        activities: what the caller sees.
        ignore: nodes whose own state does not count, such as the one that is to reboot. Their
            marks and maintenance still count.
    """
    row = TABLE[action]
    found = {
        one
        for one in activities
        if one.kind in row and not (one.node in ignore and one.kind in _OF_NODE)
    }
    return tuple(sorted(found, key=lambda one: (row.index(one.kind), one.node)))


def reason(
    action: Action, activities: Iterable[Activity], *, ignore: Collection[str] = ()
) -> Activity | None:
    """Return the first of `reasons`, None if the action may go ahead."""
    return next(iter(reasons(action, activities, ignore=ignore)), None)


def waiting(action: Action, activity: Activity) -> Problem:
    """Return the progress message of a step that waits."""
    return ACTION_WAITS(action=action, reason=activity.description)


def refusal(action: Action, activity: Activity) -> Problem:
    """Return the error of a command that is refused."""
    return ACTION_HELD(action=action, reason=activity.description)
