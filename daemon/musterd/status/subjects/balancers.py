"""Each load balancer's view of the cluster. A view that cannot be read yields no finding here."""

from collections.abc import Iterator

from muster_api.models import BalancerStatus
from muster_common.messages.cloud import balancers as messages
from muster_common.messages.message import Problem
from muster_common.model.balancer import HEALTHY, INITIAL
from musterd.state import balancers, cluster_peers, queries
from musterd.state.node_state import BalancerView, NodeState

_MOVE = 60.0  # seconds for the checks of a move, and for the API to show them


def statuses(state: NodeState) -> tuple[BalancerStatus, ...]:
    """Return each balancer's port with its node, according to Pacemaker and the balancer."""
    return tuple(_status(state, view) for view in state.balancers.values())


def _status(state: NodeState, view: BalancerView) -> BalancerStatus:
    holder = queries.observed_node(state, view.address.label)
    views, targets = {"pacemaker": holder}, {}
    if balancers.is_known(state, view):
        views["balancer"] = ", ".join(_healthy(state, view))
        nodes = cluster_peers.everybody(state)
        targets = {one.name: balancers.target_state(view, one) for one in nodes}
    codes = {one.code for one in differences(state, view)}
    return BalancerStatus(
        port=view.address.port,
        target_group=balancers.group_name(state, view),
        node=holder,
        agrees=bool(holder) and len(set(views.values())) == 1,
        views=views,
        targets=targets,
        dns_name=", ".join(one.dns_name for one in view.group.balancers) if view.group else "",
        settling=messages.BALANCER_SETTLES.code in codes or INITIAL in targets.values(),
    )


def _healthy(state: NodeState, view: BalancerView) -> list[str]:
    """Name the healthy targets: the nodes on the target port by name, others by id and port."""
    port, group = view.address.redirected_port, view.group
    nodes = cluster_peers.everybody(state)
    names = {(group.target_id(n.instance_id, n.address), port): n.name for n in nodes if group}
    healthy = (one for one in view.targets if one.state == HEALTHY)
    return sorted(names.get((one.id, one.port), f"{one.id}:{one.port}") for one in healthy)


def findings(state: NodeState) -> Iterator[Problem]:
    """Yield the problems of all balancers."""
    for view in state.balancers.values():
        yield from view.refusals if balancers.is_known(state, view) else ()
        yield from differences(state, view)


def differences(state: NodeState, view: BalancerView) -> Iterator[Problem]:
    """Yield where a balancer disagrees with Pacemaker, or could not follow a move."""
    cluster = state.cluster
    if cluster is None or not cluster.quorate or not balancers.is_known(state, view):
        return
    group, port = balancers.group_name(state, view), view.address.port
    if view.group is None:
        yield messages.TARGET_GROUP_MISSING(group=group, port=port)
        return
    holder = queries.started_on(state, view.address.label)
    for node in cluster_peers.everybody(state):
        verdict = balancers.target_state(view, node)
        if node.name not in cluster.usable:
            continue
        if node.name == holder:
            yield from _of_holder(state, view, holder, verdict)
        elif not balancers.is_checked(verdict):
            yield messages.TARGET_UNUSABLE(node=node.name, group=group, state=verdict)


def _of_holder(state: NodeState, view: BalancerView, node: str, verdict: str) -> Iterator[Problem]:
    others = ", ".join(name for name in _healthy(state, view) if name != node)
    if view.group is None or (verdict == HEALTHY and not others):
        return
    group, port, target_port = view.group.name, view.address.port, view.address.redirected_port
    # By the time of the read: one from before the move says nothing about it.
    since = view.runs_since if view.runs_since is not None else state.now
    allowed = max(_MOVE, 2.0 * view.group.interval * view.group.threshold)
    if verdict == INITIAL or (view.read_at or 0.0) < since + allowed:
        yield messages.BALANCER_SETTLES(port=port, node=node, group=group, state=verdict)
    elif verdict != HEALTHY:
        yield messages.HOLDER_UNHEALTHY(
            port=port, node=node, group=group, state=verdict, target_port=target_port
        )
    else:
        yield messages.STANDBY_HEALTHY(
            port=port, targets=others, node=node, arn=view.group.arn, target_port=target_port
        )
