"""`muster derive --step` in the fake region. tests/terraform runs the module that calls it."""

import asyncio
import io
import json

import pytest

import rehearsed
from fake_ec2 import Fault
from fake_ec2.estate import Launch
from fake_ec2.model import ACCOUNT, IMAGES
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import running as running
from fake_ec2.testing import timing as timing
from muster.cli import main as cli
from muster.cli.context import Context
from muster.data.disk import ebs
from muster.data.disk.state import DiskState, choose_snapshot
from muster.data.model import RestoreRequest
from muster.module_steps import recycle_bin, steps
from musterd.adapters.aws.ec2_provisioning import tagged

CLUSTER = {"muster:cluster": "db"}
DISK = CLUSTER | {"muster:disk": "data"}
ROOT, DATA, SHARED = 8, 20, 4  # the volumes' sizes
KEY = f"arn:aws:kms:eu-west-1:{ACCOUNT}:key/1234abcd"


@pytest.fixture(autouse=True)
def _workstation(region, monkeypatch):
    rehearsed.use_region(region, monkeypatch)
    monkeypatch.setattr(ebs, "POLL", 0.01)
    monkeypatch.setattr(recycle_bin, "POLL", 0.01)
    region.backup.job_seconds = 0.1
    region.backup.vaults["own"] = {}


def launch(region, cluster="db", *, has_volume=True):
    sizes = [("/dev/xvda", ROOT), *[("/dev/sdf", DATA)] * has_volume]
    devices = tuple(
        {"DeviceName": name, "Ebs": {"VolumeSize": size, "DeleteOnTermination": size == ROOT}}
        for name, size in sizes
    )
    tags, before = {"muster:cluster": cluster}, {*region.estate.volumes}
    [node], _ = region.estate.launch(
        Launch(IMAGES[0].image_id, tags=tuple(tags.items()), devices=devices)
    )
    for name in region.estate.volumes.keys() - before:
        region.estate.volumes[name].tags |= tags | {"Team": "shop"}
    return node


async def create_disk(aws, tags, *nodes):
    made = await aws.ec2(
        "create_volume",
        AvailabilityZone="eu-west-1a",
        Size=SHARED,
        VolumeType="io2",
        Iops=100,
        MultiAttachEnabled=True,
        TagSpecifications=[tagged("volume", tags)],
    )
    device = f"/dev/sd{'y' if 'muster:disk' in tags else 'x'}"
    for node in nodes:
        await aws.ec2("attach_volume", VolumeId=made["VolumeId"], InstanceId=node, Device=device)
    return made["VolumeId"]


async def create_role(aws, *services):
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole"}
    trust["Principal"] = {"Service": "backup.amazonaws.com"}
    allow = {"Effect": "Allow", "Action": [f"{each}:*" for each in services], "Resource": "*"}
    trusted, allowed = (
        json.dumps({"Version": "2012-10-17", "Statement": [each]}) for each in (trust, allow)
    )
    made = await aws.call("iam", "create_role", RoleName="jobs", AssumeRolePolicyDocument=trusted)
    await aws.call(
        "iam", "put_role_policy", RoleName="jobs", PolicyName="jobs", PolicyDocument=allowed
    )
    return made["Role"]["Arn"]


async def run(step, *words, account=ACCOUNT):
    """Return the exit code, and the output on one line."""
    out = io.StringIO()
    where = ("--cluster=db", "--region=eu-west-1", f"--account={account}")
    line = ["derive", *where, *words, f"--step={step}"]
    code = await asyncio.to_thread(cli.main, line, Context(out=out, err=out))
    return code, " ".join(out.getvalue().split())


async def list_snapshots(aws):
    return (await aws.ec2("describe_snapshots", OwnerIds=["self"]))["Snapshots"]


async def test_each_data_volume_of_the_cluster_gets_a_snapshot(region, aws):
    nodes = [launch(region).instance_id for _ in range(2)]
    launch(region, "other")
    assert (await run("snapshot", "--database"))[0] == 0
    taken = await list_snapshots(aws)
    assert [(each["VolumeSize"], each["State"]) for each in taken] == [(DATA, "completed")] * 2
    tags = [{each["Key"]: each["Value"] for each in one["Tags"]} for one in taken]
    assert {each["instance-id"] for each in tags} == {*nodes}
    assert all((CLUSTER | {"Team": "shop"}).items() <= each.items() for each in tags)


async def test_stopped_clusters_disk_gets_the_snapshot_that_a_restore_chooses(region, aws, running):
    nodes = await running(2, tags=CLUSTER, subnet_id=next(iter(region.estate.subnets)))
    volume = await create_disk(aws, DISK, *nodes)
    await create_disk(aws, CLUSTER | {"muster:restore": ebs.BESIDE}, nodes[0])
    for node in nodes:
        await region.stop_instance(node)
        await region.settled(node)
    code, said = await run("snapshot")
    [taken] = await list_snapshots(aws)
    assert (code, taken["VolumeId"]) == (0, volume)

    disk = DiskState.of_document({"volume": volume, "spec": {"name": "data", "tags": DISK}})
    store = ebs.Ebs(steps.Aws("eu-west-1"), disk)
    listed = await asyncio.to_thread(store.list_snapshots)
    chosen = choose_snapshot(disk, listed, RestoreRequest(), "")
    assert (chosen.point.id, store.list_missing_tags(chosen)) == (taken["SnapshotId"], {})
    assert chosen.point.label.startswith("before-roll-")
    assert chosen.point.label in said


async def test_disk_without_nodes_gets_a_snapshot(aws):
    volume = await create_disk(aws, DISK)
    await create_disk(aws, DISK | {"muster:cluster": "other"})
    assert (await run("snapshot"))[0] == 0
    assert [each["VolumeId"] for each in await list_snapshots(aws)] == [volume]


async def test_disk_that_only_the_module_finds_gets_a_snapshot(aws):
    volume = await create_disk(aws, {"Cluster": "db", "muster:disk": "data"})  # discovery.tag
    assert (await run("snapshot", f"--volume={volume}"))[0] == 0
    assert [each["VolumeId"] for each in await list_snapshots(aws)] == [volume]


@pytest.mark.parametrize(("words", "sizes"), [((), []), (("--database",), [ROOT])])
async def test_root_volume_is_saved_only_if_it_has_the_database(region, aws, words, sizes):
    launch(region, has_volume=False)
    assert (await run("snapshot", *words))[0] == 0
    assert [each["VolumeSize"] for each in await list_snapshots(aws)] == sizes


async def test_failed_snapshot_names_the_way_out_for_this_cluster_only(region, monkeypatch):
    launch(region)
    region.estate.snapshots_fail = True
    code, said = await run("snapshot")
    assert (code != 0, f"{steps.SKIP}=db tofu apply" in said) == (True, True)
    monkeypatch.setenv(steps.SKIP, "other")
    assert (await run("snapshot"))[0] != 0
    monkeypatch.setenv(steps.SKIP, "db")
    assert (await run("snapshot"))[0] == 0


async def test_credentials_of_another_account_do_not_prove_that_there_is_no_data():
    code, said = await run("snapshot", account="999999999999")
    assert (code, "999999999999" in said) == (1, True)


@pytest.mark.parametrize(
    ("services", "failure"),
    [
        (("backup", "elasticfilesystem", "kms"), ""),
        (("backup", "elasticfilesystem"), "completed with issues"),
        (("backup", "kms"), "elasticfilesystem:Backup"),
    ],
)
async def test_file_system_needs_a_job_that_completes_without_issues(
    region, aws, services, failure
):
    own = region.efs.create({"CreationToken": "a", "Encrypted": True, "KmsKeyId": KEY})
    role = await create_role(aws, *services)
    words = (f"--file-system={own.file_system_id}", "--vault=own", f"--role={role}")
    code, said = await run("snapshot", *words)
    [point] = region.backup.points.values()
    assert (code == 0, (failure or point.arn) in said) == (not failure, True)


async def test_given_file_system_is_backed_up_as_its_owner_does(region, aws):
    given = await aws.call("efs", "create_file_system")
    word, role = f"--given-file-system={given['FileSystemId']}", await create_role(aws, "*")
    region.backup.job_seconds = 0

    async def back_up(vault):
        asked = {"ResourceArn": given["FileSystemArn"], "IamRoleArn": role}
        await aws.call("backup", "start_backup_job", BackupVaultName=vault, **asked)

    await back_up("aws/efs/automatic-backup-vault")
    code, said = await run("snapshot", word)
    assert (code, "start-backup-job" in said) == (1, True)
    await back_up("own")
    assert (await run("snapshot", word))[0] == 0
    assert [each.vault for each in region.backup.points.values()][1:] == ["own", "own"]


async def create_rule(aws, cluster="db"):
    await aws.call(
        "rbin",
        "create_rule",
        ResourceType="EBS_VOLUME",
        ResourceTags=[{"ResourceTagKey": "muster:cluster", "ResourceTagValue": cluster}],
        RetentionPeriod={"RetentionPeriodValue": 7, "RetentionPeriodUnit": "DAYS"},
    )


async def terminate(region, node):
    await region.terminate_instance(node.instance_id)
    await region.settled(node.instance_id)


async def await_calls(region, service, count):
    async with asyncio.timeout(30):
        while len(region.calls.list(service=service)) < count:  # noqa: ASYNC110 - no events
            await asyncio.sleep(0.01)


async def test_roll_waits_while_the_first_rule_would_keep_nothing(region, aws):
    early, late, retaining = launch(region), launch(region), region.estate.recycle_bin
    retaining.pending_seconds = 1800
    await create_rule(aws)
    waiting = asyncio.create_task(run("await-rule"))
    await await_calls(region, "rbin", 6)
    await terminate(region, early)
    assert (waiting.done(), retaining.retained) == (False, {})
    retaining.pending_seconds = 0
    assert (await waiting)[0] == 0
    await terminate(region, late)
    assert len(retaining.retained) == 1


async def test_roll_is_refused_without_the_clusters_rule(region, aws, monkeypatch):
    monkeypatch.setattr(recycle_bin, "UNSEEN", 0.05)
    region.estate.recycle_bin.pending_seconds = 0
    await create_rule(aws, "other")
    code, said = await run("await-rule")
    assert (code, "keep_deleted_volumes_days = 0" in said) == (1, True)


async def test_denied_call_names_the_rights_and_no_policy_file(region):
    region.faults.add(Fault(service="rbin", code="AccessDeniedException", status=403))
    code, said = await run("await-rule")
    assert (code, "allow rbin:ListRules" in said, "policy.json" in said) == (1, True, False)


@pytest.mark.parametrize("step", ["await-rule", "await-deletions"])
async def test_nothing_waits_for_the_bin_if_only_the_provider_has_credentials(region, step):
    launch(region)
    assert (await run(step, account="999999999999"))[0] == 0


async def test_rule_stays_until_the_last_root_volume_is_deleted(region):
    first, last = launch(region), launch(region)
    launch(region, "other")
    waiting = asyncio.create_task(run("await-deletions"))
    await terminate(region, first)
    region.calls.clear()
    await await_calls(region, "ec2", 3)
    assert not waiting.done()
    await terminate(region, last)
    assert (await waiting)[0] == 0  # although the data volumes stay
