"""Follows the path from each subnet to EC2's API, as far as EC2 describes it.

An interface endpoint shows in the addresses to which the API's name resolves, also if it is in
another VPC. Route tables and network interfaces tell the rest, so the role needs no permission for
NAT gateways and endpoints.
"""

import socket
from collections.abc import Collection, Mapping, Sequence
from ipaddress import IPv4Address, IPv4Network
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from botocore.utils import get_environ_proxies

from muster_common.model.api_path import ApiPath, unknown

if TYPE_CHECKING:
    from mypy_boto3_ec2 import EC2Client
    from mypy_boto3_ec2.type_defs import (
        FilterTypeDef,
        NetworkInterfaceTypeDef,
        RouteTableTypeDef,
    )

# The description that AWS gives to the interface of a NAT gateway, before the gateway's id.
_OF_NAT_GATEWAY = "Interface for NAT Gateway "
_TARGETS = (
    *("NatGatewayId", "NetworkInterfaceId", "GatewayId", "TransitGatewayId"),
    *("VpcPeeringConnectionId", "CoreNetworkArn", "LocalGatewayId", "CarrierGatewayId"),
)


def read(client: "EC2Client", vpc_id: str, subnet_ids: Collection[str]) -> dict[str, ApiPath]:
    """Return subnet -> its path. Raises botocore's errors."""
    url = client.meta.endpoint_url
    if "https" in get_environ_proxies(url):
        return dict.fromkeys(subnet_ids, unknown("they use a proxy"))
    host = urlsplit(url).hostname or ""
    if not (addresses := _resolve(host)):
        return dict.fromkeys(subnet_ids, unknown(f"{host} does not resolve"))
    in_vpc: FilterTypeDef = {"Name": "vpc-id", "Values": [vpc_id]}

    def interfaces(name: str, values: list[str]) -> list["NetworkInterfaceTypeDef"]:
        if not values:
            return []
        named: FilterTypeDef = {"Name": name, "Values": values}
        return client.describe_network_interfaces(Filters=[in_vpc, named])["NetworkInterfaces"]

    private = [str(each) for each in addresses if each.is_private]
    if endpoint := interfaces("addresses.private-ip-address", private):
        return dict.fromkeys(subnet_ids, through_endpoint(endpoint))
    pages = client.get_paginator("describe_route_tables").paginate(Filters=[in_vpc])
    tables = [table for page in pages for table in page["RouteTables"]]
    hops = {subnet: next_hop(tables, subnet, addresses[0]) for subnet in subnet_ids}
    targets = sorted(set(hops.values()))
    gateways = [_OF_NAT_GATEWAY + each for each in targets if each.startswith("nat-")]
    instances = [each for each in targets if each.startswith("eni-")]
    zones = {
        name: each["AvailabilityZone"]
        for each in (
            *interfaces("description", gateways),
            *interfaces("network-interface-id", instances),
        )
        for name in (
            each["NetworkInterfaceId"],
            each.get("Description", "").removeprefix(_OF_NAT_GATEWAY),
        )
    }
    return {subnet: through_route(hop, addresses[0], zones) for subnet, hop in hops.items()}


def _resolve(host: str) -> list[IPv4Address]:
    try:
        found = socket.getaddrinfo(host, None, socket.AF_INET, socket.SOCK_STREAM)
    except OSError:
        return []
    return sorted({IPv4Address(each[4][0]) for each in found})


def through_endpoint(interfaces: Sequence["NetworkInterfaceTypeDef"]) -> ApiPath:
    """Return the path through an endpoint; with interfaces in two zones it needs neither."""
    zones = {each["AvailabilityZone"] for each in interfaces}
    names = ", ".join(each["NetworkInterfaceId"] for each in interfaces)
    return ApiPath(f"the VPC endpoint at {names}", min(zones) if len(zones) == 1 else "")


def next_hop(tables: Sequence["RouteTableTypeDef"], subnet_id: str, address: IPv4Address) -> str:
    """Return the target of the subnet's most specific route to an address, "" for none."""
    links = [(link, table) for table in tables for link in table.get("Associations", [])]
    own = [table for link, table in links if link.get("SubnetId") == subnet_id]
    main = [table for link, table in links if link.get("Main")]
    matching = {
        block.prefixlen: next((str(route.get(key)) for key in _TARGETS if route.get(key)), "")
        for table in (own or main)[:1]
        for route in table.get("Routes", [])
        if "DestinationCidrBlock" in route
        if address in (block := IPv4Network(route["DestinationCidrBlock"]))
    }
    return matching[max(matching)] if matching else ""


def through_route(hop: str, address: IPv4Address, zones: Mapping[str, str]) -> ApiPath:
    """Return the path through a route's target; `zones` has those of gateways and interfaces."""
    if hop.startswith("igw-"):
        return ApiPath(hop)
    if hop in zones:
        return ApiPath(hop, zones[hop])
    if hop == "local":
        return unknown(f"the API is at {address}, for which EC2 shows no interface")
    if not hop:
        return unknown(f"EC2 shows no route to {address}")
    return unknown(f"muster cannot see beyond {hop}")
