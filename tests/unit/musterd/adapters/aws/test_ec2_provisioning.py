"""EC2 provisioning against the fake region, and the disks that a kernel reports."""

import json
from pathlib import Path

import pytest

from fake_ec2 import Policy, Region, testing
from fake_ec2.model import ACCOUNT
from fake_ec2.policy import fill
from muster_common.messages.cloud import aws as messages
from muster_spec.spec.sections.shared_disks import NewVolume
from musterd.adapters.aws.ec2 import Ec2
from musterd.adapters.aws.ec2_provisioning import Ec2Provision, tagged
from musterd.adapters.aws.session import Aws
from musterd.adapters.node.nvme import SysfsDisks
from refused import refused

POLICY = Path(__file__).parents[5] / "packaging" / "aws" / "node-policy.json"
TAGS = {"muster:cluster": "web", "muster:address": "10.0.0.100"}
WANTED = NewVolume(size=4, iops=100)


@pytest.fixture
def provision(aws: Aws) -> Ec2Provision:
    return Ec2Provision(aws)


async def launched(region: Region, count: int) -> list[str]:
    made = await region.run_instances(count)
    for instance in made:
        await region.settled(instance.instance_id)
    return [instance.instance_id for instance in made]


async def test_a_volume_is_created_again_after_its_deletion(
    provision: Ec2Provision, region: Region
) -> None:
    """EC2 knows the client token for as long as a day, and refuses it."""
    made = [await provision.create_volume(WANTED, "eu-west-1a", TAGS, "token")]
    for _ in range(2):
        await testing.Aws(region).ec2("delete_volume", VolumeId=made[-1].volume_id)
        made.append(await provision.create_volume(WANTED, "eu-west-1a", TAGS, "token"))
    again = await provision.create_volume(WANTED, "eu-west-1a", TAGS, "token")
    assert again.volume_id == made[-1].volume_id
    assert len({each.volume_id for each in made}) == 3


async def test_a_volume_gets_the_key_and_the_tags_that_the_nodes_volumes_share(provision, region):
    async def create_own(name, key):
        tags = {"Name": name, "CostCenter": "7", "muster:size": "3"}
        made = await testing.Aws(region).ec2(
            "create_volume",
            AvailabilityZone="eu-west-1a",
            Size=8,
            Encrypted=True,
            KmsKeyId=key,
            TagSpecifications=[tagged("volume", tags)],
        )
        return made["VolumeId"]

    own = (
        await create_own("a", "key"),
        await create_own("b", "key"),
        await create_own("c", "other"),
    )
    for like, key in ((own[:2], "key"), (own, None)):
        made = await provision.create_volume(WANTED, "eu-west-1a", TAGS, str(key), like)
        volume = region.estate.volumes[made.volume_id]
        assert (volume.key, volume.tags) == (key, {**TAGS, "CostCenter": "7"})


@pytest.mark.parametrize("kind", ["io1", "io2", "io2a"])
async def test_a_volume_without_a_format_is_encrypted_too(provision, region, kind):
    made = await provision.create_volume(NewVolume(4, 100, kind), "eu-west-1a", TAGS, "token")
    volume = region.estate.volumes[made.volume_id]
    assert (volume.kind, volume.multi_attach, volume.encrypted) == (kind, True, True)


async def test_an_allocated_address_is_found_by_all_its_tags(provision: Ec2Provision) -> None:
    assert await provision.elastics(TAGS) == ()
    made = await provision.allocate(TAGS)
    assert await provision.elastics(TAGS) == (made,)
    assert await provision.elastics(TAGS | {"muster:address": "10.0.0.101"}) == ()
    assert made[1].startswith("eipalloc-")


async def test_a_volume_is_made_once_for_a_token_and_found_by_its_tags(
    provision: Ec2Provision,
) -> None:
    tags = {"muster:cluster": "web", "muster:disk": "data"}
    made = await provision.create_volume(WANTED, "eu-west-1a", tags, "token")
    assert (made.kind, made.zone, made.multi_attach) == ("io2", "eu-west-1a", True)
    again = await provision.create_volume(WANTED, "eu-west-1a", tags, "token")
    assert again.volume_id == made.volume_id
    assert [v.volume_id for v in await provision.tagged_volumes(tags)] == [made.volume_id]
    told = await provision.volumes((made.volume_id, "vol-0000000000000000f"))
    assert [v.volume_id for v in told] == [made.volume_id]


async def test_a_stopped_instance_is_started_and_a_running_one_left_alone(
    provision: Ec2Provision, region: Region
) -> None:
    [instance] = await launched(region, 1)
    await provision.start(instance)
    region.lifecycle.stop(region.estate.instances[instance], force=True)
    await region.settled(instance)
    await provision.start(instance)
    await region.settled(instance)
    assert region.estate.instances[instance].state == "running"


async def test_repeated_attach_is_idempotent_and_a_foreign_attachment_is_refused(
    provision: Ec2Provision, region: Region
) -> None:
    first, second = await launched(region, 2)
    made = await provision.create_volume(WANTED, "eu-west-1a", {}, "token")
    for instance in (first, second, first):
        await provision.attach(made.volume_id, instance, "/dev/sdf")
    [volume] = await provision.volumes((made.volume_id,))
    assert volume.attachments == {first: "attached", second: "attached"}
    region.estate.volumes[made.volume_id].multi_attach = False
    region.estate.volumes[made.volume_id].attachments.pop(second)
    with refused(messages.REFUSED, action="ec2:AttachVolume"):
        await provision.attach(made.volume_id, second, "/dev/sdf")


async def test_a_second_volume_gets_a_free_device_name(provision, region):
    [instance] = await launched(region, 1)
    for token in "abc":
        made = await provision.create_volume(WANTED, "eu-west-1a", {}, token)
        await provision.attach(made.volume_id, instance, "/dev/sdf")
    devices = [each.attachments[instance].device for each in region.estate.volumes.values()]
    assert devices == ["/dev/sdf", "/dev/sdg", "/dev/sdh"]


async def test_a_restored_volume_has_its_source_as_snapshot_until_it_has_its_own(provision, region):
    admin, region.estate.snapshot_seconds = testing.Aws(region), 0
    made = await provision.create_volume(WANTED, "eu-west-1a", {}, "token")
    assert await provision.snapshots(made) == ()
    tags = {"ResourceType": "snapshot", "Tags": [{"Key": "muster:every-hours", "Value": "12"}]}
    await admin.ec2("create_snapshot", VolumeId=made.volume_id, TagSpecifications=[tags])
    [taken] = await provision.snapshots(made)
    assert (taken.state, taken.every_hours) == ("completed", 12)
    copy = await admin.ec2(
        "create_volume", AvailabilityZone=made.zone, SnapshotId=taken.snapshot_id
    )
    [restored] = await provision.volumes((copy["VolumeId"],))
    assert await provision.snapshots(restored) == (taken,)


async def test_making_an_address_can_be_rehearsed(aws: Aws, region: Region) -> None:
    await Ec2(aws, vpc_id="vpc-1").rehearse("ec2:AllocateAddress", "muster:cluster=web")
    assert not region.estate.elastic


async def test_making_a_volume_can_be_rehearsed(aws: Aws, region: Region) -> None:
    rehearsed = Ec2(aws, vpc_id="vpc-1")
    await rehearsed.rehearse("ec2:CreateVolume", "muster:cluster=web", "eu-west-1a")
    assert not region.estate.volumes


async def test_a_volume_beyond_the_bounds_of_the_policy_is_refused_in_the_rehearsal(
    region: Region, monkeypatch: pytest.MonkeyPatch
) -> None:
    [node] = await region.run_instances(1, profile="muster-node")
    text, where = POLICY.read_text(encoding="utf-8"), region.estate.region
    region.permissions.set(
        "muster-node", Policy(fill(text, region=where, account=ACCOUNT, cluster="web"))
    )
    keys = region.credentials.of_instance(node.instance_id, "muster-node")
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", keys.access_key)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", keys.secret_key)
    monkeypatch.setenv("AWS_SESSION_TOKEN", keys.token)
    aws = Aws(where)
    asked = ("ec2:CreateVolume", "muster:cluster=web", "eu-west-1a")
    await Ec2(aws, vpc_id="vpc-1").rehearse(*asked, NewVolume(1024, 10_000))
    with refused(messages.DENIED, action="ec2:CreateVolume"):
        await Ec2(aws, vpc_id="vpc-1").rehearse(*asked, NewVolume(2048, 100))
    aws.close()


def test_disks_are_identified_by_serial_number(tmp_path: Path) -> None:
    for name, serial in (("nvme0", "vol0aaa  \n"), ("nvme1", "AWS1 \n"), ("nvme10", "vol0bbb\n")):
        (tmp_path / name / f"{name}n1").mkdir(parents=True)
        (tmp_path / name / "serial").write_text(serial)
    (tmp_path / "nvme2").mkdir()  # on its way out
    (tmp_path / "nvme3").mkdir()
    (tmp_path / "nvme3" / "serial").write_text("vol0ccc")  # no disk behind it (yet)
    assert SysfsDisks(tmp_path).serials() == {
        "vol0aaa": "nvme0n1",
        "AWS1": "nvme1n1",
        "vol0bbb": "nvme10n1",
    }
    assert SysfsDisks(tmp_path / "none").serials() == {}


async def test_job_whose_role_may_not_copy_the_tags_is_listed_as_failed(provision, region):
    admin, region.backup.job_seconds = testing.Aws(region), 0
    region.backup.vaults["own"] = {}
    tags = [{"Key": "muster:cluster", "Value": "web"}]
    arn = (await admin.call("efs", "create_file_system", Tags=tags))["FileSystemArn"]
    trust = '{"Statement": [{"Principal": {"Service": "backup.amazonaws.com"}}]}'
    role = await admin.call("iam", "create_role", RoleName="a", AssumeRolePolicyDocument=trust)
    job = {"BackupVaultName": "own", "ResourceArn": arn, "IamRoleArn": role["Role"]["Arn"]}
    for right in ("backup:Describe*", "backup:*"):
        allow = {"Effect": "Allow", "Action": ["elasticfilesystem:*", right], "Resource": "*"}
        text = json.dumps({"Version": "2012-10-17", "Statement": [allow]})
        await admin.call(
            "iam", "put_role_policy", RoleName="a", PolicyName="a", PolicyDocument=text
        )
        await admin.call("backup", "start_backup_job", **job)
    failed, completed = await provision.backup_jobs(arn)
    assert (failed.state, completed.state, completed.vault) == ("FAILED", "COMPLETED", "own")
    assert "backup:TagResource" in failed.error
    assert await provision.backup_jobs(f"{arn}0") == ()


async def test_no_volume_is_watched_without_the_modules_tags(provision, region):
    assert await provision.scheduled_volumes((region.estate.group_id,), ("i-1",)) == ()
    assert region.calls.list(action="DescribeVolumes") == []
