"""Findings from what the members' supervisors report about their readiness for a failover."""

from collections.abc import Iterator
from urllib.parse import unquote

from muster_common.host import agent_programs
from muster_common.messages.cluster import last_copy
from muster_common.messages.cluster import successors as messages
from muster_common.messages.message import Problem, abbreviate
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterNode, NodeCondition
from muster_common.model.reports import refusals
from muster_common.model.reports.readiness import Lack
from muster_common.model.reports.unit_reports import Report
from muster_common.safety import only_copy


def findings(cluster: ClusterState) -> Iterator[Problem]:
    """Yield the services without a successor, and what each node lacks."""
    yield from map(refusals.describe, cluster.refusals)
    yield from _find_waiting(cluster)
    if not (cluster.lacks or cluster.stranded):
        return
    running = {(each.id.partition(":")[0], each.node) for each in cluster.resources}
    for node, value in cluster.stranded.items():
        if names := [name for name in value.split() if _runs_on(cluster, name, node)]:
            others = (each for each in cluster.nodes if each.name != node)
            causes = [f"{each.name} {_obstacle(cluster, each, names)}" for each in others]
            yield messages.NO_SUCCESSOR(
                resources=abbreviate(names), node=node, nodes="; ".join(causes[:5])
            )
    causes_of: dict[tuple[str, str, str, bool], list[Report]] = {}
    for each in cluster.lacks:
        if each.kind == Lack.PCSD:
            yield messages.PCSD_DOWN(node=each.node, unit=_name(each))
        elif each.kind == Lack.CLUSTER_FILE:
            yield messages.CLUSTER_FILE_DAMAGED(node=each.node, path=_name(each))
        elif each.unit:
            key = (each.node, each.kind, each.detail, (each.unit, each.node) in running)
            causes_of.setdefault(key, []).append(each)
    for (node, _, _, is_running), reports in causes_of.items():
        message = messages.CANNOT_RESTART if is_running else messages.CANNOT_TAKE_OVER
        lack, advice = _texts(reports[0])
        resources = abbreviate([each.unit for each in reports])
        yield message(node=node, resources=resources, lack=lack, advice=advice)
    yield from _missing_programs(cluster)


def _find_waiting(cluster: ClusterState) -> Iterator[Problem]:
    """Yield the services that only the node with their files may start."""
    for hold in only_copy.of_placement(cluster.placement, [each.name for each in cluster.nodes]):
        if not hold.is_granted:
            yield last_copy.HOLD_UNCONFIRMED(resource=hold.resource, node=hold.node)
        elif hold.is_lost:
            yield last_copy.NODE_REMOVED(resource=hold.resource, node=hold.node)
        elif hold.node not in cluster.online or not _runs_on(cluster, hold.resource, hold.node):
            yield last_copy.AWAITS_NODE(resource=hold.resource, node=hold.node)


def _missing_programs(cluster: ClusterState) -> Iterator[Problem]:
    by_node: dict[str, list[str]] = {}
    for each in cluster.lacks:
        if each.kind == Lack.AGENT_PROGRAM:
            by_node.setdefault(each.node, []).append(_name(each))
    for node, names in by_node.items():
        declared = [*filter(None, map(agent_programs.get, names))]
        debian = ", ".join(sorted({each.debian for each in declared}))
        rhel = ", ".join(sorted({each.rhel for each in declared}))
        packages = debian if debian == rhel else f"{rhel} (RHEL) or {debian} (Debian)"
        programs = ", ".join(names)
        yield messages.AGENT_PROGRAM_MISSING(
            node=node, programs=programs, packages=packages or programs
        )


def _runs_on(cluster: ClusterState, name: str, node: str) -> bool:
    """A verdict is outdated once the service has left."""
    return any(
        each.node == node and name in {each.id.partition(":")[0], each.clone}
        for each in cluster.resources
    )


def _obstacle(cluster: ClusterState, node: ClusterNode, names: list[str]) -> str:
    """Return the likely reason why the scheduler has not chosen a node, as a predicate."""
    if node.state is not NodeCondition.ONLINE:
        return f"is {node.state}"
    if node.standby or node.maintenance:
        return "is in standby" if node.standby else "is in maintenance"
    related = {
        name
        for each in cluster.resources
        if each.id in names
        for name in (each.id, each.group, each.clone)
    }
    lacks = [each for each in cluster.lacks if each.node == node.name and each.unit]
    if lack := next((each for each in lacks if each.unit in related), None):
        return f"cannot start {lack.unit} ({_texts(lack)[0]})"
    for ban in cluster.placement.bans:
        if ban.node == node.name and ban.resource in related:
            return f"is excluded by the constraint {ban.id}"
    for count in cluster.fail_counts:
        if count.node == node.name and count.count >= count.threshold > 0:
            return f"is excluded by the fail count of {count.resource}"
    if lacks:
        return f"cannot start {lacks[0].unit} ({_texts(lacks[0])[0]})"
    return "is excluded by its health, a constraint or a score"


def _texts(report: Report) -> tuple[str, str]:
    values = {"name": _name(report), "node": report.node, "resource": report.unit}
    lack, advice = messages.LACKS.get(report.kind, messages.UNKNOWN_LACK)
    return lack.format_map(values), advice.format_map(values)


def _name(report: Report) -> str:
    name = unquote(report.detail)
    return name if name.isprintable() else report.detail
