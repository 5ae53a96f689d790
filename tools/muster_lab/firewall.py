"""The VPC's rules as nftables text.

Pure: state in, rule sets out. The text replaces whole tables, so that nft applies it atomically.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from ipaddress import IPv4Address

API_ADDRESS = IPv4Address("10.0.0.2")
IMDS_ADDRESS = IPv4Address("169.254.169.254")

# The router's port: it carries whatever the VPC routes.
ROUTER_PORT = "aws"

Addresses = Mapping[str, frozenset[IPv4Address]]  # by port


class Cut(StrEnum):
    """The traffic that a partition blocks for a machine."""

    PEERS = "peers"
    API = "api"
    IMDS = "imds"
    ALL = "all"
    ZONE = "zone"  # all but each other and IMDS, which the instance's own host serves


class Direction(StrEnum):
    """The direction that a partition blocks, as seen from the machine."""

    BOTH = "both"
    IN = "in"
    OUT = "out"


@dataclass(frozen=True)
class Partition:
    """One partition: it blocks `cut` on these ports, in `direction`."""

    ports: frozenset[str]
    cut: Cut
    direction: Direction = Direction.BOTH


@dataclass(frozen=True)
class VpcState:
    """The input for the bridge's rules.

    Attributes:
        addresses: for each port except the router's, the addresses that EC2 assigns to it.
        partitions: the active partitions.
    """

    addresses: Addresses = field(default_factory=dict)
    partitions: tuple[Partition, ...] = ()


def vpc_rules(state: VpcState) -> str:
    """Return the bridge table: a port passes only its EC2 addresses, and no multicast but DHCP."""
    owned = sorted(
        f'"{port}" . {address}'
        for port, addresses in state.addresses.items()
        for address in addresses
    )
    elements = f"elements = {{ {', '.join(owned)} }}" if owned else ""
    cuts = "\n".join(f"    {rule}" for rule in _cut_rules(state))
    return f"""\
table bridge vpc
delete table bridge vpc
table bridge vpc {{
  set owned {{
    typeof meta iifname . ip saddr
    {elements}
  }}
  chain forward {{
    type filter hook forward priority 0; policy drop;
{cuts}
    ether type arp iifname "{ROUTER_PORT}" accept
    ether type arp meta iifname . arp saddr ip @owned accept
    oifname "{ROUTER_PORT}" ip daddr 255.255.255.255 udp dport 67 accept
    iifname "{ROUTER_PORT}" ip daddr 255.255.255.255 udp dport 68 accept
    ether daddr & 01:00:00:00:00:00 != 00:00:00:00:00:00 drop
    ether type ip iifname "{ROUTER_PORT}" jump delivery
    ether type ip meta iifname . ip saddr @owned jump delivery
  }}
  chain delivery {{
    oifname "{ROUTER_PORT}" accept
    meta oifname . ip daddr @owned accept
  }}
}}
"""


def _cut_rules(state: VpcState) -> Iterable[str]:
    for partition in state.partitions:
        ports = partition.ports & set(state.addresses)
        if not ports:
            continue
        others = {port: owned for port, owned in state.addresses.items() if port not in ports}
        if partition.direction is not Direction.IN:
            yield from _out_rules(partition.cut, ports, others)
        if partition.direction is not Direction.OUT:
            yield from _in_rules(partition.cut, ports, others)


def _out_rules(cut: Cut, ports: Iterable[str], others: Addresses) -> Iterable[str]:
    source = f"iifname {_names(ports)}"
    match cut:
        case Cut.ALL:
            yield f"{source} drop"
        case Cut.PEERS if others:
            yield f"{source} oifname {_names(others)} drop"
            yield f"{source} ip daddr {_owned_by(others)} drop"  # another subnet is routed
        case Cut.API:
            yield f"{source} ip daddr {API_ADDRESS} tcp dport 443 drop"
        case Cut.IMDS:
            yield f"{source} ip daddr {IMDS_ADDRESS} drop"
        case Cut.ZONE:
            yield f"{source} oifname != {_names(ports)} ip daddr != {IMDS_ADDRESS} drop"


def _in_rules(cut: Cut, ports: Iterable[str], others: Addresses) -> Iterable[str]:
    target = f"oifname {_names(ports)}"
    match cut:
        case Cut.ALL:
            yield f"{target} drop"
        case Cut.PEERS if others:
            yield f"iifname {_names(others)} {target} drop"
            yield f"{target} ip saddr {_owned_by(others)} drop"
        case Cut.API:
            yield f"{target} ip saddr {API_ADDRESS} tcp sport 443 drop"
        case Cut.IMDS:
            yield f"{target} ip saddr {IMDS_ADDRESS} drop"
        case Cut.ZONE:
            yield f"iifname != {_names(ports)} {target} ip saddr != {IMDS_ADDRESS} drop"


def _names(ports: Iterable[str]) -> str:
    return "{ " + ", ".join(f'"{port}"' for port in sorted(ports)) + " }"


def _owned_by(ports: Addresses) -> str:
    owned = sorted({address for addresses in ports.values() for address in addresses})
    return "{ " + ", ".join(map(str, owned)) + " }"


def edge_rules(associations: Mapping[IPv4Address, IPv4Address]) -> str:
    """Return the router's table: NAT for Elastic IPs both ways; nothing else leaves the VPC.

    Args:
        associations: public address to private address.
    """
    inward = ", ".join(f"{public} : {private}" for public, private in sorted(associations.items()))
    outward = ", ".join(
        f"{private} : {public}"
        for private, public in sorted((private, public) for public, private in associations.items())
    )
    inward_rule = f"dnat to ip daddr map {{ {inward} }}" if inward else ""
    outward_rule = f'oifname "internet" snat to ip saddr map {{ {outward} }}' if outward else ""
    private = ", ".join(str(each) for each in sorted(set(associations.values())))
    leave = f'iifname "vpc" oifname "internet" ip saddr {{ {private} }} accept' if private else ""
    enter = 'iifname "internet" oifname "vpc" ct status dnat accept' if private else ""
    return f"""\
table ip edge
delete table ip edge
table ip edge {{
  chain prerouting {{
    type nat hook prerouting priority dstnat; policy accept;
    {inward_rule}
  }}
  chain postrouting {{
    type nat hook postrouting priority srcnat; policy accept;
    {outward_rule}
  }}
  chain forward {{
    type filter hook forward priority filter; policy drop;
    iifname "vpc" oifname "vpc" accept
    ct state established,related accept
    {enter}
    {leave}
  }}
}}
"""
