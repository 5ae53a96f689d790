"""The real AWS provider and the module's Auto Scaling group, in a region without machines."""

import asyncio
import json

import pytest

from fake_ec2 import State
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from iam_contract import faults
from opentofu import Tofu
from scaled import IMAGE, NEXT_IMAGE

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]


async def until(wanted, seconds=120):
    async with asyncio.timeout(seconds):
        while not wanted():  # noqa: ASYNC110 - a group has no events
            await asyncio.sleep(0.05)


def waiting(group):
    return [one for one in group.members.values() if one.state == "Pending:Wait"]


@pytest.fixture
async def tofu(region, tmp_path):
    made = await asyncio.to_thread(Tofu.prepared, tmp_path)
    made.use_region(region)
    tables = [region.estate.route_table.route_table_id]
    made.variables = {
        "name": "web",
        "vpc_id": region.estate.vpc_id,
        "subnet_ids": [*region.estate.subnets],
        "image_id": IMAGE,
        "data_volume": {"size_gib": 50},
        "spec": {
            "auto-scaling": {"enabled": True},
            "corosync": {"links": 2},
            "address": [{"kind": "overlay", "private_ip": "192.168.1.1", "route_tables": tables}],
        },
    }
    await asyncio.to_thread(made.apply)
    return made


@pytest.fixture
async def group(region, tofu):
    found = region.auto_scaling.groups[tofu.output("auto_scaling_group")]
    await until(lambda: len(waiting(found)) == 3)
    return found


async def test_only_a_new_machine_rolls_the_nodes(region, tofu, group):
    assert await asyncio.to_thread(tofu.changes) == {}
    assert {len(one.others) for one in region.describe()} == {1}

    tofu.variables["spec"]["property"] = {"batch-limit": "7"}
    tofu.variables["tags"] = {"team": "shop"}
    tofu.variables["data_volume"] = {"size_gib": 60, "iops": 4000}
    await asyncio.to_thread(tofu.apply)
    grown = [(each.size, each.iops) for each in region.estate.volumes.values() if each.size >= 50]
    assert grown == [(60, 4000)] * 3
    assert group.refreshes == []
    assert b"batch-limit" in region.auto_scaling.launch_request(group, "").user_data

    tofu.variables["image_id"] = NEXT_IMAGE
    await asyncio.to_thread(tofu.apply)
    await until(lambda: group.refresh.status == "InProgress")
    assert region.auto_scaling.launch_request(group, "").image_id == NEXT_IMAGE
    assert group.tags["team"][0] == "shop"

    tofu.variables["spec"]["auto-scaling"]["enabled"] = False
    refused = await asyncio.to_thread(tofu.run, "plan", codes=(1,))
    assert "postcondition" in refused.stderr


async def test_runbook_reports_only_the_terminated_instances_of_its_group(region, tofu, group):
    stopped, lost, joining = waiting(group)
    for one in (stopped, lost):
        region.auto_scaling.complete(group, one, "muster-joined", "CONTINUE")
    await region.stop_instance(stopped.instance_id)
    [foreign] = await region.run_instances()
    for name in (foreign.instance_id, lost.instance_id, joining.instance_id):
        await region.terminate_instance(name)
        await region.settled(name)
        await region.automation.settled()
    assert region.automation.outcomes == ["Success"] * 3
    await until(lambda: len(waiting(group)) == 2)
    assert [one.is_terminating for one in (stopped, lost, joining)] == [False, True, True]
    assert region.estate.instance(stopped.instance_id).state is State.STOPPED

    policies = [
        each["instances"][0]["attributes"]["policy"]
        for each in json.loads(tofu.state())["resources"]
        if (each["type"], each["name"]) == ("aws_iam_role_policy", "terminated")
    ]
    [statements] = [json.loads(each)["Statement"] for each in policies]
    assert [fault for each in statements for fault in faults(each)] == []

    await asyncio.to_thread(tofu.apply, "-destroy")
    assert {one.state for one in region.describe()} == {State.TERMINATED}
    assert [each.size for each in region.estate.volumes.values()] == [50] * 5
