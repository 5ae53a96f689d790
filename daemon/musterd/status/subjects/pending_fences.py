"""Findings on fences that have not ended: what each waits for, and why it fails."""

from collections.abc import Iterator

from muster_common.messages.cluster import fence_waits, health
from muster_common.messages.message import Problem
from muster_common.model.cloud import InstanceState
from muster_common.model.cluster import ClusterState
from muster_common.pacemaker.cluster_state import completed
from muster_spec.protocol.members import Member
from muster_spec.tables.fencing import commits
from muster_spec.zone_loss import Layout, find_commit_obstacles, list_foreign_agents
from musterd.events import outages
from musterd.state import cluster_peers, queries
from musterd.state.node_state import NodeState

_ENDING = {InstanceState.STOPPING, InstanceState.SHUTTING_DOWN}
_QUOTED = 200  # characters of a member's reason
_RESTAMPED = 5.0  # seconds; a fence's time changes when the members exchange their histories
_TRUNCATED = 1.0  # Pacemaker 2.1.5 records whole seconds


def findings(state: NodeState, cluster: ClusterState) -> Iterator[Problem]:
    """Yield the reasons why each unclean node is not fenced yet."""
    for node in cluster_peers.everybody(state):
        if node.name in cluster.usable & cluster.being_fenced:
            yield health.FENCE_PENDING(member=node.name)
        elif node.name in cluster.unclean:
            stuck = _describe_stop(state, cluster, node)
            if node.name in cluster.being_fenced and state.settings is not None:
                reason = _find_reason(state, cluster, node)
                advice = reason.fix
                if stuck is None:  # otherwise that finding has the way out
                    way_out = health.FENCE_LASTS(member=node.name, instance=node.instance_id)
                    advice = f"{advice}. {way_out.fix}"
                yield fence_waits.FENCE_WAITS(member=node.name, reason=reason.what, advice=advice)
            if stuck is not None:
                yield stuck


def _describe_stop(state: NodeState, cluster: ClusterState, node: Member) -> Problem | None:
    """Return what has become of the instance's stop, if anything is known."""
    name, instance = node.name, node.instance_id
    states = {one.instance_id: one.state for one in state.candidates.known}
    if states.get(instance) in _ENDING:
        return health.FENCE_AWAITS_EC2(member=name, instance=instance, state=states[instance])
    if name not in cluster.fence_failures or _has_failed_earlier(state, cluster, name):
        return None
    reason = cluster.fence_failures[name] or health.FENCE_ERROR_LOGGED().what
    return health.FENCE_FAILING(member=name, instance=instance, reason=reason)


def _has_failed_earlier(state: NodeState, cluster: ClusterState, name: str) -> bool:
    """Return True if a node's last failed fence belongs to an earlier loss."""
    if (failure := cluster.failed_fences.get(name)) is None or not (at := completed(failure)):
        return False
    left = outages.departure(state, name)
    if left is not None and at + _TRUNCATED < left.noticed + state.clock_offset:
        return True
    past = state.past_failures.get(name)
    return past is not None and abs(at - completed(past)) <= _RESTAMPED


def _find_reason(state: NodeState, cluster: ClusterState, node: Member) -> Problem:
    """Return why a pending fence has found no quicker proof than EC2's stop."""
    if declined := cluster.fence_waits.get(node.name):
        members: dict[str, list[str]] = {}
        for member, reason in sorted(declined.items()):
            members.setdefault(reason[:_QUOTED], []).append(member)
        reasons = "; ".join(f"on {', '.join(names)}: {why}" for why, names in members.items())
        return fence_waits.MEMBERS_DECLINE(reasons=reasons, node=", ".join(sorted(declined)))
    spec = queries.spec_of(state)
    if commits.has_database(spec) and node in state.members:
        in_cib = state.facts.commit_obstacles if state.facts is not None else ()
        if not (obstacles := find_commit_obstacles(spec, Layout(commit_obstacles=in_cib))):
            return fence_waits.MEMBERS_ASKED()
        if not spec.fencing.has_fallback:
            return fence_waits.REQUIREMENT_UNMET(obstacles=", and ".join(obstacles))
    if spec.fencing.has_fallback:
        return fence_waits.STOP_OR_RESET_NEEDED()
    if foreign := list_foreign_agents(spec):
        return fence_waits.AGENT_AWAITED(agents=", ".join(foreign))
    return fence_waits.STOP_NEEDED()
