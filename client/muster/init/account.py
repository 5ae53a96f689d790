"""What a company's account asks of a new cluster: its tags and its key."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace

from muster.aws import Aws
from muster.errors import ClientError

_AWS_KEY = "alias/aws/ebs"
_SCALING_ROLE = "role/aws-service-role/autoscaling.amazonaws.com/AWSServiceRoleForAutoScaling"
_FOR_LAUNCHES = (
    "CreateGrant Decrypt DescribeKey Encrypt GenerateDataKey GenerateDataKeyWithoutPlaintext"
    " ReEncryptFrom ReEncryptTo"
)


@dataclass(frozen=True)
class Account:
    """The owner's choices, and what AWS has told of the account.

    Attributes:
        key: the ARN of the key that was chosen for everything.
        id: "" if unknown.
        default_key: the ARN of the default EBS key, if it is a customer's.
        unread: why that key is unknown.
    """

    tags: Mapping[str, str] = field(default_factory=dict)
    key: str = ""
    id: str = ""
    default_key: str = ""
    unread: str = ""

    @property
    def key_inputs(self) -> dict[str, str]:
        """The module's inputs. The policy of a default EBS key may admit no other service."""
        if self.key:
            return {f"{use}_key_arn": self.key for use in ("volume", "secret", "bucket", "efs")}
        return {"volume_key_arn": self.default_key} if self.default_key else {}


def discover(aws: Aws, account: Account) -> Account:
    """Add what AWS tells. An older policy, or a private network, may not allow these calls."""
    try:
        account = replace(account, id=aws.call_once("sts", "get_caller_identity")["Account"])
        return account if account.key else replace(account, default_key=_read_default_key(aws))
    except ClientError as failed:
        return replace(account, unread=failed.what)


def _read_default_key(aws: Aws) -> str:
    name = aws.call_once("ec2", "get_ebs_default_kms_key_id")["KmsKeyId"]
    if name.endswith(_AWS_KEY):
        return ""
    # It may be an alias, or the ARN of AWS's own key.
    key = aws.call_once("kms", "describe_key", KeyId=name)["KeyMetadata"]
    return str(key["Arn"]) if key["KeyManager"] == "CUSTOMER" else ""


def list_notes(account: Account) -> Iterator[str]:
    """Yield what the owner must know or do before the first `apply`."""
    if account.unread and not account.key:
        yield f"{account.unread}: if the default EBS key is yours, set volume_key_arn in main.tf"
    if account.default_key:
        yield "only volumes get the account's default key; --kms-key covers all data"
    if key := account.key or account.default_key:
        _, partition, _, region, *_ = key.split(":")
        role = f"arn:{partition}:iam::{account.id or 'ACCOUNT'}:{_SCALING_ROLE}"
        yield (
            "no node starts unless the key admits Auto Scaling. If its policy does not:"
            f" aws kms create-grant --region {region} --key-id {key}"
            f" --grantee-principal {role} --operations {_FOR_LAUNCHES}"
        )
