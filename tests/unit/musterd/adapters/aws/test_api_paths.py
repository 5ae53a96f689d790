"""The path from each subnet to EC2's API, and the zone that it depends on."""

from ipaddress import IPv4Address

import pytest

from fake_ec2 import testing
from muster_common.model.api_path import ApiPath
from musterd.adapters.aws import api_paths
from musterd.adapters.aws.ec2 import Ec2

PUBLIC = IPv4Address("52.95.0.1")


async def test_paths_follow_nat_gateway_endpoint_and_proxy(region, aws, monkeypatch):
    estate, administrator = region.estate, testing.Aws(region)
    first, second, _ = subnets = tuple(estate.subnets)

    async def paths(*addresses):
        monkeypatch.setattr(api_paths, "_resolve", lambda _: list(addresses))
        return set((await Ec2(aws, vpc_id=estate.vpc_id).api_paths(subnets)).values())

    made = await administrator.ec2("create_nat_gateway", SubnetId=second)
    gateway, table = made["NatGateway"]["NatGatewayId"], estate.route_table.route_table_id
    await administrator.ec2(
        "create_route", RouteTableId=table, DestinationCidrBlock="0.0.0.0/0", NatGatewayId=gateway
    )
    assert await paths(PUBLIC) == {ApiPath(gateway, "eu-west-1b")}

    endpoint = [estate.create_interface(each, ()).primary for each in (first, second)]
    assert [each.zone for each in await paths(endpoint[0])] == ["eu-west-1a"]
    assert [(each.zone, each.is_known) for each in await paths(*endpoint)] == [("", True)]
    assert [each.is_known for each in await paths(endpoint[0] + 100)] == [False]
    assert [each.is_known for each in await paths()] == [False]
    monkeypatch.setattr(api_paths, "get_environ_proxies", lambda _: {"https": "http://proxy"})
    assert [each.is_known for each in await paths(PUBLIC)] == [False]


def table(link, *routes):
    return {
        "Associations": [link],
        "Routes": [{"DestinationCidrBlock": block, key: to} for block, key, to in routes],
    }


TABLES = [
    table({"Main": True}, ("0.0.0.0/0", "GatewayId", "igw-1")),
    table({"SubnetId": "nat"}, ("0.0.0.0/0", "NatGatewayId", "nat-1")),
    table({"SubnetId": "regional"}, ("0.0.0.0/0", "NatGatewayId", "nat-2")),
    table({"SubnetId": "instance"}, ("0.0.0.0/0", "NetworkInterfaceId", "eni-1")),
    table(
        {"SubnetId": "transit"},
        ("52.0.0.0/8", "TransitGatewayId", "tgw-1"),
        ("0.0.0.0/0", "GatewayId", "igw-1"),
    ),
    table({"SubnetId": "closed"}, ("10.0.0.0/16", "GatewayId", "local")),
]


@pytest.mark.parametrize(
    ("subnet", "zone", "is_known"),
    [
        ("by the main table", "", True),
        ("nat", "a", True),
        ("instance", "b", True),
        ("regional", "", False),
        ("transit", "", False),
        ("closed", "", False),
    ],
)
def test_route_of_the_subnet_decides(subnet, zone, is_known):
    hop = api_paths.next_hop(TABLES, subnet, PUBLIC)
    path = api_paths.through_route(hop, PUBLIC, {"nat-1": "a", "eni-1": "b"})
    assert (path.zone, path.is_known) == (zone, is_known)
