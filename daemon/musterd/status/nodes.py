"""The nodes, as the public status lists them."""

from muster_api.constants import REMOTE
from muster_api.models import NodeStatus
from muster_common.messages import phases
from muster_common.messages.message import Problem
from muster_common.model.cloud import Instance
from muster_common.model.placement import ClusterNode
from muster_spec.protocol.members import Member
from musterd.interfaces.peer_protocol import Hello
from musterd.state import cluster_peers
from musterd.state.evolve import evolve
from musterd.state.node_state import NodeState, Topic
from musterd.status.subjects.timestamps import rfc3339

# Created once: the tag may be on thousands of instances that run no musterd.
_UNHEARD = phases.PEER_UNHEARD()


def nodes(state: NodeState, wall: float) -> tuple[NodeStatus, ...]:
    """List the members in roster order, remote nodes, then every other tagged instance."""
    members = {node.instance_id: node for node in cluster_peers.everybody(state)}
    roster = tuple(members) or state.candidates.roster
    listed = {item.instance_id: item for item in state.candidates.known}
    order = [*roster, *(peer for peer in listed if peer not in roster)]
    if state.own_id and state.own_id not in order:
        order.insert(0, state.own_id)
    found = (_node(state, peer, members.get(peer), listed.get(peer), wall) for peer in order)
    roles = {node.instance_id: REMOTE for node in state.remotes}
    roles |= {member.instance_id: "member" for member in state.members}
    seen = _seen_by_pacemaker(state)
    armed = state.cluster.armed if state.cluster is not None else ()
    found = (evolve(node, armed=True) if node.name in armed else node for node in found)
    return tuple(
        _in_cluster(node, seen.get(node.name), roles.get(node.instance_id, "")) for node in found
    )


def _seen_by_pacemaker(state: NodeState) -> dict[str, ClusterNode]:
    """Return Pacemaker's state of each of its nodes, by name."""
    cluster = state.cluster
    if cluster is None:
        return {}
    remotes = (each.name for each in cluster.remotes)
    return {name: cluster.node(name) for name in {*cluster.online, *cluster.offline, *remotes}}


def _in_cluster(node: NodeStatus, seen: ClusterNode | None, role: str) -> NodeStatus:
    """Add a node's state and role in the formed cluster; most of thousands have neither."""
    if seen is not None:
        node = evolve(node, state=seen.state, standby=seen.standby, maintenance=seen.maintenance)
    return evolve(node, role=role) if role else node


def _node(
    state: NodeState, peer: str, member: Member | None, instance: Instance | None, wall: float
) -> NodeStatus:
    online = state.cluster.usable if state.cluster is not None else ()
    if state.node is not None and peer == state.own_id:
        return NodeStatus(
            instance_id=peer,
            name=state.node.name,
            address=state.node.address,
            zone=state.node.zone,
            phase=state.outlook.phase,
            online=state.node.name in online,
            last_heard=rfc3339(wall),
            reason=state.outlook.reason,
            code=state.outlook.code,
            tokens=state.token.names if state.token is not None else (),
        )
    if cluster_peers.is_remote(state) and member in state.remotes:
        # Remote nodes send hellos only to members; an older hello would mislead.
        online_there = member.name in online
        return NodeStatus(peer, member.name, member.address, "", "", online_there, "")
    heard = state.hellos.get(peer)
    name = heard.hello.name if heard else (member.name if member else "")
    terminated = peer in state.candidates.gone
    missing = _missing(state, peer)
    phase, reason, code = "", "", ""
    if heard is not None and not terminated:
        phase, reason, code = heard.hello.phase, heard.hello.reason, heard.hello.code
    if missing is not None:
        reason, code = missing.sentence, missing.code
    return NodeStatus(
        instance_id=peer,
        name=name,
        address=(instance.address if instance else "") or (member.address if member else ""),
        zone=instance.zone if instance else (heard.hello.zone if heard else ""),
        phase=phase,
        online=name in online,
        last_heard=rfc3339(wall - (state.now - heard.at)) if heard else "",
        reason=reason,
        code=code,
        tokens=heard.hello.tokens if heard else (),
    )


def _missing(state: NodeState, peer: str) -> Problem | None:
    """Return why a peer's last hello no longer counts, None while it does."""
    if peer in state.candidates.gone:
        return phases.PEER_TERMINATED()
    trouble = state.troubles.get(Topic("greet", peer))
    if trouble is not None:
        return trouble.problem
    if peer not in state.hellos:
        return _UNHEARD
    return phases.PEER_LOST() if _lost_after(state, state.hellos[peer].hello) else None


def _lost_after(state: NodeState, hello: Hello) -> bool:
    """Return True if the cluster lost a member after its last hello, which reports it online."""
    return (
        state.cluster is not None
        and hello.name in state.cluster.offline
        and hello.name in hello.online
    )
