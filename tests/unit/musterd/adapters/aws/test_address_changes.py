"""The checks of floating addresses, with the real adapter against the fake region."""

from dataclasses import replace
from ipaddress import IPv4Address
from types import SimpleNamespace

import pytest

import aws_contract
import samples
from fake_ec2 import Fault, testing
from muster_common.model.cluster import Candidates, ClusterState
from muster_spec.protocol.members import Member, Membership
from muster_spec.spec.schema import Monitoring
from muster_spec.spec.sections.addresses import Address, AddressKind, DnsName
from musterd.actions import aws_checks as actions
from musterd.actions.floating_ips import HOLDERS, _holders_due
from musterd.adapters.aws.ec2 import Ec2
from musterd.adapters.aws.route53 import Route53
from musterd.events.aws_checks import AwsChecked
from musterd.state import aws_checks
from musterd.state.node_state import FloatingIp
from musterd.status.subjects import aws_faults

TAG = [{"Key": "muster:cluster", "Value": "web"}]
SECONDARY = Address(IPv4Address("127.10.0.100"))
DENIED = {"code": "UnauthorizedOperation", "status": 403}


class Cluster:
    """Two members, of which the first makes all checks."""

    def __init__(self, region, aws):
        self.region, self.admin = region, testing.Aws(region)
        self.cloud = Ec2(aws, vpc_id=region.estate.vpc_id)
        clock = SimpleNamespace(sleep=lambda _seconds: self.cloud.types(()))
        self.tools = SimpleNamespace(
            cloud=lambda _node: self.cloud,
            addresses_here=lambda _spec: frozenset(),
            ports=SimpleNamespace(clock=clock),
        )

    async def found(self, address):
        for each in await self.region.run_instances(2, tags={"muster:cluster": "web"}, profile="p"):
            await self.region.settled(each.instance_id)
        self.nodes = own, _ = await self.cloud.instances("muster:cluster", "web")
        members = tuple(Member(one.instance_id, one.instance_id, one.address) for one in self.nodes)
        state = samples.wanting(samples.founder(), address=(address,))
        self.state = replace(
            state,
            node=replace(state.node, instance_id=own.instance_id, interface_id=own.interface_id),
            membership=Membership("ab" * 16, members, ""),
            candidates=Candidates(self.nodes),
            floating_ips={str(address.private_ip): FloatingIp.of(address)},
            formed=True,
        )

    async def errors(self):
        """Run all checks once; return the text of the findings."""
        self.state = (await HOLDERS.run(self.tools, self.state, "", print)).reduce(self.state, 0)
        for key in aws_checks.all_checks(self.state):
            result = await actions.CHECK_AWS.run(self.tools, self.state, key, print)
            assert result.faults is not None, key
            self.state = result.reduce(self.state, 0)
        return " ".join(f"{one.code}: {one.sentence}" for one in aws_faults.findings(self.state))

    async def tag(self, *resources, action="create_tags"):
        await self.admin.ec2(action, Resources=list(resources), Tags=TAG)


@pytest.fixture
def cluster(region, aws):
    return Cluster(region, aws)


async def test_interface_needs_the_tag_once_any_has_had_it(cluster):
    await cluster.found(SECONDARY)
    interfaces = [one.interface_id for one in cluster.nodes]
    await cluster.tag(*interfaces, action="delete_tags")
    assert await cluster.errors() == ""
    await cluster.tag(*interfaces)
    assert await cluster.errors() == ""
    await cluster.tag(*interfaces, action="delete_tags")
    text = await cluster.errors()
    assert all(word in text for word in ("address-cannot-move", "muster:cluster", *interfaces))


async def test_overlay_needs_the_right_to_its_table_and_no_source_check(cluster):
    [table, *_] = (await cluster.admin.ec2("describe_route_tables"))["RouteTables"]
    name = table["RouteTableId"]
    await cluster.found(
        Address(IPv4Address("192.168.0.1"), kind=AddressKind.OVERLAY, route_tables=(name,))
    )
    for node in cluster.nodes:
        assert node.instance_id in await cluster.errors()
        off = {"InstanceId": node.instance_id, "SourceDestCheck": {"Value": False}}
        await cluster.admin.ec2("modify_instance_attribute", **off)
    await cluster.tag(name, action="delete_tags")
    assert await cluster.errors() == ""  # this policy needs no tag
    cluster.region.faults.add(Fault("ReplaceRoute", **DENIED))
    assert f"muster:cluster=web is missing on {name}" in await cluster.errors()
    await cluster.tag(name)
    assert "ec2:ReplaceRoute" in await cluster.errors()


async def test_route_is_probed_with_its_own_destination(cluster):
    table = cluster.region.estate.route_table.route_table_id
    await cluster.found(
        Address(IPv4Address("192.168.0.1"), kind=AddressKind.OVERLAY, route_tables=(table,))
    )
    route = {"RouteTableId": table, "DestinationCidrBlock": "192.168.0.1/32"}
    await cluster.admin.ec2("create_route", **route, InstanceId=cluster.nodes[1].instance_id)
    calls = []
    with aws_contract.heard(calls.append):
        await cluster.errors()
    [probe] = [call.params for call in calls if call.name == "ec2:ReplaceRoute"]
    assert probe == {**route, "NetworkInterfaceId": cluster.nodes[0].interface_id, "DryRun": True}


async def test_elastic_ip_needs_the_right_to_associate_it(cluster):
    elastic = await cluster.admin.ec2("allocate_address", Domain="vpc")
    await cluster.found(replace(SECONDARY, elastic_ip=IPv4Address(elastic["PublicIp"])))
    assert await cluster.errors() == ""
    cluster.region.faults.add(Fault("AssociateAddress", **DENIED))
    assert elastic["AllocationId"] in await cluster.errors()


async def test_agents_need_the_metadata_service_and_to_describe_instances(cluster):
    await cluster.found(SECONDARY)
    other = cluster.nodes[1].instance_id
    off = {"InstanceId": other, "HttpEndpoint": "disabled"}
    await cluster.admin.ec2("modify_instance_metadata_options", **off)
    assert f"metadata service of {other}" in await cluster.errors()
    cluster.region.faults.add(Fault("DescribeInstances", **DENIED))
    assert "ec2:DescribeInstances" in await cluster.errors()


async def test_only_another_profile_renews_the_credentials(cluster, aws):
    clients = []
    for profile in ("first", "first", "", "second"):
        cluster.cloud.follow_profile(profile)
        clients.append(aws.ec2())
    assert [client is clients[0] for client in clients] == [True, True, True, False]


async def test_lost_right_to_assign_is_found_without_assigning_anything(cluster):
    await cluster.found(SECONDARY)
    before = (await cluster.admin.ec2("describe_network_interfaces"))["NetworkInterfaces"]
    assert await cluster.errors() == ""
    assert (await cluster.admin.ec2("describe_network_interfaces"))["NetworkInterfaces"] == before
    assert aws_checks.own_share(cluster.state.at(10_000.0))["assignment"] == 600.0
    cluster.region.faults.add(Fault("AssignPrivateIpAddresses", **DENIED))
    assert "ec2:AssignPrivateIpAddresses" in await cluster.errors()


@pytest.mark.parametrize("address", ["127.10.0.11", ""])
async def test_lost_right_to_change_a_record_is_found_without_changing_it(cluster, aws, address):
    zones, options = Route53(aws), {"Name": "example.com", "CallerReference": "once"}
    made = await cluster.admin.call("route53", "create_hosted_zone", **options)
    name = DnsName("dns", "db.example.com", made["HostedZone"]["Id"].rpartition("/")[2])
    if address:
        await zones.create_record(name, address)
    await cluster.found(SECONDARY)
    cluster.state = samples.wanting(cluster.state, address=(SECONDARY, name))
    cluster.tools.zones = lambda _node: zones
    assert (await cluster.errors(), await zones.record_of(name)) == ("", address)
    cluster.region.faults.add(Fault("Change*", "route53", code="AccessDenied", status=403))
    assert "route53:ChangeResourceRecordSets" in await cluster.errors()


@pytest.mark.parametrize(("age", "pause"), [(0.0, 1.0), (11.0, 10.0)])
def test_unconfirmed_address_is_read_often_only_just_after_its_start(age, pause):
    state = samples.wanting(samples.founder(), address=(SECONDARY,))
    known = replace(FloatingIp.of(SECONDARY), runs_since=state.now - age)
    state = replace(state, formed=True, membership=Membership("ab" * 16, (), ""))
    cluster = ClusterState(quorate=True, dc="", online=(), offline=(), resources=(), failures=())
    state = replace(state, cluster=cluster, floating_ips={str(SECONDARY.private_ip): known})
    assert list(_holders_due(state)) == [("", pause)]


async def found_with_route(cluster, **monitoring):
    table = cluster.region.estate.route_table.route_table_id
    await cluster.found(
        Address(IPv4Address("192.168.0.1"), kind=AddressKind.OVERLAY, route_tables=(table,))
    )
    chosen = samples.wanting(cluster.state, monitoring=Monitoring(**monitoring))
    cluster.state = replace(cluster.state, settings=chosen.settings)
    await cluster.tag(table)
    await cluster.errors()
    return table


def route_check(state):
    """Return its key and its interval."""
    [found] = (x for x in aws_checks.own_share(state).items() if x[0].startswith("route "))
    return found


@pytest.mark.parametrize(
    ("monitoring", "seconds"),
    [
        ({}, 86_400),
        ({"route_check_interval_s": 110}, 110),
        ({"route_check_interval_s": 7200}, 7200),
    ],
)
async def test_route_check_lets_a_security_alarm_clear(cluster, monitoring, seconds):
    await found_with_route(cluster, **monitoring)
    assert route_check(cluster.state)[1] == seconds


async def test_route_is_checked_sooner_after_a_change_or_without_a_verdict(cluster):
    table = await found_with_route(cluster)
    for action in ("delete_tags", "create_tags", "delete_tags"):
        await cluster.tag(table, action=action)
        read = await HOLDERS.run(cluster.tools, cluster.state, "", print)
        assert route_check(read.reduce(cluster.state, 0))[1] < 120
        await cluster.errors()
    key, _ = route_check(cluster.state)
    assert route_check(AwsChecked(key, None).reduce(cluster.state, 0))[1] == 3600
    changed = Candidates(tuple(replace(one, profile="other") for one in cluster.nodes))
    assert route_check(replace(cluster.state, candidates=changed))[1] < 120
