"""Backups that work, root volumes that stay, and the manual's recipes for deleted data.

The real provider and the AWS CLI run against a region without machines.
"""

import asyncio
import json
import subprocess
from datetime import timedelta

import pytest
from cfnlint import api as cfn_lint
from tests.terraform.test_kept_data import Cluster, on, restore_as_in_the_manual

import aws_cli
import rehearsed
from fake_ec2.backup import RecoveryPoint
from fake_ec2.model import ACCOUNT
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import running as running
from fake_ec2.testing import timing as timing
from guides import fenced
from muster.init import archive
from muster_monitor import health
from musterd.adapters.aws.ec2_provisioning import Ec2Provision, tagged
from musterd.adapters.aws.session import Aws
from opentofu import Tofu
from source_tree import ROOT

pytestmark = [pytest.mark.long, pytest.mark.timeout(2400)]

LIST, RESTORE, DISCARD, DELETE_ALL = fenced(
    (ROOT / "docs/reference/deleted-data.md").read_text(), "sh"
)


async def type_in(region, script, code=0, **variables):
    environment = rehearsed.environment(region) | variables | {"PATH": aws_cli.search_path()}
    done = await asyncio.to_thread(
        subprocess.run, ["sh", "-ec", script], env=environment, capture_output=True, text=True
    )
    assert done.returncode == code, done.stderr
    return done.stdout


async def test_failed_backup_stack_is_retried_and_its_role_completes_a_job(region, tmp_path):
    def check():
        tofu = Cluster(region, tmp_path, spec=on("files", "efs")).changed()
        only = "-target=aws_cloudformation_stack.efs_backups"
        region.stacks.failing = "AWS::Backup::BackupSelection"
        assert "ROLLBACK_COMPLETE" in tofu.run("apply", "-auto-approve", only, codes=(1,)).stderr
        region.stacks.failing = ""
        tofu.apply(only)
        restore_as_in_the_manual(tofu, region)

    await asyncio.to_thread(check)
    assert [each.error for each in region.backup.points.values()] == [""]


async def test_running_cluster_gains_the_recycle_bin_and_its_backups_are_watched(
    region, aws, running, tmp_path, monkeypatch
):
    volume = {"size_gib": 1, "snapshots": {"every_hours": 6}}
    cluster = Cluster(region, tmp_path, data_volume=volume, monitoring=True, node_count=2)
    await asyncio.to_thread(cluster.changed(keep_deleted_volumes_days=0).apply)
    nodes, recycle_bin = dict(region.estate.instances), region.estate.recycle_bin
    assert recycle_bin.rules == {}
    [alarms] = (x for x in json.loads(cluster.tofu.state())["resources"] if x["name"] == "warning")
    alarms = [each["attributes"] for each in alarms["instances"]]
    assert {each["metric_name"]: each["alarm_actions"] for each in alarms} == {
        name: [cluster.tofu.output("alarm_topic_arn")] for name in health.COUNTED
    }

    rehearsed.use_region(region, monkeypatch)
    lost, node = next(iter(nodes.items()))
    port = Ec2Provision(Aws(region.estate.region))
    [watched] = await port.scheduled_volumes(tuple(node.interface.group_ids), (lost,))
    assert (watched.every_hours, region.estate.volumes[watched.volume.volume_id].size) == (6, 1)

    [by_count] = (await aws.call("dlm", "get_lifecycle_policies"))["Policies"]
    tofu = cluster.changed(keep_snapshots_days=7)
    await asyncio.to_thread(tofu.apply)
    assert await asyncio.to_thread(tofu.changes) == {}
    assert region.estate.instances.keys() == nodes.keys()
    [by_age] = (await aws.call("dlm", "get_lifecycle_policies"))["Policies"]
    assert by_age["PolicyId"] != by_count["PolicyId"]
    policy = (await aws.call("dlm", "get_lifecycle_policy", PolicyId=by_age["PolicyId"]))["Policy"]
    [schedule] = policy["PolicyDetails"]["Schedules"]
    assert schedule["RetainRule"] == {"Interval": 7, "IntervalUnit": "DAYS"}

    [rescuer] = await running(tags={}, subnet_id=node.interface.subnet_id)
    attached = {name for name, each in region.estate.volumes.items() if lost in each.attachments}
    await aws.ec2("terminate_instances", InstanceIds=[lost])
    await region.settled(lost)
    root = (await type_in(region, LIST)).split()[0]
    assert {root, watched.volume.volume_id} == attached
    await type_in(region, RESTORE, VOLUME=root, INSTANCE=rescuer)
    assert [*region.estate.volumes[root].attachments] == [rescuer]
    await type_in(region, DISCARD, VOLUME=root)
    [retained] = recycle_bin.list_unexpired()
    assert retained.exits - retained.entered == timedelta(days=7)
    await asyncio.to_thread(tofu.apply, "-destroy")
    assert (recycle_bin.rules, len(recycle_bin.list_unexpired())) == ({}, 2)  # the last node's too


async def leave_behind(aws, name):
    """Create what a cluster leaves, except for its bucket."""
    tags = tagged("volume", {"muster:cluster": name})
    made = await aws.ec2(
        "create_volume", AvailabilityZone="eu-west-1a", Size=1, TagSpecifications=[tags]
    )
    tags["ResourceType"] = "snapshot"
    await aws.ec2("create_snapshot", VolumeId=made["VolumeId"], TagSpecifications=[tags])
    files = await aws.call("efs", "create_file_system", Tags=tags["Tags"])
    backup, vault = aws.region.backup, f"muster-{name}-1"
    backup.vaults[vault] = {"muster:cluster": name}
    arn = f"arn:aws:backup:eu-west-1:{ACCOUNT}:recovery-point:{name}"
    backup.points[name] = RecoveryPoint(arn, vault, files["FileSystemArn"], made["CreateTime"])
    await aws.call("secretsmanager", "create_secret", Name=f"muster/{name}/db", SecretString="{}")


async def test_archives_bucket_outlives_destroy_until_the_recipe_deletes_all(
    region, aws, running, tmp_path
):
    bucket, folder, estate = archive.name_bucket("db", "vpc-1"), tmp_path / "db", region.estate
    folder.mkdir()
    (folder / archive.FILE).write_text(archive.format_file("db", bucket))
    tofu = Tofu.initialized(folder, tmp_path)
    tofu.use_region(region)
    await asyncio.to_thread(tofu.apply)
    template = await aws.call("cloudformation", "get_template", StackName=bucket)
    assert cfn_lint.lint(json.dumps(template["TemplateBody"]), regions=["eu-west-1"]) == []
    for number in range(205):  # more than one request deletes
        await aws.call("s3", "put_object", Bucket=bucket, Key=f"db/{number % 100}", Body=b"")
    await aws.call("s3", "delete_object", Bucket=bucket, Key="db/1")
    assert await asyncio.to_thread(tofu.changes) == {}
    await asyncio.to_thread(tofu.apply, "-destroy")
    await asyncio.to_thread(tofu.apply)
    assert (await aws.call("s3", "list_objects_v2", Bucket=bucket))["KeyCount"] == 99

    await leave_behind(aws, "db2")
    others = [*estate.volumes, *estate.snapshots, *estate.file_systems]
    await leave_behind(aws, "db")
    await aws.call("secretsmanager", "delete_secret", SecretId="muster/db/db")  # the usual mistake
    [node] = await running(tags={"muster:cluster": "db"})
    for name in ("db", "db?"):
        await type_in(region, DELETE_ALL, 1, CLUSTER=name)
    assert len(estate.volumes) == 2

    await aws.ec2("terminate_instances", InstanceIds=[node])
    await asyncio.to_thread(tofu.apply, "-destroy")
    await type_in(region, DELETE_ALL, CLUSTER="db")
    region.efs.delay_index()
    assert [*estate.volumes, *estate.snapshots, *estate.file_systems] == others
    assert [*region.backup.points] == ["db2"]
    assert (await aws.call("s3", "list_buckets"))["Buckets"] == []
    secrets = await aws.call("secretsmanager", "list_secrets", IncludePlannedDeletion=True)
    assert [each["Name"] for each in secrets["SecretList"]] == ["muster/db2/db"]

    await asyncio.to_thread(tofu.apply)  # while the tagging API still lists the bucket
    assert (await aws.call("s3", "list_objects_v2", Bucket=bucket))["KeyCount"] == 0
