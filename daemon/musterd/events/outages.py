"""Outages as a client sees them: from the last answer at an address until its service runs again.

musterd sees both ends up to three seconds late, since crm_mon delays a burst of changes. So the
times come from the source: the supervisor for a crash, Pacemaker for the stops and the starts.
"""

from collections.abc import Iterator
from dataclasses import replace

from muster_common.corosync import timeouts
from muster_common.model.cluster import ClusterState, LastAction
from muster_common.model.placement import ClusterResource, NodeCondition, ResourceState
from muster_common.model.reports.supervision import Departure
from muster_spec.tables import resource_ids
from muster_spec.tables.constraints import relations
from musterd.state import queries, services
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState, Outage, Part, Service

ROUNDING = 0.5  # seconds; Pacemaker truncates its times to whole ones
# Before 2.1.10 and 3.0.1, Pacemaker polls systemd every two seconds for a unit's start, and records
# the last poll as the start time (`action_complete`, execd_commands.c).
SYSTEMD_POLL = 2.0
# The fence of a DC is in the history before its successor has marked it as offline in the CIB.
FENCE_LEAD = 10.0  # seconds
# A stop that seems older when it first shows was recorded by a wrong clock.
RECORD_LAG = 30.0  # seconds
# Then the clients of an address do without a colocated resource that Pacemaker does not start.
ABANDONED = 60.0  # seconds


def followed(before: NodeState, after: NodeState) -> NodeState:
    """Return the state after a new view of the cluster, with outages begun and ended."""
    cluster = after.cluster
    if cluster is None:
        return after
    fences = _recent_fences(before, cluster, after.now)
    if not before.moving:
        return evolve(after, outages={}, services={}, recent_fences=fences)
    crashed = (fences.keys() - cluster.usable) | _unclean(after, cluster)
    ties = relations.find_ties(queries.spec_of(after))
    outages, running = {}, {}
    for address in before.moving:
        outage, service = before.outages.get(address), before.services.get(address)
        if outage is not None and _is_abandoned(outage, after.now):
            outage, service = None, _find_service(before, ties, address)
        if outage is not None and not outage.target:
            is_crash = outage.source in crashed and _was_on_source(before, outage, address)
            outage = _advance(after, address, replace(outage, is_crash=outage.is_crash or is_crash))
        elif service is not None and (service.node in crashed or _is_down(after, address, service)):
            is_crash = service.node in crashed
            since = fences.get(service.node, after.now) if is_crash else after.now
            outage = Outage(service.node, since, parts=service.parts, is_crash=is_crash)
            outage = _advance(after, address, outage)
        elif service is not None and (began := _find_missed_restart(before, after, address)):
            outage = _advance(after, address, Outage(service.node, began, parts=service.parts))
        if outage is not None:
            outages[address] = outage
        if outage is None or outage.target:
            service = _find_service(after, ties, address) or service
        if service is not None:
            running[address] = service
    return evolve(after, outages=outages, services=running, recent_fences=fences)


def _is_abandoned(outage: Outage, now: float) -> bool:
    return outage.idle_since is not None and now - outage.idle_since > ABANDONED


def _find_service(state: NodeState, ties: relations.Ties, address: str) -> Service | None:
    """Return what runs with an address now, None unless the address runs."""
    node = queries.started_on(state, address)
    if state.cluster is None or node not in state.cluster.usable:
        return None
    group = {each.id for each in _group(state, address)}
    service = Service(node, services.find_parts(state.cluster, ties, group, node))
    starts = _new_starts(state, address, service).values()
    return replace(service, started_at=max((each.at for each in starts), default=0.0))


def _new_starts(state: NodeState, address: str, service: Service) -> dict[str, LastAction]:
    """Return the starts on a service's node since it was last seen running, by resource."""
    actions = state.cluster.last_actions if state.cluster is not None else {}
    return {
        name: action
        for name in (_resource_id(state, address), *(part.id for part in service.parts))
        if (action := actions.get((name, service.node))) is not None
        and action.task in {"start", "promote"}
        and action.at > service.started_at
    }


def has_restarted(before: NodeState, after: NodeState, address: str) -> bool:
    """Return True if Pacemaker has recorded a new start. After a cleanup it only probes."""
    service = before.services.get(address)
    return service is not None and bool(_new_starts(after, address, service))


def _find_missed_restart(before: NodeState, after: NodeState, address: str) -> float | None:
    """Return when a failed resource was started again between two views (monotonic seconds).

    Without a failure, the record of a start may be that of a reload.
    """
    service = before.services.get(address)
    if service is None or before.cluster is None or after.cluster is None:
        return None
    failures = (
        each for each in after.cluster.fail_counts if each not in before.cluster.fail_counts
    )
    starts = _new_starts(after, address, service)
    if not any(each.node == service.node and each.resource in starts for each in failures):
        return None
    at = min(each.at for each in starts.values()) - after.clock_offset
    return min(at, after.now) if after.now - at < RECORD_LAG else None


def _is_down(state: NodeState, address: str, service: Service) -> bool:
    """Return True if an address or a part of its service no longer runs on their node.

    An address serves until the end of its stop, which may include a database's checkpoint. Without
    Pacemaker's management, resources run on while their records come and go.
    """
    cluster, own = state.cluster, _resource_id(state, address)
    if cluster is None or cluster.maintained or cluster.node(service.node).maintenance:
        return False
    if service.node in cluster.left_running or not cluster.dc:  # no DC: it may just have started
        return False
    if cluster.node(service.node).state is NodeCondition.OFFLINE:
        return True
    is_stopping = any((each.id, each.role) == (own, "Stopping") for each in cluster.resources)
    has_address = is_stopping or queries.started_on(state, address) == service.node
    return not has_address or bool(services.find_missing(cluster, service.parts, service.node))


def _was_on_source(state: NodeState, outage: Outage, address: str) -> bool:
    """Return False if the whole service had left its node, whose loss then delays nothing."""
    if state.cluster is None:
        return True
    shown = services.select(state.cluster, {*outage.parts, Part(_resource_id(state, address))})
    return any(
        each.node == outage.source or (each.role == "Stopping" and not each.node) for each in shown
    )


def _advance(state: NodeState, address: str, outage: Outage) -> Outage:
    """Return an outage with what the present view shows of its beginning and its end."""
    cluster = state.cluster
    if cluster is None:
        return outage
    left = departure(state, outage.source) if outage.is_crash else None
    stops = [*_stops(state, cluster, address, outage)]
    stops += [outage.stopped_at] if outage.stopped_at is not None else []
    shown = services.select(cluster, {*outage.parts, Part(_resource_id(state, address))})
    elsewhere = {each.node for each in shown if not each.clone} - {"", outage.source}
    node = _serves(state, cluster, address)
    is_whole = not services.find_missing(cluster, outage.parts, node)
    idle_since = None
    if node and not is_whole and services.is_idle(cluster):
        idle_since = state.now if outage.idle_since is None else outage.idle_since
    return replace(
        outage,
        silent_since=left.silent_since if left is not None else outage.silent_since,
        stopped_at=min(stops, default=None),
        has_left=outage.has_left or bool(elsewhere),
        target=node if is_whole else "",
        idle_since=idle_since,
    )


def _stops(
    state: NodeState, cluster: ClusterState, address: str, outage: Outage
) -> Iterator[float]:
    """Yield when the address was removed, and when each part began to stop (monotonic seconds)."""
    own = _resource_id(state, address)
    for name in (own, *(part.id for part in outage.parts)):
        action = cluster.last_actions.get((name, outage.source))
        if action is None or action.task not in {"stop", "demote"}:
            continue
        delay = action.took if name == own else 0.0
        if delay is not None:
            at = action.at + ROUNDING + delay - state.clock_offset
            if -RECORD_LAG < at - state.now < 1:
                yield min(at, state.now)


def _recent_fences(before: NodeState, cluster: ClusterState, now: float) -> dict[str, float]:
    """Return the nodes that were just fenced, with the time at which this node learned of it."""
    earlier = before.cluster.fences if before.cluster is not None else ()
    known = {node: at for node, at in before.recent_fences.items() if now - at < FENCE_LEAD}
    return known | {fence.node: now for fence in set(cluster.fences) - set(earlier)}


def _unclean(after: NodeState, cluster: ClusterState) -> set[str]:
    """Return the nodes that are lost, and not fenced yet.

    A Pacemaker that has just started shows all nodes as unclean until it knows the DC.
    """
    return {node for node in cluster.unclean if cluster.quorate or departure(after, node)}


def departure(state: NodeState, node: str) -> Departure | None:
    """Return when Corosync lost a node that is still offline, None if unknown."""
    return state.supervision.departures.get(node) if state.supervision is not None else None


def seconds(state: NodeState, address: str, wall: float) -> float | None:
    """Return the length of an outage that goes on or has just ended, None if it was missed.

    `wall` is now, in seconds since 1970.
    """
    outage = state.outages[address]
    known = [at for at in (outage.stopped_at, outage.silent_since) if at is not None]
    if outage.is_crash:
        known.append(outage.since if known else outage.since - _detection(state))
    longest = state.now - min(known, default=outage.since)
    started = _started(state, address, outage) if outage.target else None
    late = wall - started if started is not None else 0.0
    return (longest - late if 0 < late < longest else longest) or None


def _detection(state: NodeState) -> float:
    corosync = queries.spec_of(state).corosync
    given = str(corosync.totem.get("consensus", ""))
    consensus = int(given) if given.isdecimal() else 0
    return float(timeouts.noticed_after(corosync.token_ms, consensus))


def _resource_id(state: NodeState, address: str) -> str:
    return resource_ids.address_ids(queries.spec_of(state)).get(address, "")


def _group(state: NodeState, address: str) -> list[ClusterResource]:
    """Return an address's resource and the others of its group that are to run, in their order."""
    own = _resource_id(state, address)
    shown = state.cluster.resources if state.cluster is not None else ()
    group = next((one.group for one in shown if one.id == own), "")
    found = []
    for one in shown:
        if one.id == own or one.group == group != "":
            if one.disabled:
                break  # later members of the group are not started either
            found.append(one)
    return found


def _serves(state: NodeState, cluster: ClusterState, address: str) -> str:
    """Return the node on which an address runs with all of its group, "" while there is none."""
    node = queries.started_on(state, address)
    group = _group(state, address)
    whole = all((one.state, one.node) == (ResourceState.STARTED, node) for one in group)
    return node if whole and node in cluster.usable else ""


def _started(state: NodeState, address: str, outage: Outage) -> float | None:
    """Return when the last resource of a service was up, in seconds since 1970."""
    cluster, up = state.cluster, None
    if cluster is None:
        return None
    for one in services.select(
        cluster, {*outage.parts, *(Part(r.id) for r in _group(state, address))}
    ):
        if one.node != outage.target or (one.clone and one.role != "Promoted"):
            continue  # `starts` has one entry for all instances of a clone
        start = cluster.starts.get(one.id)
        if start is None:
            return None
        at = start.at + ROUNDING
        polled = one.agent.startswith(("systemd:", "service:")) and start.took >= SYSTEMD_POLL
        polled = polled and (up is None or at - up > SYSTEMD_POLL / 2)
        up = max(up or 0.0, at - SYSTEMD_POLL if polled else at + start.took)
    return up
