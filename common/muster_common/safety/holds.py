"""The one answer to "may I act now?": which action waits for which activity (ADR 66).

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
    SAVE_CIB = "have Pacemaker save the CIB again"
    REBOOT_UNCERTAIN = "reboot a node that may have been fenced"
    GIVE_UP_DISK = "fence a node with a bad disk, or put it on standby"
    USE_BAD_DISK = "end the standby of a node whose disk is still bad"
    RESTORE_QUORUM = "remove lost members, or restart a hung majority"
    GIVE_UP_INSTANCE = "have the Auto Scaling group replace an instance"
    ABANDON_LAUNCH = "give up a new instance that has failed"
    DRAIN_FOR_EVENT = "move resources off a node before EC2 interrupts it"
    REPORT_DATA = "record that a service's files would stay behind"
    END_PREFERENCE = "delete the preference for other nodes after a pending stop"
    GROW = "grow a file system to the size of its volume"

    DRAIN = "move resources off a node for its reboot"
    REBOOT = "reboot a drained node"
    TAKE_OVER = "move services to a new member in a roll"
    COMPLETE_LAUNCH = "put a new instance into service in a roll"
    DEPART = "remove a member that its group is to terminate"
    FENCE_TEST = "fence a node as a test"
    DRILL_KILL = "kill a service for a drill"
    DRILL_DATA = "write, read or remove a drill's token"
    RESTART_DATABASE = "restart PostgreSQL, or switch it over, for new settings"
    MIGRATE = "migrate the configuration after an upgrade"

    VACATE = "accept `muster standby` or `muster move`"
    REQUEST_REBOOT = "accept `muster reboot`"
    ADOPT = "adopt a cluster"
    DRILL = "run a drill"
    APPLY = "apply a plan"
    RESTORE = "restore data"
    CLEAN_UP = "clean up after a restore"
    ROLL = "replace the next instance in `muster image roll`"


_MEMBER_DOWN = (Kind.FENCE, Kind.OFFLINE, Kind.START_OR_STOP)
_NO_VOTE_TO_SPARE = (*_MEMBER_DOWN, Kind.NO_QUORUM, Kind.LAST_VOTE)
_NODE_AWAY = (*_NO_VOTE_TO_SPARE, Kind.STANDBY, Kind.REMOTE_AWAY)
_TURN_TAKEN = (*_NODE_AWAY, Kind.REBOOT, Kind.EVENT, Kind.JOIN, Kind.UNHEARD, Kind.HANG)
_OF_NODE = frozenset(
    {*_MEMBER_DOWN, Kind.STANDBY, Kind.REMOTE_AWAY, Kind.REBOOT, Kind.STOP_PENDING}
)
_ABSENT = (_OF_NODE - {Kind.STOP_PENDING}) | {Kind.EVENT, Kind.JOIN, Kind.UNHEARD}

# In each row, the first activity is the reason that is reported.
REPAIRS: Mapping[Action, tuple[Kind, ...]] = {
    Action.RETRY: (Kind.NO_QUORUM, Kind.MAINTENANCE, Kind.FENCE, Kind.START_OR_STOP, Kind.HANG),
    Action.PROBE: (Kind.MAINTENANCE, Kind.HANG),  # a hung node is fenced for an unanswered action
    Action.MOVE_ADDRESS: (Kind.NO_QUORUM, Kind.MAINTENANCE, Kind.FENCE, Kind.HANG, Kind.TRANSITION),
    Action.RESTART_STACK: (Kind.MAINTENANCE,),
    Action.SAVE_CIB: (
        *(Kind.NO_QUORUM, Kind.MAINTENANCE, Kind.FENCE, Kind.START_OR_STOP),
        *(Kind.HANG, Kind.TRANSITION),
    ),
    Action.REBOOT_UNCERTAIN: (Kind.MAINTENANCE, Kind.FENCING_OFF),
    Action.GIVE_UP_DISK: (Kind.MAINTENANCE, Kind.FENCING_OFF),  # a stalled DC finishes nothing
    Action.USE_BAD_DISK: (Kind.MAINTENANCE, Kind.HANG),  # a hung peer may still serve
    Action.RESTORE_QUORUM: (Kind.MANUAL_MODE, Kind.MAINTENANCE, Kind.FENCING_OFF),
    Action.GIVE_UP_INSTANCE: (Kind.MANUAL_MODE, Kind.MAINTENANCE),
    Action.ABANDON_LAUNCH: (Kind.MANUAL_MODE, Kind.MAINTENANCE, Kind.LAUNCH_PAUSE),
    Action.DRAIN_FOR_EVENT: _TURN_TAKEN,
    Action.REPORT_DATA: (Kind.NO_QUORUM, Kind.FENCE, Kind.HANG),  # it would restart a transition
    Action.END_PREFERENCE: (Kind.NO_QUORUM, Kind.FENCE, Kind.HANG),  # so would this
    Action.GROW: (Kind.MAINTENANCE,),  # a service that lacks space may keep the cluster busy
}
"""What answers a fault. These rows never contain `activity.MARKED`."""

PLANNED: Mapping[Action, tuple[Kind, ...]] = {
    Action.DRAIN: (*_TURN_TAKEN, Kind.STOP_PENDING, Kind.DRILL, Kind.APPLY, Kind.RESTORE),
    # Not for a pending stop: the drained node would still be on standby when that lands.
    Action.REBOOT: (*_NODE_AWAY, Kind.HANG, Kind.APPLY, Kind.RESTORE),
    Action.TAKE_OVER: (
        *(Kind.MANUAL_MODE, Kind.MAINTENANCE, *_MEMBER_DOWN, Kind.LAST_VOTE, Kind.STOP_PENDING),
        *(Kind.STANDBY, Kind.LEAVE, Kind.HANG, Kind.DRILL, Kind.APPLY, Kind.RESTORE),
    ),
    Action.COMPLETE_LAUNCH: (Kind.UNPROMOTED,),  # the group then gives up an old member for good
    Action.DEPART: (*_MEMBER_DOWN, Kind.HANG, Kind.DRILL, Kind.APPLY, Kind.RESTORE),
    Action.FENCE_TEST: (
        *(*_NO_VOTE_TO_SPARE, Kind.REMOTE_AWAY, Kind.STOP_PENDING),
        *(Kind.MAINTENANCE, Kind.HANG, Kind.APPLY, Kind.RESTORE),
    ),
    Action.DRILL_KILL: (Kind.NO_QUORUM, Kind.MAINTENANCE, Kind.FENCE, Kind.HANG),
    Action.DRILL_DATA: (Kind.NO_QUORUM, Kind.MAINTENANCE, Kind.FENCE, Kind.HANG),
    Action.RESTART_DATABASE: (
        *(Kind.MAINTENANCE, Kind.NO_QUORUM, *_MEMBER_DOWN, Kind.STANDBY, Kind.REBOOT),
        *(Kind.STOP_PENDING, Kind.LEAVE, Kind.ROLL, Kind.DRILL, Kind.APPLY, Kind.RESTORE),
    ),
    Action.MIGRATE: (
        *(Kind.MAINTENANCE, Kind.NO_QUORUM, *_MEMBER_DOWN, Kind.HANG, Kind.REBOOT),
        *(Kind.LEAVE, Kind.ROLL, Kind.DRILL, Kind.APPLY, Kind.RESTORE),
    ),
}
"""The steps of planned work."""

COMMANDS: Mapping[Action, tuple[Kind, ...]] = {
    Action.VACATE: (Kind.REBOOT, *_MEMBER_DOWN, Kind.STANDBY),
    Action.REQUEST_REBOOT: (Kind.REBOOT, *_MEMBER_DOWN, Kind.STANDBY, Kind.REMOTE_AWAY),
    Action.ADOPT: _NO_VOTE_TO_SPARE,
    Action.DRILL: (
        *(Kind.APPLY, Kind.ROLL, Kind.RESTORE),
        *(Kind.NO_QUORUM, Kind.MAINTENANCE, Kind.FENCING_OFF),
        *(*_MEMBER_DOWN, Kind.STANDBY, Kind.REMOTE_AWAY, Kind.LEAVE),
    ),
    Action.APPLY: (Kind.DRILL, Kind.RESTORE),
    Action.RESTORE: (  # it may be the repair of a degraded cluster, so a member may be offline
        *(Kind.RESTORE, Kind.APPLY, Kind.DRILL, Kind.ROLL),
        *(Kind.NO_QUORUM, Kind.MAINTENANCE, Kind.FENCE, Kind.START_OR_STOP),
    ),
    Action.CLEAN_UP: (Kind.RESTORE, Kind.APPLY, Kind.DRILL, Kind.NO_QUORUM),
    Action.ROLL: (Kind.DRILL, Kind.APPLY, Kind.RESTORE),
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
        ignore: nodes whose absence does not count, such as the one that is to reboot.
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


def absent_nodes(activities: Iterable[Activity]) -> list[str]:
    """Return the nodes that these activities keep from running resources, sorted."""
    return sorted({one.node for one in activities if one.kind in _ABSENT})


def waiting(action: Action, activity: Activity) -> Problem:
    """Return the progress message of a step that waits."""
    return ACTION_WAITS(action=action, reason=activity.description)


def refusal(action: Action, activity: Activity) -> Problem:
    """Return the error of a command that is refused."""
    return ACTION_HELD(action=action, reason=activity.description)
