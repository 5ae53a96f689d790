"""The replicas of promotable resources in the public status, and the findings on them."""

from collections.abc import Iterator
from dataclasses import replace

from muster_api.models import ReplicaStatus
from muster_common.messages.cluster import replicas as messages
from muster_common.messages.message import Problem, Severity
from muster_common.messages.remedies import with_remedy
from muster_common.messages.stores import postgresql
from muster_common.messages.stores.replicas import ERRORS, REPORTS, SETTLING
from muster_common.model.placement import INFINITY
from muster_common.replicas.model import Copy, Replica, ReplicaSet, ReplicaState, Report
from musterd.state.node_state import NodeState
from musterd.state.replicas import is_settling, replica_sets, settling_seconds

_NOT_CURRENT = {
    Copy.BEHIND: messages.REPLICA_BEHIND,
    Copy.COPYING: messages.REPLICA_COPYING,
    Copy.WAITING: messages.REPLICA_WAITING,
}
_DETAIL, _NOTE = 500, 100  # characters of an agent's own text


def replicas(state: NodeState) -> tuple[ReplicaStatus, ...]:
    """Return each replica of each promotable resource."""
    return tuple(
        _status(resource.resource, replica, settling=is_settling(state, resource, replica))
        for resource in replica_sets(state)
        for replica in resource.replicas
    )


def _status(resource: str, replica: Replica, *, settling: bool) -> ReplicaStatus:
    if settling and replica.state is ReplicaState.READY:  # only by a score from before the change
        replica = replace(
            replica, state=ReplicaState.UNKNOWN, copy=Copy.UNKNOWN, can_take_over=None
        )
    return ReplicaStatus(
        resource=resource,
        node=replica.node,
        state=replica.state,
        data=replica.copy,
        can_take_over={True: "yes", False: "no", None: "unknown"}[replica.can_take_over],
        settling=settling or any(report.code in SETTLING for report in replica.reports),
        score=_score(replica.score),
        bans=replica.bans,
        note="; ".join(one.detail for one in replica.reports if one.topic and not one.code)[:_NOTE],
    )


def _score(score: int | None) -> str:
    """Format a score as Pacemaker does."""
    return {None: "", INFINITY: "INFINITY", -INFINITY: "-INFINITY"}.get(score, str(score))


def findings(state: NodeState) -> Iterator[Problem]:
    """Yield the replicas that are not current, and the resources that could not fail over."""
    if state.cluster is None or not state.cluster.quorate:
        return
    for resource in replica_sets(state):
        if problem := _needs_restore(resource):
            yield problem
            continue
        settling = {one.node for one in resource.replicas if is_settling(state, resource, one)}
        if not settling:
            yield from _without_replica(resource)
        for replica in resource.replicas:
            yield from _reported(replica, on_topics=True)
            if reported := list(_reported(replica, on_topics=False)):
                yield from reported
            elif replica.node in settling and replica.state is not ReplicaState.COPYING:
                seconds = f"{settling_seconds(state, resource):.0f}"
                yield messages.REPLICA_SETTLING(
                    resource=resource.resource, node=replica.node, seconds=seconds
                )
            elif replica.copy in _NOT_CURRENT and replica.state is not ReplicaState.EXCLUDED:
                yield _NOT_CURRENT[replica.copy](
                    resource=resource.resource, node=replica.node, evidence=_evidence(replica)
                )


def awaiting_restore(state: NodeState) -> set[str]:
    """Return the resources for which one finding explains why no instance is promoted."""
    return {one.resource for one in replica_sets(state) if _needs_restore(one)}


def _needs_restore(resource: ReplicaSet) -> Problem | None:
    """Return the one finding on a database that no member can serve."""
    if resource.nodes(ReplicaState.PROMOTED):
        return None
    reports = {one.node: x for one in resource.replicas for x in one.reports if not x.topic}
    for node, report in reports.items():
        if report.code == postgresql.RESTORE_AWAITED.code:
            return _describe_report(node, report)
    # A member that is away, or has not finished its start, may have good data.
    is_heard = len(reports) == len(resource.replicas) > 0
    if not is_heard or any(each.code not in postgresql.UNUSABLE for each in reports.values()):
        return None
    causes = (f"on {node}, {_describe_report(node, each).why}" for node, each in reports.items())
    return postgresql.NO_SERVER_STARTS(resource=resource.resource, nodes="; ".join(causes))


def _describe_report(node: str, report: Report) -> Problem:
    detail = report.detail[:_DETAIL]
    return with_remedy(REPORTS[report.code](resource=report.resource, node=node, detail=detail))


def _without_replica(resource: ReplicaSet) -> Iterator[Problem]:
    """Yield the error for a single promoted instance; the lack of one is reported elsewhere."""
    promoted = resource.nodes(ReplicaState.PROMOTED)
    is_expected = resource.expects_failover and not resource.is_held
    if promoted and is_expected and resource.can_fail_over is False:
        others = (one for one in resource.replicas if one.node not in promoted)
        yield messages.NO_REPLICA_READY(
            resource=resource.resource,
            node=promoted[0],
            replicas=", ".join(map(_described, others)),
        )


def _reported(replica: Replica, *, on_topics: bool) -> Iterator[Problem]:
    """Yield what the agent itself reports. A code of a later release gets the general message."""
    for report in (each for each in replica.reports if bool(each.topic) == on_topics):
        where, detail = {"resource": report.resource, "node": replica.node}, report.detail[:_DETAIL]
        is_error = report.copy is Copy.WAITING or report.code in ERRORS
        severity = Severity.ERROR if is_error else Severity.WARNING
        if report.code in REPORTS:
            yield _describe_report(replica.node, report).having(severity)
        elif report.copy is Copy.WAITING or (report.copy in _NOT_CURRENT and report.code):
            evidence = detail or report.code[:_DETAIL] or "its agent reports that it waits"
            yield _NOT_CURRENT[report.copy](**where, evidence=evidence)


def _described(replica: Replica) -> str:
    evidence = _evidence(replica)
    return f"{replica.node} is {replica.state}" + (f" ({evidence})" if evidence else "")


def _evidence(replica: Replica) -> str:
    """Return the score and the bans from which a replica's state follows."""
    found = [f"banned by {ban}" for ban in replica.bans]
    if replica.score is not None:
        if replica.state is ReplicaState.BEHIND and replica.score >= 0 and not found:
            found.append("not in sync according to its agent")
        found.append(f"promotion score {_score(replica.score)}")
    elif replica.state in {ReplicaState.BEHIND, ReplicaState.UNKNOWN}:
        found.append("no promotion score")
    return ", ".join(found)
