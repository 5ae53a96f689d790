"""Recognizes the resources that muster creates for `[[address]]` in a group."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from ipaddress import IPv4Network
from itertools import groupby
from xml.etree.ElementTree import Element

from muster_common.errors import SettingsError
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.cib_reader import plain
from muster_spec.cib.pcs import scalar
from muster_spec.cib.resources import agent_of
from muster_spec.cib.tracked import Fragment, Read, Reading, nonempty, read_pairs
from muster_spec.spec import loader
from muster_spec.spec.sections.addresses import BALANCER, Address, Balancer, DnsName
from muster_spec.spec.sections.resources import Resource
from muster_spec.tables.addresses import balancers
from muster_spec.tables.addresses.base import (
    AWS_AGENTS,
    GUARD,
    NAME_AGENT,
    UNGUARDED_OPERATIONS,
    Planned,
)
from muster_spec.tables.addresses.dns_names import name_resource
from muster_spec.tables.cluster import identity
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.resources.operations import are_alike, by_action

# The ids of a floating IP address's resources: `resource_ids.address_resources`.
_OF_ADDRESS = re.compile(r"(privip|vip|elastic|overlay)-(\d+-\d+-\d+-\d+)")
_OWN_AGENT = "ocf:muster:awsaddress"


# Options whose values come from the nodes and EC2, not from the spec.
_FROM_FACTS = frozenset({"allocation_id", "auth_type", "cidr_netmask", "interface", "region"})


def addresses_in(
    source: Source, group: Element, planned: Callable[[Address, Facts], Iterable[Planned]]
) -> Iterator[Read]:
    """Yield the `[[address]]` entries of a group; `planned` gives a floating IP's resources."""
    members = group.findall("primitive")
    names = _dns_names(members)
    ports = _balancers(members[: len(members) - len(names)])
    for entry, elements in (*_addresses(members), *ports, *names):
        entry["group"] = group.get("id", "")
        try:
            [address] = loader.of_tables(
                {"cluster": identity(source.live), "address": [entry]}
            ).address
        except SettingsError:
            return  # the remaining members become [[resource]], which keeps their order
        if isinstance(address, DnsName):
            wanted = [name_resource(address, Facts())[0]]
        elif isinstance(address, Balancer):
            wanted = [balancers.balancer_resource(address)[0]]
        else:
            elastics = {address.private_ip: (str(address.elastic_ip), "")}
            facts = Facts(subnet=IPv4Network(address.private_ip), elastics=elastics)
            wanted = [each for each, _ in planned(address, facts)]
        if [(r.id, r.agent) for r in wanted] != [(e.get("id"), agent_of(e)) for e in elements]:
            return
        reading = Reading()
        reading.mark(group)
        for resource, element in zip(wanted, elements, strict=True):
            _imply(source, resource, element, reading)
        yield reading.of(elements[0], entry)


def _imply(source: Source, wanted: Resource, primitive: Element, reading: Reading) -> None:
    """Mark the values that muster sets on this resource; a manual change stays unread."""
    reading.mark(primitive, "class", "provider", "type")
    for tag, values in (("instance_attributes", wanted.options), ("meta_attributes", wanted.meta)):
        for name, read in read_pairs(primitive, tag).items():
            if name in _FROM_FACTS or scalar(values.get(name, "")) == scalar(read.value):
                reading.imply(read)
    if GUARD in wanted.options and GUARD not in _options(primitive):
        wanted = replace(wanted, operations={k: {**v} for k, v in UNGUARDED_OPERATIONS.items()})
    for action, reads in by_action(primitive).items():
        own = [{k: scalar(v) for k, v in each.items()} for a, each in wanted.actions if a == action]
        usual = own or source.live.recommended(wanted.agent).get(action, ())
        reading.imply(*(r for r in reads if any(are_alike(action, [r], [one]) for one in usual)))


def _addresses(members: list[Element]) -> Iterator[tuple[Fragment, list[Element]]]:
    """Yield the floating addresses with which a group begins, each with its resources."""

    def digits(member: Element) -> str:
        named = _OF_ADDRESS.fullmatch(member.get("id", ""))
        return named[2] if named else ""

    for address, run in groupby(members, key=digits):
        parts = {each.get("id", "").partition("-")[0]: each for each in run}
        if not address or (found := _address(parts)) is None:
            return
        yield {"private_ip": address.replace("-", "."), **found}, [*parts.values()]


def _dns_names(members: list[Element]) -> list[tuple[Fragment, list[Element]]]:
    """Return the DNS names with which a group ends."""
    found: list[tuple[Fragment, list[Element]]] = []
    for each in reversed(members):
        given = _options(each)
        name = given.get("fullname", "").removesuffix(".")
        own = agent_of(each) == f"ocf:heartbeat:{NAME_AGENT}" and each.get("id") == f"dns-{name}"
        if not own or given.get("ip", "local") != "local":
            break
        table: Fragment = {
            "kind": "dns",
            "name": name,
            "hosted_zone": given.get("hostedzoneid", ""),
        }
        table |= {"ttl": plain(given.get("ttl", "10"))}
        found.insert(0, (table, [each]))
    return found


def _balancers(members: list[Element]) -> list[tuple[Fragment, list[Element]]]:
    """Return the balancers' ports with which these members end."""
    found: list[tuple[Fragment, list[Element]]] = []
    for each in reversed(members):
        given = _options(each)
        port, target_port = (plain(given.get(name, "")) for name in ("port", "target_port"))
        is_own = agent_of(each) == balancers.AGENT and each.get("id") == f"balancer-{port}"
        if not is_own or not isinstance(port, int):
            break
        table: Fragment = {"kind": BALANCER, "port": port}
        if target_port != Balancer(BALANCER, port).redirected_port:
            table["target_port"] = target_port
        found.insert(0, (table | nonempty(target_group=given.get("target_group")), [each]))
    return found


def _address(parts: Mapping[str, Element]) -> Fragment | None:
    """Return an address's other keys, or None if muster would not create these resources."""
    agents = {name: agent_of(each) for name, each in parts.items()}
    own = {"agent": "muster"} if _OWN_AGENT in agents.values() else {}
    options = {k: v for each in parts.values() for k, v in _options(each).items()}
    elastic = nonempty(elastic_ip=options.get("elastic_ip"))
    heartbeat = {f"ocf:heartbeat:{name}" for name in (*AWS_AGENTS, "IPaddr2")}
    if not {*agents.values()} <= {*heartbeat, _OWN_AGENT}:
        return None
    match sorted(parts):
        case ["overlay"]:
            tables = options.get("route_tables") or options.get("routing_table", "")
            role = nonempty(route_table_role=options.get("routing_table_role"))
            return {"kind": "overlay", "route_tables": tables.split(","), **role, **own}
        case ["vip"] if own:
            return {**elastic, **own}
        case ["privip", "vip"] | ["elastic", "privip", "vip"] if not own:
            return elastic
    return None


def _options(primitive: Element) -> dict[str, str]:
    return cib_reader.pairs(primitive, "instance_attributes")
