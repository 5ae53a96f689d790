"""Reads of EC2 (instances, addresses, routes, security groups) and DryRun calls."""

from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING

from botocore.exceptions import ClientError
from typing_extensions import override

from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cloud.aws import INSTANCE_INCOMPLETE
from muster_common.messages.spec import ELASTIC_IP_UNKNOWN
from muster_common.model.api_path import ApiPath
from muster_common.model.cloud import (
    HIBERNATED,
    NO_TABLE,
    Attributes,
    GroupRule,
    Inherited,
    Instance,
    InstanceState,
    InstanceType,
    Tagged,
)
from muster_common.model.security_groups import parse_rules
from muster_spec.spec.sections.shared_disks import NewVolume
from musterd.adapters.aws import api_paths, clock_skew, ec2_limits
from musterd.adapters.aws.ec2_provisioning import build_volume_request, tagged
from musterd.adapters.aws.session import Aws, error_code
from musterd.interfaces.ports import REHEARSED, SMALLEST, Cloud

if TYPE_CHECKING:
    from mypy_boto3_ec2 import EC2Client
    from mypy_boto3_ec2.type_defs import (
        InstanceNetworkInterfaceTypeDef,
        InstanceTypeDef,
        NetworkInterfaceTypeDef,
        TagTypeDef,
    )

_PAGE = 200
# An account may start 1000 instances at once, and then two a second (EC2 API, request throttling).
# A denial for one instance of a cluster applies to all, because the policy matches their tag.
STARTED = 8
_SCALING_GROUP = "aws:autoscaling:groupName"  # EC2 Auto Scaling user guide, "Tag your groups"
# EC2 may list instances in these states without an interface.
_WITHOUT_INTERFACE = {
    InstanceState.SHUTTING_DOWN,
    InstanceState.TERMINATED,
    InstanceState.UNKNOWN,
}


class Ec2(Cloud):
    """EC2's API.

    Args:
        aws: the shared session.
        vpc_id: of this node; a private address is unique only within its VPC.
    """

    def __init__(self, aws: Aws, *, vpc_id: str) -> None:
        self._aws = aws
        self._vpc_id = vpc_id
        self._types: dict[str, InstanceType] = {}  # a type's limits never change
        self._tagged: dict[str, Tagged] = {}
        self._profile = ""

    @override
    async def instances(self, tag: str, value: str) -> tuple[Instance, ...]:
        return await self._listed(f"tag:{tag}", (value,))

    @override
    async def described(self, instance_ids: tuple[str, ...]) -> tuple[Instance, ...]:
        # Use a filter: with ids as arguments, one unknown id fails the whole request.
        return await self._listed("instance-id", instance_ids)

    async def _listed(self, filter_name: str, values: tuple[str, ...]) -> tuple[Instance, ...]:
        def describe() -> tuple[Instance, ...]:
            pages = (
                self._aws.ec2()
                .get_paginator("describe_instances")
                .paginate(
                    Filters=[{"Name": filter_name, "Values": list(values)}],
                    PaginationConfig={"PageSize": _PAGE},
                )
            )
            return tuple(
                parse_instance(described)
                for page in pages
                for reservation in page["Reservations"]
                for described in reservation.get("Instances", [])
            )

        return await self._aws.run(describe, "ec2:DescribeInstances")

    @override
    async def group_rules(self, group_ids: tuple[str, ...]) -> Mapping[str, tuple[GroupRule, ...]]:
        if not group_ids:
            return {}

        def describe() -> dict[str, tuple[GroupRule, ...]]:
            answer = self._aws.ec2().describe_security_groups(GroupIds=list(group_ids))
            return {group["GroupId"]: parse_rules(group) for group in answer["SecurityGroups"]}

        return await self._aws.run(describe, "ec2:DescribeSecurityGroups")

    @override
    async def allocation(self, elastic_ip: str) -> str:
        def describe() -> list[str]:
            answer = self._aws.ec2().describe_addresses(
                Filters=[{"Name": "public-ip", "Values": [elastic_ip]}]
            )
            return [each["AllocationId"] for each in answer["Addresses"] if "AllocationId" in each]

        found = await self._aws.run(describe, "ec2:DescribeAddresses")
        if not found:
            raise CloudError(CloudErrorKind.WRONG, ELASTIC_IP_UNKNOWN(elastic_ip=elastic_ip))
        return found[0]

    @override
    async def holders(self, addresses: tuple[str, ...]) -> Mapping[str, str]:
        if not addresses:
            return {}

        def describe() -> dict[str, str]:
            pages = (
                self._aws.ec2()
                .get_paginator("describe_network_interfaces")
                .paginate(
                    Filters=[
                        {"Name": "vpc-id", "Values": [self._vpc_id]},
                        {
                            "Name": "addresses.private-ip-address",
                            "Values": list(addresses),
                        },
                    ],
                    PaginationConfig={"PageSize": _PAGE},
                )
            )
            interfaces = [each for page in pages for each in page["NetworkInterfaces"]]
            for each in interfaces:
                own = each.get("PrivateIpAddress", "")
                self._note_tags(own, each.get("NetworkInterfaceId", ""), each.get("TagSet", []))
            return {
                entry["PrivateIpAddress"]: _holder(interface)
                for interface in interfaces
                for entry in interface.get("PrivateIpAddresses", [])
                if entry.get("PrivateIpAddress") in addresses
            }

        return await self._aws.run(describe, "ec2:DescribeNetworkInterfaces")

    @override
    async def elastic_holders(self, addresses: tuple[str, ...]) -> Mapping[str, str]:
        if not addresses:
            return {}

        def describe() -> dict[str, str]:
            answer = self._aws.ec2().describe_addresses(
                Filters=[{"Name": "public-ip", "Values": list(addresses)}]
            )
            for each in answer["Addresses"]:
                self._note_tags(
                    each["PublicIp"], each.get("AllocationId", ""), each.get("Tags", [])
                )
            return {
                each["PublicIp"]: each.get("InstanceId", "") or each["NetworkInterfaceId"]
                for each in answer["Addresses"]
                if each.get("InstanceId") or each.get("NetworkInterfaceId")
            }

        targets = await self._aws.run(describe, "ec2:DescribeAddresses")
        owners = await self._attached(targets.values())
        return {address: owners.get(target, target) for address, target in targets.items()}

    @override
    async def routed(
        self, tables: tuple[str, ...], addresses: tuple[str, ...], role: str = ""
    ) -> Mapping[tuple[str, str], str]:
        if not tables:
            return {}
        blocks = {f"{address}/32": address for address in addresses}

        def describe(names: tuple[str, ...] = tables) -> dict[tuple[str, str], str]:
            try:
                answer = self._aws.ec2(role).describe_route_tables(RouteTableIds=list(names))
            except ClientError as error:
                if error_code(error) != "InvalidRouteTableID.NotFound":
                    raise
                if len(names) == 1:
                    return {(names[0], address): NO_TABLE for address in addresses}
                return {key: to for name in names for key, to in describe((name,)).items()}
            for each in answer["RouteTables"]:
                self._note_tags(each["RouteTableId"], each["RouteTableId"], each.get("Tags", []))
            return {
                (table["RouteTableId"], blocks[route["DestinationCidrBlock"]]): (
                    route.get("InstanceId")
                    or route.get("NetworkInterfaceId")
                    or route.get("GatewayId", "?")
                )
                for table in answer["RouteTables"]
                for route in table.get("Routes", [])
                if route.get("DestinationCidrBlock") in blocks
            }

        targets = await self._aws.run(describe, "ec2:DescribeRouteTables")
        owners = await self._attached(targets.values())
        return {route: owners.get(target, target) for route, target in targets.items()}

    def _note_tags(self, name: str, resource_id: str, tags: Iterable["TagTypeDef"]) -> None:
        pairs = {tag.get("Key", ""): tag.get("Value", "") for tag in tags}
        self._tagged[name] = Tagged(resource_id, pairs)

    @override
    def last_tags(self) -> Mapping[str, Tagged]:
        return dict(self._tagged)

    @override
    def follow_profile(self, profile: str) -> None:
        if self._profile not in {"", profile} and profile:
            self._aws.renew_credentials()
        self._profile = profile or self._profile

    async def _attached(self, targets: Iterable[str]) -> Mapping[str, str]:
        """Return interface -> its instance, for the interfaces among the targets.

        A route table of another account names no instances, only their interfaces.
        """
        interfaces = sorted({target for target in targets if target.startswith("eni-")})
        if not interfaces:
            return {}

        def describe() -> dict[str, str]:
            answer = self._aws.ec2().describe_network_interfaces(
                Filters=[{"Name": "network-interface-id", "Values": interfaces}]
            )
            return {
                each["NetworkInterfaceId"]: _holder(each) for each in answer["NetworkInterfaces"]
            }

        return await self._aws.run(describe, "ec2:DescribeNetworkInterfaces")

    @override
    async def api_paths(self, subnet_ids: tuple[str, ...]) -> Mapping[str, ApiPath]:
        return await self._aws.run(
            lambda: api_paths.read(self._aws.ec2(), self._vpc_id, subnet_ids),
            "ec2:DescribeRouteTables",
        )

    @override
    async def may_fence(self, instance_ids: tuple[str, ...]) -> None:
        # EC2 refuses the whole request if one of the instances is denied.
        if instance_ids:
            await self.rehearse("ec2:StopInstances", " ".join(instance_ids))
            await self.rehearse("ec2:StartInstances", " ".join(instance_ids[:STARTED]))

    @override
    async def rehearse(
        self,
        action: str,
        about: str,
        where: str = "",
        volume: NewVolume = SMALLEST,
        role: str = "",
        *,
        inherited: Inherited | None = None,
    ) -> None:
        if action not in REHEARSED:
            raise ValueError(f"{action} has no dry run")

        def rehearse() -> None:
            try:
                _attempt(
                    self._aws.ec2(role), action, about, where, volume, inherited or Inherited()
                )
            except ClientError as error:
                # Insufficient capacity is not a permission error, and must not block a spare.
                allowed = {"DryRunOperation", "InsufficientInstanceCapacity"}
                if action == "ec2:ReplaceRoute":  # nor is a missing route, which has its own check
                    allowed.add("InvalidParameterValue")
                if error_code(error) not in allowed:
                    raise

        await self._aws.run(rehearse, action)

    @override
    async def probe_assignment(self, interface_id: str, primary: str) -> None:
        def assign() -> None:
            self._aws.ec2().assign_private_ip_addresses(
                NetworkInterfaceId=interface_id, PrivateIpAddresses=[primary]
            )

        try:
            await self._aws.run(assign, "ec2:AssignPrivateIpAddresses")
        except CloudError as error:
            if error.kind is not CloudErrorKind.WRONG:
                raise

    @override
    async def types(self, names: tuple[str, ...]) -> Mapping[str, InstanceType]:
        unknown = tuple(sorted({name for name in names if name} - self._types.keys()))
        if unknown:
            self._types |= await self._aws.run(
                lambda: ec2_limits.types(self._aws.ec2(), unknown), "ec2:DescribeInstanceTypes"
            )
        return {name: self._types[name] for name in names if name in self._types}

    @override
    async def attributes(self, instances: tuple[Instance, ...]) -> Mapping[str, Attributes]:
        return await self._aws.run(
            lambda: ec2_limits.attributes(self._aws.ec2(), instances),
            "ec2:DescribeInstanceAttribute",
        )

    @override
    async def ending(self, instance_ids: tuple[str, ...]) -> frozenset[str]:
        return await self._aws.run(
            lambda: ec2_limits.ending(self._aws.ec2(), instance_ids),
            "ec2:DescribeInstanceAttribute",
        )

    @override
    async def volume_keys(self, instance_ids: tuple[str, ...]) -> Mapping[str, str]:
        return await self._aws.run(
            lambda: ec2_limits.volume_keys(self._aws.ec2(), instance_ids), "ec2:DescribeVolumes"
        )

    @override
    async def elastic_room(self, wanted: tuple[Mapping[str, str], ...]) -> tuple[int, int]:
        return await self._aws.run(
            lambda: ec2_limits.elastic_room(self._aws.ec2(), wanted),
            "ec2:DescribeAccountAttributes",
        )


def _holder(interface: "NetworkInterfaceTypeDef") -> str:
    attached = interface.get("Attachment", {}).get("InstanceId", "")
    return attached or interface.get("NetworkInterfaceId", "?")


def _attempt(
    client: "EC2Client",
    action: str,
    about: str,
    where: str,
    volume: NewVolume,
    inherited: Inherited,
) -> None:
    """Call an action with DryRun; EC2 always responds with an error that names the outcome."""
    key, _, value = about.partition("=")
    match action:
        case "ec2:StopInstances":
            client.stop_instances(InstanceIds=about.split(), DryRun=True)
        case "ec2:StartInstances":
            client.start_instances(InstanceIds=about.split(), DryRun=True)
        case "ec2:DescribeInstanceStatus":
            client.describe_instance_status(DryRun=True)
        case "ec2:AllocateAddress":
            tags = tagged("elastic-ip", {**dict(inherited.tags), key: value})
            client.allocate_address(Domain="vpc", TagSpecifications=[tags], DryRun=True)
        case "ec2:CreateVolume":
            request = build_volume_request(client, volume, where, {key: value}, inherited.volumes)
            client.create_volume(**request, DryRun=True)
        case "ec2:AssociateAddress":
            client.associate_address(AllocationId=about, NetworkInterfaceId=where, DryRun=True)
        case "ec2:ReplaceRoute":
            # The address's own route: EC2 may reject even the dry run of one that does not exist.
            client.replace_route(
                RouteTableId=key,
                DestinationCidrBlock=f"{value}/32",
                NetworkInterfaceId=where,
                DryRun=True,
            )
        case "ec2:AttachVolume":
            client.attach_volume(VolumeId=about, InstanceId=where, Device="/dev/sdz", DryRun=True)


def parse_instance(described: "InstanceTypeDef") -> Instance:
    """Turn one entry of DescribeInstances into an Instance.

    Raises:
        CloudError: WRONG, when a live instance has no primary interface: the response is partial,
            and no roster can be ordered by it.
    """
    instance_id = described["InstanceId"]
    state = InstanceState(described["State"]["Name"])
    interfaces = described.get("NetworkInterfaces", [])
    primary = _primary(interfaces)
    attached = primary.get("Attachment", {}).get("AttachTime")
    if attached is None and state not in _WITHOUT_INTERFACE:
        incomplete = INSTANCE_INCOMPLETE(instance=instance_id, state=state)
        raise CloudError(CloudErrorKind.WRONG, incomplete)
    launched = described.get("LaunchTime")
    options = described.get("MetadataOptions", {})
    # A terminated instance has no interface any more; it is not in any roster either.
    created = attached or launched
    return Instance(
        instance_id=instance_id,
        state=state,
        created=0.0 if created is None else created.timestamp(),
        address=described.get("PrivateIpAddress", ""),
        addresses=tuple(address for each in interfaces for address in _private(each)),
        zone=described.get("Placement", {}).get("AvailabilityZone", ""),
        scaling_group=next(
            (tag["Value"] for tag in described.get("Tags", []) if tag["Key"] == _SCALING_GROUP), ""
        ),
        tags=frozenset((tag["Key"], tag.get("Value", "")) for tag in described.get("Tags", [])),
        subnet_id=described.get("SubnetId", ""),
        vpc_id=described.get("VpcId", ""),
        started=0.0 if launched is None else clock_skew.to_local(launched.timestamp()),
        # An instance with several interfaces has no check of its own.
        source_dest_check=primary.get("SourceDestCheck", described.get("SourceDestCheck", True)),
        tokens_required=options.get("HttpTokens", "required") == "required",
        has_metadata=options.get("HttpEndpoint") != "disabled",
        hop_limit=options.get("HttpPutResponseHopLimit", 1),
        profile=described.get("IamInstanceProfile", {}).get("Arn", ""),
        groups=tuple(each.get("GroupId", "") for each in described.get("SecurityGroups", [])),
        kind=described.get("InstanceType", ""),
        interface_id=primary.get("NetworkInterfaceId", ""),
        interfaces=len(interfaces),
        held=tuple(_private(primary)),
        volumes=tuple(
            each.get("Ebs", {}).get("VolumeId", "")
            for each in described.get("BlockDeviceMappings", [])
        ),
        spot_request=described.get("SpotInstanceRequestId", ""),
        root_device=described.get("RootDeviceType", "ebs"),
        hibernates=described.get("HibernationOptions", {}).get("Configured", False),
        host_bound=described.get("Placement", {}).get("Affinity") == "host",
        auto_recovery=described.get("MaintenanceOptions", {}).get("AutoRecovery") != "disabled",
        hibernated=described.get("StateReason", {}).get("Code") == HIBERNATED,
        has_automatic_public_ip=primary.get("Association", {}).get("IpOwnerId") == "amazon",
    )


def _primary(
    interfaces: Iterable["InstanceNetworkInterfaceTypeDef"],
) -> "InstanceNetworkInterfaceTypeDef":
    """Return the interface with index 0, an empty one until EC2 reports its attachment time."""
    for interface in interfaces:
        attachment = interface.get("Attachment", {})
        if attachment.get("DeviceIndex") == 0 and "AttachTime" in attachment:
            return interface
    return {}


def _private(interface: "InstanceNetworkInterfaceTypeDef") -> Iterator[str]:
    for entry in interface.get("PrivateIpAddresses", []):
        if "PrivateIpAddress" in entry:
            yield entry["PrivateIpAddress"]
