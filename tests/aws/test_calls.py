"""Every AWS call conforms to botocore's full service models and AWS's documented limits."""

from pathlib import Path

import pytest
from botocore.model import StructureShape

from aws_contract import TEXTS, Call, faults, model
from muster_packages import aws_models, image_policy

ROOT = Path(__file__).resolve().parents[2]
Recorded = dict[str, tuple[Call, ...]]


def test_every_call_in_the_code_is_recorded(recorded: Recorded) -> None:
    """A new call belongs into a story of conftest.py."""
    listed = {f"{each.name}:{name}" for each in aws_models.wanted() for name in each.operations}
    assert {call.name for call in recorded["node"]} == listed
    in_code = image_policy.calls(ROOT / "client" / "muster")
    assert {call.name for call in recorded["image"]} == in_code
    rolls = image_policy.calls(ROOT / "client" / "muster", roll=True)
    assert "ec2:TerminateInstances" in rolls
    assert {call.name for call in recorded["roll"]} >= rolls


def test_every_call_matches_the_aws_model(recorded: Recorded) -> None:
    assert [fault for calls in recorded.values() for call in calls for fault in faults(call)] == []


def tagged(key: str, value: str = "web") -> dict[str, object]:
    specification = {"ResourceType": "elastic-ip", "Tags": [{"Key": key, "Value": value}]}
    return {"Domain": "vpc", "TagSpecifications": [specification]}


VOLUME = {"AvailabilityZone": "eu-west-1a", "Size": 4}


@pytest.mark.parametrize(
    ("operation", "params", "fault"),
    [
        ("ec2:CreateVolumes", {}, "does not exist"),
        ("ec2:CreateVolume", VOLUME | {"Size": "4"}, "Invalid type"),
        ("ec2:CreateVolume", VOLUME | {"Sise": 4}, "Unknown parameter"),
        ("ec2:AttachVolume", {"VolumeId": "vol-0"}, "Missing required parameter"),
        ("ec2:CreateVolume", VOLUME | {"VolumeType": "io3"}, "VolumeType is none"),
        ("ec2:CreateVolume", VOLUME | {"ClientToken": "a" * 65}, "ClientToken takes"),
        ("ec2:AllocateAddress", tagged("aws:cluster"), "Key takes"),
        ("ec2:AllocateAddress", tagged("muster cluster"), "Key takes"),
        ("ec2:AllocateAddress", tagged("muster:cluster", "a" * 257), "Value takes"),
        ("ec2:DescribeVolumes", {"Filters": [{"Name": "volume"}]}, "no filter volume"),
        ("ec2:RegisterImage", {"Name": "node's, 1"}, "Name takes"),
        ("iam:GetRole", {"RoleName": "vm import"}, "does not match"),
        ("iam:GetRole", {"RoleName": "a" * 65}, "too long"),
        ("secretsmanager:CreateSecret", {"Name": "musterd/café"}, "Name takes"),
    ],
)
def test_a_call_that_aws_would_refuse_is_found(
    operation: str, params: dict[str, object], fault: str
) -> None:
    service, _, name = operation.partition(":")
    [found] = faults(Call(service, name, params))
    assert fault in found


@pytest.mark.parametrize("parameter", [name for name, text in TEXTS.items() if text.said])
def test_the_limits_of_texts_are_those_of_the_documentation(parameter: str) -> None:
    """After an update of botocore: read the new words, and correct the pattern."""
    shape, _, member = parameter.partition(".")
    service = "secretsmanager" if "Secret" in shape else "ec2"
    found = model(service).shape_for(shape)
    assert isinstance(found, StructureShape)
    text = found.members[member].documentation
    assert TEXTS[parameter].said in text.replace("&#39;", "'")
