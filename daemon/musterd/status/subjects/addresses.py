"""The location of each floating address and DNS name, according to each source."""

from muster_api.models import AddressStatus, NameStatus
from muster_common.pacemaker.cluster_state import completed
from musterd.state import provisioned, queries
from musterd.state.node_state import GREET_FORMED, RECENT, NodeState


def addresses(state: NodeState) -> tuple[AddressStatus, ...]:
    """Return each floating address with the node that has it, according to each source."""
    if state.settings is None:
        return ()
    names = {member.instance_id: member.name for member in state.members}
    found = []
    for address in state.settings.spec.floating_ips:
        text, known = str(address.private_ip), provisioned.floating_ip(state, address)
        pacemaker = queries.observed_node(state, text)
        views = {"pacemaker": pacemaker, "kernel": _kernel_view(state, text, here=known.here)}
        if known.holder is not None:
            views["ec2"] = names.get(known.holder, known.holder)
        if known.elastic_holder is not None:
            views["elastic"] = names.get(known.elastic_holder, known.elastic_holder)
        found.append(
            AddressStatus(
                private_ip=text,
                node=pacemaker,
                agrees=bool(pacemaker) and len(set(views.values())) == 1,
                views=views,
                elastic_ip=known.elastic_ip,
            )
        )
    return tuple(found)


def is_unconfirmed(state: NodeState, address: AddressStatus) -> bool:
    """Return True if all sources agree, except that the holder has never reported its kernel."""
    reporting = {state.own_name, *(received.hello.name for received in state.hellos.values())}
    others = {holder for view, holder in address.views.items() if view != "kernel"}
    return address.node not in reporting and not address.views["kernel"] and len(others) == 1


def names(state: NodeState) -> tuple[NameStatus, ...]:
    """Return each DNS name with the node that it points to, according to each source."""
    found = []
    for name, known in state.dns_names.items():
        pacemaker = queries.observed_node(state, name)
        views = {"pacemaker": pacemaker, "resolver": queries.where_it_leads(state, known.resolved)}
        if known.record is not None:
            views["route53"] = queries.where_it_leads(state, known.record)
        agrees = bool(pacemaker) and len(set(views.values())) == 1
        found.append(NameStatus(name, pacemaker, agrees, views))
    return tuple(found)


def _kernel_view(state: NodeState, address: str, *, here: bool) -> str:
    """Name the nodes that have the address in their kernel, as each reports itself.

    That it was reached there once proves nothing later, so `reached` does not count. Nor does the
    last hello of a node that is offline or no member any more, once it has missed its next one,
    or one from before the node's fence.
    """
    holders = {state.own_name} if here else set()
    online = state.cluster.online if state.cluster is not None else None
    fences = state.cluster.fences if state.cluster is not None else ()
    for peer, received in state.hellos.items():
        if address not in received.hello.holds:
            continue
        name, gone = received.hello.name, peer in state.candidates.gone
        ends = (completed(fence) - state.clock_offset for fence in fences if fence.node == name)
        if any(received.at < end <= state.now for end in ends):  # a wrong clock gives later ones
            continue
        late = state.moment.passed(received.at, GREET_FORMED + RECENT)
        # The next instance may have its private address, and with it the name.
        if not late or online is None or (name in online and not gone):
            holders.add(name)
    return ", ".join(sorted(holders))
