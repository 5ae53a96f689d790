"""The real AWS provider applies the zone-loss example's balancer to a region without machines."""

import asyncio

import pytest
from tests.terraform.test_install import resolve_s3_control

from fake_ec2 import testing
from fake_ec2.model import IMAGES
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from musterd.adapters.aws.load_balancing import LoadBalancing
from musterd.adapters.aws.session import Aws
from opentofu import Tofu

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

# test_postgresql.py applies the other resources.
TARGETS = [
    f"-target=module.cluster.{each}"
    for each in (
        "aws_lb_listener.this",
        "aws_vpc_security_group_egress_rule.target_port",
        "aws_vpc_security_group_ingress_rule.load_balancer",
        "aws_vpc_security_group_ingress_rule.target_port",
    )
]


async def test_nodes_would_find_a_target_group_that_suits_them(region, tmp_path, monkeypatch):
    tofu = await asyncio.to_thread(Tofu.prepared, tmp_path, "examples/zone-loss")
    tofu.use_region(region)
    resolve_s3_control(tofu)
    tofu.variables = {
        "vpc_id": region.estate.vpc_id,
        "subnet_ids": [*region.estate.subnets],
        "image_id": IMAGES[0].image_id,
        "bucket": "amzn-s3-demo-bucket",
    }
    await asyncio.to_thread(tofu.apply, *TARGETS)

    for name, value in testing.environment(region).items():
        monkeypatch.setenv(name, value)
    aws = Aws("eu-west-1", deadline=120)
    group = await LoadBalancing(aws).describe("muster-postgres-5432")
    aws.close()
    [balancer] = group.balancers
    assert (group.target_type, group.check_port) == ("ip", "traffic-port")
    assert (group.interval, group.threshold) == (5, 2)
    assert (len(balancer.zones), balancer.is_cross_zone) == (3, True)
    assert await asyncio.to_thread(tofu.changes, *TARGETS) == {}
