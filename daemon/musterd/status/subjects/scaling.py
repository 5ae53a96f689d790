"""What status says about the cluster's Auto Scaling group."""

from collections.abc import Iterator

from muster_common.messages.cloud import auto_scaling as messages
from muster_common.messages.message import Problem, Problems, Severity
from muster_common.model.scaling_group import Lifecycle
from musterd.lifecycle import scaling_inputs
from musterd.lifecycle.scaling_rules import Act, launch_pause
from musterd.preflight import group_checks
from musterd.state import cluster_peers, queries
from musterd.state.node_state import NodeState

_LONG_WAIT = 2  # hours, of the 48 that AWS grants


def findings(state: NodeState) -> Iterator[Problem]:
    """Yield the group's faults, and the instances that need an administrator."""
    own = scaling_inputs.own_instance(state) if scaling_inputs.is_enabled(state) else None
    if own is not None and not own.scaling_group:
        yield messages.GROUP_MISSING(instance=own.instance_id)
    if (group := scaling_inputs.group_of(state)) is None:
        return
    yield from group_checks.faults(group, queries.spec_of(state).cluster.size)
    if group.refresh is not None and group.refresh.has_stopped:
        yield messages.ROLL_STOPPED(group=group.name, status=group.refresh.status)
    for instance, seconds in state.scaling.terminating.items():
        if seconds >= _LONG_WAIT * 3600:
            yield messages.TERMINATION_OVERDUE(instance=instance, hours=_LONG_WAIT)
    if count := state.scaling.failed_launches:
        pause = f"{launch_pause(count) / 60:.0f} min"
        yield messages.LAUNCHES_FAIL(group=group.name, count=count, pause=pause)
    listed = {one.instance_id for one in state.candidates.known} | state.candidates.gone
    listed |= {one.instance_id for one in state.members}
    for one in group.instances:
        if one.lifecycle is Lifecycle.RETAINED:
            yield messages.INSTANCE_RETAINED(group=group.name, instance=one.instance_id)
        elif one.lifecycle is Lifecycle.IN_SERVICE and one.instance_id not in listed:
            yield messages.INSTANCE_UNLISTED(group=group.name, instance=one.instance_id)
    is_member = state.formed and not state.removed
    if is_member or cluster_peers.conductor_hello(state) is None:
        yield from (why for why in _reasons(state) if why.severity is not Severity.OK)


def progress(state: NodeState) -> Problems:
    """Return what the group's hooks are waiting for."""
    return tuple(_reasons(state))


def _reasons(state: NodeState) -> Iterator[Problem]:
    shown = {Act.WAIT, Act.TAKE_OVER, Act.DEPART}
    return (one.why for one in scaling_inputs.decisions(state) if one.act in shown)
