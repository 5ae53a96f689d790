"""`take-over` and `depart`: root's part in the work of an Auto Scaling group (ADR 57).

Neither moves a resource unless Pacemaker's scheduler predicts that every service runs afterwards.
"""

import time
from collections.abc import Iterator
from copy import deepcopy
from xml.etree.ElementTree import Element, SubElement

from muster_common import interruption, polling
from muster_common.errors import HelperError
from muster_common.messages.cloud import auto_scaling as messages
from muster_common.messages.cluster.membership import LAST_PAIR, LEAVE_MISSED
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterResource
from muster_common.model.scaling_group import Takeover
from muster_common.pacemaker import cluster_state, live
from muster_common.pacemaker.attributes import LEAVES, TAKEOVER
from muster_common.pacemaker.placement import services
from muster_common.pacemaker.transition import Action
from muster_common.safety import holds, local_data, moves, only_copy, pinned
from muster_common.safety.last_copy import Request
from muster_helper.checks import last_copy, preconditions
from muster_helper.checks.guards import own_spec, refuse, unless_of_cluster, unless_running
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib, pcs_cluster
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import DepartParams, Done, TakeOverParams
from muster_spec.spec.schema import Spec

_PAIR = 2  # members
_MOST = 10  # moves that are tried; each takes several simulations
_ARRIVAL = 60.0  # seconds for a promotion that takes a further transition
_STOP = 600.0  # seconds for this node's resources to stop


def depart(host: Host, params: DepartParams) -> Done:
    """Mark this node as leaving, as `muster leave` does, because its group is to terminate it.

    Raises:
        HelperError: the metadata service announces no termination, or the cluster needs the node.
    """
    found = Snapshot(host, params.identity)
    is_enabled = _spec(found, params).auto_scaling.enabled
    announced = interruption.announced(host.announcements()) if is_enabled else ()
    if all(one.kind != interruption.GROUP for one in announced):
        raise HelperError(messages.DEPARTURE_REFUSED(node=host.name), refused=False)
    cluster = _cluster(found, host.name)
    _require_other_members(found)
    last_copy.require_for_step(found, host.name, Request.LEAVE)
    if host.name not in cib.leaving(found.cib):
        if problem := pinned.on_nodes(cluster, [host.name], f"remove {host.name}"):
            raise HelperError(problem, refused=False)
        actions = _scheduler(host, host.name).predict(_with_standby(found.cib, host.name))
        if lost := ", ".join(moves.lost_services(cluster.resources, actions)):
            problem = messages.DEPARTURE_STOPS_SERVICE(node=host.name, resources=lost)
            raise HelperError(problem, refused=False)
        pcs_cluster.set_attribute(host, host.name, LEAVES, "true")
    host.reach("depart:middle")
    if cluster.dc == host.name:  # the DC cannot remove itself; the next one does
        for line in pcs_cluster.standby(host, host.name):
            host.say(line)
        last_copy.require_for_step(found.again(), host.name, Request.LEAVE)
        pcs_cluster.run(host, "stop", timeout=_STOP)
    return Done((f"{host.name} leaves, because its Auto Scaling group is to terminate it",))


def take_over(host: Host, params: TakeOverParams) -> Done:
    """Move an old member's services to a new one, once, and record whether they run there.

    Raises:
        HelperError: the cluster has no member to spare, or one of them cannot run resources.
    """
    found, node = Snapshot(host, params.identity), params.node
    spec = _spec(found, params)
    preconditions.unless_dc(found)
    refusal = messages.TAKEOVER_REFUSED(node=node, source=params.source)
    if not spec.auto_scaling.enabled or not {node, params.source} <= found.nodes.keys():
        refuse(refusal)
    progress = cib.node_attribute(found.cib, node, TAKEOVER)
    if progress not in {None, Takeover.BEGUN}:
        return Done()
    if progress is not None:  # it was interrupted, and may have left its constraints
        for _, resource, to in cib.preferences(found.cib):
            if to == node:
                pcs_cluster.end_move(host, resource)
        found = found.again()
    cluster = _cluster(found, params.source)
    if progress is None and len(found.nodes) <= spec.cluster.size:
        raise HelperError(refusal, refused=False)
    if problem := pinned.on_nodes(cluster, [params.source], f"move resources to {node}"):
        raise HelperError(problem, refused=False)
    preconditions.require_no_hold(found, holds.Action.TAKE_OVER, lambda _missing: refusal)
    planned = dict(_feasible_moves(found, cluster, params.source, node))
    pcs_cluster.set_attribute(host, node, TAKEOVER, Takeover.BEGUN)
    has_arrived = _move(found, planned, node)
    pcs_cluster.set_attribute(
        host, node, TAKEOVER, Takeover.DONE if has_arrived else Takeover.FAILED
    )
    return Done(tuple(f"moved {name} to {node}" for name in planned if has_arrived))


def _spec(found: Snapshot, params: DepartParams | TakeOverParams) -> Spec:
    unless_of_cluster(found, params.identity)
    unless_running(found)
    return own_spec(found.host, params.identity, params.tags, params.spec_digest)


def _cluster(found: Snapshot, node: str) -> ClusterState:
    cluster = cluster_state.read(found.cluster)
    if cluster is None or not cluster.quorate:
        raise HelperError(messages.NOT_PREDICTED(node=node), refused=False)
    return cluster


def _require_other_members(found: Snapshot) -> None:
    """Keep this node's vote while a member is offline, also one that has just been added."""
    own = found.host.name
    if len(found.nodes) <= _PAIR:
        raise HelperError(LAST_PAIR(member=own), refused=False)
    preconditions.require_no_hold(
        found,
        holds.Action.DEPART,
        lambda absent: LEAVE_MISSED(member=own, missing=absent, first=absent.partition(",")[0]),
    )


# --- predictions ---------------------------------------------------------------------------------


def _scheduler(host: Host, node: str) -> live.Tools:
    failure = live.failing_with(messages.NOT_PREDICTED(node=node))
    return live.Tools(host.run, live.SIMULATION_TIMEOUT, failure)


def _with_standby(present: Element, node: str) -> Element:
    changed = deepcopy(present)
    for each in changed.iterfind("configuration/nodes/node"):
        if each.get("uname") == node:
            values = SubElement(each, "instance_attributes", id="muster-trial", score="INFINITY")
            SubElement(values, "nvpair", id="muster-trial-standby", name="standby", value="on")
    return changed


def _feasible_moves(
    found: Snapshot, cluster: ClusterState, source: str, node: str
) -> Iterator[tuple[str, ClusterResource]]:
    """Yield the resources to move, each with one of its services; promoted roles come first.

    Left out are those that follow another, cannot go there, would come back, would stop some
    service, or have an administrator's constraint that the move would delete.
    """
    scheduler = _scheduler(found.host, source)
    # With its hold, a service would count as one that cannot move, and the roll would go on.
    planned = only_copy.without(
        found.cib, (x for x in only_copy.read(found.cib) if x.node == source)
    )
    own = sorted(services(cluster.resources), key=lambda one: not one.clone)
    tops = {one.clone or one.group or one.id: one for one in own if one.node == source != node}
    accepted: tuple[Action, ...] = ()
    for name, one in list(tops.items())[:_MOST]:
        subject, constraint = moves.Subject.of(one), f"cli-prefer-{name}"
        replaced = {constraint, f"cli-ban-{name}-on-{node}"}
        is_pinned = any(each.get("id") in replaced for each in planned.iter("rsc_location"))
        if is_pinned or one.guest or moves.destination(subject, accepted) == node:
            continue
        wish = moves.preference(constraint, name, node, promoted=subject.promoted, score="INFINITY")
        trial = moves.with_constraint(planned, constraint, wish)
        actions, after = scheduler.settle(trial)
        has_arrived = moves.destination(subject, actions) == node
        if not has_arrived or moves.lost_services(cluster.resources, actions):
            continue
        released = moves.with_constraint(after, constraint, None)
        if moves.rebound(subject, node, released, scheduler.predict):
            continue
        if problem := moves.stale_promotion(moves.read_replicas(found.cluster, found.cib), actions):
            raise HelperError(problem, refused=False)
        if problem := local_data.move_objection(local_data.read(found.cib), actions):
            raise HelperError(problem, refused=False)
        planned, accepted = trial, actions
        yield name, one


# --- the move ------------------------------------------------------------------------------------


def _move(found: Snapshot, planned: dict[str, ClusterResource], node: str) -> bool:
    """Return True if all resources have arrived. After a failure Pacemaker takes them back."""
    host, wanted = found.host, {one.id for one in planned.values()}
    try:
        for name, one in planned.items():
            host.say(f"moving {name} to {node}")
            pcs_cluster.begin_move(host, name, node, promoted=bool(one.clone))
        host.reach("take-over:middle")
        if planned:
            pcs_cluster.await_idle(host, next(iter(planned.values())).node)
        for _ in polling.attempts(time.monotonic() + _ARRIVAL, 1.0):
            cluster = _cluster(found.again(), node)
            if node not in cluster.online or any(where == node for _, where in cluster.failed):
                return False
            if wanted <= {one.id for one in services(cluster.resources) if one.node == node}:
                return True
        return False
    finally:
        for name in planned:
            pcs_cluster.end_move(host, name)
