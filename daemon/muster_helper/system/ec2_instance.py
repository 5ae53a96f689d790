"""Root's own EC2 queries for instances, addresses and volumes."""

import os
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, closing, contextmanager
from dataclasses import dataclass, field
from email.utils import parsedate_to_datetime
from typing import TYPE_CHECKING, Any

from muster_common.aws import aws_errors, imds, volume_changes
from muster_common.aws.volume_changes import ModificationRefusedError, Shape, VolumeChange
from muster_common.errors import HelperError, MusterError
from muster_common.messages.host import EC2_NOT_ANSWERING
from muster_common.messages.stores.volume_changes import VOLUME_CHANGE_DENIED
from muster_common.model.cloud import GroupRule
from muster_common.model.security_groups import parse_rules
from muster_helper.repair.facts import StatusCheck
from muster_spec.tables import shared_disks

if TYPE_CHECKING:
    from mypy_boto3_ec2 import EC2Client
    from mypy_boto3_ec2.type_defs import FilterTypeDef, InstanceTypeDef, TagTypeDef


@dataclass(frozen=True)
class Described:
    """One instance, as EC2 describes it."""

    state: str = ""  # such as "terminated"; "" when EC2 does not know the instance
    addresses: frozenset[str] = frozenset()  # private ones
    tags: Mapping[str, str] = field(default_factory=dict)
    # the private addresses of each network interface, by device index, the primary ones first
    interfaces: tuple[tuple[str, ...], ...] = ()
    zone: str = ""
    vpc_id: str = ""
    address: str = ""  # the primary private one
    launched: float = 0.0  # LaunchTime (seconds since 1970)
    reason: str = ""  # StateReason.Code
    kind: str = ""  # the instance type


@dataclass(frozen=True)
class Owned:
    """An elastic address or a volume of this account."""

    id: str  # allocation id or volume id
    tags: Mapping[str, str]
    address: str = ""  # the elastic address itself
    size: int = 0  # of a volume, in GiB
    iops: int = 0
    kind: str = ""


@dataclass(frozen=True)
class AttachedVolume:
    """A volume of an instance. Ages are in seconds by EC2's clock, the size is in GiB."""

    id: str
    size: int
    age: float
    age_when_attached: float
    snapshot: str = ""
    encrypted: bool = False
    multi_attach: bool = False
    tags: Mapping[str, str] = field(default_factory=dict)


def describe_instance(instance_id: str, region: str) -> Described:
    """Return EC2's description of an instance.

    Source: EC2 API, DescribeInstances: State, PrivateIpAddress, NetworkInterfaces, Tags.

    Raises:
        HelperError: EC2 did not respond.
    """
    from botocore.exceptions import ClientError

    with _ec2_client(region, "the state of an instance") as client:
        try:
            answer = client.describe_instances(InstanceIds=[instance_id])
        except ClientError as error:
            if error.response.get("Error", {}).get("Code") != "InvalidInstanceID.NotFound":
                raise
            return Described()
    found = [one for each in answer["Reservations"] for one in each["Instances"]]
    return _parse_instance(found[0]) if found else Described()


def describe_instances(instance_ids: Iterable[str], region: str) -> dict[str, Described]:
    """Describe several instances in one call, omitting unknown ones.

    Raises:
        HelperError: EC2 did not respond.
    """
    named: FilterTypeDef = {"Name": "instance-id", "Values": sorted(instance_ids)}
    with _ec2_client(region, "where the instances are") as client:
        answer = client.describe_instances(Filters=[named])
    found = (one for each in answer["Reservations"] for one in each["Instances"])
    return {one["InstanceId"]: _parse_instance(one) for one in found}


def tagged(key: str, value: str, region: str) -> dict[str, Described]:
    """Return the instances that have a tag, by id.

    Raises:
        HelperError: EC2 did not respond.
    """
    named: FilterTypeDef = {"Name": f"tag:{key}", "Values": [value]}
    with _ec2_client(region, "the instances of the cluster") as client:
        pages = client.get_paginator("describe_instances").paginate(Filters=[named])
        groups = (group for page in pages for group in page["Reservations"])
        return {
            one["InstanceId"]: _parse_instance(one) for each in groups for one in each["Instances"]
        }


def read_group_rules(instance_ids: Iterable[str], region: str) -> dict[str, tuple[GroupRule, ...]]:
    """Return the rules of each instance's security groups, by instance id.

    Raises:
        HelperError: EC2 did not respond.
    """
    named: FilterTypeDef = {"Name": "instance-id", "Values": sorted(instance_ids)}
    with _ec2_client(region, "the security groups") as client:
        groups = {
            instance["InstanceId"]: [each["GroupId"] for each in instance.get("SecurityGroups", [])]
            for reservation in client.describe_instances(Filters=[named])["Reservations"]
            for instance in reservation["Instances"]
        }
        if not (group_ids := sorted({name for names in groups.values() for name in names})):
            return {}
        described = client.describe_security_groups(GroupIds=group_ids)["SecurityGroups"]
        rules = {each["GroupId"]: parse_rules(each) for each in described}
        return {
            instance: tuple(rule for name in names for rule in rules[name])
            for instance, names in groups.items()
        }


def is_forwarded_to(target_group: str, region: str) -> bool:
    """Return True if a target group of this name exists, and a load balancer uses it.

    Raises:
        HelperError: Elastic Load Balancing did not respond.
    """
    from botocore.exceptions import ClientError

    with _client("elbv2", region, "the target group") as client:
        try:
            groups = client.describe_target_groups(Names=[target_group])["TargetGroups"]
        except ClientError as error:
            if error.response.get("Error", {}).get("Code") != "TargetGroupNotFound":
                raise
            return False
    return any(group.get("LoadBalancerArns") for group in groups)


def status_checks(instance_ids: Iterable[str], region: str) -> dict[str, StatusCheck]:
    """Return the instance status checks of those instances that are running.

    The system status check is left out: a guest on an impaired host may still work.

    Raises:
        HelperError: EC2 did not respond, or denied the call.
    """
    with _ec2_client(region, "the status checks") as client:
        answer = client.describe_instance_status(InstanceIds=sorted(instance_ids))
        now = parsedate_to_datetime(answer["ResponseMetadata"]["HTTPHeaders"]["date"]).timestamp()
        checks = {}
        for one in answer["InstanceStatuses"]:
            summary = one.get("InstanceStatus", {})
            status = summary.get("Status", "")
            failures = [
                detail["ImpairedSince"].timestamp()
                for detail in summary.get("Details", ())
                if (status, detail.get("Status")) == ("impaired", "failed")
                and "ImpairedSince" in detail
            ]
            since = min(failures, default=None)
            checks[one["InstanceId"]] = StatusCheck(status, since, now - (since or now))
    return checks


def ebs_only(kinds: Iterable[str], region: str) -> frozenset[str]:
    """Return those of these instance types that have no instance store.

    Raises:
        HelperError: EC2 did not respond.
    """
    named: FilterTypeDef = {"Name": "instance-type", "Values": sorted(kinds)}
    with _ec2_client(region, "the instance types") as client:
        pages = client.get_paginator("describe_instance_types").paginate(Filters=[named])
        found = (one for page in pages for one in page["InstanceTypes"])
        return frozenset(
            one["InstanceType"] for one in found if one.get("InstanceStorageSupported") is False
        )


def start(instance_id: str, region: str) -> bool:
    """Start an instance; return False if EC2 declines, as it does without capacity.

    Raises:
        HelperError: EC2 did not respond, or throttled the call.
    """
    from botocore.exceptions import ClientError

    with _ec2_client(region, f"whether {instance_id} can be started") as client:
        try:
            client.start_instances(InstanceIds=[instance_id])
        except ClientError as error:
            if error.response.get("Error", {}).get("Code") == "RequestLimitExceeded":
                raise
            return False
    return True


def owned(region: str, *, addresses: bool, volumes: bool) -> tuple[Owned, ...]:
    """Return the elastic addresses, and the volumes that are any cluster's shared disk.

    Source: EC2 API, DescribeAddresses and DescribeVolumes.

    Args:
        region: the region to query.
        addresses: whether to query elastic addresses, tagged or not.
        volumes: whether to query volumes tagged as shared disks.

    Raises:
        HelperError: EC2 did not respond.
    """
    found: list[Owned] = []
    with _ec2_client(region, "the elastic addresses and volumes") as client:
        if addresses:
            for one in client.describe_addresses()["Addresses"]:
                found.append(Owned(one["AllocationId"], _tags(one.get("Tags")), one["PublicIp"]))
        if volumes:
            marked: FilterTypeDef = {"Name": "tag-key", "Values": [shared_disks.TAG]}
            for page in client.get_paginator("describe_volumes").paginate(Filters=[marked]):
                found += [
                    Owned(
                        each["VolumeId"],
                        _tags(each.get("Tags")),
                        size=each["Size"],
                        iops=each.get("Iops", 0),
                        kind=each["VolumeType"],
                    )
                    for each in page["Volumes"]
                    if each["State"] not in shared_disks.GONE
                ]
    return tuple(found)


def attached_volume(instance_id: str, device: str, region: str) -> AttachedVolume | None:
    """Return the volume that is attached to an instance under a name such as /dev/sdf, or its id.

    Raises:
        HelperError: EC2 did not respond.
    """
    attached: FilterTypeDef = {"Name": "attachment.instance-id", "Values": [instance_id]}
    with _ec2_client(region, "the volumes of this instance") as client:
        answer = client.describe_volumes(Filters=[attached])
        now = parsedate_to_datetime(answer["ResponseMetadata"]["HTTPHeaders"]["date"])
        found = (
            AttachedVolume(
                volume["VolumeId"],
                volume["Size"],
                (now - volume["CreateTime"]).total_seconds(),
                min(
                    one["AttachTime"] - volume["CreateTime"] for one in volume["Attachments"]
                ).total_seconds(),
                volume.get("SnapshotId", ""),
                volume["Encrypted"],
                volume.get("MultiAttachEnabled", False),
                _tags(volume.get("Tags")),
            )
            for volume in answer["Volumes"]
            for each in volume["Attachments"]
            if (each["InstanceId"], each["State"]) == (instance_id, "attached")
            if device in {each["Device"], volume["VolumeId"]}
        )
        return next(found, None)


class _NodeCalls:
    """`VolumeCalls` with the node's role."""

    def __init__(self, client: "EC2Client") -> None:
        self._client = client

    def modify(self, change: VolumeChange) -> Shape:
        from botocore.exceptions import ClientError

        values: dict[str, Any] = {**change.values}
        try:
            answer = self._client.modify_volume(VolumeId=change.volume_id, **values)
        except ClientError as error:
            code, said = (str(error.response["Error"].get(key)) for key in ("Code", "Message"))
            if code in aws_errors.DENIED or code in aws_errors.THROTTLED:
                raise
            raise ModificationRefusedError(code, said) from None
        return answer["VolumeModification"]

    def read_modification(self, volume_id: str) -> Shape:
        named: FilterTypeDef = {"Name": "volume-id", "Values": [volume_id]}
        answer = self._client.describe_volumes_modifications(Filters=[named])
        return next(iter(answer["VolumesModifications"]), {})

    def read_volume(self, volume_id: str) -> Shape:
        return self._client.describe_volumes(VolumeIds=[volume_id])["Volumes"][0]


def modify_volume(change: VolumeChange, region: str, tick: Callable[[], None]) -> None:
    """Modify a volume, and call `tick` until that has taken effect. Raises HelperError."""
    from botocore.exceptions import ClientError

    with _ec2_client(region, f"the modification of {change.volume_id}") as client:
        calls = _NodeCalls(client)
        try:
            volume_changes.await_effect(calls, change, volume_changes.request(calls, change), tick)
        except MusterError as error:
            raise HelperError(error.problem, refused=True) from None
        except ClientError as error:
            code, said = (str(error.response["Error"].get(key)) for key in ("Code", "Message"))
            if code not in aws_errors.DENIED:
                raise
            denied = VOLUME_CHANGE_DENIED(
                volume=change.volume_id,
                command=" ".join(("aws", *change.argv, "--region", region)),
                why=aws_errors.refused(f"ec2:{error.operation_name}", code, said, 403).problem.why,
            )
            raise HelperError(denied, refused=True) from None


def _ec2_client(region: str, what: str) -> AbstractContextManager["EC2Client"]:
    return _client("ec2", region, what)


@contextmanager
def _client(service: str, region: str, what: str) -> Iterator[Any]:
    """Yield a service's client; convert its errors to a HelperError about reading `what`."""
    # Lazy import: it takes half a second, and few verbs need it.
    from botocore.config import Config
    from botocore.exceptions import BotoCoreError, ClientError
    from botocore.parsers import ResponseParserError
    from botocore.session import Session

    config = Config(connect_timeout=5, read_timeout=10, retries={"total_max_attempts": 3})
    try:
        session = Session()
        for name, value in imds.BOTOCORE_SETTINGS.items():
            session.set_config_variable(name, value)
        client = session.create_client(service, region_name=region, config=config)
        with closing(client) as asked:
            yield asked
    except (BotoCoreError, ClientError, ResponseParserError, LookupError, TypeError) as error:
        if not isinstance(error, ClientError) and (invalid := aws_errors.invalid_proxy(os.environ)):
            raise HelperError(invalid.problem, refused=False) from None
        raise HelperError(EC2_NOT_ANSWERING(what=what, why=error), refused=False) from error


def _parse_instance(instance: "InstanceTypeDef") -> Described:
    interfaces = sorted(
        instance.get("NetworkInterfaces", []),
        key=lambda one: one.get("Attachment", {}).get("DeviceIndex", 0),
    )
    private = tuple(
        tuple(each.get("PrivateIpAddress", "") for each in one.get("PrivateIpAddresses", []))
        for one in interfaces
    )
    addresses = {instance.get("PrivateIpAddress", ""), *(each for one in private for each in one)}
    return Described(
        instance["State"]["Name"],
        frozenset(addresses - {""}),
        _tags(instance.get("Tags")),
        private,
        instance.get("Placement", {}).get("AvailabilityZone", ""),
        instance.get("VpcId", ""),
        instance.get("PrivateIpAddress", ""),
        instance["LaunchTime"].timestamp() if "LaunchTime" in instance else 0.0,
        instance.get("StateReason", {}).get("Code", ""),
        instance.get("InstanceType", ""),
    )


def _tags(listed: "list[TagTypeDef] | None") -> dict[str, str]:
    return {tag["Key"]: tag["Value"] for tag in listed or ()}
