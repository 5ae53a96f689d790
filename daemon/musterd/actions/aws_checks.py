"""Asks AWS whether a fence and the move of an address would still work. It changes nothing.

An outage of EC2 is no verdict. A denial counts when it is repeated: one may be due to the rotation
of credentials.
"""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial

from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cloud.aws import PROFILE_MISSING
from muster_common.messages.cluster.aws_changes import METADATA_DISABLED
from muster_common.messages.message import Problem
from muster_common.messages.tables.addresses import SOURCE_DEST_CHECK_ON
from muster_common.model.cloud import Instance, InstanceState
from muster_spec.protocol.aws_fault import AwsFault, Need
from muster_spec.spec.schema import DiscoverySource
from muster_spec.tables.addresses import floating_ip_checks
from musterd.actions.action_spec import ActionSpec, Progress
from musterd.actions.tools import Tools
from musterd.events.aws_checks import AwsChecked
from musterd.interfaces.ports import Cloud
from musterd.preflight import instance_checks
from musterd.state import aws_checks, queries, required
from musterd.state.aws_checks import AwsCheck, Question
from musterd.state.node_state import RECENT, NodeState

CONFIRM_AFTER = 2.0  # seconds between a denial and its repetition
_ENDED = {InstanceState.SHUTTING_DOWN, InstanceState.TERMINATED}
Faults = tuple[AwsFault, ...]


def _due(state: NodeState) -> Iterator[tuple[str, float]]:
    if state.formed and state.moment.passed(state.started, RECENT):  # the peers have been heard
        yield from aws_checks.own_share(state).items()


async def _check(tools: Tools, state: NodeState, key: str, _: Progress) -> AwsChecked:
    check, cloud = aws_checks.all_checks(state)[key], tools.cloud(required.node(state))
    known = {one.instance_id: one for one in state.candidates.known}
    cloud.follow_profile(known[state.own_id].profile if state.own_id in known else "")
    try:
        if check.question is Question.INSTANCES:
            return await _check_instances(tools, state, key)
        if check.question is Question.PROTECTION:
            return AwsChecked(key, await _check_protection(cloud, known.get(check.resource)))
        if check.question is Question.STOP:
            return AwsChecked(key, await _check_stop(tools, state))
        if check.question.is_probe:
            return AwsChecked(key, await _probe(tools, state, check))
        return AwsChecked(key, await _check_move(tools, state, check))
    except CloudError:
        return AwsChecked(key, None)


CHECK_AWS = ActionSpec("check-aws", _due, _check)


async def _find_denial(call: Callable[[], Awaitable[object]]) -> Problem | None:
    """Return why a call is denied, None if it is allowed. Raises CloudError for any other end."""
    try:
        await call()
    except CloudError as error:
        if error.kind is not CloudErrorKind.REFUSED:
            raise
        return error.problem
    return None


async def _confirm_denial(tools: Tools, call: Callable[[], Awaitable[object]]) -> Problem | None:
    if await _find_denial(call) is None:
        return None
    await tools.ports.clock.sleep(CONFIRM_AFTER)
    return await _find_denial(call)


async def describe_alive(cloud: Cloud, state: NodeState) -> tuple[Instance, ...]:
    """Return the nodes' instances that have not ended. Raises CloudError."""
    described = await cloud.described(aws_checks.list_instances(state))
    return tuple(one for one in described if one.state not in _ENDED)


async def _check_stop(tools: Tools, state: NodeState) -> Faults:
    spec, cloud = queries.spec_of(state), tools.cloud(required.node(state))
    alive = list[Instance]()

    async def stop(targets: Sequence[str]) -> None:
        if set(targets) - {state.own_id}:  # a sole survivor has nobody to fence
            await cloud.rehearse("ec2:StopInstances", " ".join(targets))

    async def stop_alive() -> None:  # a terminated instance loses its tags, and needs no fence
        alive[:] = await describe_alive(cloud, state)
        await stop([one.instance_id for one in alive])

    if await _find_denial(partial(stop, aws_checks.list_instances(state))) is None:
        return ()
    await tools.ports.clock.sleep(CONFIRM_AFTER)
    if (denial := await _find_denial(stop_alive)) is None:
        return ()
    tag = spec.discovery.tag, spec.cluster.name
    untagged = sorted(one.instance_id for one in alive if tag not in one.tags)
    if not untagged or spec.discovery.source is DiscoverySource.STATIC:
        return (AwsFault.of(Need.FENCE, denial, "*"),)
    return tuple(
        AwsFault.of(Need.FENCE, aws_checks.describe_missing_tag(state, each), each)
        for each in untagged
    )


async def _check_protection(cloud: Cloud, instance: Instance | None) -> Faults | None:
    if instance is None:
        return None
    problems = instance_checks.unfenceable((instance,), await cloud.attributes((instance,)))
    errors = instance_checks.errors(problems)
    return tuple(AwsFault.of(Need.FENCE, problem, instance.instance_id) for problem in errors)


async def _check_instances(tools: Tools, state: NodeState, key: str) -> AwsChecked:
    spec, cloud = queries.spec_of(state), tools.cloud(required.node(state))
    need = Need.FENCE if instance_checks.fences(spec) else Need.ADDRESS
    alive = list[Instance]()

    async def describe() -> None:  # the agents make this call too
        alive[:] = await describe_alive(cloud, state)

    if denial := await _confirm_denial(tools, describe):
        return AwsChecked(key, (AwsFault.of(need, denial),))
    roster = {member.instance_id for member in state.members}
    members = tuple(one for one in alive if one.instance_id in roster)  # remote nodes call nothing
    faults = []
    for member in members:
        if not member.profile:
            faults.append(AwsFault.of(need, PROFILE_MISSING(instance=member.instance_id)))
        if not member.has_metadata:
            faults.append(AwsFault.of(need, METADATA_DISABLED(instance=member.instance_id)))
    obstacles = floating_ip_checks.hindrances(spec, members, {}, {})
    problems = [problem for problem in obstacles if problem.code == SOURCE_DEST_CHECK_ON.code]
    if spec.floating_ips:
        with suppress(CloudError):  # EC2 is asked once for each type
            types = await cloud.types(tuple({one.kind for one in members}))
            problems += instance_checks.find_overfull(spec, members, types)
    faults += (AwsFault.of(Need.ADDRESS, problem) for problem in problems)
    is_static = spec.discovery.source is DiscoverySource.STATIC
    return AwsChecked(key, tuple(faults), () if is_static else members)


async def _check_move(tools: Tools, state: NodeState, check: AwsCheck) -> Faults:
    node = required.node(state)
    action, about = "ec2:AssociateAddress", check.resource
    if check.question is Question.ROUTE:
        action, about = "ec2:ReplaceRoute", f"{check.resource}={check.destination}"
    cloud = tools.cloud(node)
    rehearse = partial(cloud.rehearse, action, about, node.interface_id, role=check.role)
    if (cause := await _confirm_denial(tools, rehearse)) is None:
        return ()
    if check.is_untagged and not check.role:
        cause = aws_checks.describe_missing_tag(state, check.resource)
    return (AwsFault.of(Need.ADDRESS, cause),)


async def _probe(tools: Tools, state: NodeState, check: AwsCheck) -> Faults:
    node = required.node(state)
    if check.question is Question.RECORD:
        names = {each.name: each for each in queries.spec_of(state).dns_names}
        call = partial(tools.zones(node).probe_change, names[check.resource])
    else:
        call = partial(tools.cloud(node).probe_assignment, node.interface_id, node.address)
    cause = await _confirm_denial(tools, call)
    return () if cause is None else (AwsFault.of(Need.ADDRESS, cause),)
