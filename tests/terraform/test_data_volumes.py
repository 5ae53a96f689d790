"""The real AWS provider and data volumes, in a region without machines."""

import asyncio
import json
import shlex

import pytest
from tests.terraform.test_recoverable_data import type_in

from fake_ec2.model import IMAGES
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from guides import read_recipe
from opentofu import Tofu

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

LIST, DELETE = read_recipe("reference/terraform", "Data volumes")
_, _, REPLACE, _ = read_recipe("reference/replacing-nodes", "With Terraform")


async def test_no_change_deletes_or_detaches_a_data_volume(region, aws, tmp_path):
    tofu = await asyncio.to_thread(Tofu.prepared, tmp_path)
    tofu.use_region(region)
    tofu.variables = {
        "name": "web",
        "vpc_id": region.estate.vpc_id,
        "subnet_ids": [*region.estate.subnets],
        "image_id": IMAGES[0].image_id,
        "data_volume": {"size_gib": 50},
    }

    def volumes():
        return {each.volume_id for each in region.estate.volumes.values() if each.size >= 50}

    await asyncio.to_thread(tofu.apply)
    first = volumes()
    assert len(first) == 3
    assert len((await aws.call("dlm", "get_lifecycle_policies"))["Policies"]) == 1

    tofu.variables |= {"node_count": 2, "spec": {"cluster": {"size": 2}}}
    tofu.variables["data_volume"] = {"size_gib": 60}
    _, _, option = shlex.split(REPLACE.replace("module.cluster.", ""))
    await asyncio.to_thread(tofu.apply, option)
    [new] = volumes() - first
    assert (volumes(), region.estate.volumes[new].size) == ({*first, new}, 60)
    in_use = [each for each in map(region.estate.volumes.get, volumes()) if each.attachments]
    assert [each.size for each in in_use] == [60, 60]

    for size in (40, 55):  # below the first size, and above it
        tofu.variables["data_volume"] = {"size_gib": size}
        with pytest.raises(AssertionError, match=r"cannot\s+shrink"):
            await asyncio.to_thread(tofu.apply)
    [template] = region.estate.launch_templates.values()
    assert (len(template.versions), [each.size for each in in_use]) == (2, [60, 60])

    tofu.variables["data_volume"] = None
    assert not [each for each in await asyncio.to_thread(tofu.changes) if "aws_instance" in each]
    await asyncio.to_thread(tofu.apply, "-destroy")
    assert set(region.estate.volumes) == {*first, new}
    assert "DetachVolume" not in {call.action for call in region.calls.list()}
    assert (await aws.call("dlm", "get_lifecycle_policies"))["Policies"] == []

    await aws.ec2("create_volume", AvailabilityZone="eu-west-1a", Size=1)  # of no cluster
    listed = json.loads(await type_in(region, LIST))["Volumes"]
    assert {each["VolumeId"] for each in listed} == {*first, new}
    await type_in(region, DELETE, VOLUME=new)
    assert volumes() == first
