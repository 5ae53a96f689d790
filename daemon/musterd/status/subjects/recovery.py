"""Findings on resources that need no repair: on their way, held, or running without Pacemaker."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from muster_common.messages import phases
from muster_common.messages.cluster import fence_holds as of_holds
from muster_common.messages.cluster import maintenance, recovery
from muster_common.messages.message import Problem, Severity, abbreviate
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterResource, ResourceState
from muster_common.safety import fence_holds
from muster_spec.spec.schema import Spec
from muster_spec.tables import resource_ids
from muster_spec.tables.fencing import commits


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


def list_held(spec: Spec, cluster: ClusterState) -> list[str]:
    """Return the resources that a fence hold keeps stopped or frozen, the spec's own first.

    crm_mon shows only its ticket. But it covers whatever could wait, and did not run elsewhere.
    """
    if not fence_holds.list_targets(cluster.placement.tickets):
        return []
    free = {*resource_ids.wanted_ids(spec)} - commits.list_waiting(spec)
    free |= {name for name, _ in cluster.failed}  # a failure has its own findings
    working = {each.id for each in cluster.resources if each.node} - cluster.blocked
    held = {
        each.id: None
        for each in cluster.resources
        if not (each.id in working or each.is_held or each.agent.startswith("stonith:"))
        if each.id.partition(":")[0] not in free
    }
    own = {each.id for each in spec.resource}
    return sorted(held, key=lambda name: name not in own)


def describe_holds(cluster: ClusterState, held: Sequence[str]) -> Iterator[Problem]:
    """Yield what the resources of `list_held` wait for. A pending fence has its own findings."""
    running = {each.id for each in cluster.resources if _works(cluster, each)}
    stopped = abbreviate([name for name in held if name not in running])
    frozen = abbreviate([name for name in held if name in running])
    for node in fence_holds.list_targets(cluster.placement.tickets) if held else ():
        if node in cluster.online:
            waiting = of_holds.RELEASE_AWAITED(resources=abbreviate(held), node=node)
            yield waiting if stopped else waiting.having(Severity.WARNING)
        elif node not in cluster.unclean:
            yield from (of_holds.HELD(resources=stopped, node=node),) if stopped else ()
            yield from (of_holds.FROZEN(resources=frozen, node=node),) if frozen else ()


def _works(cluster: ClusterState, resource: ClusterResource) -> bool:
    is_in_role = not resource.promotable or resource.role == "Promoted"
    return (
        resource.state is ResourceState.STARTED and resource.node in cluster.usable and is_in_role
    )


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
