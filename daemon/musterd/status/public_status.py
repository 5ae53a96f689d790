"""The state of this node as the public status shows it."""

from dataclasses import replace

from muster_api.models import (
    ActivityStatus,
    CheckStatus,
    ClusterStatus,
    FencingStatus,
    HeldStatus,
    HostVerdict,
    Preflight,
    ProofStatus,
    ResourceStatus,
    RuleStatus,
    SelfStatus,
    Status,
    ZoneVerdict,
)
from muster_common.model.placement import ResourceState
from muster_common.safety.activity import Kind
from muster_spec import host_loss
from muster_spec.shapes import adapter
from muster_spec.spec.loader import public
from muster_spec.tables.fencing import stonith
from musterd.lifecycle import next_step
from musterd.preflight.checks import loss_noticed
from musterd.preflight.observations import Examination
from musterd.state import activities, queries
from musterd.state.node_state import NodeState
from musterd.status.nodes import nodes
from musterd.status.problems import findings, unseen
from musterd.status.subjects import aws_faults, balancers, database_backups, efs_backups, snapshots
from musterd.status.subjects.addresses import addresses, names
from musterd.status.subjects.replicas import replicas
from musterd.status.subjects.timestamps import rfc3339

# The other activities are states of nodes, which status lists anyway.
_WORK = (
    *(Kind.FENCE, Kind.MAINTENANCE, Kind.DRILL, Kind.APPLY, Kind.ROLL, Kind.RESTORE),
    *(Kind.REBOOT, Kind.EVENT, Kind.JOIN, Kind.LEAVE),
)


def status_of(state: NodeState, wall: float) -> Status:
    """Return the public status (schema 1)."""
    node = state.node
    return Status(
        phase=state.outlook.phase,
        reason=state.outlook.reason,
        since=rfc3339(state.phase_since),
        next=state.outlook.next,
        code=state.outlook.code,
        self=SelfStatus(
            instance_id=node.instance_id if node is not None else "",
            name=node.name if node is not None else "",
            address=node.address if node is not None else "",
            zone=node.zone if node is not None else "",
            conductor=next_step.conductor(state),
            alerts=state.facts is not None and state.facts.alerts,
        ),
        cluster=_cluster(state),
        nodes=nodes(state, wall),
        fencing=_fencing(state),
        addresses=addresses(state),
        names=names(state),
        balancers=balancers.statuses(state),
        resources=_resources(state),
        replicas=replicas(state),
        restore_points=(
            *snapshots.list_statuses(state, wall),
            *efs_backups.list_statuses(state, wall),
            *database_backups.list_statuses(state, wall),
        ),
        held=_held(state),
        activities=_activities(state),
        findings=findings(state, wall),
        unseen=unseen(state),
        written=rfc3339(wall),
    )


def preflight_of(examination: Examination, seconds: float) -> Preflight:
    """Return the public form of a preflight."""
    shown = (
        CheckStatus(check.name, found.severity, found.sentence, found.fix, found.code)
        for check in examination.checks
        for found in (check.problem,)
    )
    zones = (adapter(ZoneVerdict).validate_python(one.as_document()) for one in examination.zones)
    verdict = examination.failed_host
    host = HostVerdict(**host_loss.as_document(verdict)) if verdict else HostVerdict()
    return Preflight(tuple(shown), round(seconds, 1), tuple(zones), failed_host=host)


def config_of(state: NodeState) -> dict[str, object]:
    """Return the effective spec, where its values came from, and its digest."""
    if state.settings is None:
        return {"spec": {}, "origins": {}, "digest": "", "meanings": {}}
    spec = state.settings.spec
    return {
        "spec": public(spec),
        "origins": state.settings.origins,
        "digest": state.settings.digest,
        "meanings": {"corosync.token_ms": loss_noticed(spec).what},
    }


def _cluster(state: NodeState) -> ClusterStatus:
    if state.settings is None:
        return ClusterStatus()
    cluster = state.settings.spec.cluster
    return ClusterStatus(
        name=cluster.name,
        uuid=state.membership.uuid if state.membership is not None else "",
        size=len(state.members) or cluster.size,
        quorate=state.cluster is not None and state.cluster.quorate,
        dc=state.cluster.dc if state.cluster is not None else "",
        spec_digest=state.settings.digest,
    )


def _resources(state: NodeState) -> tuple[ResourceStatus, ...]:
    checks = state.facts.health_checks if state.facts is not None else {}
    unobserved = state.cluster.unobserved if state.cluster is not None else ()
    listed = (
        ResourceStatus(
            *(one.id, one.agent, one.group, one.state, one.node),
            role=one.role,
            managed=not one.unmanaged,
            disabled=bool(one.disabled),
            health=checks.get(one.id, ""),
        )
        for one in (state.cluster.resources if state.cluster is not None else ())
    )
    return tuple(_as_unknown(one) if one.node in unobserved else one for one in listed)


def _as_unknown(resource: ResourceStatus) -> ResourceStatus:
    """Pacemaker keeps the last state of a lost node's resource, since it may still run."""
    state = resource.state if resource.state == ResourceState.FAILED else ResourceState.PENDING
    return replace(resource, state=state, role="Unknown", node="", lost_on=resource.node)


def _activities(state: NodeState) -> tuple[ActivityStatus, ...]:
    found = sorted(activities.of(state)) if state.formed and not state.removed else ()
    return tuple(
        ActivityStatus(kind.value, one.node, one.description)
        for kind in _WORK
        for one in found
        if one.kind is kind
    )


def _held(state: NodeState) -> tuple[HeldStatus, ...]:
    """Return the current administrative states; the next survey adds who set them."""
    known = {(one.kind, one.name): one for one in (state.facts.held if state.facts else ())}
    # crm_mon shows only bans; the preferences left by `move` come from the survey.
    states = {one for one in known if one[1].startswith("cli-prefer-")}
    states |= queries.held(state.cluster)
    if any(kind == "maintenance" for kind, _ in states):  # crm_mon then shows all as unmanaged
        states = {one for one in states if one[0] != "unmanaged"}
        states |= {one for one in known if one[0] == "unmanaged"}
    found = ((one, known.get(one)) for one in sorted(states))
    return tuple(
        HeldStatus(*one, by.since, by.user, by.node) if by else HeldStatus(*one, "", "", "")
        for one, by in found
    )


def _fencing(state: NodeState) -> FencingStatus:
    if state.membership is None or state.settings is None:
        return FencingStatus()
    agent = state.settings.spec.fencing.agent
    names = {member.instance_id: member.name for member in state.members}
    shown = state.cluster.resources if state.cluster is not None else ()
    return FencingStatus(
        device=next((one.id for one in shown if one.agent.endswith(agent)), ""),
        agent=agent,
        fallback=state.settings.spec.fencing.fallback.value,
        map={member.name: member.instance_id for member in state.members},
        rules=tuple(
            RuleStatus(rule.name, rule.value, rule.why)
            for rule in stonith.rules(state.settings.spec, len(state.members))
        ),
        proved=tuple(
            ProofStatus(names.get(peer, peer), how, rfc3339(at))
            for peer, (how, at) in sorted(aws_faults.valid_proofs(state).items())
        ),
    )
