"""Other resources of an account: subnets, routes, attributes, tags and volumes."""

from collections.abc import Awaitable, Callable
from ipaddress import IPv4Network
from typing import Any

import pytest
from botocore.exceptions import ClientError

from fake_ec2 import Region
from fake_ec2.testing import Aws, RecordingMachines

Running = Callable[..., Awaitable[list[str]]]

OVERLAY = "192.168.10.10/32"


def refusal(error: pytest.ExceptionInfo[ClientError]) -> str:
    return str(error.value.response["Error"]["Code"])


async def test_the_vpc_has_a_subnet_in_each_of_three_zones(aws: Aws, running: Running) -> None:
    subnets = (await aws.ec2("describe_subnets"))["Subnets"]
    assert [one["AvailabilityZone"] for one in subnets] == [f"eu-west-1{zone}" for zone in "abc"]
    (vpc,) = (await aws.ec2("describe_vpcs"))["Vpcs"]
    assert {one["VpcId"] for one in subnets} == {vpc["VpcId"]}
    await running(subnet_id=subnets[1]["SubnetId"])
    (reservation,) = (await aws.ec2("describe_instances"))["Reservations"]
    instance = reservation["Instances"][0]
    assert instance["PrivateIpAddress"] == "127.10.1.11"
    assert instance["Placement"]["AvailabilityZone"] == "eu-west-1b"
    (group,) = (await aws.ec2("describe_security_groups"))["SecurityGroups"]
    assert instance["SecurityGroups"] == [{"GroupName": "default", "GroupId": group["GroupId"]}]


async def test_an_overlay_route_is_replaced_only_where_it_exists(
    aws: Aws, region: Region, running: Running
) -> None:
    first, second = await running(2)
    table = (await aws.ec2("describe_route_tables"))["RouteTables"][0]["RouteTableId"]
    route = {"RouteTableId": table, "DestinationCidrBlock": OVERLAY}
    for is_dry in (False, True):
        with pytest.raises(ClientError) as refused:
            await aws.ec2("replace_route", **route, InstanceId=first, DryRun=is_dry)
        assert refusal(refused) == "InvalidParameterValue"
    await aws.ec2("create_route", **route, InstanceId=first)
    with pytest.raises(ClientError) as refused:
        await aws.ec2("create_route", **route, InstanceId=second)
    assert refusal(refused) == "RouteAlreadyExists"
    await aws.ec2("replace_route", **route, InstanceId=second)

    async def shown() -> tuple[str, str]:
        answer = await aws.ec2(
            "describe_route_tables",
            Filters=[{"Name": "route.destination-cidr-block", "Values": [OVERLAY]}],
        )
        (found,) = [
            one
            for one in answer["RouteTables"][0]["Routes"]
            if one["DestinationCidrBlock"] == OVERLAY
        ]
        return found["InstanceId"], found["State"]

    assert await shown() == (second, "active")
    await region.stop_instance(second)
    await region.settled(second)
    assert await shown() == (second, "blackhole")


async def test_the_source_check_is_one_flag_of_instance_and_interface(
    aws: Aws, running: Running
) -> None:
    (instance_id,) = await running()
    await aws.ec2(
        "modify_instance_attribute", InstanceId=instance_id, SourceDestCheck={"Value": False}
    )
    (reservation,) = (await aws.ec2("describe_instances"))["Reservations"]
    assert reservation["Instances"][0]["SourceDestCheck"] is False
    (interface,) = (await aws.ec2("describe_network_interfaces"))["NetworkInterfaces"]
    assert interface["SourceDestCheck"] is False


async def test_tags_are_put_read_and_taken(aws: Aws, running: Running) -> None:
    (instance_id,) = await running(tags={"muster:cluster": "web"})
    await aws.ec2(
        "create_tags",
        Resources=[instance_id],
        Tags=[{"Key": "role", "Value": "db"}, {"Key": "muster:cluster", "Value": "data"}],
    )

    async def shown() -> list[Any]:
        (reservation,) = (await aws.ec2("describe_instances"))["Reservations"]
        return list(reservation["Instances"][0]["Tags"])

    tags = await shown()
    assert {tag["Key"]: tag["Value"] for tag in tags} == {"muster:cluster": "data", "role": "db"}
    await aws.ec2(
        "delete_tags",
        Resources=[instance_id],
        Tags=[{"Key": "role", "Value": "other"}, {"Key": "muster:cluster"}],
    )
    tags = await shown()
    assert [(tag["Key"], tag["Value"]) for tag in tags] == [("role", "db")]


async def test_a_tag_that_metadata_cannot_show_is_refused(aws: Aws, running: Running) -> None:
    (instance_id,) = await running()
    with pytest.raises(ClientError) as refused:
        await aws.ec2("create_tags", Resources=[instance_id], Tags=[{"Key": "a b", "Value": "c"}])
    assert refusal(refused) == "InvalidParameterValue"
    with pytest.raises(ClientError) as refused:
        await aws.ec2(
            "create_tags", Resources=["i-0123456789abcdef0"], Tags=[{"Key": "a", "Value": "c"}]
        )
    assert refusal(refused) == "InvalidInstanceID.NotFound"


async def test_metadata_options_change_while_an_instance_runs(
    aws: Aws, region: Region, running: Running
) -> None:
    (instance_id,) = await running()
    await aws.ec2(
        "modify_instance_metadata_options", InstanceId=instance_id, HttpEndpoint="disabled"
    )
    options = region.estate.instance(instance_id).metadata
    assert (options.enabled, options.tokens_required, options.tags) == (False, True, True)


async def test_a_multi_attach_volume_attaches_to_several_and_others_to_one(
    aws: Aws, region: Region, running: Running
) -> None:
    first, second = await running(2)
    zone = {"AvailabilityZone": "eu-west-1a", "Size": 10}
    shared = await aws.ec2(
        "create_volume", **zone, VolumeType="io2", Iops=100, MultiAttachEnabled=True
    )
    single = await aws.ec2("create_volume", **zone, VolumeType="gp3")
    for volume, device in ((shared, "/dev/sdf"), (single, "/dev/sdg")):
        await aws.ec2("attach_volume", VolumeId=volume["VolumeId"], InstanceId=first, Device=device)
    await aws.ec2(
        "attach_volume", VolumeId=shared["VolumeId"], InstanceId=second, Device="/dev/sdf"
    )
    for volume, instance in ((single, second), (shared, second)):
        with pytest.raises(ClientError) as refused:
            await aws.ec2(
                "attach_volume", VolumeId=volume["VolumeId"], InstanceId=instance, Device="/dev/sdg"
            )
        assert refusal(refused) == "VolumeInUse"
    (shown,) = (await aws.ec2("describe_volumes", VolumeIds=[shared["VolumeId"]]))["Volumes"]
    assert shown["MultiAttachEnabled"] is True
    assert [one["InstanceId"] for one in shown["Attachments"]] == [first, second]
    await region.terminate_instance(second)
    await region.settled(second)
    (shown,) = (await aws.ec2("describe_volumes", VolumeIds=[shared["VolumeId"]]))["Volumes"]
    assert [one["InstanceId"] for one in shown["Attachments"]] == [first]


async def test_one_volume_is_made_for_a_token_and_shown_where_it_is_attached(
    aws: Aws, region: Region, machines: RecordingMachines, running: Running
) -> None:
    first, _ = await running(2)
    wanted = {"AvailabilityZone": "eu-west-1a", "Size": 4, "VolumeType": "io2", "Iops": 100}
    one, again = [
        await aws.ec2("create_volume", **wanted, MultiAttachEnabled=True, ClientToken="same")
        for _ in range(2)
    ]
    volume = one["VolumeId"]
    assert again["VolumeId"] == volume
    assert len(region.estate.volumes) == 1
    await aws.ec2("attach_volume", VolumeId=volume, InstanceId=first, Device="/dev/sdf")
    assert machines.volumes == {first: {volume: 4}}
    await aws.ec2("detach_volume", VolumeId=volume, InstanceId=first)
    assert machines.volumes == {first: {}}


async def test_a_token_outlives_its_volume(aws: Aws) -> None:
    wanted = {"AvailabilityZone": "eu-west-1a", "Size": 4, "ClientToken": "same"}
    made = await aws.ec2("create_volume", **wanted)
    with pytest.raises(ClientError) as refused:
        await aws.ec2("create_volume", **{**wanted, "Size": 5})
    assert refusal(refused) == "IdempotentParameterMismatch"
    await aws.ec2("delete_volume", VolumeId=made["VolumeId"])
    with pytest.raises(ClientError, match="already deleted") as refused:
        await aws.ec2("create_volume", **wanted)
    assert refusal(refused) == "IdempotentParameterMismatch"


async def test_multi_attach_can_be_enabled_on_a_detached_io2_volume(
    aws: Aws, region: Region, running: Running
) -> None:
    (instance_id,) = await running()
    region.estate.volume_seconds = 0.0
    wanted = {"AvailabilityZone": "eu-west-1a", "Size": 4}
    other = await aws.ec2("create_volume", **wanted)
    made = await aws.ec2("create_volume", **wanted, VolumeType="io2", Iops=100)
    held = {"VolumeId": made["VolumeId"], "InstanceId": instance_id}
    await aws.ec2("attach_volume", **held, Device="/dev/sdf")
    for volume, code in (
        (other, "InvalidParameterCombination"),
        (made, "IncorrectState"),
    ):
        with pytest.raises(ClientError) as refused:
            await aws.ec2("modify_volume", VolumeId=volume["VolumeId"], MultiAttachEnabled=True)
        assert refusal(refused) == code
    await aws.ec2("detach_volume", **held)
    await aws.ec2("modify_volume", VolumeId=made["VolumeId"], MultiAttachEnabled=True)
    [shown] = (await aws.ec2("describe_volumes", VolumeIds=[made["VolumeId"]]))["Volumes"]
    assert shown["MultiAttachEnabled"] is True


async def test_a_stopped_instance_may_leave_its_dedicated_host(
    aws: Aws, region: Region, running: Running
) -> None:
    (instance_id,) = await running()
    region.estate.instance(instance_id).affinity = "host"
    free = {"InstanceId": instance_id, "Affinity": "default"}
    with pytest.raises(ClientError) as refused:
        await aws.ec2("modify_instance_placement", **free)
    assert refusal(refused) == "IncorrectInstanceState"
    await region.stop_instance(instance_id)
    await region.settled(instance_id)
    await aws.ec2("modify_instance_placement", **free)
    told = await aws.ec2("describe_instances", InstanceIds=[instance_id])
    assert told["Reservations"][0]["Instances"][0]["Placement"]["Affinity"] == "default"


async def test_a_new_volume_is_creating_first(aws: Aws, region: Region, running: Running) -> None:
    (instance_id,) = await running()
    region.estate.volume_seconds = 3600.0
    made = await aws.ec2("create_volume", AvailabilityZone="eu-west-1a", Size=4)
    assert made["State"] == "creating"
    attached = {"VolumeId": made["VolumeId"], "InstanceId": instance_id, "Device": "/dev/sdf"}
    with pytest.raises(ClientError) as refused:
        await aws.ec2("attach_volume", **attached)
    assert refusal(refused) == "IncorrectState"
    region.estate.volume_seconds = 0.0
    assert (await aws.ec2("attach_volume", **attached))["State"] == "attached"


async def test_a_gateway_endpoint_has_a_route_without_a_block(aws: Aws, region: Region) -> None:
    region.estate.route_table.prefix_lists["pl-6da54004"] = "vpce-0123456789abcdef0"
    [table] = (await aws.ec2("describe_route_tables"))["RouteTables"]
    route = table["Routes"][-1]
    assert route["DestinationPrefixListId"] == "pl-6da54004"
    assert "DestinationCidrBlock" not in route


async def test_instance_types_report_their_hypervisor(aws: Aws) -> None:
    names = ["m4.large", "m6i.large", "i3.metal"]
    for asked in (
        {"InstanceTypes": names},
        {"Filters": [{"Name": "instance-type", "Values": names}]},
    ):
        told = (await aws.ec2("describe_instance_types", **asked))["InstanceTypes"]
        assert [each.get("Hypervisor") for each in told] == ["xen", "nitro", None]


async def test_volumes_that_ec2_refuses(aws: Aws, running: Running) -> None:
    (instance_id,) = await running()
    with pytest.raises(ClientError) as refused:
        await aws.ec2(
            "create_volume",
            AvailabilityZone="eu-west-1a",
            Size=10,
            VolumeType="gp3",
            MultiAttachEnabled=True,
        )
    assert refusal(refused) == "InvalidParameterCombination"
    away = await aws.ec2("create_volume", AvailabilityZone="eu-west-1b", Size=10)
    with pytest.raises(ClientError) as refused:
        await aws.ec2(
            "attach_volume", VolumeId=away["VolumeId"], InstanceId=instance_id, Device="/dev/sdf"
        )
    assert refusal(refused) == "InvalidVolume.ZoneMismatch"


async def test_the_router_follows_the_table_and_ports_follow_the_check(
    aws: Aws, region: Region, machines: RecordingMachines, running: Running
) -> None:
    first, second = await running(2)
    primaries = {one: machines.booted[one].address for one in (first, second)}
    table = region.estate.route_table.route_table_id
    route = {"RouteTableId": table, "DestinationCidrBlock": OVERLAY}
    overlay = IPv4Network(OVERLAY)
    await aws.ec2("create_route", **route, InstanceId=first)
    assert machines.routes == {overlay: primaries[first]}
    assert machines.addresses[first] == {primaries[first]}  # checked: nothing else passes
    await aws.ec2("modify_instance_attribute", InstanceId=first, SourceDestCheck={"Value": False})
    assert machines.addresses[first] == {primaries[first], overlay.network_address}
    await aws.ec2("replace_route", **route, InstanceId=second)
    assert machines.routes == {overlay: primaries[second]}
    assert machines.addresses[first] == {primaries[first]}


async def test_security_group_returns_its_rules(aws: Aws) -> None:
    async def lets_in() -> list[Any]:
        [group] = (await aws.ec2("describe_security_groups"))["SecurityGroups"]
        return [(rule["IpProtocol"], rule.get("FromPort")) for rule in group["IpPermissions"]]

    [group] = (await aws.ec2("describe_security_groups"))["SecurityGroups"]
    everything = [{"IpProtocol": "-1", "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}]
    corosync = [
        {
            "IpProtocol": "udp",
            "FromPort": 5404,
            "ToPort": 5412,
            "UserIdGroupPairs": [{"GroupId": group["GroupId"]}],
        }
    ]
    own = {"GroupId": group["GroupId"]}
    await aws.ec2("authorize_security_group_ingress", **own, IpPermissions=corosync)
    await aws.ec2("revoke_security_group_ingress", **own, IpPermissions=everything)
    assert await lets_in() == [("udp", 5404)]
    with pytest.raises(ClientError) as refused:
        await aws.ec2("authorize_security_group_ingress", **own, IpPermissions=corosync)
    assert refusal(refused) == "InvalidPermission.Duplicate"
    with pytest.raises(ClientError) as refused:
        await aws.ec2("revoke_security_group_ingress", **own, IpPermissions=everything)
    assert refusal(refused) == "InvalidPermission.NotFound"
    corosync[0]["UserIdGroupPairs"] = [{**own, "Description": "the cluster's own"}]
    with pytest.raises(ClientError) as refused:
        await aws.ec2("authorize_security_group_ingress", **own, IpPermissions=corosync)
    assert refusal(refused) == "InvalidParameterValue"


async def test_a_rule_names_a_prefix_list_whose_blocks_can_be_read(aws: Aws) -> None:
    wanted = {"PrefixListName": "offices", "MaxEntries": 2, "AddressFamily": "IPv4"}
    entries = [{"Cidr": "203.0.113.0/24", "Description": "north"}, {"Cidr": "198.51.100.0/24"}]
    made = (await aws.ec2("create_managed_prefix_list", **wanted, Entries=entries))["PrefixList"]
    named = {"PrefixListId": made["PrefixListId"]}
    told = (await aws.ec2("get_managed_prefix_list_entries", **named))["Entries"]
    assert [each["Cidr"] for each in told] == [each["Cidr"] for each in entries]
    by_name = [{"Name": "prefix-list-name", "Values": ["offices"]}]
    [found] = (await aws.ec2("describe_managed_prefix_lists", Filters=by_name))["PrefixLists"]
    assert found == made
    [group] = (await aws.ec2("describe_security_groups"))["SecurityGroups"]
    rule = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22}

    async def let_in(source: dict[str, str]) -> None:
        asked = [{**rule, "PrefixListIds": [source]}]
        await aws.ec2(
            "authorize_security_group_ingress", GroupId=group["GroupId"], IpPermissions=asked
        )

    await let_in(named)
    with pytest.raises(ClientError) as refused:
        await let_in({"PrefixListId": "pl-0"})
    assert refusal(refused) == "InvalidPrefixListID.NotFound"


async def test_an_instance_profile_is_taken_away_and_given_back(aws: Aws, running: Running) -> None:
    (instance_id,) = await running()
    wanted = [{"Name": "instance-id", "Values": [instance_id]}]

    async def associations() -> list[Any]:
        told = await aws.ec2("describe_iam_instance_profile_associations", Filters=wanted)
        return list(told["IamInstanceProfileAssociations"])

    assert await associations() == []
    given = {"InstanceId": instance_id, "IamInstanceProfile": {"Name": "muster"}}
    await aws.ec2("associate_iam_instance_profile", **given)
    [held] = await associations()
    with pytest.raises(ClientError) as refused:
        await aws.ec2("associate_iam_instance_profile", **given)
    assert refusal(refused) == "IncorrectState"
    taken = {"AssociationId": held["AssociationId"]}
    other = {"IamInstanceProfile": {"Name": "other"}}
    await aws.ec2("replace_iam_instance_profile_association", **taken, **other)
    [held] = await associations()
    assert held["IamInstanceProfile"]["Arn"].endswith("/other")
    await aws.ec2("disassociate_iam_instance_profile", **taken)
    assert await associations() == []
    with pytest.raises(ClientError) as refused:
        await aws.ec2("disassociate_iam_instance_profile", **taken)
    assert refusal(refused) == "InvalidAssociationID.NotFound"


async def test_call_must_name_the_interface_if_there_are_two(
    aws: Aws, region: Region, running: Running
) -> None:
    [instance_id] = await running()
    other = region.estate.attach_interface(instance_id)
    table = region.estate.route_table.route_table_id
    route = {"RouteTableId": table, "DestinationCidrBlock": OVERLAY}
    for dry in (True, False):
        with pytest.raises(ClientError) as refused:
            await aws.ec2("create_route", **route, InstanceId=instance_id, DryRun=dry)
        assert refusal(refused) == "InvalidInstanceID"
    (reservation,) = (await aws.ec2("describe_instances"))["Reservations"]
    interfaces = reservation["Instances"][0]["NetworkInterfaces"]
    assert [each["Attachment"]["DeviceIndex"] for each in interfaces] == [0, 1]
    assert interfaces[1]["NetworkInterfaceId"] == other.interface_id
    named = {"NetworkInterfaceId": interfaces[0]["NetworkInterfaceId"]}
    await aws.ec2("create_route", **route, **named)
    await aws.ec2("modify_network_interface_attribute", **named, SourceDestCheck={"Value": False})
    region.estate.vpc_shared = True
    region.estate.changed()
    (found,) = (await aws.ec2("describe_route_tables"))["RouteTables"]
    assert "InstanceId" not in found["Routes"][-1]
    assert found["Routes"][-1]["NetworkInterfaceId"] == named["NetworkInterfaceId"]


async def test_an_interface_has_as_many_addresses_as_its_instance_type(
    aws: Aws, region: Region, running: Running
) -> None:
    [instance_id] = await running(instance_type="t3.micro")
    interface = region.estate.only_interface(instance_id).interface_id
    await aws.ec2(
        "assign_private_ip_addresses",
        NetworkInterfaceId=interface,
        PrivateIpAddresses=["127.10.0.68"],
    )
    with pytest.raises(ClientError) as refused:
        await aws.ec2(
            "assign_private_ip_addresses",
            NetworkInterfaceId=interface,
            PrivateIpAddresses=["127.10.0.69"],
        )
    assert refusal(refused) == "PrivateIpAddressLimitExceeded"
    told = await aws.ec2("describe_instance_types", InstanceTypes=["t3.micro"])
    assert told["InstanceTypes"][0]["NetworkInfo"]["Ipv4AddressesPerInterface"] == 2
