"""Derives journal events from the changes between two states of the running cluster."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace

from muster_common.messages.cloud.fallback import NODE_ASSUMED
from muster_common.messages.cluster import health, retries
from muster_common.messages.cluster import running as messages
from muster_common.messages.cluster.address_moves import UNREACHABLE_MOVED
from muster_common.messages.cluster.fence_waits import FENCE_CANCELLED
from muster_common.messages.cluster.recovery import SERVICE_RESUMED
from muster_common.messages.message import Problem
from muster_common.messages.stores.disk_space import DISK_FENCED
from muster_common.model.cluster import ClusterState, PastFence
from muster_common.model.reports.supervision import Fault, Remedy, Repair
from muster_common.model.reports.unit_reports import describe_kill
from muster_common.pacemaker import cluster_state
from muster_common.pacemaker.fence_history import CONTROLLER
from muster_spec.tables import resource_ids
from musterd.events import outages
from musterd.events.repairs import Repaired
from musterd.state import fence_causes, queries
from musterd.state.node_state import Moving, NodeState

_OLD = 120.0  # seconds after which a fence is too old to report
_WITNESSED = 15.0  # seconds from a fence's end in which the view shows why it has ended


@dataclass(frozen=True)
class ClusterEvent:
    """One public event: its kind, its message, and its fields."""

    kind: str
    problem: Problem
    fields: Mapping[str, str] = field(default_factory=dict)


def derive_events(before: NodeState, after: NodeState, wall: float) -> Iterator[ClusterEvent]:
    """Yield the events since the previous state; `wall` is the current Unix time."""
    yield from _repairs(before, after)
    yield from _address_moves(before, after)
    yield from _kills(before, after, wall)
    earlier_ones, moved = before.moving, set()
    for address, known in after.moving.items():
        earlier = earlier_ones.get(address)
        if earlier is not None and earlier.runs_on not in {"", known.runs_on}:
            event = _moved(address, earlier, known, before, after)
            outage = after.outages.get(address)
            if event.kind == "moved" or (outage is not None and not outage.is_crash):
                event = _with_outage(event, before, after, wall)
                moved.add(address)
            yield event
    yield from _of_nodes(before, after, wall)
    yield from _cancelled_fences(before, after, wall)
    yield from derive_causes(before, after)
    for address, outage in after.outages.items():
        if not outage.target or outage == before.outages.get(address):
            continue
        if outage.is_crash or (outage.has_left and address not in moved):
            yield _outage_ended(after, address, wall)
        elif not outage.has_left and outages.has_restarted(before, after, address):
            ended = _outage_ended(after, address, wall)
            yield replace(ended, fields={**ended.fields, "restart": "true"})


def _with_outage(
    moved: ClusterEvent, before: NodeState, after: NodeState, wall: float
) -> ClusterEvent:
    """Return a move with the seconds for which clients have had no answer."""
    address = moved.fields["address"]
    outage = after.outages.get(address)
    if outage is None or (outage.target and outage == before.outages.get(address)):
        return moved
    fields = {**moved.fields, "seconds": _length(after, address, wall)}
    return replace(moved, fields=fields if outage.target else {**fields, "pending": "true"})


def _length(state: NodeState, address: str, wall: float) -> str:
    seconds = outages.seconds(state, address, wall)
    return f"{seconds:.1f}" if seconds is not None else ""


def _outage_ended(state: NodeState, address: str, wall: float) -> ClusterEvent:
    outage = state.outages[address]
    source, target = outage.source, outage.target
    seconds = _length(state, address, wall) or "0.0"
    fields = {"address": address, "from": source, "to": target, "seconds": seconds}
    if outage.is_crash:
        ended = health.OUTAGE_ENDED(address=address, node=target, source=source, seconds=seconds)
        return ClusterEvent("outage", ended, fields)
    resumed = SERVICE_RESUMED(address=address, node=target, seconds=seconds)
    return ClusterEvent("resumed", resumed, fields)


def derive_causes(before: NodeState, after: NodeState) -> Iterator[ClusterEvent]:
    """Yield the new causes of fences. A fenced node hears its own from a peer, once it is back."""
    for cause in after.fence_causes:
        if cause not in before.fence_causes:
            fields = {"node": cause.node, "when": f"{cause.at:.3f}", "resource": cause.resource}
            fields |= {"action": cause.action, "reason": cause.reason}
            yield ClusterEvent("fence-cause", fence_causes.describe(cause), fields)


_REMEDIES = {
    Remedy.RESUME: health.STACK_RESUMED,
    Remedy.KILL_FENCER: health.FENCER_KILLED,
    Remedy.KILL: health.STACK_RESTARTED,
    Remedy.START: health.STACK_STARTED,
    Remedy.START_COROSYNC: health.COROSYNC_STARTED,
    Remedy.REBOOT: health.NODE_REBOOTED,
    Remedy.REFRESH: health.RESOURCE_REFRESHED,
    Remedy.SAVE: health.CIB_SAVE_REQUESTED,
    Remedy.RETRY: retries.RESOURCE_RETRIED,
    Remedy.CLEAR: retries.FAILURE_CLEARED,
}


def _repairs(before: NodeState, after: NodeState) -> Iterator[ClusterEvent]:
    """Yield the supervisor's new repairs; after a start of musterd, all that it remembers."""
    known = before.supervision.repairs if before.supervision is not None else ()
    for one in after.supervision.repairs if after.supervision is not None else ():
        if one not in known and one.fault is Fault.DISK_FAILED:
            yield _disk_fence(one, after.own_name)
        elif one not in known:
            message = _REMEDIES[one.remedy]
            message = health.VIEW_RESTARTED if one.fault is Fault.VIEW_STALE else message
            node, parts = after.own_name or "this node", ", ".join(one.parts)
            parts = " on ".join(one.parts) if one.remedy is Remedy.REFRESH else parts
            repair = message(stack=one.fault.stack, node=node, parts=parts)
            if one.lacked_memory:
                repair = repair.because(health.SHARED_MEMORY_WAS_FULL(parts=parts).what)
            fields = Repaired(repair, after.own_name).fields
            yield ClusterEvent("repair", repair, {**fields, "when": f"{one.at:.3f}"})


def _disk_fence(fence: Repair, own_name: str) -> ClusterEvent:
    """Every peer records it, and one of them notifies."""
    node, mounts, reporter = fence.parts
    repair = DISK_FENCED(node=node, mounts=mounts)
    fields = {**Repaired(repair, node).fields, "when": f"{fence.at:.3f}"}
    relayed = {} if reporter == own_name else {"relayed": "true"}
    return ClusterEvent("repair", repair, fields | relayed)


def _address_moves(before: NodeState, after: NodeState) -> Iterator[ClusterEvent]:
    """Yield the new moves of unreachable addresses, which every member's history shows."""
    known = before.supervision.addresses.moves if before.supervision is not None else ()
    for one in after.supervision.addresses.moves if after.supervision is not None else ():
        if one not in known:
            witnesses = ", ".join(one.witnesses)
            repair = UNREACHABLE_MOVED(address=one.address, node=one.node, witnesses=witnesses)
            fields = {**Repaired(repair, one.node).fields, "when": f"{one.at:.3f}"}
            relayed = {} if one.node == after.own_name else {"relayed": "true"}
            yield ClusterEvent("repair", repair, fields | relayed)


def _kills(before: NodeState, after: NodeState, wall: float) -> Iterator[ClusterEvent]:
    """Yield the new kills of units, which every member's history shows."""
    known = before.cluster.kills if before.cluster is not None else ()
    for kill in reversed(after.cluster.kills) if after.cluster is not None else ():
        if kill not in known:
            problem = describe_kill(kill)
            fields = {**Repaired(problem, kill.node).fields, "when": f"{kill.at:.3f}"}
            # A node reports its kills again after each start, which must not notify anybody.
            is_news = kill.node == after.own_name and kill.at > wall - _OLD
            yield ClusterEvent("repair", problem, fields | ({} if is_news else {"relayed": "true"}))


def _fenced_after(state: NodeState, fence: PastFence, wall: float) -> str:
    """Return the seconds from Corosync's loss of a node to the end of its fence, "" if unknown."""
    left, ended = outages.departure(state, fence.node), cluster_state.completed(fence)
    if left is None or not ended:
        return ""
    ended += outages.ROUNDING if ended.is_integer() else 0.0
    seconds = state.now - left.noticed - max(0.0, wall - ended)
    return f"{seconds:.1f}" if seconds > 0 else ""  # else the fence caused the loss


def _of_nodes(before: NodeState, after: NodeState, wall: float) -> Iterator[ClusterEvent]:
    if before.cluster is None or after.cluster is None:
        return  # the time of the change is unknown
    for node in sorted(after.lost - before.lost):
        state = str(after.cluster.node(node).state)
        yield ClusterEvent("lost", messages.NODE_LOST(node=node), {"node": node, "state": state})
    for fence in sorted(set(after.cluster.fences) - set(before.cluster.fences)):
        if 0 < cluster_state.completed(fence) < wall - _OLD:
            continue  # a Pacemaker that has just started gets the history from its peers
        fenced = messages.NODE_FENCED(node=fence.node, at=fence.at)
        if cause := fence_causes.find(after.fence_causes, fence):
            fenced = fenced.because(fence_causes.describe(cause).why)
        fields = {"node": fence.node, "completed": fence.at, "by": fence.by}
        if seconds := _fenced_after(after, fence, wall):
            fields["seconds"] = seconds
        fields |= {"commits_only": "true"} if fence.commits_only else {}
        if fence.assumed:
            fenced = NODE_ASSUMED(node=fence.node, at=fence.at)
            fields |= {"assumed": "true", "code": fenced.code}
            fields |= {} if after.cluster.dc == after.own_name else {"relayed": "true"}
        yield ClusterEvent("fenced", fenced, fields)
    earlier_promoted = _promoted(before.cluster)
    for resource, nodes in _promoted(after.cluster).items():
        source = ", ".join(sorted(earlier_promoted.get(resource, set()) - nodes))
        for node in sorted(nodes - earlier_promoted.get(resource, set())):
            promoted = messages.RESOURCE_PROMOTED(resource=resource, node=node)
            yield ClusterEvent(
                "promoted", promoted, {"resource": resource, "from": source, "to": node}
            )
    for node in sorted(before.lost & after.cluster.usable):
        yield ClusterEvent("recovered", messages.NODE_RECOVERED(node=node), {"node": node})


def _cancelled_fences(before: NodeState, after: NodeState, wall: float) -> Iterator[ClusterEvent]:
    """Yield the cluster's fences that have just ended as failed, and are no longer needed."""
    for node, fence in after.past_failures.items():
        is_new = before.past_failures.get(node) != fence
        if is_new and fence.by == CONTROLLER and wall - cluster_state.completed(fence) < _WITNESSED:
            fields = {"node": node, "completed": fence.at}
            yield ClusterEvent("fence-cancelled", FENCE_CANCELLED(node=node), fields)


def _moved(
    address: str, earlier: Moving, known: Moving, before: NodeState, after: NodeState
) -> ClusterEvent:
    """Return the event for an address that moved: a failover if its previous node was lost."""
    source, target, deserted = earlier.runs_on, known.runs_on, earlier.is_deserted
    since, outage = earlier.down_since, after.outages.get(address)
    has_crashed = outage is not None and outage.is_crash and outage != before.outages.get(address)
    if not deserted and source in after.lost and outage and has_crashed:
        deserted, since = True, outage.since  # no view showed the loss before the takeover
    down = f"{after.now - since:.1f}" if since is not None else ""
    moved = messages.ADDRESS_FAILED_OVER if deserted else messages.ADDRESS_MOVED
    problem = moved(address=address, source=source, target=target)
    resource = resource_ids.address_ids(queries.spec_of(after)).get(address, "")
    states = [state.cluster for state in (before, after) if state.cluster is not None]
    cause = next((why for state in states if (why := _cause(state, resource, source))), "")
    fields = {"address": address, "from": source, "to": target, "seconds": down, "cause": cause}
    kind = "failover" if deserted else "moved"
    return ClusterEvent(kind, problem, fields)


def _cause(cluster: ClusterState, resource: str, node: str) -> str:
    """Return in one word why a resource has left a node, "" if the cluster does not show it."""
    group = next((one.group for one in cluster.resources if one.id == resource), "")
    with_it = {
        one.id for one in cluster.resources if one.id == resource or one.group == group != ""
    }
    if node in cluster.reboots:
        return "reboot"
    if node in cluster.leaving:
        return "leave"
    if node in cluster.standby:
        return "standby"
    if any((name, node) in cluster.unreachable for name in (resource, group)):
        return "unreachable"
    if any((name, node) in cluster.banned for name in (resource, group)):
        return "ban"
    return "failure" if any((one, node) in cluster.failed for one in with_it) else ""


def _promoted(cluster: ClusterState) -> dict[str, set[str]]:
    found: dict[str, set[str]] = {}
    for one in cluster.resources:
        if one.promotable:
            found.setdefault(one.id, set()).update({one.node} if one.role == "Promoted" else ())
    return found
