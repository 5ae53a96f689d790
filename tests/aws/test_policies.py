"""Each shipped policy allows what the calls need, and nothing else."""

import json
import re
from pathlib import Path
from typing import Any

import pytest
from cfnlint.decode import cfn_yaml

from aws_contract import Call
from iam_contract import Statement, allowed, faults, needed, unscoped
from muster.image.account import rights

AWS = Path(__file__).resolve().parents[2] / "packaging" / "aws"
Recorded = dict[str, tuple[Call, ...]]

# Read in resource-agents 4.9.0 and 4.18.0, and in fence-agents 4.9.0 to 4.17.0.
AGENTS = {
    "fence_aws": {"ec2:DescribeInstances", "ec2:StartInstances", "ec2:StopInstances"},
    "awsvip": {
        "ec2:AssignPrivateIpAddresses",
        "ec2:DescribeInstances",
        "ec2:DescribeNetworkInterfaces",
        "ec2:UnassignPrivateIpAddresses",
    },
    "awseip": {"ec2:AssociateAddress", "ec2:DescribeAddresses", "ec2:DisassociateAddress"},
    "aws-vpc-move-ip": {"ec2:DescribeRouteTables", "ec2:ReplaceRoute"},
}
# Of aws-vpc-route53, which only some clusters have.
NAME_AGENT = {
    "route53:ChangeResourceRecordSets",
    "route53:GetChange",
    "route53:ListResourceRecordSets",
}
# EBS user guide, "Permissions to use KMS keys": of the caller of StartInstances and CreateVolume.
VOLUME_KEY = {
    "kms:CreateGrant",
    "kms:Decrypt",
    "kms:DescribeKey",
    "kms:GenerateDataKeyWithoutPlaintext",
    "kms:ReEncryptFrom",
    "kms:ReEncryptTo",
}
# VM Import/Export user guide, "Required service role".
IMPORT_ROLE = {
    "ec2:CopySnapshot",
    "ec2:ModifySnapshotAttribute",
    "ec2:RegisterImage",
    "s3:GetBucketLocation",
    "s3:GetObject",
    "s3:ListBucket",
}


def shipped(name: str) -> list[Statement]:
    text = (AWS / name).read_text(encoding="utf-8")
    key = '"arn:aws:kms:REGION:ACCOUNT:key/1234abcd"'
    return list(json.loads(text.replace('"KEY"', key))["Statement"])


def stacked() -> dict[str, list[Statement]]:
    """The statements of cluster.yaml by policy, with what CloudFormation fills in as it stands."""
    found = {}
    for resource in cfn_yaml.load(AWS / "cluster.yaml")["Resources"].values():
        properties = resource.get("Properties", {})
        for policy in [properties, *properties.get("Policies", [])]:
            if "PolicyDocument" in policy:
                text = json.dumps(policy["PolicyDocument"]["Statement"])
                plain = re.sub(r'\{"(?:Fn::Sub|Ref)": ("[^"]*")\}', r"\1", text)
                found[policy["PolicyName"]] = json.loads(plain)
    return found


def nodes(recorded: Recorded) -> set[str]:
    ours = {action for call in recorded["node"] for action in needed(call)}
    # Only with `route_table_role`; who writes that allows it for that one role.
    ours -= allowed(shipped("scaling-group-policy.json"))
    ours -= allowed(shipped("balancer-policy.json"))
    return (ours - {"sts:AssumeRole"} - NAME_AGENT).union(*AGENTS.values())


def test_scaling_group_policy_allows_only_calls_of_the_daemon(recorded: Recorded) -> None:
    ours = {action for call in recorded["node"] for action in needed(call)}
    assert allowed(shipped("scaling-group-policy.json")) <= ours


def test_balancer_policy_allows_the_calls_of_the_daemon(recorded: Recorded) -> None:
    ours = {a for call in recorded["node"] if call.service == "elbv2" for a in needed(call)}
    assert allowed(shipped("balancer-policy.json")) == ours


def test_node_policy_allows_the_calls_of_daemon_and_agents(recorded: Recorded) -> None:
    assert allowed(shipped("node-policy.json")) == nodes(recorded)
    assert allowed(stacked()["muster-node"]) == nodes(recorded)


def test_node_policy_allows_the_calls_of_musters_agents() -> None:
    """They sign their calls themselves, so botocore records none of them."""
    sources = (AWS.parents[1] / "daemon" / "muster_agent").rglob("*.py")
    text = "".join(path.read_text(encoding="utf-8") for path in sources)
    called = {f"ec2:{action}" for action in re.findall(r'\.call\(\s*"(\w+)"', text)}
    assert AGENTS["fence_aws"] < called <= allowed(shipped("node-policy.json"))


def test_image_policy_allows_the_calls_of_muster_image(recorded: Recorded) -> None:
    wanted = {action for call in recorded["image"] for action in needed(call)}
    assert allowed(shipped("image-policy.json")) == wanted


def test_roll_policy_allows_the_calls_of_image_roll(recorded: Recorded) -> None:
    wanted = {action for call in recorded["roll"] for action in needed(call)}
    assert allowed(shipped("roll-policy.json")) == wanted


def test_a_dns_name_may_be_moved_by_daemon_and_agent(recorded: Recorded) -> None:
    ours = {action for call in recorded["node"] for action in needed(call)}
    assert {action for action in ours if action.startswith("route53:")} <= NAME_AGENT
    assert allowed(shipped("dns-policy.json")) == NAME_AGENT
    assert allowed(stacked()["muster-dns"]) == NAME_AGENT


def test_volume_key_policy_meets_ebs_requirements() -> None:
    assert allowed(shipped("volume-key-policy.json")) == VOLUME_KEY
    assert allowed(stacked()["muster-volume-key"]) == VOLUME_KEY


def test_import_role_allows_the_documented_actions() -> None:
    given = allowed(rights("BUCKET", "aws")["Statement"])
    assert {action for action in given if not action.startswith("ec2:Describe")} == IMPORT_ROLE


OF_NODES = ["bucket", "dns", "node", "postgresql", "scaling-group", "ssm-agent", "volume-key"]


@pytest.mark.parametrize("name", [*OF_NODES, "image", "roll"])
def test_iam_can_fulfil_every_statement(name: str) -> None:
    assert [fault for one in shipped(f"{name}-policy.json") for fault in faults(one)] == []


@pytest.mark.parametrize("name", [*OF_NODES, "inspect"])
def test_shipped_policy_names_a_resource_wherever_iam_supports_one(name: str) -> None:
    assert unscoped(shipped(f"{name}-policy.json")) == set()


def test_template_names_a_resource_wherever_iam_supports_one() -> None:
    assert {name: unscoped(each) for name, each in stacked().items() if unscoped(each)} == {}


def test_roll_policy_is_unscoped_only_for_the_launch() -> None:
    """A successor takes its predecessor's subnets, groups and keys, whatever they are."""
    assert unscoped(shipped("roll-policy.json")) == {"ec2:RunInstances"}


def test_wildcard_resource_is_found() -> None:
    wide = DISK | {"Action": ["ec2:AttachVolume", "ec2:DescribeVolumes"], "Resource": ["*"]}
    assert unscoped([wide, DISK]) == {"ec2:AttachVolume"}


DISK: dict[str, Any] = {
    "Effect": "Allow",
    "Action": ["ec2:AttachVolume"],
    "Resource": "arn:aws:ec2:REGION:ACCOUNT:volume/*",
}


def test_a_missing_and_a_superfluous_permission_are_found(recorded: Recorded) -> None:
    policy = shipped("node-policy.json")
    without = [one for one in policy if one["Sid"] != "AttachSharedDisk"]
    assert nodes(recorded) - allowed(without) == {"ec2:AttachVolume"}
    more = [*policy, DISK | {"Action": "ec2:DetachVol*"}]
    assert allowed(more) - nodes(recorded) == {"ec2:DetachVolume"}


@pytest.mark.parametrize(
    ("change", "fault"),
    [
        ({"Action": "ec2:AttachDisk"}, "ec2:AttachDisk does not exist"),
        ({"Resource": "arn:aws:ec2:REGION:ACCOUNT:subnet/*"}, "it knows none of the resources"),
        ({"Condition": {"Bool": {"ec2:CreateAction": "x"}}}, "its requests lack ec2:CreateAction"),
        ({"Condition": {"Bool": {"aws:RequestTag/a": "x"}}}, "its requests lack aws:RequestTag/a"),
    ],
)
def test_a_statement_that_never_applies_is_found(change: dict[str, Any], fault: str) -> None:
    assert any(found.endswith(fault) for found in faults(DISK | change))


@pytest.mark.parametrize(("kind", "count"), [("recovery-point", 0), ("recovery-points", 2)])
def test_recovery_point_is_a_resource_of_aws_backup(kind, count):
    tagging = {"Action": "backup:TagResource", "Resource": f"arn:aws:backup:R:A:{kind}:*"}
    assert len(list(faults(DISK | tagging))) == count
