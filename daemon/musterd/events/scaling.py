"""Events from the cluster's Auto Scaling group."""

from collections.abc import Mapping
from dataclasses import dataclass, replace

from muster_common.model.scaling_group import Lifecycle, ScalingGroup, Takeover
from musterd.events.event import Event
from musterd.lifecycle import scaling_inputs, scaling_rules
from musterd.state.evolve import evolve
from musterd.state.node_state import GroupMemory, NodeState, Topic

READ, CALL, STEP, SOURCE_CHECK = "scaling-group", "scaling-call", "scaling-step", "source-check"
KINDS = frozenset({READ, CALL, STEP, SOURCE_CHECK})  # of the actions
_LONGEST_GAP = 60.0  # seconds between two reads that count as time observed


@dataclass(frozen=True)
class GroupRead(Event):
    """The group was read. Its instances' clocks advance only here, and only by observed time."""

    group: ScalingGroup

    def _after(self, state: NodeState) -> NodeState:
        before, instances = state.scaling, self.group.instances
        known = before.group.instances if before.group is not None else ()
        states = {one.instance_id: one.lifecycle for one in known}
        unchanged = {
            one.instance_id for one in instances if states.get(one.instance_id) is one.lifecycle
        }
        ready = _ready(state)
        fresh = frozenset(
            one.instance_id
            for one in instances
            if one.lifecycle.is_launching
            or (one.lifecycle.is_terminating and one.instance_id in before.fresh - ready)
        )
        is_new = len(fresh) == len(instances) and (before.is_new or before.group is None)
        failed = _failed_launches(before, self.group, ready)
        memory = GroupMemory(self.group, state.now, fresh, is_new, failed_launches=failed)
        passed = min(state.now - before.read_at, _LONGEST_GAP)
        return _with_clocks(evolve(state, scaling=memory), before, unchanged, passed)


def _ready(state: NodeState) -> set[str]:
    """Return the healthy members that were launching; they may have been in service since."""
    inputs = scaling_inputs.inputs_of(state)
    return {
        one.id
        for one in (inputs.subjects if inputs is not None else ())
        if one.lifecycle.is_launching and one.is_online
        if one.fault is None and one.takeover is not Takeover.FAILED
    }


def _failed_launches(before: GroupMemory, group: ScalingGroup, ready: set[str]) -> int:
    """Count the launches that have ended out of service, and that the group will repeat."""
    known = before.group.instances if before.group is not None else ()
    states = {one.instance_id: one.lifecycle for one in group.instances}
    launched = (one.instance_id for one in known if one.lifecycle.is_launching)
    results = {one: states.get(one, Lifecycle.TERMINATING) for one in launched}
    if Lifecycle.IN_SERVICE in results.values() or not group.lacks_instances:
        return 0
    return before.failed_launches + sum(
        results[one].is_terminating for one in results.keys() - ready
    )


def _with_clocks(
    state: NodeState, before: GroupMemory, unchanged: set[str], passed: float
) -> NodeState:
    if (inputs := scaling_inputs.inputs_of(state)) is None:
        return state

    def advanced(clocks: Mapping[str, float], instance_id: str) -> float:
        is_running = instance_id in unchanged and instance_id in clocks
        return clocks[instance_id] + passed if is_running else 0.0

    overdue, proven, terminating = {}, {}, {}
    for one in inputs.subjects:
        if scaling_rules.is_overdue(inputs, one):
            overdue[one.id] = advanced(before.overdue, one.id)
        elif one.lifecycle.is_launching and one.id in unchanged & before.overdue.keys():
            overdue[one.id] = before.overdue[one.id]  # paused: a copy that restarts gains no time
        if one.takeover is Takeover.DONE and one.fault is None:
            proven[one.id] = advanced(before.proven, one.id)
        if one.lifecycle is Lifecycle.TERMINATION_WAIT:
            terminating[one.id] = advanced(before.terminating, one.id)
    memory = replace(state.scaling, overdue=overdue, proven=proven, terminating=terminating)
    return evolve(state, scaling=memory)


def topic(decision: scaling_rules.Decision) -> Topic:
    """Return the key of the action that carries a decision out."""
    is_step = decision.act in {scaling_rules.Act.TAKE_OVER, scaling_rules.Act.DEPART}
    return Topic(STEP if is_step else CALL, f"{decision.act} {decision.instance_id}".strip())


def check(state: NodeState) -> NodeState:
    """Return the state without the troubles of actions that are no longer wanted."""
    if not any(one.kind in KINDS for one in state.troubles):
        return state
    wanted = set(map(topic, scaling_inputs.decisions(state)))
    wanted |= {Topic(READ)} if scaling_inputs.group_name(state) else set()
    wanted |= {Topic(SOURCE_CHECK)} if scaling_inputs.drops_overlay_traffic(state) else set()
    left = {
        one: why for one, why in state.troubles.items() if one.kind not in KINDS or one in wanted
    }
    return evolve(state, troubles=left) if len(left) < len(state.troubles) else state


@dataclass(frozen=True)
class GroupTold(Event):
    """A call or a step is done; the next read of the group or the cluster shows its effect."""

    def _after(self, state: NodeState) -> NodeState:
        return state if state.step is not None else evolve(state, progress="")


@dataclass(frozen=True)
class SourceCheckDisabled(Event):
    """This node's interface accepts traffic for overlay addresses."""

    def _after(self, state: NodeState) -> NodeState:
        if (own := scaling_inputs.own_instance(state)) is None:
            return state
        candidates = state.candidates.with_newer(replace(own, source_dest_check=False))
        return evolve(state, candidates=candidates)
