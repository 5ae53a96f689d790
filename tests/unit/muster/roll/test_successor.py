"""`muster image roll` launches an instance like the old one, or refuses before any change."""

import pytest
from tests.unit.muster.roll.played_cluster import Cluster

from fake_ec2 import Fault, State
from fake_ec2.testing import Aws
from muster.image import remote, roll, successor

OLD, NEW = "ami-00000000000000001", "ami-00000000000000003"
ROLL = ("roll", "--cluster", "web", "--image", NEW, "--canary")
KEY = "arn:aws:kms:eu-west-1:123456789012:key/1234abcd"
ROOT = {"VolumeType": "gp3", "VolumeSize": 40, "Iops": 4000, "Throughput": 250}
ENCRYPTED = {"Encrypted": True, "KmsKeyId": KEY}


@pytest.fixture
def launch(region, machines, tmp_path, monkeypatch):
    """Launch the cluster's instance with these parameters."""
    for module in (roll, remote, successor):
        monkeypatch.setattr(module, "POLL", 0.01)
    monkeypatch.setattr(roll, "PATIENCE", 30.0)
    machines.answers = Cluster.on(region, tmp_path).answer

    async def launch(**params):
        tags = [{"Key": "muster:cluster", "Value": "web"}, {"Key": "Cost Center", "Value": "7"}]
        kinds = ("instance", "network-interface", "volume")
        params["TagSpecifications"] = [{"ResourceType": kind, "Tags": tags} for kind in kinds]
        await Aws(region).ec2("run_instances", ImageId=OLD, MinCount=1, MaxCount=1, **params)
        await region.run_instances(1, tags={"muster:cluster": "web"}, image_id=NEW)
        old, _ = [await region.settled(each.instance_id) for each in region.describe()]
        return old

    return launch


def traits(region, one):
    volumes = [
        (at.device, each.kind, each.size, each.iops, each.throughput, each.key, each.tags)
        for each in region.estate.volumes.values()
        if (at := each.attachments.get(one.instance_id))
    ]
    interfaces = [
        (each.subnet_id, each.group_ids, each.source_dest_check, each.tags)
        for each in (one.interface, *one.others)
    ]
    return (
        sorted(volumes),
        interfaces,
        one.tenancy,
        one.cpu_credits,
        one.metadata,
        one.instance_type,
    )


async def test_volumes_interfaces_and_placement_are_copied(muster, launch, region):
    group = await Aws(region).ec2("create_security_group", GroupName="link", Description="link")
    subnet = list(region.estate.subnets)[1]
    settings = {"CpuOptions": {"CoreCount": 1, "ThreadsPerCore": 1}, "EbsOptimized": True}
    old = await launch(
        InstanceType="t3.large",
        BlockDeviceMappings=[
            {"DeviceName": "/dev/xvda", "Ebs": ROOT | ENCRYPTED},
            {"DeviceName": "/dev/sdf", "Ebs": {"VolumeType": "gp2", "VolumeSize": 5, **ENCRYPTED}},
        ],
        NetworkInterfaces=[
            {"DeviceIndex": 0, "SubnetId": subnet},
            {"DeviceIndex": 1, "SubnetId": subnet, "Groups": [group["GroupId"]]},
        ],
        Placement={"Tenancy": "dedicated"},
        CreditSpecification={"CpuCredits": "unlimited"},
        Monitoring={"Enabled": True},
        **settings,
    )
    old.interface.source_dest_check = False
    before = traits(region, old)
    said = await muster(*ROLL)
    assert (said.code, said.err) == (0, "")
    new = region.describe()[-1]
    assert traits(region, new) == before
    assert new.settings == old.settings | {"MaintenanceOptions": {"AutoRecovery": "disabled"}}


async def test_a_shared_disk_is_left_to_the_daemon(muster, launch, region):
    old, aws = await launch(), Aws(region)
    region.estate.volume_seconds = 0.0
    disk = {"Size": 4, "VolumeType": "io2", "Iops": 100, "MultiAttachEnabled": True}
    volume = (await aws.ec2("create_volume", AvailabilityZone=old.zone, **disk))["VolumeId"]
    await aws.ec2("attach_volume", VolumeId=volume, InstanceId=old.instance_id, Device="/dev/sdf")
    assert (await muster(*ROLL)).code == 0
    new = region.describe()[-1].instance_id
    attached = [one for one in region.estate.volumes.values() if new in one.attachments]
    assert [one.attachments[new].device for one in attached] == ["/dev/xvda"]
    assert {*region.estate.volumes} == {volume, attached[0].volume_id}


@pytest.mark.parametrize(
    "root", [ROOT | {"VolumeType": "gp3a"}, {"VolumeType": "io2a", "VolumeSize": 40, "Iops": 500}]
)
async def test_adaptive_volumes_keep_their_performance(muster, launch, region, root):
    old = await launch(BlockDeviceMappings=[{"DeviceName": "/dev/xvda", "Ebs": root}])
    before = traits(region, old)
    assert (await muster(*ROLL)).code == 0
    assert traits(region, region.describe()[-1]) == before


async def test_successor_of_an_unencrypted_node_is_encrypted(muster, launch, region):
    devices = [{"DeviceName": name, "Ebs": {"VolumeSize": 9}} for name in ("/dev/xvda", "/dev/sdf")]
    await launch(BlockDeviceMappings=devices)
    assert (await muster(*ROLL)).code == 0
    new = region.describe()[-1].instance_id
    volumes = [one for one in region.estate.volumes.values() if new in one.attachments]
    assert [one.encrypted for one in volumes] == [True, True]


async def test_an_interrupted_roll_still_turns_the_check_off(muster, launch, region):
    old = await launch()
    old.interface.source_dest_check = False
    tags = {"muster:cluster": "web", "muster:replaces": old.instance_id}
    [new] = await region.run_instances(1, tags=tags, image_id=NEW)
    unknown = "InvalidNetworkInterfaceID.NotFound"
    region.faults.add(Fault(action="ModifyNetworkInterfaceAttribute", code=unknown, count=1))
    assert (await muster(*ROLL)).code == 0
    assert not new.interface.source_dest_check


async def test_a_successor_that_ec2_terminates_ends_the_roll(muster, launch, machines):
    old = await launch()
    machines.refuse = True
    said = await muster(*ROLL)
    assert "was terminated before it joined" in said.err
    assert old.state is State.RUNNING


KEPT = [{"DeviceName": "/dev/sdf", "Ebs": {"VolumeSize": 5, "DeleteOnTermination": False}}]


@pytest.mark.parametrize(
    ("params", "tags", "reason"),
    [
        ({"DisableApiTermination": True}, {}, "termination protection"),
        ({"InstanceMarketOptions": {"MarketType": "spot"}}, {}, "spot"),
        ({"BlockDeviceMappings": KEPT}, {}, "outlive the instance"),
        ({}, {"muster:managed-by": "terraform"}, "-replace="),
        ({}, {"aws:autoscaling:groupName": "web"}, "start-instance-refresh"),
    ],
)
async def test_uncopyable_instance_is_refused(muster, launch, region, params, tags, reason):
    (await launch(**params)).tags.update(tags)
    for more in ((), ("--dry-run",)):
        said = await muster(*ROLL, *more)
        assert (said.code, reason in said.err) == (1, True)
    assert [each.state for each in region.describe()] == [State.RUNNING] * 2


async def test_without_the_right_to_turn_the_check_off_nothing_is_launched(muster, launch, region):
    (await launch()).interface.source_dest_check = False
    region.faults.add(Fault(action="ModifyNetworkInterfaceAttribute", code="UnauthorizedOperation"))
    said = await muster(*ROLL)
    assert "ec2:ModifyNetworkInterfaceAttribute" in said.err
    assert len(region.describe()) == 2
