"""AWS errors identified only by their text are recognized, and no response causes a traceback."""

from itertools import count
from pathlib import Path
from typing import Any

import pytest
from botocore.parsers import ResponseParserError

from aws_contract import Call, heard
from fake_ec2 import Fault, Region
from fake_ec2.testing import Aws
from muster.aws import Aws as Caller
from muster.image import launch
from muster.image.account import KEY_POLICY, _trusts

KEY = "arn:aws:kms:eu-west-1:123456789012:key/1234abcd-12ab-34cd-56ef-1234567890ab"


@pytest.mark.parametrize(
    ("message", "cure"),
    [
        ("ClientError: The KMS key is not accessible", "--role vmimport --kms-key ARN"),
        ("ServerError: kms:CreateGrant is not authorized", "--role vmimport --kms-key ARN"),
        (
            "ClientError: Disk validation failed [We do not have access to the given resource."
            " Reason 403 Forbidden]",
            "muster image prepare --role vmimport; then",
        ),
        ("ClientError: Disk validation failed [Unsupported VMDK File Format]", "qemu-img check "),
    ],
)
async def test_each_cause_of_a_failed_import_has_a_fix(
    message: str, cure: str, muster: Any, disk: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    await muster("prepare")
    real = Caller.call

    def call(self: Caller, service: str, operation: str, **params: Any) -> Any:
        if operation == "describe_import_snapshot_tasks":
            detail = {"Status": "deleted", "StatusMessage": message}
            return {"ImportSnapshotTasks": [{"SnapshotTaskDetail": detail}]}
        return real(self, service, operation, **params)

    monkeypatch.setattr(Caller, "call", call)
    said = await muster("import", disk, "--name", "rhel9-1")
    assert said.code == 1
    assert message in said.err
    assert cure in said.err.partition("next: ")[2]


async def test_the_role_gets_a_key_of_the_account_and_loses_it(muster: Any, aws: Aws) -> None:
    assert (await muster("prepare", "--kms-key", KEY)).code == 0
    assert (await muster("prepare")).code == 0
    kept = await aws.call("iam", "get_role_policy", RoleName="vmimport", PolicyName=KEY_POLICY)
    assert kept["PolicyDocument"]["Statement"][0]["Resource"] == KEY
    assert (await muster("cleanup", "--name", "rhel9-1", "--account")).code == 0
    assert (await aws.call("iam", "list_roles"))["Roles"] == []


async def test_another_invalid_parameter_is_not_blamed_on_the_role(
    muster: Any, disk: Path, region: Region
) -> None:
    await muster("prepare")
    region.faults.add(
        Fault(action="ImportSnapshot", code="InvalidParameter", message="Unsupported disk format")
    )
    said = await muster("import", disk, "--name", "rhel9-1")
    assert said.code == 1
    assert "Unsupported disk format" in said.err
    assert "prepare" not in said.err


async def test_a_denial_by_the_organization_is_not_cured_by_a_policy(
    muster: Any, disk: Path, region: Region
) -> None:
    why = "not authorized ... with an explicit deny in a service control policy"
    region.faults.add(Fault(action="DescribeImages", code="UnauthorizedOperation", message=why))
    said = await muster("import", disk, "--name", "rhel9-1")
    assert "service control policy" in said.err.partition("next: ")[2]


async def test_no_answer_of_aws_ends_in_a_traceback(
    muster: Any, disk: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each command again and again, with one strange answer later each time."""
    waits, given = [0], count()

    def answer(_call: Call) -> dict[str, Any] | None:
        waits[0] -= 1
        if waits[0] != 0:
            return None
        if next(given) % 2:
            raise ResponseParserError("Unable to parse response, invalid XML: <html>")
        return {}

    monkeypatch.setattr(launch, "RUNNING", 0.1)
    image = "ami-0123456789abcdef0"
    for words in (
        ("prepare",),
        ("import", disk, "--name", "rhel9-1"),
        ("launch", "--image", image, "--cluster", "web", "--count", "2"),
        ("cleanup", "--name", "rhel9-1", "--image", "--account"),
    ):
        strangest = 0
        while waits[0] <= 0:  # the last run came to the strange answer
            strangest += 1
            waits[0] = strangest
            with heard(answer):
                said = await muster(*words)
            assert said.code == 0 or "  next: " in said.err, said
        waits[0] = 0


@pytest.mark.parametrize(
    ("document", "trusted"),
    [
        ({"Statement": {"Effect": "Allow", "Principal": {"Service": "vmie.amazonaws.com"}}}, True),
        ({"Statement": [{"Effect": "Allow", "Principal": "*"}, "?"]}, False),
        ({}, False),
        ("{broken", False),  # botocore hands out the text of a document that is no JSON
    ],
)
def test_any_trust_policy_is_read(document: Any, trusted: bool) -> None:
    assert _trusts(document) is trusted
