"""`apply` changes a shared disk's volume in the fake region, or says why it cannot."""

import asyncio
from dataclasses import replace
from functools import cache

import pytest
from tests.unit.muster_helper.maintenance.test_apply_plan import change_spec, params, run_cluster

from fake_ec2 import testing
from fake_ec2.credentials import Caller
from fake_ec2.policy import Policy
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from fake_member import FakeMember
from muster_check import policy
from muster_common.aws import volume_changes
from muster_common.errors import HelperError
from muster_common.messages.stores import volume_changes as messages
from muster_common.messages.tables.founding import DISK_PROPERTY_FIXED
from muster_helper.maintenance.apply_plan import apply
from muster_helper.maintenance.diff_config import compare
from muster_helper.system import ec2_instance, spec_history
from muster_spec.protocol.helper_protocol import ApplyParams

DISK = '[[shared_disk]]\nname = "data"\ncreate = { size = 10, iops = 200 }'
TAGS = [{"Key": "muster:cluster", "Value": "web"}, {"Key": "muster:disk", "Value": "data"}]


class Cluster:
    def __init__(self, node, region, volume):
        self.node, self.region, self.volume = node, region, volume
        settings = node.host().settings(node.configure_params().tags)
        spec_history.remember(node.host(), settings)
        self.spec, self.applied = settings.spec, (("shared_disk", settings.keys["shared_disk"]),)
        self.asked = params(node)

    def edit(self, old, new):
        self.node.paths.spec.write_text(self.node.paths.spec.read_text().replace(old, new))
        self.asked = replace(params(self.node, "shared_disk"), applied=self.applied)

    def host(self):
        return replace(self.node.host(), owned=cache(ec2_instance.owned))

    async def plan(self):
        return await asyncio.to_thread(compare, self.host(), self.asked)

    async def apply(self):
        wanted = ApplyParams(self.asked, (await self.plan()).digest, restart=False)
        await asyncio.to_thread(apply, self.host(), wanted)

    async def fail(self):
        with pytest.raises(HelperError) as raised:
            await self.apply()
        return raised.value.code

    def enforce(self, monkeypatch, without=""):
        printed = policy.for_spec(self.spec, self.region.estate.region, "123456789012")
        kept = [each for each in printed if each["Sid"] != without]
        permissions = self.region.permissions
        permissions.set("node", Policy({"Version": "2012-10-17", "Statement": kept}))
        check, caller = permissions.check_ec2, Caller("i-0", "node", "2.0")
        monkeypatch.setattr(permissions, "check_ec2", lambda _, *call: check(caller, *call))


@pytest.fixture
async def cluster(region, aws, tmp_path, monkeypatch):
    for name, value in testing.environment(region).items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr(volume_changes, "PAUSE", 0.02)
    made = await aws.ec2(
        "create_volume",
        AvailabilityZone="eu-west-1a",
        Size=10,
        Iops=200,
        VolumeType="io2",
        MultiAttachEnabled=True,
        TagSpecifications=[{"ResourceType": "volume", "Tags": TAGS}],
    )
    node = FakeMember(tmp_path / "node")
    change_spec(node, DISK)
    run_cluster(node)
    return Cluster(node, region, region.estate.volumes[made["VolumeId"]])


async def test_size_and_iops_change_in_one_modification_under_the_printed_policy(
    cluster, monkeypatch
):
    cluster.region.estate.modifying_seconds, cluster.region.estate.optimizing_seconds = 0.2, 3600
    cluster.edit("size = 10, iops = 200", "size = 20, iops = 100")
    assert (await cluster.plan()).unfollowed == ("shared_disk",)
    cluster.enforce(monkeypatch, without="GrowSharedDisk")
    assert await cluster.fail() == messages.VOLUME_CHANGE_DENIED.code
    cluster.enforce(monkeypatch)
    await cluster.apply()
    volume, left = cluster.volume, await cluster.plan()
    assert (volume.size, volume.iops, len(volume.modifications)) == (20, 100, 1)
    assert (left.commands, left.differences, left.unfollowed) == ((), (), ())


async def test_impossible_changes_are_refused_when_planning(cluster):
    for kind, old, new, message in (
        ("io2", "size = 10", "size = 9", messages.VOLUME_SHRINKS),
        ("io1", "size = 10", "size = 11", messages.VOLUME_NOT_MODIFIABLE),
        ("io2", '"data"', '"other"', messages.VOLUME_NOT_CREATED),
        ("io2", "iops = 200", 'iops = 200, kind = "io1"', DISK_PROPERTY_FIXED),
    ):
        cluster.volume.kind = kind
        cluster.edit(old, new)
        with pytest.raises(HelperError) as raised:
            await cluster.plan()
        assert raised.value.code == message.code
        cluster.edit(new, old)


async def test_changes_in_the_console_are_drift_and_stay(cluster):
    cluster.volume.size, cluster.volume.iops = 30, 900
    plan = await cluster.plan()
    assert (plan.commands, [each.drift for each in plan.differences]) == ((), [True, True])
    cluster.edit("size = 10", "size = 40")
    await cluster.apply()
    assert (cluster.volume.size, cluster.volume.iops) == (40, 900)


async def test_volume_grows_to_its_unchanged_size_as_the_plan_shows(cluster):
    cluster.volume.size = 4
    [command] = (await cluster.plan()).commands
    assert command.argv[-2:] == ("--size", "10")
    await cluster.apply()
    assert cluster.volume.size == 10


async def test_change_of_another_table_neither_grows_a_volume_nor_needs_that_right(
    cluster, monkeypatch
):
    change_spec(cluster.node, "[property]\nbatch-limit = 7")
    cluster.asked, cluster.volume.size = params(cluster.node, "property.batch-limit"), 4
    cluster.enforce(monkeypatch, without="GrowSharedDisk")
    assert [each.program for each in (await cluster.plan()).commands] == ["pcs"]
    await cluster.apply()
    [size] = [each for each in (await cluster.plan()).differences if each.live == "4"]
    assert (size.drift, cluster.volume.size) == (True, 4)
    cluster.enforce(monkeypatch)
    cluster.asked = params(cluster.node)
    await cluster.apply()
    assert cluster.volume.size == 10


async def test_limits_and_failures_of_ec2_are_never_reported_as_applied(cluster, aws):
    estate, volume = cluster.region.estate, cluster.volume.volume_id
    cluster.edit("size = 10", "size = 20")
    estate.modifications_fail = True
    assert await cluster.fail() == messages.VOLUME_CHANGE_REFUSED.code
    estate.modifications_fail = False
    for size in (11, 12, 13):
        await aws.ec2("modify_volume", VolumeId=volume, Size=size)
    estate.optimizing_seconds = 3600
    assert await cluster.fail() == messages.VOLUME_BUSY.code
    estate.optimizing_seconds = 0
    assert await cluster.fail() == messages.VOLUME_RATE_EXCEEDED.code
    assert (await cluster.plan()).unfollowed == ("shared_disk",)


async def test_next_apply_waits_for_the_same_modification(cluster, monkeypatch):
    cluster.region.estate.modifying_seconds = 3600
    monkeypatch.setattr(volume_changes, "PATIENCE", 0)
    cluster.edit("size = 10", "size = 20")
    assert [await cluster.fail(), await cluster.fail()] == [messages.VOLUME_CHANGE_SLOW.code] * 2
    assert len(cluster.volume.modifications) == 1
