"""The real AWS provider applies the PostgreSQL example to a region without machines."""

import asyncio
import json
import secrets

import pytest
from tests.terraform.test_auto_scaling import until, waiting
from tests.terraform.test_install import resolve_s3_control
from tests.terraform.test_recoverable_data import type_in

import typed
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from guides import fill, read_recipe
from opentofu import PLACEHOLDER_TABLE, Tofu
from scaled import IMAGE

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

SNAPSHOT, LIST, WAIT, DESTROY, APPLY = read_recipe("reference/terraform", "Restore from a snapshot")
BUCKET = "postgres-archive"


async def assert_password_stays_out(region, aws, tofu):
    """Create the login as the agent does. Neither a plan nor the next state may have it."""
    password = secrets.token_hex(16)
    name, login = "muster/postgres/db", json.dumps({"username": "app", "password": password})
    await aws.call("secretsmanager", "create_secret", Name=name, SecretString=login)
    region.calls.clear()
    plan = json.dumps(await asyncio.to_thread(tofu.plan))
    await asyncio.to_thread(tofu.apply, "plan")
    assert name in tofu.state()  # in the nodes' policy, so this is the cluster's secret
    assert password not in plan + tofu.state()
    assert "mst1_" not in plan + tofu.state()  # nor the token


async def test_destroyed_cluster_returns_from_a_snapshot_of_a_kept_volume(region, aws, tmp_path):
    async def list_data_volumes():
        [group] = region.auto_scaling.groups.values()
        await until(lambda: len(waiting(group)) == 3)
        attached = [{"Name": "attachment.device", "Values": ["/dev/sdf"]}]
        return (await aws.ec2("describe_volumes", Filters=attached))["Volumes"]

    estate = region.estate
    tofu = await asyncio.to_thread(Tofu.prepared, tmp_path, "examples/postgresql")
    tofu.use_region(region)
    resolve_s3_control(tofu)
    table = estate.route_table.route_table_id
    tofu.fill_spec({PLACEHOLDER_TABLE: table, "amzn-s3-demo-bucket": BUCKET})
    network = {"vpc_id": estate.vpc_id, "subnet_ids": [*estate.subnets]}
    tofu.variables = {**network, "image_id": IMAGE, "bucket": BUCKET, "volume_gib": 2}
    await asyncio.to_thread(tofu.apply)
    old = await list_data_volumes()
    assert len({each["AvailabilityZone"] for each in old}) == 3
    await assert_password_stays_out(region, aws, tofu)

    tofu.environment["TF_INPUT"] = "1"
    await asyncio.to_thread(typed.type_in, tofu, DESTROY)  # also how the nodes are lost
    snapshot = json.loads(await type_in(region, SNAPSHOT, VOLUME=old[0]["VolumeId"]))["SnapshotId"]
    await type_in(region, f"{LIST}; {WAIT}", SNAPSHOT=snapshot)
    larger = f"{fill(APPLY, SNAPSHOT=snapshot)} -var volume_gib=3"
    await asyncio.to_thread(typed.type_in, tofu, larger)
    new = await list_data_volumes()
    assert [(each["SnapshotId"], each["Size"]) for each in new] == [(snapshot, 3)] * 3
    await aws.call("s3", "head_bucket", Bucket=BUCKET)
