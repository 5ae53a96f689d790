"""The Systems Manager runbook: a new node joins, the old one leaves and is terminated."""

import asyncio
from collections.abc import Mapping
from pathlib import Path

import pytest
from tests.unit.muster.roll.played_cluster import Cluster

import runbook
from fake_ec2 import Region, State, testing
from fake_ec2.model import LaunchTemplate
from fake_ec2.testing import RecordingMachines
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing

RUNBOOK = Path(__file__).resolve().parents[2] / "packaging" / "aws" / "replace-node.yaml"
IMAGE, TEMPLATE = "ami-00000000000000003", "lt-0123456789abcdef0"
TAGS: Mapping[str, str] = {"muster:cluster": "web", "muster:size": "3"}


@pytest.fixture
async def cluster(
    region: Region, machines: RecordingMachines, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Cluster:
    """Three nodes, and the launch template that they came from."""
    for name, value in testing.environment(region).items():
        monkeypatch.setenv(name, value)
    monkeypatch.setenv("AWS_DEFAULT_REGION", region.estate.region)
    marks = [{"Key": key, "Value": value} for key, value in TAGS.items()]
    data = {
        "ImageId": "ami-00000000000000001",
        "TagSpecifications": [{"ResourceType": "instance", "Tags": marks}],
    }
    template = LaunchTemplate(TEMPLATE, "web", region.estate.clock(), [data])
    region.estate.launch_templates[TEMPLATE] = template
    for one in await region.run_instances(3, tags=dict(TAGS)):
        await region.settled(one.instance_id)
    played = Cluster.on(region, tmp_path)
    machines.answers = played.answer
    return played


async def test_one_node_is_replaced(cluster: Cluster, region: Region) -> None:
    old = region.describe()[0].instance_id
    given = {"InstanceId": old, "ImageId": IMAGE, "LaunchTemplateId": TEMPLATE}
    values = await asyncio.to_thread(runbook.play, RUNBOOK, given)
    new = await region.settled(values["launch.InstanceId"])
    assert (new.image.image_id, new.tags, new.state) == (IMAGE, new.tags | TAGS, State.RUNNING)
    assert cluster.left == [old]
    assert (await region.settled(old)).state is State.TERMINATED


async def test_nothing_is_launched_into_an_unhealthy_cluster(
    cluster: Cluster, region: Region
) -> None:
    cluster.trouble = "resource db is not running"
    old = region.describe()[0].instance_id
    given = {"InstanceId": old, "ImageId": IMAGE, "LaunchTemplateId": TEMPLATE}
    with pytest.raises(AssertionError, match="not healthy"):
        await asyncio.to_thread(runbook.play, RUNBOOK, given)
    assert len(region.describe()) == 3


@pytest.mark.usefixtures("cluster")
async def test_the_successor_of_an_unencrypted_node_is_encrypted(region):
    root = {"DeviceName": "/dev/xvda", "Ebs": {"Encrypted": False}}
    template = {"LaunchTemplate": {"LaunchTemplateId": TEMPLATE}, "MinCount": 1, "MaxCount": 1}
    await testing.Aws(region).ec2("run_instances", **template, BlockDeviceMappings=[root])
    old = await region.settled(region.describe()[-1].instance_id)
    given = {"InstanceId": old.instance_id, "ImageId": IMAGE, "LaunchTemplateId": TEMPLATE}
    new = (await asyncio.to_thread(runbook.play, RUNBOOK, given))["launch.InstanceId"]
    assert [x.encrypted for x in region.estate.volumes.values() if new in x.attachments] == [True]


async def test_the_new_node_keeps_encryption_tenancy_and_the_disabled_check(cluster, region):
    key = "arn:aws:kms:eu-west-1:123456789012:key/1234abcd"
    root = {"Encrypted": True, "KmsKeyId": key, "VolumeSize": 40}
    await testing.Aws(region).ec2(
        "run_instances",
        LaunchTemplate={"LaunchTemplateId": TEMPLATE},
        MinCount=1,
        MaxCount=1,
        Placement={"Tenancy": "dedicated"},
        BlockDeviceMappings=[{"DeviceName": "/dev/xvda", "Ebs": root}],
    )
    old = await region.settled(region.describe()[-1].instance_id)
    old.interface.source_dest_check = False
    given = {"InstanceId": old.instance_id, "ImageId": IMAGE, "LaunchTemplateId": TEMPLATE}
    values = await asyncio.to_thread(runbook.play, RUNBOOK, given)
    new = region.estate.instance(values["launch.InstanceId"])
    [volume] = [one for one in region.estate.volumes.values() if new.instance_id in one.attachments]
    assert (volume.key, volume.size) == (key, 40)
    assert (new.tenancy, new.interface.source_dest_check) == ("dedicated", False)
    assert cluster.left == [old.instance_id]


async def test_a_template_that_lacks_an_interface_launches_nothing(cluster, region):
    old = region.describe()[0].instance_id
    region.estate.attach_interface(old)
    given = {"InstanceId": old, "ImageId": IMAGE, "LaunchTemplateId": TEMPLATE}
    with pytest.raises(RuntimeError, match="fewer network interfaces"):
        await asyncio.to_thread(runbook.play, RUNBOOK, given)
    assert (len(region.describe()), cluster.left) == (3, [])
