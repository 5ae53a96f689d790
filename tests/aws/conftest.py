"""Makes every AWS call of the product once, against the fake region."""

import asyncio
import io
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from aiohttp.test_utils import unused_port
from tests.unit.muster.roll.played_cluster import Cluster

from aws_contract import Call, heard
from fake_ec2 import Region, Timing, testing
from fake_ec2.estate import Launch
from muster.cli import main as cli
from muster.cli.context import Context
from muster.image import import_snapshot, launch, remote
from muster.image import roll as replace_instances
from muster_common.aws.volume_changes import VolumeChange
from muster_common.errors import CloudError
from muster_common.model.balancer import Target
from muster_helper.system import ec2_instance
from muster_spec.spec.schema import Secret, SecretSource
from muster_spec.spec.sections.addresses import DnsName
from muster_spec.spec.sections.shared_disks import NewVolume
from musterd.adapters.aws.auto_scaling import AutoScaling
from musterd.adapters.aws.ec2 import Ec2
from musterd.adapters.aws.ec2_provisioning import Ec2Provision
from musterd.adapters.aws.load_balancing import LoadBalancing
from musterd.adapters.aws.route53 import Route53
from musterd.adapters.aws.session import Aws
from musterd.adapters.aws.token_source import token_source
from musterd.adapters.node.clock import SystemClock
from musterd.interfaces.ports import REHEARSED

BUCKET = "muster-image-123456789012-eu-west-1"
TAGS = {"muster:cluster": "web", "muster:disk": "data"}


@pytest.fixture(scope="session")
def recorded(tmp_path_factory: pytest.TempPathFactory) -> dict[str, tuple[Call, ...]]:
    """Return who calls -> its calls: `node` (daemon and root helper), `image` and `roll`."""
    folder = tmp_path_factory.mktemp("calls")
    return asyncio.run(_played(folder))


async def _played(folder: Path) -> dict[str, tuple[Call, ...]]:
    machines = testing.RecordingMachines()
    timing = Timing(start=0.0, stop=0.0, imports=0.1, volumes=0.0)
    found: dict[str, tuple[Call, ...]] = {}
    async with testing.on_loopback(machines, timing, folder, folder / "ca") as region:
        with pytest.MonkeyPatch.context() as patch:
            for name, value in testing.environment(region).items():
                patch.setenv(name, value)
            patch.setenv("AWS_DEFAULT_REGION", region.estate.region)
            patch.setattr(import_snapshot, "POLL", 0.05)
            patch.setattr(launch, "POLL", 0.02)
            patch.setattr(remote, "POLL", 0.02)
            patch.setattr(replace_instances, "POLL", 0.02)
            cluster = Cluster.on(region, folder)
            machines.answers = cluster.answer
            for caller, story in (("node", _node), ("image", _image), ("roll", _roll)):
                calls: list[Call] = []
                with heard(calls.append):
                    await story(region, folder)
                found[caller] = tuple(calls)
    return found


async def _name(region: Region, zones: Route53) -> None:
    administrator = testing.Aws(region)
    made = await administrator.call(
        "route53", "create_hosted_zone", Name="example.com", CallerReference="once"
    )
    zone = made["HostedZone"]["Id"].rpartition("/")[2]
    name = DnsName("dns", "db.example.com", zone)
    await zones.record_of(name)
    await zones.create_record(name, "127.10.0.11")


async def _balancer(region: Region, groups: LoadBalancing) -> None:
    assert await groups.describe("web") is None
    await testing.create_balancer(testing.Aws(region), "web", unused_port())
    group = await groups.describe("web")
    assert group is not None
    assert group.balancers[0].is_cross_zone
    await groups.register(group, Target("127.10.0.11", 28_064))
    [target] = await groups.targets(group)
    await groups.deregister(group, target)


async def _group(region: Region, groups: AutoScaling, instance_id: str, subnet: str) -> None:
    made = await testing.Aws(region).call(
        "ec2",
        "create_launch_template",
        LaunchTemplateName="web",
        LaunchTemplateData={"ImageId": "ami-00000000000000001", "InstanceType": "t3.small"},
    )
    await testing.Aws(region).call(
        "autoscaling",
        "create_auto_scaling_group",
        AutoScalingGroupName="web",
        LaunchTemplate={"LaunchTemplateId": made["LaunchTemplate"]["LaunchTemplateId"]},
        MinSize=0,
        MaxSize=1,
        VPCZoneIdentifier=subnet,
    )
    await groups.describe("web")
    assert await groups.suspend("web", "HealthCheck")
    assert not await groups.complete("web", "muster-joined", instance_id, abandon=True)
    assert not await groups.extend("web", "muster-joined", instance_id)
    assert not await groups.report_unhealthy(instance_id)
    assert not await groups.cancel_refresh("web")


async def _node(region: Region, _folder: Path) -> None:
    aws = Aws(region.estate.region)
    cloud, provision = Ec2(aws, vpc_id=region.estate.vpc_id), Ec2Provision(aws)
    [instance] = await region.run_instances(1, tags=TAGS)
    one = (await region.settled(instance.instance_id)).instance_id
    await cloud.instances("muster:cluster", "web")
    await cloud.described((one,))
    public, _ = await provision.allocate(TAGS)
    await cloud.allocation(public)
    await cloud.holders(("127.10.0.9",))
    await cloud.elastic_holders((public,))
    await provision.elastics(TAGS)
    volume = await provision.create_volume(NewVolume(4, 100), "eu-west-1a", TAGS, "a" * 64)
    await provision.volumes((volume.volume_id,))
    await provision.tagged_volumes(TAGS)
    await provision.snapshots(volume)
    await provision.scheduled_volumes((region.estate.group_id,), (one,))
    await provision.backup_jobs("arn:aws:elasticfilesystem:eu-west-1:123456789012:file-system/fs-1")
    await cloud.types(("t3.small",))
    await _name(region, Route53(aws))
    await _balancer(region, LoadBalancing(aws))
    every = await cloud.described((one,))
    await _group(region, AutoScaling(aws), one, every[0].subnet_id)
    await AutoScaling(aws).disable_source_check(every[0].interface_id)
    await cloud.attributes(tuple(replace(each, spot_request="sir-0abcdefg") for each in every))
    await cloud.probe_assignment(every[0].interface_id, every[0].address)
    await cloud.ending((one,))
    await cloud.volume_keys((one,))
    await cloud.elastic_room((TAGS,))
    abouts = {
        "ec2:AllocateAddress": ("muster:cluster=web", ""),
        "ec2:CreateVolume": ("muster:cluster=web", "eu-west-1a"),
        "ec2:AttachVolume": (volume.volume_id, one),
        "ec2:ReplaceRoute": ("rtb-0=192.0.2.1", one),
    }
    for action in sorted(REHEARSED):
        with suppress(CloudError):  # about a table or an address that is not there
            await cloud.rehearse(action, *abouts.get(action, (one, one)))
    await provision.attach(volume.volume_id, one, "/dev/sdf")
    with suppress(CloudError):
        await cloud.group_rules(("sg-0",))
    with suppress(CloudError):
        await cloud.routed(("rtb-0",), ("192.0.2.1",))
    with suppress(CloudError):
        await cloud.routed(("rtb-0",), ("192.0.2.1",), "arn:aws:iam::210987654321:role/tables")
    await provision.start(one)
    secret = Secret(SecretSource.SECRETS_MANAGER)
    await token_source(
        secret, "web", lambda: aws, SystemClock(), lambda _tokens: None, one
    ).create()
    aws.close()
    await asyncio.to_thread(ec2_instance.describe_instance, one, region.estate.region)
    await asyncio.to_thread(ec2_instance.status_checks, [one], region.estate.region)
    await asyncio.to_thread(ec2_instance.read_group_rules, [one], region.estate.region)
    await asyncio.to_thread(ec2_instance.owned, region.estate.region, addresses=True, volumes=True)
    larger = VolumeChange(volume.volume_id, {"Size": 8, "Iops": 200})
    await asyncio.to_thread(ec2_instance.modify_volume, larger, region.estate.region, lambda: None)


async def muster(*words: object) -> None:
    """Run `muster image`."""
    out, err = io.StringIO(), io.StringIO()
    context = Context(out=out, err=err)
    assert await asyncio.to_thread(cli.main, ["image", *map(str, words)], context) == 0, err


async def _roll(region: Region, _folder: Path) -> None:
    tags = {"muster:cluster": "app", "muster:size": "2"}
    root = {"DeviceName": "/dev/xvda", "Ebs": {"Encrypted": True, "VolumeType": "gp3"}}
    wanted = Launch(
        "ami-00000000000000001",
        maximum=2,
        instance_type="t3.small",
        tags=tuple(tags.items()),
        profile="muster-node",
        devices=(root,),
    )
    made, _ = region.estate.launch(wanted)
    region.lifecycle.launch(made)
    for instance in made:
        (await region.settled(instance.instance_id)).interface.source_dest_check = False
    await muster("roll", "--cluster", "app", "--image", "ami-00000000000000003", "--canary")


async def _image(region: Region, folder: Path) -> None:
    disk = folder / "node.raw"
    disk.write_bytes(b"disk".ljust(510, b"\0") + b"\x55\xaa" + bytes(1024**2))
    admin = testing.Aws(region)
    await muster("prepare")
    await muster("import", disk, "--name", "rhel9-1", "--workdir", folder, "--volume-size", 10)
    [image] = [each for each in region.estate.images.values() if each.name == "rhel9-1"]
    options = ("--cluster", "db", "--count", 1, "--size", 2, "--placement", "spread")
    await muster("launch", "--image", image.image_id, *options)
    for instance in region.describe():
        await region.terminate_instance(instance.instance_id)
    # What interrupted imports leave.
    await admin.call(
        "s3", "create_multipart_upload", Bucket=BUCKET, Key="muster-image/rhel9-1/x.raw"
    )
    await admin.call("s3", "put_object", Bucket=BUCKET, Key="muster-image/rhel9-1/d", Body=b"disk")
    region.estate.import_seconds = 3600.0
    tags: Any = {
        "ResourceType": "import-snapshot-task",
        "Tags": [{"Key": "muster:image", "Value": "rhel9-1"}],
    }
    source = {"S3Bucket": BUCKET, "S3Key": "muster-image/rhel9-1/d"}
    container = {"Format": "raw", "UserBucket": source}
    await admin.ec2("import_snapshot", DiskContainer=container, TagSpecifications=[tags])
    await muster("cleanup", "--name", "rhel9-1", "--image", "--account")
