"""Determines which fenced members must be restarted, and by which node.

A fence is done once the member's instance is stopped: resources need not wait for its boot. The
instance is started afterwards by musterd on Pacemaker's DC, or on any other member if that does not
happen. Every member knows of the fence from Pacemaker's history, and keeps it on disk: the one that
would start the instance may be the next to fail. So may the one that fences, as soon as EC2 has
stopped the instance. If no quorum remains then, nobody fences again, and the cluster would wait for
the instance indefinitely: the members start it without knowing that the fence was done.

A fence that has failed because its node rejoined counts too. EC2 may still carry out its stop, and
if that shuts the node down in order, no further fence follows.
"""

from collections.abc import Iterator
from dataclasses import replace
from math import inf

from muster_common.model.cloud import Instance
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import REMOTE_AGENT, ClusterResource, ResourceState
from muster_spec.protocol.members import Member
from muster_spec.tables.fencing.commits import may_end_early
from muster_spec.tables.fencing.fence_agents import stops_instances
from muster_spec.tables.fencing.stonith import is_pair
from musterd.state import cluster_peers, late_stops, restart_pause
from musterd.state.evolve import evolve
from musterd.state.node_state import Fence, NodeState

START = "start-fenced"  # the kind of action that starts one
# Seconds from a fence until its instance is started. Pacemaker may fence a node a second time if it
# learns of the loss before the fence (ADR 7). That costs nothing while the node is off.
SETTLED = 3.0
# Seconds from a fence for which the start waits until all resources run again. A node that joins
# makes Pacemaker's DC cancel the recovery and plan it again (`do_dc_join_offer_one`, 2.1.5).
RECOVERED = 30.0
MOVING = 10.0  # seconds for which root's routine checks leave the processor to a failover or a move
DC_LATE = 60.0  # seconds after which the other members start it as well
# Seconds for which EC2 may still show an instance as running after its fence. After that, the fence
# itself must have restarted it, as older clusters are configured to do.
ANSWERS_LAG = 60.0
RETURN = 300.0  # seconds that a member may take from its fence until it is back
SHOWN = 5.0  # seconds until this node sees the end of a fence that it has confirmed


def noted(state: NodeState, before: ClusterState | None) -> NodeState:
    """Return the state updated with the fences that the running cluster reports.

    Args:
        state: already has the new view of the running cluster.
        before: the cluster as it was seen last. An abandoned fence counts when it first shows, if
            its node is or just was unclean: an instance that is off later was stopped deliberately.
    """
    cluster = state.cluster
    if before is not None and cluster is not None and before.unclean - cluster.unclean:
        state = evolve(state, fence_ended=state.now)
    if _is_in_transition(cluster) and not _is_in_transition(before):
        state = evolve(state, moving_since=state.now)
    shown, abandoned = (_list_shown(cluster), cluster.abandoned) if cluster else ({}, {})
    known_before = before.abandoned if before is not None else {}
    lost = {name for view in (before, cluster) if view is not None for name in view.unclean}
    lost -= _newly_confirmed(state, before)  # the reboot of a lost requester stays pending
    names = {node.instance_id: node.name for node in cluster_peers.everybody(state)}
    fences = dict(_remaining(state, before))
    for instance_id, name in names.items():
        known = fences.get(instance_id)
        if known is not None:
            fences[instance_id] = known = late_stops.after_view(state, before, name, known)
        if name in abandoned.keys() - known_before and name in lost:
            fences[instance_id] = Fence(abandoned[name], state.now)
        elif name in shown and (known is None or known.at < shown[name]):
            fences[instance_id] = Fence(shown[name], state.now)
        elif known is not None and not known.started and _is_retry_due(name, before, cluster):
            fences[instance_id] = replace(known, noticed=state.now)
        elif known is not None and known.started and before is not None and name in before.usable:
            fences[instance_id] = replace(known, returned=True)
    state = evolve(state, fences=fences) if fences != state.fences else state
    return _without_obsolete_troubles(state)


def _list_shown(cluster: ClusterState) -> dict[str, float]:
    """Return node name -> the end of its latest fence whose stop calls for a start."""
    rejoined = {name: at for name, at in cluster.failed_reboots.items() if name in cluster.usable}
    return {**cluster.fenced, **rejoined}


def _remaining(state: NodeState, before: ClusterState | None) -> Iterator[tuple[str, Fence]]:
    """Yield the nodes' fences that no later `off` or confirmation has superseded.

    The owner confirms nodes to force quorum, and a start could then split the cluster. A node of
    a pair cannot run alone, so its first start remains: root confirms it to let the other continue.
    """
    earlier, shown = (view.fenced_off if view else {} for view in (before, state.cluster))
    for node in cluster_peers.everybody(state):
        fence, off_at = state.fences.get(node.instance_id), shown.get(node.name, -inf)
        if fence is None:
            continue
        if off_at <= fence.at:
            yield node.instance_id, fence
        elif _is_in_pair(state, node):
            is_new = off_at > earlier.get(node.name, -inf)
            if is_new and fence.watched_until is not None:
                fence = late_stops.without_watch(fence)
            if not (is_new and fence.started):
                yield node.instance_id, fence


def _newly_confirmed(state: NodeState, before: ClusterState | None) -> set[str]:
    """Return the names of the nodes that the new view first shows as meant to stay off."""
    earlier, shown = (view.fenced_off if view else {} for view in (before, state.cluster))
    new = {name for name, _ in shown.items() - earlier.items()}
    # A Pacemaker that has just started shows all nodes as unclean, until it knows the DC.
    if state.cluster is not None and state.cluster.dc:
        new -= state.cluster.unclean  # lost again since then
    return new - {one.name for one in state.members if _is_in_pair(state, one)}


def _is_in_pair(state: NodeState, node: Member) -> bool:
    return node in state.members and _is_pair(state)


def _is_pair(state: NodeState) -> bool:
    spec = state.settings.spec if state.settings is not None else None
    return len(state.members) == 2 if spec is None else is_pair(spec, len(state.members))


def _without_obsolete_troubles(state: NodeState) -> NodeState:
    """Drop the failures of cancelled starts, which no success would clear."""
    pending = {one for one, fence in state.fences.items() if not fence.started}
    troubles = {
        topic: trouble
        for topic, trouble in state.troubles.items()
        if topic.kind != START or topic.target in pending
    }
    return evolve(state, troubles=troubles) if troubles != state.troubles else state


def _is_retry_due(name: str, before: ClusterState | None, cluster: ClusterState | None) -> bool:
    """Return True if a fence has just failed. Its retry succeeds at once while the node is off."""
    if before is None or cluster is None or not cluster.quorate:
        return False
    return name in cluster.unclean and name in before.being_fenced - cluster.being_fenced


def to_start(state: NodeState) -> Iterator[str]:
    """Yield the instance ids of the fenced nodes whose restart this node must ensure.

    Leaving and terminated nodes are excluded: they are not expected back. Members do the starting.
    """
    if state.removed or state.settings is None or cluster_peers.is_remote(state):
        return
    if not state.fences or not stops_instances(state.settings.spec):
        return
    spared = {state.own_id, *cluster_peers.leaving_members(state), *state.candidates.gone}
    spared.update(one for one in state.fences if _is_spared_by_root(state, one))
    shown = state.cluster
    fencing = shown.being_fenced.difference(shown.abandoned) if shown is not None else frozenset()
    everybody = cluster_peers.everybody(state)
    spared |= {node.instance_id for node in everybody if node.name in fencing}
    for node in everybody:
        fence = state.fences.get(node.instance_id)
        if fence is None or fence.started or node.instance_id in spared:
            continue
        wait = _wait(state, node) + restart_pause.seconds(shown, node.name, state.fence_causes)
        if state.moment.passed(fence.noticed, wait):
            yield node.instance_id


def _is_spared_by_root(state: NodeState, instance_id: str) -> bool:
    fence = state.fences.get(instance_id)
    failures = state.cluster.failed_reboots.values() if state.cluster is not None else ()
    # Root takes such a stop for the owner's.
    is_late = fence is not None and (fence.stopped_late or fence.at in failures)
    return instance_id in (state.repair.retiring if is_late else state.repair.spared)


def _wait(state: NodeState, node: Member) -> float:
    """Return the seconds from a node's fence until this member starts it, without a pause."""
    shown = state.cluster
    if shown is None or shown.dc != state.own_name or node.name in shown.abandoned:
        return DC_LATE
    if node.name in shown.unclean:  # its fence is unfinished
        return DC_LATE
    if not shown.quorate:  # nothing recovers until the node is back
        return SETTLED
    return RECOVERED if any(map(_is_awaited, shown.resources)) else SETTLED


def is_paused(state: NodeState, node: Member) -> bool:
    """Return True while a fenced node stays off because it was fenced too often."""
    fence = awaited(state, node)
    if fence is None or fence.started:
        return False
    pause = restart_pause.seconds(state.cluster, node.name, state.fence_causes)
    return pause > 0 and not state.moment.passed(fence.noticed, pause)


def with_confirmation(state: NodeState, instance_id: str) -> NodeState:
    """Return the state after this node has confirmed to Pacemaker that a terminated node is off."""
    recent = {one: state.confirmed[one] for one in just_confirmed(state)}
    return evolve(state, confirmed={**recent, instance_id: state.now})


def just_confirmed(state: NodeState) -> frozenset[str]:
    """Return the instances that may still show as unclean, although their fence has ended."""
    passed = state.moment.passed
    return frozenset(one for one, at in state.confirmed.items() if not passed(at, SHOWN))


def recovering(state: NodeState) -> bool:
    """Return True while Pacemaker recovers a fenced node's resources, up to `RECOVERED` seconds.

    Without quorum it starts nothing, and only the removal of a member may bring quorum back.
    """
    shown, since = state.cluster, state.fence_ended
    if shown is None or not shown.quorate or since is None or state.moment.passed(since, RECOVERED):
        return False
    return bool(shown.unclean) or any(map(_is_awaited, shown.resources))


def is_moving(state: NodeState) -> bool:
    """Return True for the first `MOVING` seconds in which a formed cluster moves a resource."""
    since = state.moving_since
    if not state.formed or since is None or not _is_in_transition(state.cluster):
        return False
    return not state.moment.passed(since, MOVING)


def _is_in_transition(cluster: ClusterState | None) -> bool:
    if cluster is None or not cluster.quorate:
        return False
    return bool(cluster.unclean) or any(map(_is_awaited, cluster.resources))


def _is_awaited(resource: ClusterResource) -> bool:
    """Return True unless a resource runs, or may be stopped because its own node is."""
    if resource.state is ResourceState.PENDING:
        return True
    of_one_node = bool(resource.clone) or resource.agent == REMOTE_AGENT
    is_stopped = resource.state is not ResourceState.STARTED
    return is_stopped and not of_one_node and not resource.is_held


def may_stop_late(state: NodeState, instance_id: str) -> bool:
    """Return True if a member's fence may have ended before its stop, and it has not returned.

    EC2 can then show it as running for hours, and still carry out the stop.
    """
    has_ended_early = state.cluster is not None and state.cluster.commits_fenced
    if state.settings is None or not (has_ended_early or may_end_early(state.settings.spec)):
        return False
    online = state.cluster.online if state.cluster is not None else ()
    return any(one.instance_id == instance_id and one.name not in online for one in state.members)


def is_overdue(state: NodeState, instance_id: str) -> bool:
    """Return True once a fence's stop is so late that it may take hours. The node may be back."""
    online = state.cluster.online if state.cluster is not None else ()
    is_back = any(one.instance_id == instance_id and one.name in online for one in state.members)
    has_waited = state.moment.passed(state.fences[instance_id].noticed, RETURN)
    return has_waited and (is_back or may_stop_late(state, instance_id))


def has_unreadable(state: NodeState) -> bool:
    """Return True while EC2 does not describe a fenced instance, as in a lost zone.

    Any other call that names the instance would fail too, perhaps only after a long wait.
    """
    failed = {
        topic.target
        for topic, trouble in state.troubles.items()
        if topic.kind == START and trouble.problem.params.get("action") == "ec2:DescribeInstances"
    }
    return bool(failed) and not failed.isdisjoint(to_start(state))


def was_started(
    fence: Fence, instance: Instance | None, now: float, *, may_stop: bool = False
) -> bool:
    """Return True if EC2's description shows that an instance was started after its fence.

    Args:
        fence: its latest.
        instance: None if EC2 does not know it any more: then nothing is left to start.
        now: monotonic seconds.
        may_stop: see `may_stop_late`.
    """
    if instance is None or instance.started > fence.at:
        return True
    is_on = instance.state not in late_stops.OFF
    return is_on and not may_stop and now - fence.noticed >= ANSWERS_LAG


def awaited(state: NodeState, member: Member) -> Fence | None:
    """Return the fence from which a member has not returned, None if it is offline otherwise.

    A member that was started and stays offline for long has a different problem.
    """
    fence = state.fences.get(member.instance_id)
    if _is_spared_by_root(state, member.instance_id):
        return None
    # After a late stop root asks for no spare, so nothing else would end the wait.
    if fence is None or not (fence.started or fence.stopped_late):
        return fence
    back_within = RETURN + restart_pause.seconds(state.cluster, member.name, state.fence_causes)
    return None if state.moment.passed(fence.noticed, back_within) else fence
