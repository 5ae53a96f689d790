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


async def test_refresh_launches_one_successor_before_a_node_leaves(region, aws):
    def template(image):
        return {"LaunchTemplateName": "web", "LaunchTemplateData": {"ImageId": image}}

    made = (await aws.ec2("create_launch_template", **template(IMAGE)))["LaunchTemplate"]
    subnets = ",".join(region.estate.subnets)
    await type_in(region, CREATE, TEMPLATE=made["LaunchTemplateId"], SUBNETS=subnets)
    group = region.auto_scaling.groups["web"]
    await until(lambda: len(waiting(group)) == 3)
    for one in (old := waiting(group)):
        region.auto_scaling.complete(group, one, "muster-joined", "CONTINUE")

    await aws.ec2("create_launch_template_version", **template(NEXT_IMAGE))
    await type_in(region, REFRESH)
    await until(lambda: waiting(group))
    [new] = waiting(group)
    assert region.estate.instance(new.instance_id).image.image_id == NEXT_IMAGE
    assert ([one.state for one in old], len(group.members)) == (["InService"] * 3, 4)

    region.auto_scaling.complete(group, new, "muster-joined", "CONTINUE")
    await until(lambda: [one.state for one in old].count("Terminating:Wait") == 1)
