"""Finds a cluster's file systems for the Terraform module, whose provider cannot list them."""

from muster.aws import Aws, tag
from muster.errors import ClientError

_GONE = {"deleting", "deleted"}


def list_tagged(cluster: str, region: str | None, account: str | None) -> dict[str, str] | None:
    """Return their names in the spec by id; None unless our credentials can list the account."""
    try:
        aws = Aws(region, command="muster derive")
        if aws.may_prompt():
            return None
        if account and aws.call_once("sts", "get_caller_identity")["Account"] != account:
            return None
        return {
            each["FileSystemId"]: tag(each, "efs")
            for each in aws.each("efs", "describe_file_systems", "FileSystems")
            if tag(each, "cluster") == cluster and tag(each, "efs")
            if each["LifeCycleState"] not in _GONE
        }
    except ClientError:
        return None
