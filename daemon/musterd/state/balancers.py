"""Queries on the target groups of `[[address]]`, and the rules for changing their targets."""

from collections.abc import Iterable, Iterator

from muster_common.messages.cloud.balancers import TARGET_AWAITED
from muster_common.messages.message import Problem
from muster_common.model.balancer import (
    DRAINING,
    HEALTHY,
    INITIAL,
    UNHEALTHY,
    UNREGISTERED,
    Target,
    TargetGroup,
)
from muster_common.model.cluster import Phase
from muster_spec.protocol.members import Member
from musterd.state import cluster_peers, queries
from musterd.state.node_state import BalancerView, NodeState, Topic

READ = "balancer"  # the kind of the action


def group_name(state: NodeState, view: BalancerView) -> str:
    """Return the name of an address's target group."""
    return view.address.target_group_name(queries.spec_of(state).cluster.name)


def is_known(state: NodeState, view: BalancerView) -> bool:
    """Return True if the latest read has succeeded; nothing follows from an earlier one."""
    return view.read_at is not None and Topic(READ, view.address.label) not in state.troubles


def target_state(view: BalancerView, node: Member) -> str:
    """Return the balancer's verdict on a node."""
    own = view.group.target_id(node.instance_id, node.address) if view.group else ""
    wanted = (own, view.address.redirected_port)
    return next((one.state for one in view.targets if (one.id, one.port) == wanted), UNREGISTERED)


def is_checked(verdict: str) -> bool:
    """Return True if the balancer would turn to a target within its health checks."""
    return verdict == HEALTHY or verdict.startswith(UNHEALTHY)  # also `unhealthy.draining`


def awaited(state: NodeState, name: str) -> Problem | None:
    """Return why clients might not follow a service to a node: registration takes minutes."""
    nodes = [one for one in cluster_peers.everybody(state) if one.name == name]
    for view in state.balancers.values():
        if not (is_known(state, view) and any(is_checked(target_state(view, n)) for n in nodes)):
            return TARGET_AWAITED(group=group_name(state, view), node=name)
    return None


def to_register(
    state: NodeState, group: TargetGroup, port: int, targets: Iterable[Target]
) -> Iterator[Target]:
    """Yield this node if it is no target. A founder or newcomer does not wait to be a member."""
    belongs = state.membership is not None or state.own_id in state.candidates.roster
    if state.node is None or state.removed or not (belongs or state.joining):
        return
    own = group.target_id(state.own_id, state.node.address)
    if not any((one.id, one.port) == (own, port) and one.state != DRAINING for one in targets):
        yield Target(own, port)


def to_deregister(
    state: NodeState, group: TargetGroup, port: int, targets: Iterable[Target]
) -> Iterator[Target]:
    """Yield the targets of departed nodes, and of the nodes' earlier target port.

    A wrong choice would keep clients from a later holder, until that node has registered again. So
    only the DC acts, an offline member stays, and so does any target that may have clients.
    """
    if not (state.formed and cluster_peers.conducts(state)) or state.removed:
        return
    nodes = {one.instance_id: one.address for one in cluster_peers.everybody(state)}
    nodes |= {
        peer: heard.hello.address
        for peer, heard in state.hellos.items()
        if heard.hello.phase is Phase.JOINING and peer not in state.candidates.gone
    }
    own = {group.target_id(*each) for each in nodes.items()}
    for one in targets:
        is_idle = one.state not in {HEALTHY, INITIAL, DRAINING}
        if is_idle and (one.id in own) != (one.port == port):
            yield one
