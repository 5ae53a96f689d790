"""Every error code that the code checks for is one that AWS returns."""

import ast
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest
from botocore.retries.standard import ThrottledRetryableChecker

from aws_contract import model

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = (
    "client/muster/data/disk",
    "client/muster/image",
    "daemon/musterd/adapters/aws",
    "daemon/muster_helper/system",
)

# Codes that no service model of botocore has -> where AWS documents them.
COMMON = "EC2 API reference, Error codes, Common client error codes"
ACTIONS = "EC2 API reference, Error codes, Client error codes for specific actions"
S3 = "S3 API reference, Error responses"
DOCUMENTED = {
    "AuthFailure": COMMON,
    "AuthorizationError": "SNS API reference, ListTagsForResource, Errors",
    "BucketNotEmpty": S3,
    "DryRunOperation": COMMON,
    "ExpiredToken": "STS API reference, Common error types",
    "IdempotentInstanceTerminated": ACTIONS,
    "IncorrectState": ACTIONS,
    "InstanceLimitExceeded": ACTIONS,
    "InsufficientInstanceCapacity": "EC2 API reference, Error codes, Server error codes",
    "InvalidAccessKeyId": S3,
    "InvalidAttachment.NotFound": ACTIONS,
    "InvalidClientTokenId": "STS API reference, Common error types",
    "InvalidInstanceID.NotFound": ACTIONS,
    "InvalidParameter": COMMON,
    "InvalidParameterValue": COMMON,
    "InvalidPlacementGroup.Duplicate": ACTIONS,
    "InvalidRouteTableID.NotFound": ACTIONS,
    "InvalidSignatureException": "Secrets Manager API reference, Common error types",
    "InvalidVolume.NotFound": ACTIONS,
    "NoSuchLifecycleConfiguration": S3,
    "PermanentRedirect": S3,
    "RequestExpired": COMMON,
    "RequestTimeTooSkewed": S3,
    "SignatureDoesNotMatch": S3,
    "SnapshotCreationPerVolumeRateExceeded": ACTIONS,
    "TokenRefreshRequired": S3,
    "UnauthorizedOperation": COMMON,
    "UnrecognizedClientException": "Secrets Manager API reference, Common error types",
    "VolumeInUse": ACTIONS,
}


def compared(sources: list[str]) -> set[str]:
    """Every text that code compares with an error code, itself or as part of a constant."""
    trees = [ast.parse(source) for source in sources]
    named: dict[str, ast.expr] = {}
    for tree in trees:
        for node in tree.body:
            if isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Name):
                named[node.targets[0].id] = node.value
    return {
        word
        for tree in trees
        for node in ast.walk(tree)
        if isinstance(node, ast.Compare) and _is_code(node.left)
        for other in node.comparators
        for word in _words(named.get(other.id, other) if isinstance(other, ast.Name) else other)
    }


def _is_code(node: ast.expr) -> bool:
    text = ast.unparse(node)
    return text.endswith(("code", "['Code']", "get('Code')")) or text.startswith("error_code(")


def _words(node: ast.expr) -> Iterator[str]:
    for each in ast.walk(node):
        if isinstance(each, ast.Constant) and isinstance(each.value, str):
            yield each.value


@cache
def modelled() -> frozenset[str]:
    """The codes of the modelled errors, those that botocore retries, and HTTP's for HEAD."""
    shapes = [
        model(service).shape_for(name)
        for service in ("ec2", "elbv2", "iam", "route53", "s3", "secretsmanager", "ssm", "sts")
        for name in model(service).shape_names
    ]
    errors = {
        shape.metadata.get("error", {}).get("code", shape.name)
        for shape in shapes
        if shape.metadata.get("exception")
    }
    # The answer to a HEAD has no body, so botocore puts the status in the place of the code.
    throttled = ThrottledRetryableChecker._THROTTLED_ERROR_CODES  # type: ignore[attr-defined]
    return frozenset({*errors, *throttled, "301", "403", "404"})


def handled() -> set[str]:
    files = [path for folder in FOLDERS for path in sorted((ROOT / folder).glob("*.py"))]
    files += [ROOT / "common/muster_common/aws/aws_errors.py", ROOT / "client/muster/aws.py"]
    return compared([path.read_text(encoding="utf-8") for path in files])


def test_aws_answers_every_code_that_is_handled() -> None:
    assert handled() - modelled() - {""} == set(DOCUMENTED)


@pytest.mark.parametrize(
    "code",
    [
        'if refused.code == "NoSuchThing": pass',
        '_GONE = {"NoSuchThing"}\nif error_code(error) in _GONE: pass',
        'if error.response["Error"]["Code"] != "NoSuchThing": raise',
    ],
)
def test_a_code_that_aws_does_not_have_is_found(code: str) -> None:
    assert compared([code]) - modelled() - set(DOCUMENTED) == {"NoSuchThing"}
