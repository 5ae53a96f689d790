"""When a drill may take a step, and whether it has left the cluster as it was."""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from xml.etree.ElementTree import Element

from muster.cluster.trusted import Trusted
from muster.drill import services
from muster_common.messages import drill as messages
from muster_common.messages import phases
from muster_common.messages.cluster.running import (
    NODE_IN_MAINTENANCE,
    NODE_ON_STANDBY,
    RESOURCE_UNMANAGED,
)
from muster_common.messages.message import Problem, Problems
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ResourceState
from muster_common.pacemaker.attributes import FENCE_HOLD
from muster_common.pacemaker.runtime import OF_MOVES
from muster_common.safety import activity, holds
from muster_common.safety.activity import Activity, Kind
from muster_common.safety.holds import Action

_OF_ADMINISTRATOR = frozenset({Kind.MAINTENANCE, Kind.STANDBY, Kind.LEAVE})
_OF_CLUSTER = {
    Kind.NO_QUORUM: phases.CLUSTER_NOT_QUORATE,
    Kind.MAINTENANCE: phases.MAINTENANCE_MODE,
    Kind.FENCING_OFF: phases.FENCING_OFF,
}
_IN_TABLE = frozenset({NODE_ON_STANDBY.code, NODE_IN_MAINTENANCE.code})


@dataclass(frozen=True)
class Snapshot:
    """What a drill must restore.

    Attributes:
        instances: resource and role -> on how many nodes it runs.
        constraints: their ids.
    """

    placement: services.Placement
    instances: Mapping[tuple[str, str], int]
    constraints: frozenset[str]


def snapshot(state: ClusterState, cib: Element) -> Snapshot:
    """Return the cluster as it is."""
    constraints = (each.get("id", "") for each in cib.iterfind("configuration/constraints/*"))
    lasting = frozenset(each for each in constraints if not each.startswith(FENCE_HOLD))
    return Snapshot(services.locate(state), _instances(state), lasting)


def is_taken_over(state: ClusterState) -> bool:
    """Return True if an administrator has begun maintenance, a standby, a reboot or a removal."""
    kinds = {one.kind for one in activity.of_cluster(state, 0.0)}
    is_remote_drained = any(node.standby and node.name in state.usable for node in state.remotes)
    # A requested reboot waits for the drill, which would wait for it in turn.
    return bool(kinds & _OF_ADMINISTRATOR or state.reboots or is_remote_drained)


def unsettled(state: ClusterState, before: Snapshot) -> Problems:
    """Return why not every node is online, with everything running that ran before."""
    return *_of_cluster(state), *_of_resources(state, before)


def unhealthy(state: ClusterState, before: Snapshot) -> Problems:
    """Return `unsettled`, and the recorded failures: one more could ban the service."""
    failed = ", ".join(f"{resource} on {node}" for resource, node in failures(state))
    recorded = (messages.DRILL_FAILURES(resources=failed),) if failed else ()
    return *unsettled(state, before), *recorded


def failures(state: ClusterState) -> list[tuple[Trusted, Trusted]]:
    """Return the primitives with a failed action or a fail count, each with the node."""
    found = {*state.failed, *((each.resource, each.node) for each in state.fail_counts)}
    return sorted({(Trusted(name.partition(":")[0]), Trusted(node)) for name, node in found})


def leftovers(state: ClusterState, now: Snapshot, before: Snapshot) -> Problems:
    """Return how the cluster differs from the one that the drill found."""
    found = [
        messages.DRILL_MISPLACED(resource=name, before=node, after=now.placement[name])
        for name, node in before.placement.items()
        if now.placement.get(name, node) != node
    ]
    # A move replaces the expired constraint of an earlier one.
    removed = (one for one in before.constraints - now.constraints if not one.startswith(OF_MOVES))
    if changed := sorted((*(now.constraints - before.constraints), *removed)):
        found.append(messages.DRILL_CONSTRAINTS_DIFFER(constraints=", ".join(changed)))
    return *unhealthy(state, before), *found


def _of_cluster(state: ClusterState) -> Iterator[Problem]:
    """Yield the holds of a drill. Planned work counts only at its start, and then waits for it."""
    for reason in holds.reasons(Action.DRILL, activity.of_cluster(state, 0.0)):
        if reason.kind not in activity.MARKED:
            yield _problem(state, reason)
    yield from (each for each in state.hindered if each.code not in _IN_TABLE)


def _problem(state: ClusterState, reason: Activity) -> Problem:
    if not reason.node:
        return _OF_CLUSTER[reason.kind]()
    node = state.node(reason.node)
    if reason.kind is Kind.MAINTENANCE:
        return NODE_IN_MAINTENANCE(node=node.name)
    if reason.kind in {Kind.STANDBY, Kind.REMOTE_AWAY} and node.name in state.usable:
        return NODE_ON_STANDBY(node=node.name)
    shown = {Kind.FENCE: "being fenced", Kind.LEAVE: "leaving"}.get(reason.kind, node.state)
    return messages.DRILL_NODE_AWAY(node=node.name, state=shown)


def _of_resources(state: ClusterState, before: Snapshot) -> Iterator[Problem]:
    for name in sorted({each.unmanaged for each in state.resources} - {""}):
        if not state.maintained:
            yield RESOURCE_UNMANAGED(resource=name)
    running = _instances(state)
    down = {
        name: f"too few {role} instances" if running.get((name, role)) else f"no {role} instance"
        for (name, role), count in before.instances.items()
        if running.get((name, role), 0) < count
    }
    busy = {ResourceState.FAILED, ResourceState.PENDING}
    down |= {each.id: str(each.state) for each in state.resources if each.state in busy}
    down |= dict.fromkeys(state.blocked, "blocked")
    for name, shown in down.items():
        yield phases.RESOURCE_NOT_RUNNING(resource=name, state=shown)
    for name in sorted({each.id for each in state.resources if each.role == "Promoted"}):
        nodes = {each.node for each in state.resources if _primitive(each.id) == _primitive(name)}
        if len(nodes - {""}) < 2:
            yield messages.DRILL_ONE_COPY(resource=name)


def _instances(state: ClusterState) -> Mapping[tuple[str, str], int]:
    started = (each for each in state.resources if each.state is ResourceState.STARTED)
    return Counter((_primitive(each.id), each.role) for each in started)


def _primitive(name: str) -> str:
    return name.partition(":")[0]
