"""Actions that verify fencing, by dry run or real fence, and restart fenced instances."""

from collections.abc import Iterator, Set

from muster_common import patience
from muster_common.errors import CloudError, MusterError
from muster_common.messages.cloud import aws
from muster_common.messages.cluster.running import (
    FENCE_WRONG_INSTANCE,
    FENCED_STARTED,
    POWER_STATE_UNKNOWN,
)
from muster_common.model.cloud import Instance, InstanceState
from muster_common.model.steps import Verb
from muster_spec.protocol.helper_protocol import FenceParams, ProbeParams
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import DiscoverySource, Tags
from muster_spec.tables.fencing import stonith
from muster_spec.tables.fencing.fence_agents import stops_instances
from musterd.actions.action_spec import ActionSpec, Progress
from musterd.actions.tools import Tools
from musterd.events import work
from musterd.events.event import Event
from musterd.operations import fence_verification
from musterd.preflight import instance_checks
from musterd.state import (
    cluster_peers,
    fences,
    fencing_proofs,
    late_stops,
    queries,
    repairs,
    required,
)
from musterd.state.node_state import FencedMember, NodeState, Topic

LOOK_AGAIN = 3.0  # seconds between polls of a fenced instance until it runs again
ASK_AGAIN = 5.0  # seconds between polls after EC2 contradicts a fence: reads can be stale
_SEEN = {"on", "off", "listed"}  # results of a fence agent that can reach a member


async def rehearse(tools: Tools, state: NodeState) -> work.FencingRehearsed:
    """Verify with EC2's DryRun and the agent's status action that this node can fence the others.

    One node runs the DryRun for all nodes with the same role; the agent is queried on every node. A
    terminated instance stays off without being fenced.

    Raises:
        MusterError: verification failed or was inconclusive.
    """
    cluster, node, spec = required.membership(state), required.node(state), queries.spec_of(state)
    spared = {node.instance_id, *state.candidates.gone}
    others = [m for m in (*cluster.members, *state.remotes) if m.instance_id not in spared]
    roster = (*cluster.roster, *(remote.instance_id for remote in state.remotes))
    listed = state.candidates.known
    static = spec.discovery.source is DiscoverySource.STATIC
    missing = {*roster} - state.candidates.gone - {item.instance_id for item in listed}
    if static or missing:  # the list is the spec's, not EC2's; or a node has just lost its tag
        listed = await _described(tools, state, roster)
    _check_instances(state, (*cluster.members, *state.remotes), listed)
    tries = not stops_instances(spec) or fencing_proofs.tries(state)
    # Only the conductor verifies fencing of remote nodes.
    tries = tries or bool(state.remotes and cluster_peers.conducts(state))
    if stops_instances(spec):
        if tries:
            alive = tuple(one for one in roster if one not in state.candidates.gone)
            await tools.cloud(node).may_fence(alive)
        await _unless_unfenceable(tools, state, {member.instance_id for member in others}, listed)
    params = ProbeParams(required.identity(state), state.tags or Tags())
    probed = await tools.ports.helper.probe(params)
    if probed.map_faults:
        raise MusterError(probed.map_faults[0])
    statuses = probed.statuses
    unknown = [m.name for m in others if statuses.get(m.name) not in _SEEN]
    if unknown:
        answers = ", ".join(f"{name}: {statuses.get(name, 'no answer')}" for name in unknown)
        raise MusterError(POWER_STATE_UNKNOWN(members=", ".join(unknown), answers=answers))
    members = tuple(member.instance_id for member in others)
    return work.FencingRehearsed(members, tools.ports.clock.wall(), shared=not tries)


async def _unless_unfenceable(
    tools: Tools, state: NodeState, others: Set[str], listed: tuple[Instance, ...]
) -> None:
    """Verify that EC2 can stop the other instances, which DryRun does not cover.

    Founders were checked before the founding, and members during their earlier verification.

    Raises:
        MusterError: verification failed or was inconclusive.
    """
    known = {*state.limits.about, *fencing_proofs.rehearsed(state.proofs)}
    if queries.founding(state) and state.membership is not None:
        known |= {*state.membership.roster}
    unknown = tuple(one for one in listed if one.instance_id in others - known)
    if unknown:
        attributes = await tools.cloud(required.node(state)).attributes(unknown)
        for problem in instance_checks.errors(instance_checks.unfenceable(unknown, attributes)):
            raise MusterError(problem)


def _fence_due(state: NodeState) -> Iterator[tuple[str, float]]:
    if fence_verification.target(state):
        yield "", 0.0


async def _fence(tools: Tools, state: NodeState, _target: str, progress: Progress) -> Event:
    """Fence the next node; its return is detected later."""
    nodes, target = cluster_peers.everybody(state), fence_verification.target(state)
    received = state.hellos.get(target)
    facts = received.hello.facts if received is not None else None
    listed = await _described(tools, state, tuple(node.instance_id for node in nodes))
    _check_instances(state, nodes, listed)
    started = next((one.started for one in listed if one.instance_id == target), 0.0)
    params = FenceParams(required.identity(state), target)
    await tools.ports.helper.change(Verb.FENCE, params, progress)
    boot_id, now = facts.boot_id if facts is not None else "", tools.ports.clock.monotonic()
    return work.MemberFenced(target, FencedMember(boot_id, started, now))


FENCE = ActionSpec(
    "fence", _fence_due, _fence, exclusive=True, reports=None, on_failure=work.helper_failed
)


def _return_due(state: NodeState) -> Iterator[tuple[str, float]]:
    if member := fence_verification.returned(state):
        yield "", ASK_AGAIN if state.fenced[member].denials else 0.0


async def _confirm_return(tools: Tools, state: NodeState, _target: str, _: Progress) -> Event:
    """Count a new boot as proof only if EC2 has started the instance again as well."""
    member = fence_verification.returned(state)
    listed = await _described(tools, state, (member,))
    asked = stops_instances(queries.spec_of(state))
    before = state.fenced[member].started
    if asked and not any(one.started > before for one in listed):
        return work.ReturnDenied(member)
    return work.ReturnConfirmed(member, tools.ports.clock.wall())


FENCED = ActionSpec("fenced", _return_due, _confirm_return)


def _start_due(state: NodeState) -> Iterator[tuple[str, float]]:
    watched = tuple(late_stops.to_watch(state))
    yield from ((member, LOOK_AGAIN) for member in watched)
    for member in fences.to_start(state) if not repairs.is_unasked(state) else ():
        if member in watched:
            continue
        is_overdue = fences.is_overdue(state, member)
        yield member, patience.OVERDUE_READ.seconds if is_overdue else LOOK_AGAIN


async def _start(tools: Tools, state: NodeState, member: str, progress: Progress) -> Event:
    """Start a fenced instance again if EC2 shows it as stopped.

    The next poll checks the result: StartInstances also succeeds for an instance that EC2 stops
    again immediately, as happens without access to a volume's KMS key. A hibernated instance
    stays off: it would resume with its mounts and addresses.
    """
    node, fence = required.node(state), state.fences[member]
    is_due = member in fences.to_start(state)
    try:
        listed = await tools.cloud(node).described((member,))
    except CloudError:
        if is_due:
            raise
        return work.FencedSeen(member, fence, fence.started)  # a trouble would outlast the watch
    found = next(iter(listed), None)
    now, may_stop = tools.ports.clock.monotonic(), fences.may_stop_late(state, member)
    started = fence.started or fences.was_started(fence, found, now, may_stop=may_stop)
    is_stopped = found is not None and found.state is InstanceState.STOPPED and not found.hibernated
    # The owner may have confirmed the fence during the read.
    is_due = is_due and member in fences.to_start(tools.latest(state))
    requested = is_stopped and not started and is_due
    if requested:
        await tools.ports.provision(node).start(member)
        names = {one.instance_id: one.name for one in cluster_peers.everybody(state)}
        progress(FENCED_STARTED(member=names.get(member, member), instance=member).sentence)
    requested = requested or (started and _is_unanswered(state, member))
    return work.FencedSeen(member, fence, started, found, requested)


def _is_unanswered(state: NodeState, member: str) -> bool:
    """Return True if this node's last start of an instance got no response."""
    trouble = state.troubles.get(Topic(fences.START, member))
    if trouble is None or trouble.problem.code != aws.UNREACHABLE.code:
        return False
    return trouble.problem.params.get("action") == "ec2:StartInstances"


START = ActionSpec(fences.START, _start_due, _start)


async def _described(
    tools: Tools, state: NodeState, instance_ids: tuple[str, ...]
) -> tuple[Instance, ...]:
    """Return the members as EC2 describes them; nothing if another agent fences."""
    if not stops_instances(queries.spec_of(state)):
        return ()
    return await tools.cloud(required.node(state)).described(instance_ids)


def _check_instances(
    state: NodeState, nodes: tuple[Member, ...], listed: tuple[Instance, ...]
) -> None:
    """Verify that each node is the instance that would be fenced in its name.

    Raises:
        MusterError: EC2 has another instance for one of them.
    """
    if not stops_instances(queries.spec_of(state)):
        return
    members = [node for node in nodes if node.instance_id not in state.candidates.gone]
    mistaken = tuple(stonith.mistaken(members, listed))
    if mistaken:
        raise MusterError(FENCE_WRONG_INSTANCE(why="; ".join(mistaken)))
