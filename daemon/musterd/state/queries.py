"""Queries on a node's state that several packages share."""

from collections.abc import Iterable, Mapping

from muster_common.messages.message import Problems
from muster_common.model.cloud import InstanceState
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ResourceState
from muster_spec.protocol.members import NO_DEVICE, DeviceVote
from muster_spec.protocol.node_facts import NodeFacts
from muster_spec.spec.schema import Spec
from muster_spec.tables import resource_ids
from muster_spec.tables.addresses import floating_ip_checks
from musterd.state.node_state import NodeState, Topic, once

GREETED_NEXT = 16  # instances greeted beside members and founders: as many as a cluster can have

# States in which an instance releases its addresses. A stopped one keeps them (EC2 user guide), so
# a caller from there has been started since, and EC2's data is stale or incomplete.
_LEAVING = {InstanceState.SHUTTING_DOWN, InstanceState.TERMINATED}


def spec_of(state: NodeState) -> Spec:
    """Return the spec; only called once there is one."""
    if state.settings is None:
        raise ValueError("the spec is needed before it was read")
    return state.settings.spec


def digest_of(state: NodeState) -> str:
    """Return the digest of the spec, "" before it was read."""
    return state.settings.digest if state.settings is not None else ""


def names(state: NodeState) -> tuple[str, ...]:
    """Return the names of the members of this node's cluster."""
    return tuple(m.name for m in state.membership.members) if state.membership is not None else ()


def founding(state: NodeState) -> bool:
    """Return True from the founding decision until the cluster is formed."""
    return state.election.durable.decided is not None and not state.formed


def sharing(state: NodeState) -> float:
    """Return how many times longer a node waits between reads of EC2 than one of three would.

    All nodes of an account share EC2's limits, so a large cluster reads as often as a small one.
    """
    return max(1.0, spec_of(state).cluster.size / 3)


@once
def peers(state: NodeState) -> dict[str, str]:
    """Return every other instance to contact, with its address: listed ones and members."""
    known = {item.instance_id: item.address for item in state.candidates.instances if item.address}
    if state.membership is not None:
        known |= {
            m.instance_id: m.address
            for m in state.membership.members
            if m.instance_id not in known and m.instance_id not in state.candidates.gone
        }
    known.pop(state.own_id, None)
    return known


@once
def greeted(state: NodeState) -> tuple[str, ...]:
    """Return the peers that this node greets unprompted: members, founders, and the next in order.

    Thousands may carry the tag by mistake. One of the next that does not respond makes room for
    another, and those beyond them greet this node. Remote nodes greet only the members.
    """
    members = {member.instance_id for member in state.members}
    if state.formed and members and state.own_id not in members:
        return tuple(peer for peer in peers(state) if peer in members)
    ours = {*state.candidates.roster, *members}
    others = [peer for peer in peers(state) if peer not in ours]
    if len(others) > GREETED_NEXT:
        others.sort(key=lambda peer: Topic("greet", peer) in state.troubles)
    chosen = ours.union(others[:GREETED_NEXT])
    return tuple(peer for peer in peers(state) if peer in chosen)


def floating_node(state: NodeState, address: str) -> str:
    """Return the node on which Pacemaker reports the address as started, "" for none."""
    wanted = resource_ids.address_ids(spec_of(state)).get(address, "")
    found = [r.node for r in (state.cluster.resources if state.cluster else ()) if r.id == wanted]
    return found[0] if found else ""


def observed_node(state: NodeState, address: str) -> str:
    """Return `floating_node` as status shows it: "" if that node is lost."""
    node = floating_node(state, address)
    return "" if state.cluster is not None and node in state.cluster.unobserved else node


def started_on(state: NodeState, address: str) -> str:
    """Return the node that has an address or a name from Pacemaker, "" while it starts or stops."""
    wanted = resource_ids.address_ids(spec_of(state)).get(address, "")
    shown = state.cluster.resources if state.cluster is not None else ()
    return next((r.node for r in shown if r.id == wanted and r.state is ResourceState.STARTED), "")


def held(cluster: ClusterState | None) -> frozenset[tuple[str, str]]:
    """Return the temporary administrative states, each as `HeldState`'s kind and name."""
    if cluster is None:
        return frozenset()
    return frozenset(
        (
            *((("maintenance", ""),) if cluster.maintained else ()),
            *(("standby", node.name) for node in cluster.nodes if node.standby),
            *(("maintenance", node.name) for node in cluster.nodes if node.maintenance),
            *(("disabled", one.disabled) for one in cluster.resources if one.disabled),
            *(("unmanaged", one.unmanaged) for one in cluster.resources if one.unmanaged),
            *(("move", problem.params["constraint"]) for problem in cluster.moves),
        )
    )


def where_it_leads(state: NodeState, address: str) -> str:
    """Return the member whose own address this is, else the address itself."""
    return next((one.name for one in state.members if one.address == address), address)


@once
def quorum_device(state: NodeState) -> DeviceVote:
    """Return this node's recent observation of the cluster's quorum device."""
    return state.facts.device if state.facts is not None else NO_DEVICE


def member_facts(state: NodeState) -> Mapping[str, NodeFacts]:
    """Return the facts that the other members have recently reported."""
    said = {peer: state.recent(peer) for peer in state.hellos}
    return {peer: hello.facts for peer, hello in said.items() if hello and hello.facts}


def unlike_interfaces(state: NodeState, others: Iterable[str]) -> Problems:
    """Return a problem if interface names differ between this node and others, and that matters."""
    if state.settings is None or state.facts is None:
        return ()
    heard = member_facts(state)
    names = {heard[peer].name: heard[peer].interface for peer in others if peer in heard}
    names[state.own_name] = state.facts.interface
    return floating_ip_checks.unlike(state.settings.spec, names)


def member_addresses(state: NodeState, instance_id: str) -> frozenset[str] | None:
    """Return the private addresses of another member of the set, None for anybody else."""
    if instance_id == state.own_id:
        return None
    for item in state.candidates.instances:
        if item.instance_id == instance_id and item.state not in _LEAVING:
            return frozenset({*item.addresses, item.address} - {""})
    for member in state.members:
        if member.instance_id == instance_id and instance_id not in state.candidates.gone:
            return frozenset({member.address})
    return None
