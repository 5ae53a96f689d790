"""Snapshots, volumes made from them, device names and modifications."""

import asyncio
from datetime import timedelta

import pytest
from botocore.exceptions import ClientError

ZONE = {"AvailabilityZone": "eu-west-1a"}
SHARED = {"VolumeType": "io2", "Iops": 100, "MultiAttachEnabled": True}


async def create(aws, **params):
    return (await aws.ec2("create_volume", **ZONE, **{"Size": 4, **SHARED, **params}))["VolumeId"]


async def refuse(aws, action, **params):
    with pytest.raises(ClientError) as refused:
        await aws.ec2(action, **params)
    return refused.value.response["Error"]["Code"]


async def read_state(aws, volume):
    answer = await aws.ec2("describe_volumes_modifications", VolumeIds=[volume])
    return answer["VolumesModifications"][0]["ModificationState"]


async def test_snapshot_gives_a_volume_once_it_is_complete(aws, region, machines):
    region.estate.snapshot_seconds = region.estate.snapshot_interval = 3600
    volume = await create(aws, Encrypted=True, KmsKeyId="key")
    taken = await aws.ec2("create_snapshot", VolumeId=volume)
    source = {**ZONE, "SnapshotId": taken["SnapshotId"]}
    assert taken["State"] == "pending"
    assert await refuse(aws, "create_volume", **source) == "IncorrectState"
    code = await refuse(aws, "create_snapshot", VolumeId=volume)
    assert code == "SnapshotCreationPerVolumeRateExceeded"

    region.estate.snapshots[taken["SnapshotId"]].started -= timedelta(hours=1)
    assert await refuse(aws, "create_volume", **source, Size=3) == "InvalidParameterValue"
    copy = await aws.ec2("create_volume", **source)
    assert (copy["Size"], copy["KmsKeyId"], copy["SnapshotId"]) == (4, "key", taken["SnapshotId"])
    assert machines.asked == [
        ("copy_volume", volume, taken["SnapshotId"]),
        ("copy_volume", taken["SnapshotId"], copy["VolumeId"]),
    ]


async def test_failed_or_unknown_snapshot_gives_no_volume(aws, region):
    region.estate.snapshots_fail = True
    taken = await aws.ec2("create_snapshot", VolumeId=await create(aws))
    for snapshot, code in (
        (taken["SnapshotId"], "IncorrectState"),
        ("snap-0", "InvalidSnapshot.NotFound"),
    ):
        assert await refuse(aws, "create_volume", **ZONE, SnapshotId=snapshot) == code


async def test_device_name_is_used_once(aws, running):
    [instance] = await running()
    first, second = [{"VolumeId": await create(aws), "InstanceId": instance} for _ in range(2)]
    await aws.ec2("attach_volume", **first, Device="/dev/sdf")
    for device in ("/dev/sdf", "/dev/xvdf"):
        code = await refuse(aws, "attach_volume", **second, Device=device)
        assert code == "InvalidParameterValue"
    await aws.ec2("detach_volume", **first)
    await aws.ec2("attach_volume", **second, Device="/dev/sdf")


async def test_instances_see_the_new_size_from_optimizing_on(aws, region, machines, running):
    region.estate.modifying_seconds, region.estate.optimizing_seconds = 0.1, 3600
    instances, volume = await running(2), await create(aws)
    for instance in instances:
        await aws.ec2("attach_volume", VolumeId=volume, InstanceId=instance, Device="/dev/sdf")
    code = await refuse(aws, "describe_volumes_modifications", VolumeIds=[volume])
    assert code == "InvalidVolumeModification.NotFound"
    started = (await aws.ec2("modify_volume", VolumeId=volume, Size=8))["VolumeModification"]
    assert (started["ModificationState"], started["OriginalSize"]) == ("modifying", 4)
    await asyncio.sleep(0.1)
    assert await read_state(aws, volume) == "optimizing"
    assert machines.volumes == {instance: {volume: 8} for instance in instances}
    code = await refuse(aws, "modify_volume", VolumeId=volume, Iops=200)
    assert code == "IncorrectModificationState"
    region.estate.optimizing_seconds = 0
    assert await read_state(aws, volume) == "completed"


async def test_volume_is_modified_four_times_in_24_hours(aws, region):
    volume = await create(aws)
    for size in range(5, 9):
        await aws.ec2("modify_volume", VolumeId=volume, Size=size)
    code = await refuse(aws, "modify_volume", VolumeId=volume, Size=9)
    assert code == "VolumeModificationRateExceeded"
    region.estate.volumes[volume].modifications[0].started -= timedelta(hours=24)
    await aws.ec2("modify_volume", VolumeId=volume, Size=9)


async def test_failed_modification_changes_nothing(aws, region):
    region.estate.modifications_fail = True
    volume = await create(aws)
    await aws.ec2("modify_volume", VolumeId=volume, Size=8)
    assert (await read_state(aws, volume), region.estate.volumes[volume].size) == ("failed", 4)


async def test_impossible_modifications_are_refused(aws):
    for kind, change, code in (
        ("io2", {"Size": 4}, "InvalidParameterValue"),
        ("io2", {"Size": 65537}, "InvalidParameterValue"),
        ("io2", {"Iops": 5001}, "InvalidParameterCombination"),
        ("io2", {"VolumeType": "gp3"}, "InvalidParameterCombination"),
        ("io1", {"Size": 8}, "InvalidParameterCombination"),
    ):
        volume = await create(aws, Size=5, VolumeType=kind)
        assert await refuse(aws, "modify_volume", VolumeId=volume, **change) == code, change
