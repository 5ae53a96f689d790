"""Schedules actions: which are pending, which are due, and when the next one is."""

from collections.abc import Collection
from math import inf

from musterd.actions.action_spec import Action, Needs
from musterd.actions.aws_checks import CHECK_AWS
from musterd.actions.balancers import BALANCERS
from musterd.actions.disk_space import DISK_SPACE
from musterd.actions.fencing import FENCE, FENCED, START
from musterd.actions.fencing_recheck import RECHECK_FENCING
from musterd.actions.floating_ips import ALLOCATION, HOLDERS, NAMES, REACH
from musterd.actions.inherit_spec import INHERIT_SPEC
from musterd.actions.migration import MIGRATE
from musterd.actions.observe import (
    GREET,
    IDENTITY,
    INSTANCES,
    LIMITS,
    NOTICES,
    PREFLIGHT,
    SPEC,
    SURVEY,
    TOKEN,
)
from musterd.actions.plan_apply import APPLY
from musterd.actions.provision import DISKS, ELASTICS
from musterd.actions.repair import REPAIR
from musterd.actions.restore_files import RESTORE_FILES
from musterd.actions.scaling import CALL_GROUP, READ_GROUP, SCALING_STEP, SOURCE_CHECK
from musterd.actions.snapshots import EFS_BACKUPS, SNAPSHOTS, VOLUME_SNAPSHOTS
from musterd.actions.steps import REBOOT, STEP, TAKE_SPEC
from musterd.actions.validate_spec import VALIDATE
from musterd.state.node_state import NodeState, Topic

# The order in which actions get the helper.
ACTIONS = (
    IDENTITY, SPEC, SURVEY, RESTORE_FILES, INHERIT_SPEC, VALIDATE,
    TOKEN, INSTANCES, GREET, LIMITS, PREFLIGHT, ELASTICS, DISKS, ALLOCATION,
    REACH, HOLDERS, NAMES, APPLY, STEP, TAKE_SPEC, REBOOT, FENCE, FENCED, START, NOTICES,
    REPAIR, DISK_SPACE, BALANCERS,
    CHECK_AWS, RECHECK_FENCING, SNAPSHOTS, VOLUME_SNAPSHOTS, EFS_BACKUPS,
    SOURCE_CHECK, READ_GROUP, CALL_GROUP, SCALING_STEP, MIGRATE,
)  # fmt: skip
BACK_OFF = (0.0, 1.0, 2.0, 4.0, 8.0, 15.0)  # seconds, by consecutive failures; the last repeats


def agenda(state: NodeState) -> tuple[Action, ...]:
    """Return all pending actions, due or not."""
    known = Needs.met_by(state)
    return tuple(
        Action(spec, Topic(spec.kind, target), every)
        for spec in ACTIONS
        if spec.needs <= known
        for target, every in spec.when_due(state)
    )


def due(
    actions: Collection[Action], state: NodeState, under_way: Collection[Action], now: float
) -> tuple[tuple[Action, ...], float]:
    """Return the actions to begin now, and when (monotonic seconds) the next one is due.

    An action that cannot begin because it, or the helper, is busy is due when that ends.

    Args:
        actions: the pending actions.
        state: records when each was last started.
        under_way: actions that have not ended.
        now: monotonic seconds.
    """
    begin: list[Action] = []
    next_at = inf
    busy = {action.topic for action in under_way}
    helper_busy = any(action.spec.exclusive for action in under_way)
    for action in actions:
        if action.topic in busy or (action.spec.exclusive and helper_busy):
            continue
        ripe_at = _ripe_at(state, action)
        if now < ripe_at:
            next_at = min(next_at, ripe_at)
            continue
        begin.append(action)
        helper_busy |= action.spec.exclusive
    return tuple(begin), next_at


def _ripe_at(state: NodeState, action: Action) -> float:
    attempt = state.attempts.get(action.topic)
    if attempt is None:
        return 0.0
    back_off = BACK_OFF[min(attempt.failures, len(BACK_OFF) - 1)]
    return attempt.began + max(action.every, back_off)
