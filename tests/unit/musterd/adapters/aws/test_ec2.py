"""The daemon's EC2 adapter, against the fake region and with responses that no region returns."""

import threading
from datetime import UTC, datetime
from ipaddress import IPv4Network
from typing import TYPE_CHECKING, Any, cast

import pytest
from botocore.exceptions import (
    BotoCoreError,
    ConnectTimeoutError,
    EndpointConnectionError,
    NoCredentialsError,
    ReadTimeoutError,
)
from botocore.parsers import ResponseParserError

from fake_ec2 import Fault, Policy, Region
from fake_ec2.model import Route, SpotRequest, State
from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cloud import aws as messages
from muster_common.messages.message import Message
from muster_common.messages.spec import ELASTIC_IP_UNKNOWN
from muster_common.model.cloud import NO_TABLE, Attributes, GroupRule, InstanceState
from musterd.adapters.aws.ec2 import Ec2, parse_instance
from musterd.adapters.aws.ec2_provisioning import Ec2Provision
from musterd.adapters.aws.session import Aws, cloud_error
from refused import refused

if TYPE_CHECKING:
    from mypy_boto3_ec2.type_defs import InstanceTypeDef

TAGS = {"muster:cluster": "web"}


@pytest.fixture
def ec2(aws: Aws, region: Region) -> Ec2:
    return Ec2(aws, vpc_id=region.estate.vpc_id)


async def launch(region: Region, count: int, **wanted: Any) -> list[str]:
    made = await region.run_instances(count, **{"tags": TAGS, **wanted})
    for instance in made:
        await region.settled(instance.instance_id)
    return [instance.instance_id for instance in made]


async def test_instances_are_returned_with_state_age_and_addresses(
    ec2: Ec2, region: Region
) -> None:
    ids = await launch(region, 3)
    await launch(region, 1, tags={"muster:cluster": "other"})
    await region.terminate_instance(ids[1])
    await region.settled(ids[1])
    found = {each.instance_id: each for each in await ec2.instances("muster:cluster", "web")}
    assert set(found) == set(ids)
    assert found[ids[1]].state is InstanceState.TERMINATED
    first = found[ids[0]]
    interface = region.estate.instance(ids[0]).interface
    assert interface is not None
    assert first.state is InstanceState.RUNNING
    assert first.address == str(interface.primary)
    assert first.addresses == (first.address,)
    assert first.zone == "eu-west-1a"
    assert first.vpc_id == found[ids[2]].vpc_id != ""
    assert abs(first.created - datetime.now(UTC).timestamp()) < 60


@pytest.mark.parametrize(
    "answer", [{}, {"Addresses": [{}]}, {"Addresses": None}, {"Addresses": "<html>"}]
)
async def test_an_incomplete_answer_is_an_error_of_its_own(aws: Aws, answer: Any) -> None:
    with pytest.raises(CloudError) as caught:
        await aws.run(
            lambda: [one["PublicIp"] for one in answer["Addresses"]], "ec2:DescribeAddresses"
        )
    assert caught.value.code == messages.NOT_AWS.code


async def test_the_scaling_group_of_an_instance_is_read(ec2: Ec2, region: Region) -> None:
    await launch(region, 1, tags=TAGS | {"aws:autoscaling:groupName": "web-nodes"})
    [found] = await ec2.instances("muster:cluster", "web")
    assert found.scaling_group == "web-nodes"


async def test_no_instance_is_an_answer(ec2: Ec2) -> None:
    assert await ec2.instances("muster:cluster", "web") == ()


async def test_every_page_is_read(
    ec2: Ec2, region: Region, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("musterd.adapters.aws.ec2._PAGE", 5)
    for _ in range(3):
        await launch(region, 4)
    assert len(await ec2.instances("muster:cluster", "web")) == 12


@pytest.mark.parametrize(
    ("fault", "kind", "message"),
    [
        (Fault(code="UnauthorizedOperation"), CloudErrorKind.REFUSED, messages.DENIED),
        (Fault(code="RequestLimitExceeded"), CloudErrorKind.THROTTLED, messages.THROTTLED),
        (Fault(status=500), CloudErrorKind.UNREACHABLE, messages.AWS_SERVICE_FAILED),
        (
            Fault(code="Unavailable", status=503),
            CloudErrorKind.UNREACHABLE,
            messages.AWS_SERVICE_FAILED,
        ),
        (Fault(code="AuthFailure"), CloudErrorKind.REFUSED, messages.CREDENTIALS_REJECTED),
        (Fault(code="InvalidParameterValue", status=400), CloudErrorKind.WRONG, messages.REFUSED),
    ],
)
async def test_an_error_of_ec2_is_never_an_empty_list(
    ec2: Ec2, region: Region, fault: Fault, kind: CloudErrorKind, message: Message
) -> None:
    await launch(region, 1)
    region.faults.add(fault)
    with pytest.raises(CloudError) as caught:
        await ec2.instances("muster:cluster", "web")
    assert (caught.value.kind, caught.value.code) == (kind, message.code)
    assert caught.value.problem.params["action"] == "ec2:DescribeInstances"


CALLER = (
    "You are not authorized to perform this operation. User: arn:aws:sts::123456789012:"
    "assumed-role/muster-node/i-0123456789abcdef0 is not authorized to perform:"
    " ec2:DescribeInstances"
)


@pytest.mark.parametrize(
    ("reason", "message"),
    [
        ("with an explicit deny in a service control policy", messages.DENIED_BY_ORGANIZATION),
        ("with an explicit deny in a resource control policy", messages.DENIED_BY_ORGANIZATION),
        ("because no permissions boundary allows the action", messages.DENIED_BY_BOUNDARY),
        ("because no session policy allows the action", messages.DENIED_BY_SESSION),
        ("with an explicit deny in a VPC endpoint policy", messages.DENIED_BY_ENDPOINT),
        ("because no resource-based policy allows the action", messages.DENIED_BY_RESOURCE),
        ("with an explicit deny in an identity-based policy", messages.DENIED_EXPLICITLY),
        ("because no identity-based policy allows the action", messages.DENIED),
    ],
)
async def test_the_fix_of_a_denied_call_follows_the_policy_that_denied_it(
    ec2: Ec2, region: Region, reason: str, message: Message
) -> None:
    encoded = f" Encoded authorization failure message: {'Ab1-_' * 200}"
    text = f"{CALLER}{encoded} {reason}"
    region.faults.add(Fault(code="UnauthorizedOperation", status=403, message=text))
    with refused(message, action="ec2:DescribeInstances") as caught:
        await ec2.instances("muster:cluster", "web")
    assert caught.value.why == f"UnauthorizedOperation: {CALLER} {reason}"


async def test_silence_ends_at_the_deadline() -> None:
    aws, answer = Aws("eu-west-1", deadline=0.05), threading.Event()
    with refused(messages.UNREACHABLE, action="ec2:DescribeInstances"):
        await aws.run(answer.wait, "ec2:DescribeInstances")
    answer.set()
    aws.close()


async def test_an_elastic_address_has_its_allocation(ec2: Ec2, aws: Aws) -> None:
    made = await aws.run(lambda: aws.ec2().allocate_address(Domain="vpc"), "ec2:AllocateAddress")
    assert await ec2.allocation(made["PublicIp"]) == made["AllocationId"]


async def test_unassociated_elastic_ip_is_returned(ec2: Ec2) -> None:
    with refused(ELASTIC_IP_UNKNOWN, elastic_ip="203.0.113.200"):
        await ec2.allocation("203.0.113.200")


async def test_holders_are_those_whose_interface_has_the_address(
    ec2: Ec2, aws: Aws, region: Region
) -> None:
    ids = await launch(region, 2)
    instances = await ec2.instances("muster:cluster", "web")
    primary = {each.instance_id: each.address for each in instances}
    interface = region.estate.instance(ids[1]).interface
    assert interface is not None
    await aws.run(
        lambda: aws.ec2().assign_private_ip_addresses(
            NetworkInterfaceId=interface.interface_id, PrivateIpAddresses=["127.10.0.99"]
        ),
        "ec2:AssignPrivateIpAddresses",
    )
    wanted = (primary[ids[0]], "127.10.0.99", "127.10.0.98")
    assert await ec2.holders(wanted) == {primary[ids[0]]: ids[0], "127.10.0.99": ids[1]}
    assert await ec2.holders(()) == {}


async def test_fencing_is_tried_dry(ec2: Ec2, region: Region) -> None:
    ids = tuple(await launch(region, 2))
    await ec2.may_fence(ids)
    assert {region.estate.instance(each).state for each in ids} == {"running"}


async def test_a_lack_of_capacity_does_not_fail_the_proof(ec2: Ec2, region: Region) -> None:
    ids = tuple(await launch(region, 1))
    region.faults.add(Fault(action="StartInstances", code="InsufficientInstanceCapacity"))
    await ec2.may_fence(ids)
    assert region.estate.instance(ids[0]).state == "running"


@pytest.mark.parametrize("action", ["StopInstances", "StartInstances"])
async def test_a_missing_permission_to_fence_is_named(
    ec2: Ec2, region: Region, action: str
) -> None:
    (instance_id,) = await launch(region, 1)
    region.faults.add(Fault(action=action, code="UnauthorizedOperation"))
    with refused(messages.DENIED, action=f"ec2:{action}"):
        await ec2.may_fence((instance_id,))


ATTACHED = datetime(2026, 1, 2, tzinfo=UTC)
LAUNCHED = datetime(2026, 6, 1, tzinfo=UTC)


def described(state: str, **more: object) -> "InstanceTypeDef":
    entry = {"InstanceId": "i-1", "State": {"Name": state}, "LaunchTime": LAUNCHED, **more}
    return cast("InstanceTypeDef", entry)


def test_age_comes_from_the_primary_interface_despite_later_starts() -> None:
    interfaces = [
        {"Attachment": {"DeviceIndex": 1, "AttachTime": LAUNCHED}},
        {"Attachment": {"DeviceIndex": 0, "AttachTime": ATTACHED}},
    ]
    entry = described("running", NetworkInterfaces=interfaces)
    assert parse_instance(entry).created == ATTACHED.timestamp()


@pytest.mark.parametrize("state", ["pending", "running", "stopping", "stopped"])
def test_live_instance_without_an_interface_is_an_incomplete_response(state: str) -> None:
    with refused(messages.INSTANCE_INCOMPLETE, state=state):
        parse_instance(described(state))


@pytest.mark.parametrize("state", ["shutting-down", "terminated"])
def test_a_gone_instance_needs_no_interface(state: str) -> None:
    instance = parse_instance(described(state))
    assert instance.state == state
    assert instance.address == ""


async def test_unknown_instance_state_blocks_nothing(
    ec2: Ec2, region: Region, monkeypatch: pytest.MonkeyPatch
) -> None:
    odd, other = await launch(region, 2)
    monkeypatch.setattr(region.estate.instance(odd), "state", State.STOPPED)
    monkeypatch.setattr(State.STOPPED, "_value_", "archived")
    states = {one.instance_id: one.state for one in await ec2.instances("muster:cluster", "web")}
    assert states == {odd: "unknown", other: "running"}


@pytest.mark.parametrize(
    "interfaces", [[], [{"Attachment": {"DeviceIndex": 0, "AttachTime": ATTACHED}}]]
)
def test_an_instance_in_an_unknown_state_is_neither_gone_nor_running(
    interfaces: list[object],
) -> None:
    state = parse_instance(described("archived", NetworkInterfaces=interfaces)).state
    assert state not in {"running", "terminated"}


@pytest.mark.parametrize(
    ("error", "kind", "message"),
    [
        (NoCredentialsError(), CloudErrorKind.REFUSED, messages.NO_CREDENTIALS),
        (
            EndpointConnectionError(endpoint_url="https://ec2"),
            CloudErrorKind.UNREACHABLE,
            messages.UNREACHABLE,
        ),
        (
            ConnectTimeoutError(endpoint_url="https://ec2"),
            CloudErrorKind.UNREACHABLE,
            messages.UNREACHABLE,
        ),
        (
            ReadTimeoutError(endpoint_url="https://ec2"),
            CloudErrorKind.UNREACHABLE,
            messages.UNREACHABLE,
        ),
        (ResponseParserError("<html>"), CloudErrorKind.WRONG, messages.NOT_AWS),
    ],
    ids=lambda value: type(value).__name__,
)
def test_a_call_without_an_answer_has_a_kind_and_a_message(
    error: BotoCoreError | ResponseParserError, kind: CloudErrorKind, message: Message
) -> None:
    found = cloud_error(error, "ec2:DescribeInstances")
    assert (found.kind, found.code) == (kind, message.code)


async def test_instances_are_described_by_id_regardless_of_tags(ec2: Ec2, region: Region) -> None:
    [one] = await launch(region, 1, tags={"muster:cluster": "other"}, profile="muster")
    [found] = await ec2.described((one, "i-0000000000000dead"))
    instance = region.estate.instance(one)
    assert found.instance_id == one
    assert found.started == instance.launch_time.timestamp()
    assert found.profile.endswith("instance-profile/muster")
    assert found.groups == (region.estate.group_id,)
    assert (found.source_dest_check, found.tokens_required, found.hop_limit) == (True, True, 2)


async def test_security_group_rules_are_returned(ec2: Ec2, region: Region) -> None:
    group = region.estate.group_id
    rules = (await ec2.group_rules((group,)))[group]
    everything = {"protocol": "-1", "ports": (0, 65_535), "ranges": ("0.0.0.0/0",)}
    assert rules == (
        GroupRule(egress=False, **everything),  # type: ignore[arg-type]
        GroupRule(egress=True, **everything),  # type: ignore[arg-type]
    )
    assert await ec2.group_rules(()) == {}


async def test_dry_run_changes_nothing_and_reports_denials(ec2: Ec2, region: Region) -> None:
    [one] = await launch(region, 1)
    await ec2.rehearse("ec2:StopInstances", one)
    assert region.estate.instance(one).state.value == "running"
    region.faults.add(Fault(action="ReplaceRoute", code="UnauthorizedOperation", status=403))
    with refused(messages.DENIED, action="ec2:ReplaceRoute"):
        await ec2.rehearse("ec2:ReplaceRoute", "rtb-1=192.168.10.10", one)


async def test_only_known_actions_can_be_rehearsed(ec2: Ec2) -> None:
    with pytest.raises(ValueError, match="TerminateInstances"):
        await ec2.rehearse("ec2:TerminateInstances", "i-1")


async def test_credentials_that_come_later_are_taken_up(
    ec2: Ec2, aws: Aws, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The instance profile may be attached while the daemon runs; a client without stays so."""
    role = aws._session.get_credentials()
    monkeypatch.setattr(aws._session, "get_credentials", lambda: None)
    with refused(messages.NO_CREDENTIALS):
        await ec2.instances("muster:cluster", "web")
    monkeypatch.setattr(aws._session, "get_credentials", lambda: role)
    assert await ec2.instances("muster:cluster", "web") == ()


async def test_moves_are_rehearsed_with_two_interfaces_by_the_primary_one(
    ec2: Ec2, aws: Aws, region: Region
) -> None:
    [one] = await launch(region, 1)
    region.estate.attach_interface(one)
    [found] = await ec2.described((one,))
    made = await aws.run(lambda: aws.ec2().allocate_address(Domain="vpc"), "ec2:AllocateAddress")
    table = region.estate.route_table.route_table_id
    await ec2.rehearse("ec2:ReplaceRoute", f"{table}=192.168.10.10", found.interface_id)
    await ec2.rehearse("ec2:AssociateAddress", made["AllocationId"], found.interface_id)


async def test_a_route_of_a_shared_vpc_leads_to_the_instance_of_its_interface(
    ec2: Ec2, region: Region
) -> None:
    [one] = await launch(region, 1)
    interface = region.estate.only_interface(one).interface_id
    block = IPv4Network("192.168.10.10/32")
    region.estate.route_table.routes.append(Route(block, interface_id=interface))
    region.estate.vpc_shared = True
    region.estate.changed()
    table = region.estate.route_table.route_table_id
    routed = await ec2.routed((table,), ("192.168.10.10",))
    assert routed == {(table, "192.168.10.10"): one}


async def test_instance_type_limits_are_returned(ec2: Ec2) -> None:
    found = await ec2.types(("m4.large", "t3.micro", "i3.metal"))
    assert [name for name, kind in found.items() if not kind.nitro] == ["m4.large"]
    assert found["t3.micro"].addresses == 2


async def test_obstacles_to_stopping_an_instance_are_read(ec2: Ec2, region: Region) -> None:
    ids = await launch(region, 4)
    plain, protected, once, lasting = (region.estate.instance(one) for one in ids)
    protected.stop_disabled = plain.shutdown_terminates = True
    once.spot, lasting.spot = SpotRequest("sir-1"), SpotRequest("sir-2", True, "stop")
    region.estate.changed()
    assert await ec2.attributes(await ec2.described(tuple(ids))) == {
        ids[0]: Attributes(),
        ids[1]: Attributes(stop_disabled=True),
        ids[2]: Attributes(spot_persistent=False, spot_interruption="terminate"),
        ids[3]: Attributes(spot_interruption="stop"),
    }
    assert await ec2.ending(tuple(ids)) == {ids[0]}


async def test_the_key_of_an_instances_volumes_is_read(ec2: Ec2, aws: Aws, region: Region) -> None:
    one, other = await launch(region, 2)
    region.estate.volume_key = "arn:aws:kms:eu-west-1:123456789012:key/1"
    zone = region.estate.instance(one).zone
    made = await aws.run(
        lambda: aws.ec2().create_volume(AvailabilityZone=zone, Size=4), "ec2:CreateVolume"
    )
    await aws.run(
        lambda: aws.ec2().attach_volume(
            VolumeId=made["VolumeId"], InstanceId=one, Device="/dev/sdf"
        ),
        "ec2:AttachVolume",
    )
    assert await ec2.volume_keys((one, other)) == {one: region.estate.volume_key}


async def test_a_route_table_of_another_account_is_read_with_its_role(
    ec2: Ec2, region: Region
) -> None:
    table = region.estate.route_table.route_table_id
    role = "arn:aws:iam::210987654321:role/routes"
    assert await ec2.routed((table,), ("192.168.10.10",), role) == {}
    await ec2.routed((table,), ("192.168.10.10",), role)
    assert len(region.calls.list(action="AssumeRole")) == 1
    region.permissions.set("routes", Policy({"Statement": []}))
    with refused(messages.DENIED, action="ec2:DescribeRouteTables"):
        await ec2.routed((table,), ("192.168.10.10",), role)
    assert await ec2.routed((table,), ("192.168.10.10",)) == {}


async def test_elastic_ip_quota_counts_existing_addresses(ec2: Ec2, aws: Aws) -> None:
    there = {"muster:cluster": "web", "muster:address": "10.0.0.68"}
    wanted = (there, {**there, "muster:address": "10.0.0.69"})
    assert await ec2.elastic_room(wanted) == (2, 5)
    await Ec2Provision(aws).allocate(there)
    assert await ec2.elastic_room(wanted) == (1, 4)


async def test_a_deleted_route_table_does_not_hide_the_others(ec2: Ec2, region: Region) -> None:
    [one] = await launch(region, 1)
    interface = region.estate.only_interface(one).interface_id
    table, address = region.estate.route_table, "192.168.10.10"
    table.routes.append(Route(IPv4Network(f"{address}/32"), interface_id=interface))
    region.estate.changed()
    assert await ec2.routed(("rtb-dead", table.route_table_id), (address,)) == {
        ("rtb-dead", address): NO_TABLE,
        (table.route_table_id, address): one,
    }
