"""The replicas of the cluster's promotable resources, and which of them are still settling.

Agents set promotion scores in their monitors. After an instance has started or the promoted one has
changed, a score can be missing or outdated: a bad one is no alarm yet, and a good one no proof.
"""

from collections.abc import Iterator
from itertools import pairwise

from muster_common.pacemaker.runtime import OF_MOVES
from muster_common.replicas.agents import is_scored_by_primary
from muster_common.replicas.count import count
from muster_common.replicas.model import Configuration, Replica, ReplicaSet, ReplicaState
from muster_common.text.durations import milliseconds
from muster_spec.cib.pcs import scalar
from muster_spec.cib.rules import rule_words
from muster_spec.spec import node_names
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.constraints import Location
from muster_spec.tables import resource_ids
from muster_spec.tables.constraints import relations
from muster_spec.tables.nodes import ZONE
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState, ReplicaChange, once

_USUAL_INTERVAL = 30.0  # seconds between monitors, where the spec names none
_MARGIN = 5.0  # seconds for a monitor to run, and for its result to reach crm_mon
_COMPARISONS = frozenset({"lt", "gt", "lte", "gte", "eq", "ne"})


@once
def replica_sets(state: NodeState) -> tuple[ReplicaSet, ...]:
    """Return the promotable resources; none while the cluster's state is unknown."""
    if state.cluster is None or not any(one.clone for one in state.cluster.resources):
        return ()
    return count(state.cluster.placement, _configuration(state))


def _configuration(state: NodeState) -> Configuration:
    if state.settings is None or not (promotable := resource_ids.promotable(state.settings.spec)):
        return Configuration()
    spec = node_names.resolved(state.settings.spec, state.members)
    resources = [each for each in spec.resource if each.id in promotable]
    return Configuration(
        deliberate=frozenset(_deliberate(spec)),
        options={
            each.id: {name: scalar(value) for name, value in each.options.items()}
            for each in resources
        },
        promotable=frozenset(each.id for each in resources),
    )


def _deliberate(spec: Spec) -> Iterator[str]:
    """Yield the spec's location constraints, except those that react to a fault, such as ping's."""
    fixed = {"#uname", "#id", "#kind", "#site-name", "#cluster-name", "date", ZONE}
    fixed.update(name for each in spec.node for name in each.attributes)
    for name, each in relations.all_constraints(spec):
        if isinstance(each, Location) and fixed.issuperset(_tested(each.rule or "")):
            yield name


def _tested(rule: str) -> Iterator[str]:
    """Yield the node attributes that a rule tests."""
    for first, second in pairwise(rule_words(rule)):
        if first in {"defined", "not_defined"}:
            yield second
        elif second in _COMPARISONS:
            yield first


def followed(before: NodeState, after: NodeState) -> NodeState:
    """Return the state after a new view of the cluster, with each replica's last change."""
    if after.cluster is None:
        return after
    known = before.replica_changes
    # What the first view shows is not new: a restart of musterd must not interrupt an alarm.
    now = None if known is None else after.now
    changes = {
        key: _next_change((known or {}).get(key), resource, replica, now)
        for resource in replica_sets(after)
        for replica in resource.replicas
        if replica.state is not ReplicaState.OFFLINE
        for key in ((resource.resource, replica.node),)
    }
    return after if changes == known else evolve(after, replica_changes=changes)


def _next_change(
    last: ReplicaChange | None, resource: ReplicaSet, replica: Replica, now: float | None
) -> ReplicaChange:
    promoted = resource.nodes(ReplicaState.PROMOTED)
    if last and not promoted and replica.is_current and _still_leads(resource, last.promoted):
        promoted = last.promoted
    is_running = replica.state is not ReplicaState.STOPPED
    if last is None or last.promoted != promoted or (is_running and not last.is_running):
        is_reported = any(not report.topic for report in replica.reports)
        is_inherited = is_scored_by_primary(resource.agent) and not is_reported
        last = ReplicaChange(promoted, is_running, now, replica.score if is_inherited else None)
    inherited = last.inherited_score if last.inherited_score == replica.score else None
    is_confirmed = inherited is None and _is_confirmed(resource, replica)
    return ReplicaChange(promoted, is_running, None if is_confirmed else last.at, inherited)


def _still_leads(resource: ReplicaSet, nodes: tuple[str, ...]) -> bool:
    """Return True if only these nodes have the highest score, and nothing bars them.

    Pacemaker records a reload as a start, so a primary looks unpromoted until its next monitor.
    """
    best = max(one.score or 0 for one in resource.replicas)
    leaders = {one.node: one.state for one in resource.replicas if one.score == best}
    return leaders == dict.fromkeys(nodes, ReplicaState.READY)


def _is_confirmed(resource: ReplicaSet, replica: Replica) -> bool:
    """Return True if the replica's state is not merely a passing effect of the last change."""
    is_barred = replica.state in {ReplicaState.BANNED, ReplicaState.STOPPED}
    if is_barred and resource.can_fail_over is False:
        # A move bans the former primary, which may even stop, until the new one is promoted.
        return not all(ban.startswith(OF_MOVES) for ban in replica.bans)
    if replica.state is ReplicaState.STOPPED:
        return True
    return replica.is_current and replica.state is not ReplicaState.UNKNOWN


def is_settling(state: NodeState, resource: ReplicaSet, replica: Replica) -> bool:
    """Return True while the agent may not have judged a replica since its last change."""
    change = (state.replica_changes or {}).get((resource.resource, replica.node))
    if change is None or change.at is None or resource.is_held:
        return False
    if replica.state in {ReplicaState.PROMOTED, ReplicaState.EXCLUDED}:
        return False
    seconds = settling_seconds(state, resource)
    # An inherited score stands once the primary's monitor has had its turn.
    is_inherited = replica.is_current and change.inherited_score is not None
    return not state.moment.passed(change.at, seconds / 2 if is_inherited else seconds)


def settling_seconds(state: NodeState, resource: ReplicaSet) -> float:
    """Return the time for two monitors: one may come too early, or need the other's result."""
    entries = state.settings.spec.resource if state.settings is not None else ()
    given = (e.operations.get("monitor", ()) for e in entries if e.id in resource.primitives)
    monitors = (one for each in given for one in (each if isinstance(each, tuple) else (each,)))
    intervals = [(milliseconds(scalar(one.get("interval", ""))) or 0) / 1000 for one in monitors]
    return 2 * ((max(intervals, default=0.0) or _USUAL_INTERVAL) + _MARGIN)
