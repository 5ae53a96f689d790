"""S3 under a role's policy."""

from typing import Any

import pytest
from botocore.exceptions import ClientError

from fake_ec2 import Region
from fake_ec2.policy import Policy
from fake_ec2.testing import Aws

OBJECTS = {
    "Effect": "Allow",
    "Action": ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"],
    "Resource": "arn:aws:s3:::data/db/*",
}
LISTING = {
    "Effect": "Allow",
    "Action": "s3:ListBucket",
    "Resource": "arn:aws:s3:::data",
    "Condition": {"StringLike": {"s3:prefix": "db/*"}},
}


@pytest.fixture
async def node(region: Region, aws: Aws) -> Aws:
    where = {"LocationConstraint": "eu-west-1"}
    await aws.call("s3", "create_bucket", Bucket="data", CreateBucketConfiguration=where)
    region.permissions.set("node", Policy({"Statement": [OBJECTS, LISTING]}))
    keys = region.credentials.of_instance("i-1", "node")
    return Aws(region, keys.access_key, keys.secret_key, keys.token)


async def status(caller: Aws, action: str, **params: Any) -> int:
    try:
        answer = await caller.call("s3", action, Bucket="data", **params)
    except ClientError as error:
        answer = error.response
    return int(answer["ResponseMetadata"]["HTTPStatusCode"])


async def test_role_is_confined_to_its_prefix(node: Aws) -> None:
    for prefix, expected in (("db/", 200), ("other/", 403)):
        key = f"{prefix}a"
        assert await status(node, "put_object", Key=key, Body=b"x") == expected
        assert await status(node, "get_object", Key=key) == expected
        assert await status(node, "list_objects_v2", Prefix=prefix) == expected
        assert await status(node, "delete_objects", Delete={"Objects": [{"Key": key}]}) == expected
    assert await status(node, "delete_bucket") == 403


async def test_missing_object_is_denied_without_list_permission(node: Aws, region: Region) -> None:
    assert await status(node, "get_object", Key="db/none") == 404
    region.permissions.set("node", Policy({"Statement": [OBJECTS]}))
    assert await status(node, "get_object", Key="db/none") == 403


async def test_conditions_of_a_put_are_checked(node: Aws) -> None:
    put = {"Key": "db/a", "Body": b"x", "IfNoneMatch": "*"}
    assert await status(node, "put_object", **put, ExpectedBucketOwner="210987654321") == 403
    assert await status(node, "put_object", **put, ExpectedBucketOwner="123456789012") == 200
    assert await status(node, "put_object", **put) == 412


async def test_chunked_upload_keeps_its_content(node: Aws) -> None:
    await node.call("s3", "put_object", Bucket="data", Key="db/a", Body=b"12345")
    assert (await node.call("s3", "head_object", Bucket="data", Key="db/a"))["ContentLength"] == 5


async def test_new_bucket_keeps_its_tags(aws: Aws) -> None:
    tags = [{"Key": "owner", "Value": "a/b"}]
    wanted = {"LocationConstraint": "eu-west-1", "Tags": tags}
    await aws.call("s3", "create_bucket", Bucket="data", CreateBucketConfiguration=wanted)
    assert (await aws.call("s3", "get_bucket_tagging", Bucket="data"))["TagSet"] == tags
