"""What precedes a roll, and what the first launch does not wait for. No node boots."""

import asyncio

import pytest
from tests.terraform.test_auto_scaling import until, waiting
from tests.terraform.test_kept_data import JENKINS, NEW_DISK, TAGS, Cluster, file_system, on

from fake_ec2 import Fault
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from muster.module_steps.steps import SKIP
from musterd.adapters.aws.ec2_provisioning import tagged
from scaled import IMAGE, NEXT_IMAGE

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

APPLY = 600  # seconds; the provider polls a pending rule without a pause, which slows the rest
GROUP = {"auto-scaling": {"enabled": True}}
DIRECTORIES = [
    {"directory": "/var/lib/jenkins", "on": "data"},
    {"directory": "/srv", "on": "files"},
]
WITH_DATA = GROUP | {
    "shared_disk": [{"name": "data", "create": NEW_DISK}],
    "efs": [{"name": "files"}],
    "resource": [JENKINS | {"data": DIRECTORIES}],
}


async def test_no_node_gets_a_new_image_until_the_data_is_saved(region, aws, tmp_path):
    estate, subnet = region.estate, next(iter(region.estate.subnets.values()))
    cluster = Cluster(region, tmp_path, spec=WITH_DATA, subnet_ids=[subnet.subnet_id])
    await asyncio.to_thread(cluster.changed(image_id=IMAGE).apply)
    group = region.auto_scaling.groups["muster-ci"]
    await until(lambda: len(waiting(group)) == 3)
    assert (estate.snapshots, region.backup.points) == ({}, {})
    tags = [tagged("volume", {"muster:cluster": "ci", "muster:disk": "data"})]
    disk = await aws.ec2(  # as the founding does
        "create_volume", AvailabilityZone=subnet.zone, Size=4, TagSpecifications=tags
    )

    def read_image():
        return region.auto_scaling.launch_request(group, "").image_id

    estate.snapshots_fail, tofu = True, cluster.changed(image_id=NEXT_IMAGE)
    for _ in range(2):
        refused = await asyncio.to_thread(tofu.run, "apply", "-auto-approve", codes=(1,))
        assert f"{SKIP}=ci" in refused.stderr
        assert (group.refreshes, read_image()) == ([], IMAGE)

    estate.snapshots_fail = False
    estate.snapshots.clear()
    region.backup.points.clear()
    await asyncio.to_thread(tofu.apply)
    [snapshot] = (await aws.ec2("describe_snapshots", OwnerIds=["self"]))["Snapshots"]
    assert (snapshot["VolumeId"], snapshot["State"]) == (disk["VolumeId"], "completed")
    [backup], [refresh] = region.backup.points.values(), group.refreshes
    assert (backup.vault, backup.error, backup.issue) == (tofu.output("efs_vault"), "", "")
    assert (refresh.started - backup.began).total_seconds() >= region.backup.job_seconds
    assert (read_image(), await asyncio.to_thread(tofu.changes)) == (NEXT_IMAGE, {})

    estate.snapshots_fail = True  # the way back must stay open
    tofu.environment[SKIP] = "ci"
    # Without the group, whose first refresh cannot be cancelled while no node answers its hooks.
    await asyncio.to_thread(
        cluster.changed(image_id=IMAGE).apply, "-target=aws_launch_template.node"
    )
    assert read_image() == IMAGE


async def test_roll_that_a_failed_apply_has_left_gets_new_snapshots(region, tmp_path):
    inputs = {"data_volume": {"size_gib": 1}, "node_count": 2, "keep_deleted_volumes_days": 0}
    cluster = Cluster(region, tmp_path, spec=GROUP, **inputs)
    await asyncio.to_thread(cluster.changed(image_id=IMAGE).apply)
    group, tofu = region.auto_scaling.groups["muster-ci"], cluster.changed(image_id=NEXT_IMAGE)
    await until(lambda: len(waiting(group)) == 2)

    for action in ("DeleteTags", "CreateOrUpdateTags"):
        region.faults.add(Fault(action, "autoscaling", code="AccessDenied", status=403))
    await asyncio.to_thread(tofu.run, "apply", "-auto-approve", codes=(1,))
    assert (len(region.estate.snapshots), group.refreshes) == (2, [])

    region.faults.clear()
    region.calls.clear()
    await asyncio.to_thread(tofu.apply)
    assert (len(region.estate.snapshots), len(group.refreshes)) == (4, 1)
    actions = [call.action for call in region.calls.list()]
    assert "DescribeSnapshots" not in actions[actions.index("StartInstanceRefresh") :]

    await asyncio.to_thread(tofu.apply)
    assert (len(region.estate.snapshots), len(group.refreshes)) == (4, 1)


async def test_new_cluster_saves_what_an_earlier_one_has_left(region, aws, tmp_path):
    kept, subnet = file_system(region, "kept", TAGS), next(iter(region.estate.subnets.values()))
    region.backup.job_seconds = 0
    only = "-target=terraform_data.saved_data"
    inputs = {"subnet_ids": [subnet.subnet_id], "keep_deleted_volumes_days": 0}
    cluster = Cluster(region, tmp_path, **inputs)
    await asyncio.to_thread(cluster.changed(spec=on("files", "efs")).apply, only)
    [backup] = region.backup.points.values()
    assert backup.resource.endswith(kept.file_system_id)

    given = (await aws.ec2("create_volume", AvailabilityZone=subnet.zone, Size=4))["VolumeId"]
    tofu = cluster.changed(spec=on("data", "shared_disk", volume=given), image_id=NEXT_IMAGE)
    await asyncio.to_thread(tofu.apply, only)
    [snapshot] = (await aws.ec2("describe_snapshots", OwnerIds=["self"]))["Snapshots"]
    assert snapshot["VolumeId"] == given


async def test_rule_stays_if_destroy_does_not_see_the_last_root_volume_go(region, tmp_path):
    failing = tmp_path / "failing"
    script = f'case "$*" in *await-deletions) [ ! -e {failing} ];; *) exec muster "$@";; esac'
    region.estate.recycle_bin.pending_seconds = 0
    tofu = Cluster(region, tmp_path, muster_command=["sh", "-c", script, "sh"]).changed()
    await asyncio.to_thread(tofu.apply, "-target=terraform_data.rule_in_use")
    failing.touch()
    await asyncio.to_thread(tofu.run, "destroy", "-auto-approve", codes=(1,))
    assert len(region.estate.recycle_bin.rules) == 1
    failing.unlink()
    await asyncio.to_thread(tofu.apply, "-destroy")
    assert region.estate.recycle_bin.rules == {}


async def test_nodes_launch_before_the_rule_works_but_are_deleted_only_under_it(region, tmp_path):
    recycle_bin = region.estate.recycle_bin
    recycle_bin.pending_seconds = 1800
    cluster = Cluster(region, tmp_path, spec=GROUP, keep_deleted_volumes_days=7)
    applying = asyncio.create_task(asyncio.to_thread(cluster.changed(image_id=IMAGE).apply))
    try:
        await until(lambda: applying.done() or len(region.estate.instances) == 3, APPLY)
        assert (len(region.estate.instances), recycle_bin.is_active) == (3, False)
    finally:
        recycle_bin.pending_seconds = 0
        await applying

    # As in the first apply of a cluster from before the rule.
    recycle_bin.rules.clear()
    recycle_bin.pending_seconds = 1800
    group, tofu = region.auto_scaling.groups["muster-ci"], cluster.changed(image_id=NEXT_IMAGE)
    applying = asyncio.create_task(asyncio.to_thread(tofu.apply))
    try:
        await until(lambda: applying.done() or recycle_bin.listings >= 3, APPLY)
        assert (applying.done(), group.refreshes) == (False, [])
    finally:
        recycle_bin.pending_seconds = 0
        await applying
    assert (len(group.refreshes), region.estate.snapshots) == (1, {})

    roots = {*region.estate.volumes}
    await asyncio.to_thread(tofu.apply, "-destroy")
    assert (len(roots) >= 3, roots - recycle_bin.retained.keys()) == (True, set())
    assert recycle_bin.rules == {}
