"""Recognizes the resources that muster creates for `[[address]]` in a group."""

import re
from collections.abc import Iterator, Mapping
from xml.etree.ElementTree import Element

from muster_common.cib import reader
from muster_common.cib.resources import agent_of
from muster_common.tables.addresses.base import AWS_AGENTS, NAME_AGENT
from muster_common.tables.live import Toml, optional

# The ids of a floating IP address's resources: `resource_ids.address_resources`.
_OF_ADDRESS = re.compile(r"(privip|vip|elastic|overlay)-(\d+-\d+-\d+-\d+)")
_OWN_AGENT = "ocf:muster:awsaddress"


def addresses_in(group: Element) -> tuple[list[Toml], set[str]]:
    """Return the `[[address]]` entries of a group, and the ids of the resources they stand for."""
    name, members = group.get("id", ""), group.findall("primitive")
    addresses = list(_addresses(members, name))
    known = {each.get("id", "") for each in members if addresses and _belongs(each, addresses)}
    names = {each.get("id", ""): table for each, table in _dns_names(members, name)}
    return [*addresses, *names.values()], known | names.keys()


def _addresses(members: list[Element], group: str) -> Iterator[Toml]:
    """Yield the floating addresses whose resources a group begins with."""
    by_address: dict[str, dict[str, Element]] = {}
    for each in members:
        named = _OF_ADDRESS.fullmatch(each.get("id", ""))
        if named is None:
            break  # a floating address leads its group
        by_address.setdefault(named[2], {})[named[1]] = each
    for digits, parts in by_address.items():
        found = _address(parts)
        if found is not None:
            address = {"private_ip": digits.replace("-", "."), **found}
            yield {**address, **_in(group)}


def _dns_names(members: list[Element], group: str) -> list[tuple[Element, Toml]]:
    """Return the DNS names with which a group ends."""
    found: list[tuple[Element, Toml]] = []
    for each in reversed(members):
        given = _options(each)
        name = given.get("fullname", "").removesuffix(".")
        own = agent_of(each) == f"ocf:heartbeat:{NAME_AGENT}" and each.get("id") == f"dns-{name}"
        if not own or given.get("ip", "local") != "local":
            break
        table: Toml = {"kind": "dns", "name": name, "hosted_zone": given.get("hostedzoneid", "")}
        table |= {"ttl": int(given["ttl"])} if given.get("ttl", "10") != "10" else {}
        found.insert(0, (each, table | _in(group)))
    return found


def _in(group: str) -> Toml:
    return {"group": group} if group != "networking-group" else {}


def _address(parts: Mapping[str, Element]) -> Toml | None:
    """Return an address's other keys, or None if muster would not create these resources."""
    agents = {name: agent_of(each) for name, each in parts.items()}
    own = {"agent": "muster"} if _OWN_AGENT in agents.values() else {}
    options = {k: v for each in parts.values() for k, v in _options(each).items()}
    elastic = optional("elastic_ip", options.get("elastic_ip"))
    heartbeat = {f"ocf:heartbeat:{name}" for name in (*AWS_AGENTS, "IPaddr2")}
    if not {*agents.values()} <= {*heartbeat, _OWN_AGENT}:
        return None
    match sorted(parts):
        case ["overlay"]:
            tables = options.get("route_tables") or options.get("routing_table", "")
            role = optional("route_table_role", options.get("routing_table_role"))
            return {"kind": "overlay", "route_tables": tables.split(","), **role, **own}
        case ["vip"] if own:
            return {**elastic, **own}
        case ["privip", "vip"] | ["elastic", "privip", "vip"] if not own:
            return elastic
    return None


def _options(primitive: Element) -> dict[str, str]:
    return reader.pairs(primitive, "instance_attributes")


def _belongs(primitive: Element, addresses: list[Toml]) -> bool:
    named = _OF_ADDRESS.fullmatch(primitive.get("id", ""))
    known = {each["private_ip"] for each in addresses}
    return named is not None and named[2].replace("-", ".") in known
