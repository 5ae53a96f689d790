"""The actions that read the cluster's Auto Scaling group, and carry out `scaling_rules`."""

from collections.abc import Iterator

from muster_common import patience
from muster_common.messages.cloud.auto_scaling import SOURCE_CHECK_DISABLED
from muster_common.model.scaling_group import HEALTH_CHECK, Lifecycle, ScalingGroup
from muster_common.model.steps import Verb
from muster_spec.protocol.helper_protocol import DepartParams, TakeOverParams
from muster_spec.spec.schema import Tags
from musterd.actions.action_spec import ActionSpec, Progress
from musterd.actions.tools import Tools
from musterd.events import scaling, work
from musterd.events.event import Event
from musterd.events.repairs import Repaired
from musterd.interfaces.ports import ScalingGroups
from musterd.lifecycle import next_step, scaling_inputs
from musterd.lifecycle.scaling_rules import Act, Decision, Subject
from musterd.state import cluster_peers, queries, required
from musterd.state.node_state import NodeState, Topic

Due = Iterator[tuple[str, float]]

# All in seconds. The conductor's reads; the other nodes' are `FOLLOWER` times less frequent.
READ_BUSY = 5.0
FOLLOWER = 2.0
REPEAT = 20.0  # before a call or step is repeated; by then a read shows its effect
EXTEND_EVERY = 300.0
OUTDATED = 90.0  # age of a read from which only hooks are extended

_REPAIRS = frozenset({Act.ABANDON, Act.CANCEL, Act.REPORT, Act.SUSPEND})  # kept in the history


def _read_due(state: NodeState) -> Due:
    if not scaling_inputs.group_name(state):
        return
    every = patience.GROUP_READ.seconds if _is_quiet(state) else READ_BUSY
    yield "", every if cluster_peers.conducts(state) else every * FOLLOWER * queries.sharing(state)


def _is_quiet(state: NodeState) -> bool:
    group, cluster = state.scaling.group, state.cluster
    if group is None or cluster is None or cluster.offline or group.is_rolling:
        return False
    return len(group.instances) == group.desired and all(
        one.lifecycle is Lifecycle.IN_SERVICE for one in group.instances
    )


async def _read(tools: Tools, state: NodeState, _target: str, _: Progress) -> Event:
    return scaling.GroupRead(await _api(tools, state).describe(scaling_inputs.group_name(state)))


READ_GROUP = ActionSpec(scaling.READ, _read_due, _read, from_end=True)


def _due(state: NodeState, kind: str) -> Due:
    for decision in scaling_inputs.decisions(state):
        topic = scaling.topic(decision)
        if topic.kind != kind or decision.act is Act.WAIT:
            continue
        if decision.act is Act.EXTEND:
            yield topic.target, REPEAT if topic in state.troubles else EXTEND_EVERY
        elif not state.moment.passed(state.scaling.read_at, OUTDATED):
            yield topic.target, REPEAT


def _decided(state: NodeState, topic: Topic) -> tuple[ScalingGroup, Decision, Subject | None]:
    """Return the decision for which an action was begun in this state, and its instance."""
    inputs = scaling_inputs.inputs_of(state)
    if inputs is None:
        raise AssertionError(f"{topic} was begun without a group")
    decision = next(one for one in scaling_inputs.decisions(state) if scaling.topic(one) == topic)
    subject = next((one for one in inputs.subjects if one.id == decision.instance_id), None)
    return inputs.group, decision, subject


async def _call(tools: Tools, state: NodeState, target: str, progress: Progress) -> Event:
    group, decision, subject = _decided(state, Topic(scaling.CALL, target))
    api, instance_id = _api(tools, state), decision.instance_id
    hook = subject.lifecycle.hook if subject is not None else ""
    match decision.act:
        case Act.EXTEND:
            await api.extend(group.name, hook, instance_id)
            return scaling.GroupTold()
        case Act.REPORT:
            is_done = await api.report_unhealthy(instance_id)
        case Act.SUSPEND:
            is_done = await api.suspend(group.name, HEALTH_CHECK)
        case Act.CANCEL:
            is_done = await api.cancel_refresh(group.name)
        case _:
            abandon = decision.act is Act.ABANDON
            is_done = await api.complete(group.name, hook, instance_id, abandon=abandon)
    if is_done and decision.act in _REPAIRS:
        return Repaired(decision.why, subject.name if subject is not None else "")
    if is_done:
        progress(decision.why.sentence)
    return scaling.GroupTold()


CALL_GROUP = ActionSpec(scaling.CALL, lambda state: _due(state, scaling.CALL), _call)


def _step_due(state: NodeState) -> Due:
    is_applying = state.apply_request is not None and state.apply_request.state == "running"
    for due in _due(state, scaling.STEP):
        if not is_applying and next_step.of(state).step is None:  # membership changes go first
            yield due


async def _step(tools: Tools, state: NodeState, target: str, progress: Progress) -> Event:
    _, decision, subject = _decided(state, Topic(scaling.STEP, target))
    progress(decision.why.sentence)
    about, tags, digest = required.identity(state), state.tags or Tags(), queries.digest_of(state)
    if decision.act is Act.TAKE_OVER and subject is not None:
        params = TakeOverParams(about, tags, digest, subject.name, subject.source or subject.name)
        await tools.ports.helper.change(Verb.TAKE_OVER, params, progress)
    else:
        await tools.ports.helper.change(Verb.DEPART, DepartParams(about, tags, digest), progress)
    return scaling.GroupTold()


SCALING_STEP = ActionSpec(
    scaling.STEP, _step_due, _step, exclusive=True, reports=None, on_failure=work.helper_failed
)


def _source_check_due(state: NodeState) -> Due:
    if scaling_inputs.drops_overlay_traffic(state):
        yield "", REPEAT


async def _disable_source_check(
    tools: Tools, state: NodeState, _target: str, progress: Progress
) -> Event:
    await _api(tools, state).disable_source_check(required.node(state).interface_id)
    progress(SOURCE_CHECK_DISABLED().sentence)
    return scaling.SourceCheckDisabled()


SOURCE_CHECK = ActionSpec(scaling.SOURCE_CHECK, _source_check_due, _disable_source_check)


def _api(tools: Tools, state: NodeState) -> ScalingGroups:
    return tools.ports.scaling_groups(required.node(state))
