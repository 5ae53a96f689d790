"""What a plan destroys when one input of a running cluster changes. No node boots."""

import asyncio
import re

import pytest
import yaml

from by_commit import choose
from fake_ec2.model import ACCOUNT, IMAGES
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from opentofu import MODULE, Tofu

pytestmark = pytest.mark.timeout(2400)

KEY = f"arn:aws:kms:eu-west-1:{ACCOUNT}:key/1234abcd"
POLICY = f"arn:aws:iam::{ACCOUNT}:policy/other"
PACKAGE = "muster_1+deb12_amd64.deb"
A, B, C, D = (f"10.{number}.0.0/16" for number in range(1, 5))
RULE = "aws_vpc_security_group_ingress_rule"

# A key with a dot is a table of the input `spec`. All of these are changed in one plan. A shared
# disk needs one zone, so test_kept_data.py changes that table.
HARMLESS = {
    "alarm_emails": ["on-call@example.com"],
    "apply_spec": {},
    "bucket_key_arn": KEY,
    "client_cidrs": [C, B, A],
    "cloud_config": {"packages": ["jq"]},
    "data_volume": {"size_gib": 1},
    "efs_key_arn": KEY,
    "has_vpc_endpoints": True,
    "iam_role_policies": {"other": POLICY},
    "idle_timeout_seconds": 3600,
    "image_id": IMAGES[1].image_id,
    "install": {"package": PACKAGE},
    "instance_type": "m7i.large",
    "keep_deleted_volumes_days": 3,
    "keep_snapshots_days": 7,
    "key_name": "other",
    "launch_after": ["anything"],
    "load_balancer": {"proxy_protocol": True},
    "muster_command": ["env", "muster"],
    "node_count": 6,
    "peer_ports": [{"from": 9000}],
    "permissions_boundary_arn": POLICY,
    "remote_operations": True,
    "root_volume_gib": 20,
    "secret_key_arn": KEY,
    "security_group_ids": ["sg-1"],
    "service_port_ranges": [{"from": 5000, "to": 5010, "protocol": "udp"}],
    "service_ports": [80, 443],
    "snapshots": {"every_hours": 1},
    "spec_file": "muster.toml",
    "tags": {"Team": "shop"},
    "topic_key_arns": [KEY],
    "volume_key_arn": KEY,
    "spec.alert": [{"id": "bus", "path": "muster:eventbridge", "recipient": [{"value": "bus"}]}],
    "spec.backup": {"bucket": "backups"},
    "spec.cluster": {"size": 3},
    "spec.corosync": {"links": 2},
    "spec.efs": [{"name": "files"}],
    "spec.fencing": {"agent": "fence_aws"},
    "spec.monitoring": {"cloudwatch": True},
    "spec.resource": [
        {"id": "db", "agent": "ocf:heartbeat:pgsql", "data": False},
        {"id": "ci", "agent": "systemd:ci", "data": {"directory": "/srv/ci", "on": "files"}},
    ],
    "spec.stonith": [{"id": "kdump", "agent": "fence_kdump"}],
}
REFUSED = [
    ("name", "other"),
    ("placement", "none"),
    ("spec.auto-scaling", {"enabled": True}),
    ("spec.discovery", {"tag": "other"}),
    ("spec.secret", {"name": "musterd/web"}),
    ("spec.secret", {"source": "file"}),
]
REMOVALS = [
    (
        {"monitoring": False},
        {
            "aws_cloudwatch_metric_alarm.unhealthy[0]",
            "aws_sns_topic.alarm[0]",
            *(f'aws_cloudwatch_metric_alarm.warning["{each}"]' for each in ("backups", "space")),
        },
    ),
    (
        {"systems_manager": False},
        {"aws_iam_role_policy.systems_manager[0]", "aws_ssm_document.inspect[0]"},
    ),
    ({"keep_deleted_volumes_days": 0}, {'aws_rbin_rule.volumes["EBS_VOLUME"]'}),
    ({"node_count": 3}, {"aws_instance.node[3]", "aws_instance.node[4]"}),
]


class Cluster:
    """The module as a root module, applied with five nodes and a load balancer."""

    def __init__(self, region, scratch, **spec):
        self.tofu, estate = Tofu.prepared(scratch), region.estate
        self.tofu.use_region(region)
        for name in (PACKAGE, "muster.toml"):
            (self.tofu.folder / name).write_text("[remote]\n")
        tables = [estate.route_table.route_table_id]
        self.address = {"kind": "overlay", "private_ip": "192.168.1.1", "route_tables": tables}
        self.inputs = {
            "name": "web",
            "vpc_id": estate.vpc_id,
            "subnet_ids": [*estate.subnets],
            "image_id": IMAGES[0].image_id,
            "node_count": 5,
            "service_ports": [80],
            "client_cidrs": [A, B],
            "load_balancer": {},
            "spec": {"address": [self.address], **spec},
        }
        self.changed({}).apply()

    def changed(self, inputs):
        tables = {key.removeprefix("spec."): inputs[key] for key in inputs if "." in key}
        others = {key: inputs[key] for key in inputs if "." not in key}
        self.tofu.variables = self.inputs | others | {"spec": self.inputs["spec"] | tables}
        return self.tofu

    def destroyed(self, inputs):
        return {
            address
            for address, action in self.changed(inputs).changes().items()
            if action in {"delete", "replace"} and not address.startswith("terraform_data.")
        }

    def assert_harmless(self, more):
        more |= {
            "subnet_ids": self.inputs["subnet_ids"][::-1],
            "spec.address": [self.address, self.address | {"private_ip": "192.168.1.2"}],
        }
        assert self.destroyed(HARMLESS | more) == set()


def test_every_variable_has_a_case():
    text = "".join(each.read_text() for each in MODULE.glob("*.tf"))
    changed = {*HARMLESS, *dict(REFUSED), *(key for inputs, _ in REMOVALS for key in inputs)}
    elsewhere = {"spec", "subnet_ids", "vpc_id"}  # their values come from the region
    assert set(re.findall(r'(?m)^variable "(\w+)"', text)) - changed == elsewhere


@pytest.mark.long
async def test_a_change_destroys_only_what_it_names(region, tmp_path):
    def check():
        cluster = Cluster(region, tmp_path)
        cluster.assert_harmless({"spec.remote": {"max": 1}})  # which a group cannot have
        for inputs, gone in REMOVALS:
            assert cluster.destroyed(inputs) == gone, inputs
        for key, value in choose(REFUSED, 2):
            refused = cluster.changed({key: value}).run("plan", "-refresh=false", codes=(1,))
            assert "postcondition failed" in refused.stderr, key

        # The region has one VPC, so the state moves instead.
        state = cluster.tofu.state().replace(region.estate.vpc_id, "vpc-ffff")
        (cluster.tofu.folder / "terraform.tfstate").write_text(state)
        refused = cluster.changed({}).run("plan", "-refresh=false", codes=(1,))
        assert "postcondition failed" in refused.stderr

    await asyncio.to_thread(check)


@pytest.mark.long
async def test_a_group_survives_changes_and_founds_with_its_lowered_size(region, tmp_path):
    def check():
        cluster = Cluster(region, tmp_path, auto_scaling={"enabled": True})
        cluster.assert_harmless({})
        outputs = cluster.changed({"node_count": 3}).plan()["planned_values"]["outputs"]
        assert yaml.safe_load(outputs["user_data"]["value"])["muster"]["cluster"]["size"] == 3

    await asyncio.to_thread(check)


@pytest.mark.long
async def test_a_client_keeps_its_rules_while_others_come_and_go(region, tmp_path):
    def rules(slot, action):
        return {f'{RULE}.{name}["80/{slot}"]': action for name in ("client", "load_balancer")}

    def check():
        cluster = Cluster(region, tmp_path)
        for blocks, expected in (
            ([C, B, A], rules(2, "create")),
            ([C, B], rules(0, "delete")),
            ([C], rules(1, "delete")),
        ):
            tofu = cluster.changed({"client_cidrs": blocks})
            assert tofu.changes("-out=plan") == expected, blocks
            tofu.apply("plan")
        assert tofu.changes() == {}
        assert cluster.changed({"client_cidrs": [D, C]}).changes() == rules(0, "create")

    await asyncio.to_thread(check)
