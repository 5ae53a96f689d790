"""Tells the cluster's own Auto Scaling group from a foreign or a misconfigured one."""

from collections.abc import Iterator

from muster_common.messages.cloud import auto_scaling as messages
from muster_common.messages.cloud.aws import SCALING_GROUP_ACTS
from muster_common.messages.message import Problem
from muster_common.model.scaling_group import (
    HEALTH_CHECK,
    LAUNCH_HOOK,
    TERMINATION_HOOK,
    Hook,
    ScalingGroup,
)
from musterd.preflight.observations import Observations

# Seconds. A hook ends after 100 timeouts or 48 hours; this is the least that allows the latter.
HOOK_TIMEOUT = 1728
_NEEDED = ("Launch", "ReplaceUnhealthy", "Terminate")  # processes


def faults(group: ScalingGroup, size: int) -> Iterator[Problem]:
    """Yield the settings with which a group harms the cluster, or does not repair it."""
    name, hooks = group.name, {hook.name: hook for hook in group.hooks}
    for hook, transition in ((LAUNCH_HOOK, "LAUNCHING"), (TERMINATION_HOOK, "TERMINATING")):
        if hook not in hooks or not _is_fit(hooks[hook]):
            yield messages.HOOK_UNFIT(group=name, hook=hook, transition=transition)
    if HEALTH_CHECK not in group.suspended:
        yield messages.HEALTH_CHECK_RUNS(group=name)
    if processes := " ".join(one for one in _NEEDED if one in group.suspended):
        yield messages.PROCESSES_SUSPENDED(group=name, processes=processes)
    if group.desired != size:
        yield messages.CAPACITY_DIFFERS(group=name, desired=group.desired, size=size)
    if group.protects_new_instances:
        yield messages.NEW_INSTANCES_PROTECTED(group=name)


def _is_fit(hook: Hook) -> bool:
    if hook.timeout < HOOK_TIMEOUT or hook.is_for_launch != (hook.name == LAUNCH_HOOK):
        return False
    return hook.abandons or not hook.is_for_launch


def groups(seen: Observations) -> Iterator[Problem]:
    """Yield a verdict on each group that has one of the nodes."""
    spec, group = seen.spec, seen.scaling_group
    is_enabled = spec is not None and spec.auto_scaling.enabled
    own = next((one.scaling_group for one in seen.instances if one.instance_id == seen.own_id), "")
    own = group.name if group is not None else own
    for one in seen.instances:
        if one.scaling_group and not (is_enabled and own in {"", one.scaling_group}):
            yield SCALING_GROUP_ACTS(instance=one.instance_id, group=one.scaling_group)
        elif is_enabled and not one.scaling_group:
            yield messages.GROUP_MISSING(instance=one.instance_id)
    if spec is None or not (is_enabled and own):
        return
    if group is None:
        yield messages.GROUP_UNREAD(group=own)
    else:
        yield from [*faults(group, spec.cluster.size)] or [messages.GROUP_COOPERATES(group=own)]
