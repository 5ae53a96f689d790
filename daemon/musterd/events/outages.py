"""Outages as a client sees them: from a crashed node's last sign of life until its service runs.

musterd sees both ends up to three seconds late, since crm_mon delays a burst of changes. So the
times come from the source: the supervisor for the loss, Pacemaker for the starts.
"""

from dataclasses import replace

from muster_common.corosync import timeouts
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterResource, ResourceState
from muster_common.model.supervision import Departure
from muster_spec.tables import resource_ids
from musterd.state import queries
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState, Outage

ROUNDING = 0.5  # seconds; Pacemaker truncates its times to whole ones
# Before 2.1.10 and 3.0.1, Pacemaker polls systemd every two seconds for a unit's start, and records
# the last poll as the start time (`action_complete`, execd_commands.c).
SYSTEMD_POLL = 2.0
# The fence of a DC is in the history before its successor has marked it as offline in the CIB.
FENCE_LEAD = 10.0  # seconds


def followed(before: NodeState, after: NodeState) -> NodeState:
    """Return the state after a new view of the cluster, with outages begun and ended."""
    cluster = after.cluster
    if cluster is None:
        return after
    fences = _recent_fences(before, cluster, after.now)
    crashed = (fences.keys() - cluster.usable) | _unclean(after, cluster)
    outages = {}
    for address, known in before.moving.items():
        outage = before.outages.get(address)
        if (outage is None or outage.target) and known.runs_on in crashed:
            noticed = fences.get(known.runs_on, after.now)
            since = noticed if known.down_since is None else known.down_since
            outage = Outage(known.runs_on, since)
        if outage is None:
            continue
        if not outage.target:
            left = departure(after, outage.source)
            silent = left.silent_since if left is not None else outage.silent_since
            outage = replace(outage, silent_since=silent, target=_serves(after, cluster, address))
        outages[address] = outage
    return evolve(after, outages=outages, recent_fences=fences)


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


def seconds(state: NodeState, address: str, wall: float) -> float:
    """Return the length of the outage that has just ended; `wall` is now, in seconds since 1970."""
    outage, silent = state.outages[address], state.outages[address].silent_since
    began = outage.since - _detection(state) if silent is None else min(silent, outage.since)
    started = _started(state.cluster, _group(state, address)) if state.cluster else None
    late = wall - started if started is not None else 0.0
    longest = state.now - began
    return longest - late if 0 < late < longest else longest


def _detection(state: NodeState) -> float:
    corosync = queries.spec_of(state).corosync
    given = str(corosync.totem.get("consensus", ""))
    consensus = int(given) if given.isdecimal() else 0
    return float(timeouts.noticed_after(corosync.token_ms, consensus))


def _group(state: NodeState, address: str) -> list[ClusterResource]:
    """Return an address's resource and the others of its group that are to run, in their order."""
    own = resource_ids.address_ids(queries.spec_of(state)).get(address)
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


def _started(cluster: ClusterState, group: list[ClusterResource]) -> float | None:
    """Return when the last resource of a group was up, in seconds since 1970."""
    up = None
    for one in group:
        start = cluster.starts.get(one.id)
        if start is None:
            return None
        at = start.at + ROUNDING
        polled = one.agent.startswith(("systemd:", "service:")) and start.took >= SYSTEMD_POLL
        polled = polled and (up is None or at - up > SYSTEMD_POLL / 2)
        up = max(up or 0.0, at - SYSTEMD_POLL if polled else at + start.took)
    return up
