"""The inputs of `scaling_rules`, read from the state of this node; nothing is decided here."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace

from muster_common.messages import phases
from muster_common.messages.cloud import auto_scaling as messages
from muster_common.messages.cloud import aws
from muster_common.messages.cluster.repairs import SPARE_AWAITED
from muster_common.messages.message import Problem
from muster_common.model.cloud import Instance
from muster_common.model.cluster import ClusterState, Phase
from muster_common.model.placement import NodeCondition, ResourceState
from muster_common.model.scaling_group import GroupInstance, Lifecycle, ScalingGroup
from muster_common.pacemaker.placement import services
from muster_common.replicas.model import Copy, ReplicaState
from muster_common.safety import last_copy, pinned
from muster_spec.protocol.members import Member
from muster_spec.spec.sections.addresses import AddressKind
from muster_spec.tables.constraints import relations
from musterd.lifecycle import bootstrap, membership, scaling_rules
from musterd.lifecycle.scaling_rules import Decision, ScalingInputs, Subject
from musterd.state import (
    activities,
    balancers,
    cluster_peers,
    fences,
    needed_copies,
    queries,
    repairs,
)
from musterd.state.node_state import NodeState, Topic, once

# EC2's own answers to a start. A denial, or no answer, says nothing about the instance.
_START_DECLINED = frozenset({aws.REFUSED.code, aws.AWS_SERVICE_FAILED.code})
# Seconds. EC2 drops fractions, so a refresh's first instance can seem older than the refresh.
_CLOCK_MARGIN = 5.0


def is_enabled(state: NodeState) -> bool:
    """Return True if the spec has the nodes work with their group."""
    return state.settings is not None and state.settings.spec.auto_scaling.enabled


def own_instance(state: NodeState) -> Instance | None:
    """Return this node as EC2 describes it, None until it has."""
    return next((one for one in state.candidates.known if one.instance_id == state.own_id), None)


def drops_overlay_traffic(state: NodeState) -> bool:
    """Return True while this node's source/destination check is on; a template cannot unset it."""
    own = own_instance(state) if is_enabled(state) else None
    if own is None or not own.source_dest_check:
        return False
    return any(one.kind is AddressKind.OVERLAY for one in queries.spec_of(state).floating_ips)


def group_name(state: NodeState) -> str:
    """Return the group that this node works with, "" for none."""
    own = own_instance(state) if is_enabled(state) else None
    return own.scaling_group if own is not None else ""


def group_of(state: NodeState) -> ScalingGroup | None:
    """Return that group as it was last read, None if it was not."""
    group = state.scaling.group
    return group if group is not None and group.name == group_name(state) else None


def awaits_termination(state: NodeState) -> bool:
    """Return True if the group has let an instance go that this node does not know to be gone."""
    if (group := group_of(state)) is None:
        return False
    kept = {
        i.instance_id for i in group.instances if i.lifecycle is not Lifecycle.TERMINATION_PROCEED
    }
    listed = (one for one in state.candidates.instances if one.scaling_group == group.name)
    return any(one.instance_id not in kept for one in listed)


@once
def decisions(state: NodeState) -> tuple[Decision, ...]:
    """Return what this node does about its group's instances, and what it waits for."""
    inputs = inputs_of(state)
    return tuple(scaling_rules.decide(inputs)) if inputs is not None else ()


@once
def inputs_of(state: NodeState) -> ScalingInputs | None:
    """Return the inputs of the rules, None without a group."""
    if (group := group_of(state)) is None:
        return None
    spec, cluster = queries.spec_of(state), _quorate_cluster(state)
    serving = set(cluster.online) - cluster.standby if cluster is not None else ()
    return ScalingInputs(
        group=group,
        subjects=tuple(_subject(state, group, one) for one in group.instances),
        own_id=state.own_id,
        is_founding=not (state.formed or state.joining or cluster_peers.formed_peers(state)),
        is_new_group=state.scaling.is_new,
        has_quorum=cluster is not None,
        is_conductor=cluster is not None and cluster_peers.conducts(state),
        activities=activities.of(state),
        failed_launches=state.scaling.failed_launches,
        serving=frozenset(one.instance_id for one in state.members if one.name in serving),
        join_timeout=spec.auto_scaling.join_timeout_s,
        start_timeout=spec.replace.start_timeout_s,
    )


def _quorate_cluster(state: NodeState) -> ClusterState | None:
    cluster = state.cluster if state.formed and not state.removed else None
    return cluster if cluster is not None and cluster.quorate and cluster.dc else None


def _subject(state: NodeState, group: ScalingGroup, instance: GroupInstance) -> Subject:
    instance_id, memory = instance.instance_id, state.scaling
    member = next((one for one in state.members if one.instance_id == instance_id), None)
    name = member.name if member is not None else ""
    subject = Subject(
        instance,
        name,
        is_terminated=instance_id in state.candidates.gone,
        is_fresh=instance_id in memory.fresh,
        is_heard=_phase(state, instance_id) not in {None, Phase.FAILED},
        needed=needed_copies.judge(state, name or instance_id, last_copy.Request.LEAVE),
        predates_roll=_predates_roll(state, group, instance_id),
        overdue_for=memory.overdue.get(instance_id, 0.0),
        proven_for=memory.proven.get(instance_id, 0.0),
    )
    if (cluster := _quorate_cluster(state)) is None:
        return replace(subject, fault=_not_joined(state, instance_id) or phases.QUORUM_AWAITED())
    if member is None:
        is_added = state.step is not None and state.step.target == instance_id
        fault, excuse = _not_joined(state, instance_id), _incomplete(state, cluster, instance_id)
        fault = fault or messages.NOT_A_MEMBER(reason=phases.PEER_UNHEARD().sentence)
        return replace(subject, is_expected=is_added, fault=fault, excuse=excuse)
    subject = _as_member(state, cluster, member, subject)
    if instance.lifecycle is Lifecycle.LAUNCH_WAIT:
        return _as_newcomer(state, cluster, group, subject)
    return subject


def _as_member(state: NodeState, cluster: ClusterState, member: Member, one: Subject) -> Subject:
    is_unsettled = cluster.node(member.name).state in {
        NodeCondition.UNCLEAN,
        NodeCondition.UNSETTLED,
    }
    is_leaving = one.id in cluster_peers.leaving_members(state)
    # A new instance that was given up may crash at every boot; its return is not worth waiting for.
    is_started = not (is_leaving or one.is_fresh) and fences.awaited(state, member) is not None
    unmovable = pinned.on_nodes(cluster, [member.name], f"remove {member.name}")
    if state.membership is not None and unmovable is None:
        gone, device = state.candidates.gone, queries.quorum_device(state)
        unmovable = membership.departure(state.membership, member, cluster.online, gone, device)
    is_online = member.name in cluster.online
    return replace(
        one,
        is_online=is_online,
        is_leaving=is_leaving,
        is_expected=is_unsettled or member.name in cluster.being_fenced or is_started,
        is_unstartable=not is_online and _is_unstartable(state, member),
        unmovable=unmovable,
    )


def _is_unstartable(state: NodeState, member: Member) -> bool:
    """Root asks for a spare only if one member is absent, and all else permits its replacement."""
    refusal = state.troubles.get(Topic(fences.START, member.instance_id))
    if refusal is not None and refusal.problem.code not in _START_DECLINED:
        return False
    return any(one.code == SPARE_AWAITED.code for one in repairs.waiting(state))


# --- the health of a new instance ----------------------------------------------------------------


def _as_newcomer(
    state: NodeState, cluster: ClusterState, group: ScalingGroup, one: Subject
) -> Subject:
    one = replace(one, takeover=cluster.takeovers.get(one.name))
    if failed := sorted({resource for resource, node in cluster.failed if node == one.name}):
        fault = messages.RESOURCES_FAIL(resources=", ".join(failed))
        return replace(one, fault=fault, has_failures=True)
    if not one.is_online:
        offline = phases.MEMBERS_AWAITED(members=one.name)
        return replace(one, fault=_not_joined(state, one.id) or offline)
    if unjoined := _not_joined(state, one.id):
        return replace(one, fault=unjoined)
    if one.name in cluster.standby:
        return replace(one, excuse=messages.ON_STANDBY())
    for lag, is_excused in _lagging_replicas(state, group, one.name):
        return replace(one, fault=lag, excuse=lag if is_excused else None)
    down = bootstrap.not_running(cluster, relations.needs(queries.spec_of(state)))
    if missing := ", ".join(_missing_clones(cluster, one.name, set(down))):
        return replace(one, fault=messages.CLONES_MISSING(resources=missing))
    is_successor = len(state.members) > queries.spec_of(state).cluster.size
    if is_successor and (untargeted := balancers.awaited(state, one.name)):
        return replace(one, excuse=untargeted)  # it is about to get the service
    if not group.is_rolling:
        return one
    # A roll goes on only while the cluster is complete and its services run.
    stopped = ", ".join(down.keys() - {each.id for each in cluster.resources if each.clone})
    excuse = phases.RESOURCES_AWAITED(resources=stopped) if stopped else None
    excuse = _incomplete(state, cluster, one.id) or excuse
    return replace(one, excuse=excuse, source=_source(state, cluster, group, one))


def _phase(state: NodeState, instance_id: str) -> Phase | None:
    """Return the phase of a node's musterd, None if it does not respond."""
    if instance_id == state.own_id:
        return Phase.FORMED if state.formed and not state.removed else state.outlook.phase
    heard = state.hellos.get(instance_id)
    is_silent = heard is None or Topic("greet", instance_id) in state.troubles
    return None if heard is None or is_silent else heard.hello.phase


def _not_joined(state: NodeState, instance_id: str) -> Problem | None:
    phase, heard = _phase(state, instance_id), state.hellos.get(instance_id)
    if phase is Phase.FORMED:
        return None
    if phase is None or heard is None:
        return messages.NOT_A_MEMBER(reason=phases.PEER_UNHEARD().sentence)
    return messages.NOT_A_MEMBER(reason=heard.hello.reason)


def _incomplete(state: NodeState, cluster: ClusterState, but: str) -> Problem | None:
    """Return the other members that are offline or still join; no node is added meanwhile."""
    names = ", ".join(
        one.name
        for one in state.members
        if one.instance_id != but
        if one.name not in cluster.online or _phase(state, one.instance_id) is Phase.JOINING
    )
    return phases.MEMBERS_AWAITED(members=names) if names else None


def _lagging_replicas(
    state: NodeState, group: ScalingGroup, node: str
) -> Iterator[tuple[Problem, bool]]:
    """Yield each of a node's replicas that is not current, and whether that is to be expected."""
    for resource in needed_copies.confirmed(state):
        if resource.is_held and not group.displaces_instances:
            continue
        for one in resource.replicas:
            has_no_copy = one.copy is Copy.NONE or one.state is ReplicaState.EXCLUDED
            if one.node != node or one.is_current or has_no_copy:
                continue
            lag = messages.REPLICA_LAGS(resource=resource.resource, state=one.state)
            has_no_source = resource.is_held or not resource.nodes(ReplicaState.PROMOTED)
            yield lag, one.copy is Copy.COPYING or has_no_source


def _missing_clones(cluster: ClusterState, node: str, incomplete: set[str]) -> list[str]:
    """Return the clones that lack an instance on a node, although they run on others."""
    started = [one for one in cluster.resources if one.state is ResourceState.STARTED]
    barred = {resource for resource, where in cluster.banned if where == node}
    wanted = {
        one.id for one in started if one.clone and not barred & {one.id, one.group, one.clone}
    }
    return sorted((wanted & incomplete) - {one.id for one in started if one.node == node})


def _source(state: NodeState, cluster: ClusterState, group: ScalingGroup, new: Subject) -> str:
    """Return the member with the most services among those that the refresh is to replace."""
    refresh = group.refresh
    if refresh is None or len(state.members) <= queries.spec_of(state).cluster.size:
        return ""
    old = {
        one.instance_id
        for one in group.instances
        if one.template != new.instance.template
        or (not refresh.skips_matching and _predates_roll(state, group, one.instance_id))
    }
    names = {one.name for one in state.members if one.instance_id in old} - {new.name}
    load = Counter(one.node for one in services(cluster.resources) if one.node in names)
    return max(sorted(load), key=load.__getitem__, default="")


def _predates_roll(state: NodeState, group: ScalingGroup, instance_id: str) -> bool:
    created = (one.created for one in state.candidates.known if one.instance_id == instance_id)
    return group.refresh is not None and next(created, 0.0) < group.refresh.started - _CLOCK_MARGIN
