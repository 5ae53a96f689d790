"""`muster init` and the real provider, with required tags, a customer's key and a shared VPC."""

import asyncio
import json
import re
import subprocess
import sys

import pytest
from cfnlint import api as cfn_lint
from tests.terraform.test_recoverable_data import type_in

from fake_ec2 import company, testing
from fake_ec2.credentials import Caller
from fake_ec2.model import IMAGES
from fake_ec2.policy import Resource
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from muster_common.aws import new_secrets
from named_packages import DEB, package_in
from opentofu import Tofu

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

IMAGE = f"--image={IMAGES[0].image_id}"
# With the required one, more than an object in S3 can have.
DEFAULT_TAGS = {"Project": company.TAGS["Project"], **dict.fromkeys("abcdefghij", "x")}


def init(region, scratch, service, *options):
    """Return OpenTofu in the new folder, and the command's output."""
    command = [sys.executable, "-m", "muster", "init", service, scratch / "db", *options]
    said = subprocess.check_output(
        [*command, "--region=eu-west-1", "--alarm-email=none"],
        env=testing.environment(region),
        text=True,
    )
    tofu = Tofu.initialized(scratch / "db", scratch)
    tofu.use_region(region)
    tofu.run("fmt", "-check", "-diff", "-recursive")
    return tofu, said


async def test_database_is_deployed_with_the_owners_tags_and_key(region, aws, tmp_path):
    estate = region.estate
    key = company.make_strict(estate)
    options = ("--tag=CostCenter=4711", "--tag=Cost Owner=Zoë", f"--kms-key={key}", "--vpc=default")
    tofu, said = await asyncio.to_thread(init, region, tmp_path, "postgresql", IMAGE, *options)
    main = tofu.folder / "main.tf"
    defaults = f'provider "aws" {{\ndefault_tags {{ tags = {json.dumps(DEFAULT_TAGS)} }}'
    text = main.read_text().replace('provider "aws" {', defaults)
    main.write_text(re.sub("apply_spec .*", "idle_timeout_seconds = 3600", text))  # no node boots
    await asyncio.to_thread(tofu.apply)
    assert estate.instances == {}
    await type_in(region, re.search("aws kms create-grant .*", said)[0])
    assert await asyncio.to_thread(tofu.changes) == {}

    nodes, volumes = [*estate.instances.values()], estate.volumes.values()
    assert (len(nodes), {each.key for each in volumes}) == (3, {key})
    bucket = re.search(r"muster-archive-\S+", said)[0]
    listed = (await aws.call("s3", "get_bucket_tagging", Bucket=bucket))["TagSet"]
    assert company.TAGS.items() <= {(each["Key"], each["Value"]) for each in listed}
    for each in (*nodes, *volumes, *(node.interface for node in nodes)):
        assert company.TAGS.items() <= each.tags.items()
    assert key in str(await aws.call("s3", "get_bucket_encryption", Bucket=bucket))
    template = await aws.call("cloudformation", "get_template", StackName=bucket)
    assert cfn_lint.lint(json.dumps(template["TemplateBody"]), regions=["eu-west-1"]) == []
    resources = (x for x in json.loads(tofu.state())["resources"] if x["instances"])
    state = {each["type"]: each["instances"][0]["attributes"] for each in resources}
    assert state["aws_lb_listener"]["tcp_idle_timeout_seconds"] == 3600

    # These raise unless the nodes' role may create the login and write to the archive.
    node, tags = Caller(nodes[0].instance_id, nodes[0].profile), nodes[0].tags
    login = {"Tags": new_secrets.select_tags(tags), "KmsKeyId": tags[new_secrets.KEY_TAG]}
    request = json.dumps({"Name": "muster/db/db", **login}).encode()
    region.permissions.check_secret(node, "CreateSecret", request)
    via = {"kms:ViaService": "s3.eu-west-1.amazonaws.com"}
    region.permissions.check(node, "kms:GenerateDataKey", Resource(key, {}), via)

    # Only planned: a bucket's tags need S3 Control, whose host name only the lab resolves.
    install = f'install = {{ package = "{package_in(tmp_path, DEB)}" }}'
    main.write_text(re.sub("apply_spec .*", install, text))
    plan = await asyncio.to_thread(tofu.plan, "-refresh=false")
    files = [x["change"]["after"] for x in plan["resource_changes"] if x["type"] == "aws_s3_object"]
    assert {(each["kms_key_id"], len(each["override_provider"])) for each in files} == {(key, 1)}


async def test_plan_refuses_routes_in_a_shared_vpc(region, tmp_path):
    tofu, _ = await asyncio.to_thread(init, region, tmp_path, "nginx", "--vpc=default", IMAGE)
    company.make_strict(region.estate)
    refused = await asyncio.to_thread(tofu.run, "plan", codes=(1,))
    assert "route_table_role" in refused.stderr
