"""Finds obstacles to a floating address, in the spec and in the state of EC2."""

from collections.abc import Collection, Iterator, Mapping
from ipaddress import IPv4Network

from muster_common.messages.message import Problem
from muster_common.messages.tables import addresses as messages
from muster_common.model.cloud import Instance
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import Address, AddressAgent, AddressKind
from muster_spec.tables.checks import at

# The first four addresses of a subnet and its last one belong to AWS (VPC user guide, subnet CIDR
# blocks).
_RESERVED_LOW = 4
NO_ROUTE = "no route"


def tags(spec: Spec, address: Address) -> dict[str, str]:
    """Return the tags by which muster finds an Elastic IP that it allocated."""
    return {spec.discovery.tag: spec.cluster.name, "muster:address": str(address.private_ip)}


def routed_to(targets: Mapping[str, str]) -> str:
    """Return the common target of the route tables, or each table's where they differ.

    Args:
        targets: route table -> the instance or gateway that its route leads to, "" for no route.
    """
    if len(set(targets.values())) == 1 and all(targets.values()):
        return next(iter(targets.values()))
    return ", ".join(f"{table}: {target or NO_ROUTE}" for table, target in targets.items())


def hindrances(
    spec: Spec,
    founders: Collection[Instance],
    holders: Mapping[str, str],
    elastics: Mapping[str, str],
) -> tuple[Problem, ...]:
    """Return the obstacles to the addresses, given the current state of EC2.

    Args:
        spec: the wanted cluster.
        founders: as EC2 describes them.
        holders: floating address -> the instance that has it, "" for none; as far as known.
        elastics: Elastic IP -> the instance or interface it is associated with, "" for none; as
            far as known.
    """
    found: list[Problem] = []
    for address in spec.floating_ips:
        if address.kind is AddressKind.OVERLAY:
            found.extend(_hindered_overlay(address, founders, holders))
        else:
            found.extend(_hindered_secondary(address, founders, holders, elastics))
    return tuple(found)


def _hindered_secondary(
    address: Address,
    founders: Collection[Instance],
    holders: Mapping[str, str],
    elastics: Mapping[str, str],
) -> Iterator[Problem]:
    private, ids = str(address.private_ip), {one.instance_id for one in founders}
    if len({one.subnet_id for one in founders}) > 1:
        places = ", ".join(f"{one.instance_id} in {one.subnet_id}" for one in founders)
        yield messages.ADDRESS_IN_SEVERAL_SUBNETS(address=private, places=places)
    owner = next((one.instance_id for one in founders if one.address == private), "")
    holder = owner or holders.get(private, "")
    if owner or (holder and holder not in ids):
        yield messages.ADDRESS_IN_USE(address=private, holder=holder)
    public = str(address.elastic_ip or "")
    if elastics.get(public, "") not in {"", *ids}:
        yield messages.ELASTIC_IP_IN_USE(elastic_ip=public, holder=elastics[public])


def _hindered_overlay(
    address: Address, founders: Collection[Instance], holders: Mapping[str, str]
) -> Iterator[Problem]:
    private = str(address.private_ip)
    for one in founders:
        if one.source_dest_check:
            yield messages.SOURCE_DEST_CHECK_ON(
                address=private, instance=one.instance_id, interface=one.interface_id
            )
    if NO_ROUTE in holders.get(private, ""):
        interface = next((one.interface_id for one in founders), "ENI")
        yield messages.ROUTE_MISSING(address=private, targets=holders[private], interface=interface)


def unlike(spec: Spec, interfaces: Mapping[str, str]) -> tuple[Problem, ...]:
    """Return a problem if the nodes' interface names differ: the overlay agent takes only one.

    Args:
        spec: the wanted cluster.
        interfaces: node -> its kernel's name of the interface; "" where it is not known.
    """
    overlay = [
        each.private_ip
        for each in spec.floating_ips
        # muster's own agent finds the interface on each node.
        if each.kind is AddressKind.OVERLAY and each.agent is AddressAgent.DISTRIBUTION
    ]
    known = {node: interface for node, interface in interfaces.items() if interface}
    if not overlay or len(set(known.values())) < 2:
        return ()
    names = ", ".join(f"{node} has {interface}" for node, interface in sorted(known.items()))
    return (messages.INTERFACES_DIFFER(address=overlay[0], names=names),)


def validate_secondary(address: Address, subnet: IPv4Network | None) -> Iterator[Problem]:
    """Yield the problems of a secondary address that do not depend on the state of EC2."""
    private = address.private_ip
    if address.route_tables or address.route_table_role:
        key = "route_tables" if address.route_tables else "route_table_role"
        yield from at(key, messages.ROUTE_TABLES_UNUSED(address=private))
    if subnet is None:
        return
    first, last = subnet[_RESERVED_LOW], subnet[-2]
    if private not in subnet:
        yield from at("private_ip", messages.ADDRESS_OUTSIDE_SUBNET(address=private, subnet=subnet))
    elif not first <= private <= last:
        problem = messages.ADDRESS_RESERVED(address=private, subnet=subnet, first=first, last=last)
        yield from at("private_ip", problem)


def validate_overlay(address: Address, blocks: Collection[IPv4Network]) -> Iterator[Problem]:
    """Yield the problems of an overlay address that do not depend on the state of EC2."""
    private = address.private_ip
    block = next((block for block in blocks if private in block), None)
    if block is not None:
        yield from at("private_ip", messages.OVERLAY_INSIDE_VPC(address=private, block=block))
    if not address.route_tables:
        yield from at("route_tables", messages.OVERLAY_WITHOUT_ROUTE_TABLES(address=private))
    if address.route_table_role and address.agent is AddressAgent.MUSTER:
        yield from at("route_table_role", messages.ROUTE_TABLE_ROLE_UNUSABLE(address=private))
    if address.elastic_ip is not None:
        yield from at("elastic_ip", messages.OVERLAY_WITH_ELASTIC_IP(address=private))
