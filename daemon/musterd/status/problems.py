"""Current problems as findings of the public status, each reported once and with its fix."""

from collections.abc import Iterator, Set
from dataclasses import replace

from muster_api.models import FindingStatus
from muster_common.messages import phases
from muster_common.messages.cloud.aws import SECRET_FIRST
from muster_common.messages.cloud.dns_names import NAME_SETTLES, NAME_VIEWS_DIFFER
from muster_common.messages.cloud.fallback import FENCE_ASSUMED, MEMBER_CANNOT_COMMIT, RESET_ASSUMED
from muster_common.messages.cluster.fence_waits import PROMOTION_WAITS
from muster_common.messages.cluster.health import (
    MEMBER_REPORTS,
    MEMBERS_TOO_FEW,
    NEWCOMER_STUCK,
    VIEW_MISSING,
)
from muster_common.messages.cluster.quorum import QUORUM_DEVICE_SILENT
from muster_common.messages.cluster.remote_nodes import REMOTE_UNCONNECTED
from muster_common.messages.cluster.repairs import MEMBER_HIBERNATED, RESTART_PAUSED, SPARE_AWAITED
from muster_common.messages.cluster.running import (
    ADDRESS_SETTLES,
    ADDRESS_UNCONFIRMED,
    MOVE_BANS,
    MOVE_PREFERS,
    NODE_FENCED_UNSEEN,
    NODE_IN_MAINTENANCE,
    NODE_ON_STANDBY,
    RESOURCE_DISABLED,
    RESOURCE_NOT_PROMOTED,
    RESOURCE_UNMANAGED,
    STATE_BEGUN,
)
from muster_common.messages.message import Problem, Severity
from muster_common.messages.peers import PORT_NOT_SERVED
from muster_common.model.cloud import InstanceState
from muster_common.model.cluster import ClusterState, Phase
from muster_common.model.placement import NodeCondition, ResourceState
from muster_common.model.reports.unit_reports import describe_kill
from muster_common.pacemaker.cluster_state import completed
from muster_spec.ports import TCP_PORTS
from muster_spec.protocol.members import Member
from muster_spec.spec import node_names
from muster_spec.tables import resource_ids
from muster_spec.tables.constraints import relations
from musterd.lifecycle import bootstrap
from musterd.state import (
    cluster_peers,
    fence_causes,
    fences,
    fencing_proofs,
    needed_copies,
    queries,
    repairs,
    restart_pause,
    secret,
)
from musterd.state.node_state import Moving, NodeState, Topic
from musterd.status.subjects import (
    aws_faults,
    database_backups,
    disk_space,
    efs_backups,
    failed_actions,
    fallback,
    instance_role,
    local_data,
    membership_findings,
    packages,
    pending_fences,
    recovery,
    replicas,
    scaling,
    service,
    snapshots,
    stack,
    successors,
    units,
)
from musterd.status.subjects.addresses import addresses, is_unconfirmed, names

# Troubles of these actions are the phase's reason, not findings beside it.
_SHOWN_AS_REASON = frozenset({"identity", "spec", "token", "store"})

# Groups of checks that are reported elsewhere, or cannot hold up a founding.
_NOT_FINDINGS = frozenset({"musterd", "monitoring", "host", "auto-recovery"})

# Their usual fix, another instance, does not help without the token.
_ABOUT_JOINS = frozenset({MEMBERS_TOO_FEW.code, NEWCOMER_STUCK.code, SPARE_AWAITED.code})

# What a member reports during an ordinary boot.
_STARTING = frozenset({phases.PACEMAKER_READ.code, phases.RESTARTING.code, VIEW_MISSING.code})

_QUOTED = 400  # characters of another member's reason
_MISTAKES = 10  # spec errors to list
_MOVE = 60.0  # seconds for all nodes and EC2 to report an address's location, even under load


def _is_over(state: NodeState, topic: Topic) -> bool:
    """Return True if the failed action is no longer needed: a start, or an address probe."""
    if topic.kind == "reach":
        return queries.floating_node(state, topic.target) in {"", state.own_name}
    return topic.kind == fences.START and topic.target not in fences.to_start(state)


def _is_shown_as_reason(state: NodeState, topic: Topic) -> bool:
    """Return True if the phase's reason already is this trouble."""
    known = state.formed or (topic.kind == "token" and state.token is not None)
    return topic.kind in _SHOWN_AS_REASON and not known


def findings(state: NodeState, wall: float) -> tuple[FindingStatus, ...]:
    """Return the current problems as the public status lists them, errors first."""
    problems = (*_troubles(state), *_of_cluster(state, wall), *_awaited_stopped(state))
    problems += tuple(scaling.findings(state))
    known = {(one.code, *sorted(one.params.items())): one for one in problems}
    found = [_with_its_beginning(state, one) for one in known.values()]
    if secret.loss(state) is not None:
        fix = SECRET_FIRST().fix
        found = [replace(one, fix=fix) if one.code in _ABOUT_JOINS else one for one in found]
    found.sort(key=lambda problem: problem.severity is not Severity.ERROR)
    return tuple(FindingStatus(p.severity, p.sentence, p.fix, p.code) for p in found)


def _awaited_stopped(state: NodeState) -> Iterator[Problem]:
    """Yield the stopped instances that a newcomer waits for, if no member runs to start them."""
    if state.formed or queries.founding(state):
        return
    awaited = {*state.candidates.roster, *(one.instance_id for one in state.members)}
    states = {one.instance_id: one.state for one in state.candidates.instances}
    stopped = sorted(one for one in awaited if states.get(one) is InstanceState.STOPPED)
    members = (peer for peer, one in state.hellos.items() if one.hello.phase is Phase.FORMED)
    if stopped and not any(states.get(one) is InstanceState.RUNNING for one in members):
        yield phases.AWAITED_STOPPED(instances=" ".join(stopped))


# Message code of a temporary state -> its kind, and the parameter that names its subject.
_HELD = {
    NODE_ON_STANDBY.code: ("standby", "node"),
    NODE_IN_MAINTENANCE.code: ("maintenance", "node"),
    phases.MAINTENANCE_MODE.code: ("maintenance", ""),
    RESOURCE_DISABLED.code: ("disabled", "resource"),
    RESOURCE_UNMANAGED.code: ("unmanaged", "resource"),
    MOVE_BANS.code: ("move", "constraint"),
    MOVE_PREFERS.code: ("move", "constraint"),
}


def _with_its_beginning(state: NodeState, problem: Problem) -> Problem:
    """Add the start time and the user of an administrative state, if Pacemaker knows them."""
    kind, parameter = _HELD.get(problem.code, ("", ""))
    name = problem.params.get(parameter, "")
    held = state.facts.held if state.facts is not None else ()
    for one in held:
        if (one.kind, one.name) == (kind, name) and one.since and one.user:
            begun = STATE_BEGUN(since=one.since, user=one.user, node=one.node).what
            return problem.because(f"{problem.why}, {begun}" if problem.why else begun)
    return problem


def unseen(state: NodeState) -> tuple[FindingStatus, ...]:
    """Return the cluster's unacknowledged incidents, the latest first."""
    if (cluster := state.cluster) is None:
        return ()
    kills = (kill for kill in cluster.kills if kill.at > cluster.acknowledged)
    incidents = [(kill.at, describe_kill(kill)) for kill in kills]
    for fence in cluster.unseen:
        if not fence_causes.is_by_cluster(state.fence_causes, fence):
            continue
        fenced = NODE_FENCED_UNSEEN(node=fence.node, at=fence.at)
        if cause := fence_causes.find(state.fence_causes, fence):
            fenced = fence_causes.describe(cause)
        reasons = (fenced.why, RESET_ASSUMED().what if fence.assumed else "")
        incidents.append((completed(fence), fenced.because("; ".join(filter(None, reasons)))))
    found = [problem for _, problem in sorted(incidents, key=lambda each: -each[0])]
    return tuple(FindingStatus(p.severity, p.sentence, p.fix, p.code) for p in found)


def _troubles(state: NodeState) -> Iterator[Problem]:
    """Yield the failed actions and the obstacles to a founding."""
    for topic, trouble in sorted(state.troubles.items()):
        if topic.kind == "greet" or _is_over(state, topic):
            continue
        if not _is_shown_as_reason(state, topic):
            is_error = trouble.fatal or trouble.problem is secret.loss(state)
            yield trouble.problem.having(Severity.ERROR if is_error else Severity.WARNING)
    if not state.formed:
        for problem in state.outlook.problems[1:]:  # `next` has the fix for the first
            if problem.fix and problem.severity is not Severity.OK:
                yield problem
        for check in state.preflight:
            wrong = check.problem.severity in {Severity.ERROR, Severity.WARNING}
            if wrong and check.name not in _NOT_FINDINGS and not _has_started(state, check.problem):
                yield check.problem
    if state.facts is not None:
        yield from state.facts.map_faults
        yield from state.facts.moves
        yield from (one for one in state.facts.monitor if one.severity is not Severity.OK)


def _has_started(state: NodeState, problem: Problem) -> bool:
    """Return True if pcsd did not listen when its port was probed, and runs there now.

    Ports are probed once a minute, and less often once the founding is decided. A node reports
    immediately that it is prepared.
    """
    if (problem.code, problem.params.get("service")) != (PORT_NOT_SERVED.code, TCP_PORTS[2224]):
        return False
    known = {received.hello.name: received.hello.facts for received in state.hellos.values()}
    facts = {**known, state.own_name: state.facts}.get(problem.params["target"])
    return facts is not None and facts.prepared


def _of_cluster(state: NodeState, wall: float) -> Iterator[Problem]:
    """Yield the problems of a formed cluster, as seen from this node."""
    if state.formed and not state.removed:
        if not cluster_peers.is_remote(state):
            yield from stack.findings(state)
            yield from membership_findings.size(state)
            yield from membership_findings.newcomers(state, wall)
        elif state.cluster is None:
            yield REMOTE_UNCONNECTED()
        if state.cluster is not None:
            yield from service.describe_lost(state.cluster)
            yield from _members(state, state.cluster)
            yield from _resources(state, state.cluster)
        yield from _unproven(state)
        yield from (fault for known in state.floating_ips.values() for fault in known.faults)
        yield from state.disks.faults
        yield from aws_faults.findings(state)
        yield from snapshots.findings(state, wall)
        yield from efs_backups.findings(state, wall)
        yield from database_backups.findings(state, wall)
        yield from disk_space.findings(state)
        yield from state.notices
        yield from _of_spec(state)
    if state.cluster is not None:
        yield from replicas.findings(state)
        yield from local_data.findings(state)
        yield from needed_copies.held_drains(state)
        yield from failed_actions.findings(state.cluster)
        yield from packages.findings(state.cluster)
        yield from instance_role.findings(state.cluster)


def _of_spec(state: NodeState) -> Iterator[Problem]:
    """Yield the mistakes in the spec of a running cluster, as warnings."""
    if state.settings is not None:
        yield from (each.having(Severity.WARNING) for each in state.settings.mistakes[:_MISTAKES])
        if state.members:
            yield from node_names.unknown(state.settings.spec, state.members, state.remotes)[
                :_MISTAKES
            ]


def _members(state: NodeState, cluster: ClusterState) -> Iterator[Problem]:
    if not cluster.quorate:
        yield without_quorum(state)
    yield from repairs.waiting(state)
    device = queries.quorum_device(state)
    if device.algorithm and not device.votes:
        yield QUORUM_DEVICE_SILENT()
    for node in cluster_peers.everybody(state):
        if node.name not in cluster.usable:
            yield absence(state, node)
    yield from pending_fences.findings(state, cluster)
    yield from membership_findings.strangers(state, cluster)
    yield from fallback.findings(state, cluster)
    yield from cluster.hindered
    yield from cluster.moves


def without_quorum(state: NodeState) -> Problem:
    """Return the loss of quorum; advice from root or `terminated` replaces the generic fix."""
    problem, gone = phases.CLUSTER_NOT_QUORATE(), state.candidates.gone
    online = state.cluster.online if state.cluster is not None else ()
    away = {member.instance_id for member in state.members if member.name not in online}
    is_wrong = repairs.waiting(state) or (away and away <= gone)
    return replace(problem, fix="") if is_wrong else problem


_CONDITIONS = {
    NodeCondition.UNCLEAN: phases.MEMBER_UNCLEAN,
    NodeCondition.UNSETTLED: phases.MEMBER_UNSETTLED,
}


def absence(state: NodeState, member: Member) -> Problem:
    """Return why a member is not online, according to Pacemaker, its fences and EC2."""
    condition = state.cluster.node(member.name).state if state.cluster is not None else None
    fence = fences.awaited(state, member)
    states = {one.instance_id: one.state for one in state.candidates.known}
    message, instance = phases.MEMBER_OFFLINE, member.instance_id
    if condition in _CONDITIONS:
        message = _CONDITIONS[condition]
    elif any(one.hibernated for one in state.candidates.known if one.instance_id == instance):
        message = MEMBER_HIBERNATED
    elif fallback.is_only_assumed(state, member):
        message = FENCE_ASSUMED
    elif fallback.is_only_unable_to_commit(state, member):
        message = MEMBER_CANNOT_COMMIT
    elif state.cluster is not None and fences.is_paused(state, member):
        count = restart_pause.fences_in_a_row(state.cluster, member.name, state.fence_causes)
        seconds = f"{restart_pause.seconds(state.cluster, member.name, state.fence_causes):.0f}"
        return RESTART_PAUSED(member=member.name, instance=instance, count=count, seconds=seconds)
    elif fence is not None and not fence.started:
        heard = state.hellos.get(instance)  # only the DC asks EC2 during the first minute
        has_answered = heard is not None and heard.at > fence.noticed
        message = phases.MEMBER_BOOTS if has_answered else phases.MEMBER_FENCED
    elif states.get(member.instance_id) is InstanceState.STOPPED:
        message = phases.MEMBER_STOPPED
    elif fence is not None and not fence.returned:
        message = phases.MEMBER_BOOTS
    reason = _own_reason(state, member, fence.noticed if fence is not None else 0.0)
    if reason and message in {phases.MEMBER_OFFLINE, phases.MEMBER_BOOTS}:
        offline = phases.MEMBER_OFFLINE(member=member.name, instance=instance)
        said = MEMBER_REPORTS(member=member.name, reason=reason)
        return replace(offline, why=said.what, fix=said.fix)
    return message(member=member.name, instance=member.instance_id)


def _own_reason(state: NodeState, member: Member, since: float) -> str:
    """Return why an offline member's own musterd says that it is not in the cluster, if it does."""
    heard = state.hellos.get(member.instance_id)
    if heard is None or heard.at < since or Topic("greet", member.instance_id) in state.troubles:
        return ""
    hello = heard.hello
    # With a view of its own, or while it joins, it may quote this node in turn.
    if hello.online or hello.phase in {Phase.STARTING, Phase.JOINING} or hello.code in _STARTING:
        return ""
    return "" if state.moment.passed(heard.at, disk_space.HEARD_WITHIN) else hello.reason[:_QUOTED]


def _resources(state: NodeState, cluster: ClusterState) -> Iterator[Problem]:
    """Yield the spec's resources that are not running. Without quorum none is."""
    if state.settings is None or not cluster.quorate:
        return
    if cluster.unfenced:
        yield phases.FENCING_OFF()
    if cluster.maintained:
        yield phases.MAINTENANCE_MODE()
    device, *others = resource_ids.wanted_ids(state.settings.spec)
    known = {resource.id for resource in cluster.resources}
    if device not in known:
        yield phases.FENCING_DEVICE_MISSING(device=device)
    yield from recovery.find_missing(cluster, [each for each in others if each not in known])
    needs = relations.needs(state.settings.spec)
    down = bootstrap.not_running(cluster, needs)
    unknown = {one.id for one in service.find_lost(cluster)}  # already reported
    held = recovery.list_held(state.settings.spec, cluster)
    yield from recovery.describe_holds(cluster, held)
    for name, states in down.items():
        if name in unknown or name in held:
            continue
        shown = ", ".join(dict.fromkeys(states))
        stopped = phases.RESOURCE_NOT_RUNNING(resource=name, state=shown)
        waiting = recovery.explain_wait(stopped, cluster, needs)
        yield waiting or failed_actions.with_retry(stopped, cluster)
    yield from service.findings(state, replace(cluster, blocked=cluster.blocked - {*held}))
    yield from units.findings(cluster)
    yield from successors.findings(cluster)
    yield from _held(cluster)
    yield from _unpromoted(cluster, known - down.keys() - replicas.awaiting_restore(state))
    idle = {one.id for one in cluster.resources if one.state is ResourceState.STOPPED}
    # Pacemaker shows these as started until their node is fenced.
    lost = {one.id for one in cluster.resources if one.node in cluster.unobserved}
    yield from _misplaced(state, known - idle - lost - down.keys())


def _misplaced(state: NodeState, running: Set[str]) -> Iterator[Problem]:
    """Yield the running addresses and names for which some source disagrees with Pacemaker.

    After a move, EC2 and the other nodes are queried one after another.
    """
    ids = resource_ids.address_ids(queries.spec_of(state))
    for address in addresses(state):
        text, own = address.private_ip, ids[address.private_ip]
        if not address.agrees and own in running:
            views = ", ".join(f"{view}: {who or 'nobody'}" for view, who in address.views.items())
            if _has_moved(state, state.floating_ips.get(text)):
                yield ADDRESS_SETTLES(address=text, node=address.node, views=views)
            elif is_unconfirmed(state, address):
                yield ADDRESS_UNCONFIRMED(address=text, node=address.node)
            else:
                yield phases.ADDRESS_VIEWS_DIFFER(address=text, views=views, resource=own)
    zones = {each.name: each.hosted_zone for each in queries.spec_of(state).dns_names}
    for one in names(state):
        if not one.agrees and ids[one.name] in running:
            views = ", ".join(f"{view}: {where or 'nowhere'}" for view, where in one.views.items())
            if _has_moved(state, state.dns_names.get(one.name)):
                yield NAME_SETTLES(name=one.name, node=one.node, views=views)
            else:
                yield NAME_VIEWS_DIFFER(name=one.name, views=views, zone=zones[one.name])


def _has_moved(state: NodeState, known: Moving | None) -> bool:
    """Return True if Pacemaker placed it on its node less than a minute ago."""
    since = known.runs_since if known is not None else None
    return since is not None and not state.moment.passed(since, _MOVE)


def _held(cluster: ClusterState) -> Iterator[Problem]:
    """Yield the disabled and the unmanaged resources, each once."""
    for name in dict.fromkeys(one.disabled for one in cluster.resources if one.disabled):
        yield RESOURCE_DISABLED(resource=name)
    if cluster.maintained:  # already reported, and makes everything unmanaged
        return
    unmanaged = (
        resource.unmanaged
        for resource in cluster.resources
        if resource.unmanaged and not cluster.node(resource.node).maintenance
    )
    for name in dict.fromkeys(unmanaged):
        yield RESOURCE_UNMANAGED(resource=name)


def _unpromoted(cluster: ClusterState, running: Set[str]) -> Iterator[Problem]:
    """Yield the promotable resources that run, and of which no instance is promoted."""
    roles: dict[str, set[str]] = {}
    for one in cluster.resources:
        if one.promotable and one.id in running and not one.is_held:
            roles.setdefault(one.id, set()).add(one.role)
    for name, found in roles.items():
        if not found & {"Promoted", "Promoting", "Demoting"}:
            problem = RESOURCE_NOT_PROMOTED(resource=name)
            waits = PROMOTION_WAITS(nodes=", ".join(sorted(cluster.unclean)))
            yield replace(problem, why=waits.what, fix=waits.fix) if cluster.unclean else problem


def _unproven(state: NodeState) -> Iterator[Problem]:
    """Yield the nodes without a fencing proof."""
    proven, everybody = fencing_proofs.latest(state), cluster_peers.everybody(state)
    names = [node.name for node in everybody if node.instance_id not in proven]
    if names:
        yield phases.FENCING_UNPROVEN(members=", ".join(names), first=names[0])
