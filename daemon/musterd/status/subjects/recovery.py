"""Findings on resources that need no repair: they are on their way, or run without Pacemaker."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from muster_common.messages import phases
from muster_common.messages.cluster import maintenance, recovery
from muster_common.messages.message import Problem, abbreviate
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterResource, ResourceState


def find_missing(cluster: ClusterState, missing: Sequence[str]) -> Iterator[Problem]:
    """Yield the resources that crm_mon does not list, and those on a node without Pacemaker.

    It omits a group or a clone that runs only on such a node (2.1.5).
    """
    is_explained = len(missing) <= sum(cluster.left_running.values())
    for node in cluster.left_running:
        listed = [each.id for each in cluster.resources if each.node == node]
        omitted = missing if is_explained and len(cluster.left_running) == 1 else ()
        names = abbreviate([*listed, *omitted]) or "resources"
        yield maintenance.LEFT_RUNNING(resources=names, node=node)
    if not is_explained:
        yield from (phases.RESOURCE_MISSING(resource=name) for name in missing)


def explain_wait(
    problem: Problem, cluster: ClusterState, needs: Mapping[str, frozenset[str]]
) -> Problem | None:
    """Return the problem of a resource that is not running, if it only waits for an action."""
    name = problem.params["resource"]
    states = {each.state for each in cluster.resources if each.id == name}
    pending = {each.id: each for each in cluster.resources if each.state is ResourceState.PENDING}
    if ResourceState.FAILED in states or not pending:
        return None
    needed, more = set[str](), {name}
    while more:
        needed |= more
        more = {other for each in more for other in needs.get(each, ())} - needed
    awaited = pending.get(name) or next((pending[n] for n in pending if n in needed), None)
    if awaited is None:
        return None
    message = recovery.ACTION_UNDER_WAY if awaited.id == name else recovery.ACTION_AWAITED
    advice = message(resource=awaited.id, action=awaited.role.lower(), node=_node(cluster, awaited))
    params = {**problem.params, "wait": advice.code, "node": advice.params["node"]}
    return replace(problem, why=advice.what, fix=advice.fix, params=params)


def _node(cluster: ClusterState, resource: ClusterResource) -> str:
    """Return the node of an action. crm_mon lists none for the stop of an unmonitored resource."""
    acting = (
        node
        for (name, node), action in cluster.last_actions.items()
        if name == resource.id and action.took is None
    )
    return resource.node or next(acting, "its node")
