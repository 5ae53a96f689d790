"""The real AWS provider applies the one-subnet example to a region without machines."""

import asyncio
import json

import pytest
from moto.secretsmanager.models import secretsmanager_backends

from fake_ec2.model import ACCOUNT, IMAGES
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from opentofu import Tofu

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

ADDRESS, SECRET = "127.10.0.100", {"SecretId": "musterd/web"}
VERSION = "module.cluster.aws_secretsmanager_secret_version.token[0]"


@pytest.fixture
async def tofu(region, aws, tmp_path):
    subnet = next(iter(region.estate.subnets))
    await aws.ec2("modify_subnet_attribute", SubnetId=subnet, MapPublicIpOnLaunch={"Value": True})
    made = await asyncio.to_thread(Tofu.prepared, tmp_path, "examples/one-subnet")
    made.use_region(region)
    made.variables = {"subnet_id": subnet, "image_id": IMAGES[0].image_id, "address": ADDRESS}
    return made


async def test_fenced_holder_of_the_elastic_ip_still_reaches_aws(tofu, region, aws):
    await asyncio.to_thread(tofu.apply)
    holder = (await region.settled(region.describe()[0].instance_id)).instance_id
    place = {"NetworkInterfaceId": region.estate.instance(holder).interface.interface_id}
    await aws.ec2("assign_private_ip_addresses", **place, PrivateIpAddresses=[ADDRESS])
    [allocation] = region.estate.elastic
    await aws.ec2("associate_address", **place, AllocationId=allocation, PrivateIpAddress=ADDRESS)
    for action in ("stop_instances", "start_instances"):
        await aws.ec2(action, InstanceIds=[holder])
        await region.settled(holder)
    assert holder not in region.estate.internet.addresses
    services = ("ec2", "secretsmanager", "monitoring", "ssm", "ssmmessages", "autoscaling")
    assert [each for each in services if not region.estate.internet.reaches(holder, each)] == []
    assert await asyncio.to_thread(tofu.changes) == {}


async def rotate(aws):
    """Write three values, then delete the versions without a label, as AWS does in time."""
    [secret] = secretsmanager_backends[ACCOUNT]["eu-west-1"].secrets.values()
    [first] = secret.versions.values()
    own_labels = [each for each in first["version_stages"] if each != "AWSCURRENT"]
    for value in ("trust", "issue", "drop"):
        await aws.call("secretsmanager", "put_secret_value", **SECRET, SecretString=value)
    first["version_stages"] += own_labels  # AWS moves only its own labels; moto drops all
    for name in [name for name, each in secret.versions.items() if not each["version_stages"]]:
        del secret.versions[name]


async def test_apply_keeps_a_rotated_token(tofu, aws):
    await asyncio.to_thread(tofu.apply, f"-target={VERSION}")
    await rotate(aws)
    await asyncio.to_thread(tofu.apply, f"-target={VERSION}")
    assert (await aws.call("secretsmanager", "get_secret_value", **SECRET))[
        "SecretString"
    ] == "drop"


async def test_version_without_the_label_is_kept_and_reported(tofu, aws):
    """A state whose version never had the label, after a rotation."""
    await asyncio.to_thread(tofu.apply, f"-target={VERSION}")
    first = (await aws.call("secretsmanager", "get_secret_value", **SECRET))["VersionId"]
    label = {**SECRET, "VersionStage": "terraform"}
    stage = ("secretsmanager", "update_secret_version_stage")
    await aws.call(*stage, **label, RemoveFromVersionId=first)
    await aws.call("secretsmanager", "put_secret_value", **SECRET, SecretString="rotated")

    def planned():
        plan = tofu.plan()
        [change] = [each for each in plan["resource_changes"] if each["address"] == VERSION]
        [check] = [each for each in plan["checks"] if each["address"]["name"] == "token_version"]
        return change["change"]["actions"], check["status"], first in json.dumps(check)

    assert await asyncio.to_thread(planned) == (["no-op"], "fail", True)
    await aws.call(*stage, **label, MoveToVersionId=first)
    assert await asyncio.to_thread(planned) == (["no-op"], "pass", False)
