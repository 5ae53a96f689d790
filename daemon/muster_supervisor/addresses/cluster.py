"""Reads the floating addresses from the CIB, and their state from crm_mon's XML."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from ipaddress import IPv4Address
from xml.etree.ElementTree import Element

from muster_common.pacemaker import cib_reader, crm_mon
from muster_common.pacemaker.attributes import BAN_PREFIX, MOVE_SWITCH
from muster_common.pacemaker.values import is_false


@dataclass(frozen=True)
class Address:
    """A floating address.

    Attributes:
        ip: the address.
        resource: the id of the primitive that adds it to the kernel.
        group: the id of its group; `resource` if it has none.
    """

    ip: str
    resource: str
    group: str


@dataclass(frozen=True)
class View:
    """The state of the cluster.

    Attributes:
        members: the names of those that are online.
        dc: the name of the DC, "" without one or without quorum.
        holders: the node of each primitive that is started on exactly one, and has not failed.
        unmanaged: the nodes that run a resource which Pacemaker may not touch.
        unmanaged_groups: the groups that contain such a resource.
        attributes: of each member in `members`.
        bans: for each group that has one of our bans, the banned nodes.
    """

    members: frozenset[str]
    dc: str
    holders: Mapping[str, str]
    unmanaged: frozenset[str]
    unmanaged_groups: frozenset[str]
    attributes: Mapping[str, Mapping[str, str]]
    bans: Mapping[str, tuple[str, ...]]

    def attribute(self, node: str, name: str) -> str:
        """Return a node's attribute, "" if it has none."""
        return self.attributes.get(node, {}).get(name, "")


def addresses(cib: Element) -> tuple[Address, ...]:
    """Return the addresses that are to be moved when they are unreachable."""
    defaults = cib_reader.defaults(cib)
    assigned = {
        cib_reader.pairs(each, "instance_attributes").get("secondary_private_ip")
        for each in cib.iterfind("configuration/resources//primitive[@type='awsvip']")
    }
    found = []
    for top, primitive in _uncloned(cib):
        agent = primitive.get("type")
        ip = cib_reader.pairs(primitive, "instance_attributes").get("ip", "")
        floats = agent in {"awsaddress", "aws-vpc-move-ip"} or (
            agent == "IPaddr2" and ip in assigned
        )
        meta = (
            defaults
            | cib_reader.pairs(top, "meta_attributes")
            | cib_reader.pairs(primitive, "meta_attributes")
        )
        if floats and _is_ipv4(ip) and not is_false(meta.get(MOVE_SWITCH, "")):
            found.append(Address(ip, primitive.get("id", ""), top.get("id", "")))
    return tuple(found)


def view(status: Element) -> View:
    """Return the state in crm_mon's XML."""
    members = frozenset(
        node.name
        for node in crm_mon.nodes(status)
        if node.type == "member" and node.online and not node.unclean
    )
    holders, unmanaged, groups = {}, set[str](), set[str]()
    for resource in crm_mon.resources(status):
        if len(resource.nodes) == 1 and resource.role == "Started" and not resource.failed:
            holders[resource.id] = resource.nodes[0]
        if not resource.managed and not resource.is_fence_device:
            unmanaged.update(resource.nodes)
            groups.add(resource.parents[0].id if resource.parents else resource.id)
    attributes = {
        name: values for name, values in crm_mon.node_attributes(status).items() if name in members
    }
    bans: dict[str, tuple[str, ...]] = {}
    for ban in crm_mon.bans(status):
        if ban.id.startswith(BAN_PREFIX):
            bans[ban.resource] = (*bans.get(ban.resource, ()), ban.node)
    dc = crm_mon.current_dc(status) if crm_mon.is_quorate(status) else ""
    return View(members, dc, holders, frozenset(unmanaged), frozenset(groups), attributes, bans)


def _uncloned(cib: Element) -> Iterator[tuple[Element, Element]]:
    for top in cib.iterfind("configuration/resources/*"):
        if top.tag in {"group", "primitive"}:
            yield from ((top, primitive) for primitive in top.iter("primitive"))


def _is_ipv4(text: str) -> bool:
    try:
        IPv4Address(text)
    except ValueError:
        return False
    return True
