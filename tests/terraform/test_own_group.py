"""The manual's commands for a group without the module, in a region without machines."""

import pytest
from tests.terraform.test_auto_scaling import until, waiting
from tests.terraform.test_recoverable_data import type_in

from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from guides import read_recipe
from scaled import IMAGE, NEXT_IMAGE

pytestmark = pytest.mark.long

_, CREATE = read_recipe("reference/auto-scaling", "A group of your own")
[REFRESH] = read_recipe("reference/auto-scaling", "A new image")
[REPLACE] = read_recipe("replacing-nodes", "Replace one node")


def template(image):
    return {"LaunchTemplateName": "web", "LaunchTemplateData": {"ImageId": image}}


@pytest.fixture
async def group(region, aws):
    made = (await aws.ec2("create_launch_template", **template(IMAGE)))["LaunchTemplate"]
    subnets = ",".join(region.estate.subnets)
    await type_in(region, CREATE, TEMPLATE=made["LaunchTemplateId"], SUBNETS=subnets)
    group = region.auto_scaling.groups["web"]
    await until(lambda: len(waiting(group)) == 3)
    for one in waiting(group):
        region.auto_scaling.complete(group, one, "muster-joined", "CONTINUE")
    return group


async def test_replaced_node_waits_while_its_successor_is_launched(region, group):
    old = next(iter(group.members.values()))
    await type_in(region, REPLACE, INSTANCE=old.instance_id)
    await until(lambda: waiting(group) and old.state == "Terminating:Wait")
    assert len(group.members) == 4


async def test_refresh_launches_one_successor_before_a_node_leaves(region, aws, group):
    old = [*group.members.values()]
    await aws.ec2("create_launch_template_version", **template(NEXT_IMAGE))
    await type_in(region, REFRESH)
    await until(lambda: waiting(group))
    [new] = waiting(group)
    assert region.estate.instance(new.instance_id).image.image_id == NEXT_IMAGE
    assert ([one.state for one in old], len(group.members)) == (["InService"] * 3, 4)

    region.auto_scaling.complete(group, new, "muster-joined", "CONTINUE")
    await until(lambda: [one.state for one in old].count("Terminating:Wait") == 1)
