"""Changes in EC2: creates Elastic IPs and volumes, attaches volumes, starts fenced instances."""

import hashlib
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Literal

from botocore.exceptions import ClientError
from typing_extensions import override

from muster_common import nvme
from muster_common.aws import owner_tags
from muster_common.model.cloud import BackupJob, ScheduledVolume, Volume, VolumeSnapshot
from muster_spec.spec.sections.shared_disks import NewVolume
from musterd.adapters.aws.session import Aws, error_code
from musterd.interfaces.ports import Provision

if TYPE_CHECKING:
    from mypy_boto3_ec2 import EC2Client
    from mypy_boto3_ec2.type_defs import (
        FilterTypeDef,
        SnapshotTypeDef,
        TagSpecificationTypeDef,
        TagTypeDef,
        VolumeResponseTypeDef,
        VolumeTypeDef,
    )

_ATTACHED = {"attached", "attaching", "busy"}
# The Terraform module's tags on its security group; a scheduled snapshot has the first too.
_SCHEDULE, _DATA_DEVICE = "muster:every-hours", "muster:data-device"
_ATTEMPTS = 20  # client tokens of deleted volumes to skip before reporting the error


class Ec2Provision(Provision):
    """The EC2 API for the resources that muster creates.

    Args:
        aws: the shared session.
    """

    def __init__(self, aws: Aws) -> None:
        self._aws = aws

    @override
    async def elastics(self, tags: Mapping[str, str]) -> tuple[tuple[str, str], ...]:
        def describe() -> tuple[tuple[str, str], ...]:
            answer = self._aws.ec2().describe_addresses(Filters=_filters(tags))
            return tuple(
                sorted((each["PublicIp"], each["AllocationId"]) for each in answer["Addresses"])
            )

        return await self._aws.run(describe, "ec2:DescribeAddresses")

    @override
    async def allocate(self, tags: Mapping[str, str]) -> tuple[str, str]:
        def allocate() -> tuple[str, str]:
            answer = self._aws.ec2().allocate_address(
                Domain="vpc", TagSpecifications=[tagged("elastic-ip", tags)]
            )
            return answer["PublicIp"], answer["AllocationId"]

        return await self._aws.run(allocate, "ec2:AllocateAddress")

    @override
    async def volumes(self, volume_ids: tuple[str, ...]) -> tuple[Volume, ...]:
        # Use a filter: with ids as arguments, one unknown id fails the whole request.
        if not volume_ids:
            return ()
        return await self._listed([{"Name": "volume-id", "Values": list(volume_ids)}])

    @override
    async def tagged_volumes(self, tags: Mapping[str, str]) -> tuple[Volume, ...]:
        return await self._listed(_filters(tags))

    async def _listed(self, filters: "list[FilterTypeDef]") -> tuple[Volume, ...]:
        def describe() -> tuple[Volume, ...]:
            pages = self._aws.ec2().get_paginator("describe_volumes").paginate(Filters=filters)
            return tuple(_volume(each) for page in pages for each in page["Volumes"])

        return await self._aws.run(describe, "ec2:DescribeVolumes")

    @override
    async def snapshots(self, volume: Volume) -> tuple[VolumeSnapshot, ...]:
        def describe(name: str, value: str) -> tuple[VolumeSnapshot, ...]:
            paginator = self._aws.ec2().get_paginator("describe_snapshots")
            pages = paginator.paginate(
                OwnerIds=["self"], Filters=[{"Name": name, "Values": [value]}]
            )
            return tuple(_snapshot(each) for page in pages for each in page["Snapshots"])

        def describe_own_or_source() -> tuple[VolumeSnapshot, ...]:
            own = describe("volume-id", volume.volume_id)
            return (
                own
                if own or not volume.snapshot_id
                else describe("snapshot-id", volume.snapshot_id)
            )

        return await self._aws.run(describe_own_or_source, "ec2:DescribeSnapshots")

    @override
    async def scheduled_volumes(
        self, groups: tuple[str, ...], instance_ids: tuple[str, ...]
    ) -> tuple[ScheduledVolume, ...]:
        def read_tags() -> dict[str, str]:
            described = self._aws.ec2().describe_security_groups(GroupIds=groups)["SecurityGroups"]
            return {tag["Key"]: tag["Value"] for each in described for tag in each.get("Tags", ())}

        tags = await self._aws.run(read_tags, "ec2:DescribeSecurityGroups")
        if not (hours := _parse_interval(tags)) or _DATA_DEVICE not in tags:
            return ()
        volumes = await self._listed(
            [
                {"Name": "attachment.instance-id", "Values": instance_ids},
                {"Name": "attachment.device", "Values": [tags[_DATA_DEVICE]]},
                {"Name": "multi-attach-enabled", "Values": ["false"]},
            ]
        )
        return tuple([ScheduledVolume(one, hours, await self.snapshots(one)) for one in volumes])

    @override
    async def backup_jobs(self, resource_arn: str) -> tuple[BackupJob, ...]:
        def list_jobs() -> tuple[BackupJob, ...]:
            paginator = self._aws.backup().get_paginator("list_backup_jobs")
            return tuple(
                BackupJob(
                    job_id=each["BackupJobId"],
                    created=each["CreationDate"].timestamp(),
                    state=each["State"],
                    vault=each.get("BackupVaultName", ""),
                    error=each.get("StatusMessage", ""),
                    category=each.get("MessageCategory", ""),
                )
                for page in paginator.paginate(ByResourceArn=resource_arn)
                for each in page["BackupJobs"]
            )

        return await self._aws.run(list_jobs, "backup:ListBackupJobs")

    @override
    async def create_volume(
        self,
        wanted: NewVolume,
        zone: str,
        tags: Mapping[str, str],
        token: str,
        like: tuple[str, ...] = (),
    ) -> Volume:
        request = await self._aws.run(
            lambda: build_volume_request(self._aws.ec2(), wanted, zone, tags, like),
            "ec2:DescribeVolumes",
        )

        def create(attempt: int = 0) -> Volume:
            try:
                client = self._aws.ec2()
                return _volume(client.create_volume(**request, ClientToken=_nth(token, attempt)))
            except ClientError as error:
                # EC2 remembers the token of a volume that was deleted, and rejects it.
                if error_code(error) != "IdempotentParameterMismatch" or attempt == _ATTEMPTS:
                    raise
            return create(attempt + 1)

        return await self._aws.run(create, "ec2:CreateVolume")

    @override
    async def attach(self, volume_id: str, instance_id: str, device: str) -> None:
        def attach(name: str = device) -> None:
            client = self._aws.ec2()
            try:
                client.attach_volume(VolumeId=volume_id, InstanceId=instance_id, Device=name)
            except ClientError as error:
                is_taken = error_code(error) == "InvalidParameterValue" and name == device
                if is_taken and (free := self._list_free_devices(instance_id, device)):
                    attach(free[0])
                    return
                # EC2 also returns this if the volume is attached to this instance.
                if error_code(error) != "VolumeInUse":
                    raise
                [volume] = client.describe_volumes(VolumeIds=[volume_id])["Volumes"]
                if _volume(volume).attachments.get(instance_id) not in _ATTACHED:
                    raise

        await self._aws.run(attach, "ec2:AttachVolume")

    def _list_free_devices(self, instance_id: str, refused: str) -> list[str]:
        own: FilterTypeDef = {"Name": "attachment.instance-id", "Values": [instance_id]}
        volumes = self._aws.ec2().describe_volumes(Filters=[own])["Volumes"]
        attachments = (each for volume in volumes for each in volume.get("Attachments", []))
        used = (x.get("Device", "") for x in attachments if x.get("InstanceId") == instance_id)
        return nvme.list_free_devices((refused, *used))

    @override
    async def start(self, instance_id: str) -> None:
        def start() -> None:
            self._aws.ec2().start_instances(InstanceIds=[instance_id])

        await self._aws.run(start, "ec2:StartInstances")


def build_volume_request(
    client: "EC2Client",
    wanted: NewVolume,
    zone: str,
    tags: Mapping[str, str],
    like: tuple[str, ...],
) -> dict[str, Any]:
    """Return the parameters of CreateVolume and its dry run: policies can depend on any of them."""
    models = client.describe_volumes(VolumeIds=like)["Volumes"] if like else []
    inherited = owner_tags.find_common(
        *([(tag["Key"], tag["Value"]) for tag in each.get("Tags", ())] for each in models)
    )
    keys = {each.get("KmsKeyId", "") for each in models}
    key = keys.pop() if len(keys) == 1 else ""  # otherwise the account's default
    return {
        "AvailabilityZone": zone,
        "Size": wanted.size,
        "Iops": wanted.iops,
        "VolumeType": wanted.kind,
        "MultiAttachEnabled": True,
        "TagSpecifications": [tagged("volume", {**inherited, **tags})],
        "Encrypted": True,
        **({"KmsKeyId": key} if key else {}),
    }


def _nth(token: str, attempt: int) -> str:
    """Return the same token for the same attempt, whichever node makes it."""
    return hashlib.sha256(f"{token}/{attempt}".encode()).hexdigest() if attempt else token


def _filters(tags: Mapping[str, str]) -> "list[FilterTypeDef]":
    return [{"Name": f"tag:{key}", "Values": [value]} for key, value in tags.items()]


def tagged(
    kind: Literal["elastic-ip", "volume"], tags: Mapping[str, str]
) -> "TagSpecificationTypeDef":
    """Return the parameter that tags a resource at its creation."""
    listed: list[TagTypeDef] = [{"Key": key, "Value": value} for key, value in tags.items()]
    return {"ResourceType": kind, "Tags": listed}


def _volume(described: "VolumeTypeDef | VolumeResponseTypeDef") -> Volume:
    return Volume(
        volume_id=described["VolumeId"],
        kind=described.get("VolumeType", ""),
        zone=described.get("AvailabilityZone", ""),
        state=described.get("State", ""),
        multi_attach=described.get("MultiAttachEnabled", False),
        attachments={
            each.get("InstanceId", ""): each.get("State", "")
            for each in described.get("Attachments", [])
        },
        created=described["CreateTime"].timestamp() if "CreateTime" in described else 0.0,
        snapshot_id=described.get("SnapshotId", ""),
    )


def _snapshot(described: "SnapshotTypeDef") -> VolumeSnapshot:
    tags = {each.get("Key", ""): each.get("Value", "") for each in described.get("Tags", [])}
    return VolumeSnapshot(
        snapshot_id=described["SnapshotId"],
        started=described["StartTime"].timestamp(),
        state=described.get("State", ""),
        error=described.get("StateMessage", ""),
        every_hours=_parse_interval(tags),
    )


def _parse_interval(tags: Mapping[str, str]) -> int:
    hours = tags.get(_SCHEDULE, "")
    return int(hours) if hours.isascii() and hours.isdecimal() else 0
