"""A company's account: required tags, a customer's default EBS key, and a shared VPC.

Sources: Organizations user guide, "Example SCPs for tagging resources"; VPC user guide,
"Responsibilities and permissions for owners and participants"; Auto Scaling user guide, "Required
AWS KMS key policy for use with encrypted volumes".
"""

import json

from aiohttp import web

from .errors import AwsError
from .estate import Estate
from .model import ACCOUNT

TAGS = {"CostCenter": "4711", "Project": "shop"}  # any values would do
NETWORK_ACCOUNT = "210987654321"
AWS_KEY = "alias/aws/ebs"
_SCALING_ROLE = (
    f"arn:aws:iam::{ACCOUNT}:role/aws-service-role/autoscaling.amazonaws.com"
    "/AWSServiceRoleForAutoScaling"
)
_FOR_LAUNCHES = {"CreateGrant", "Decrypt", "GenerateDataKeyWithoutPlaintext"}


def make_strict(estate: Estate, *, shares_vpc: bool = True, is_key_for_ebs: bool = False) -> str:
    """Turn the account into a company's. Return the ARN of its key, which may admit only EC2."""
    estate.required_tags = frozenset(TAGS)
    estate.vpc_owner = NETWORK_ACCOUNT if shares_vpc else ACCOUNT
    estate.volume_key = _key_arn(estate, "c0ffee00")
    estate.key_admits_scaling = False
    if is_key_for_ebs:
        estate.key_services[estate.volume_key] = {"ec2"}
    return estate.volume_key


def answer_kms(estate: Estate, action: str, body: bytes) -> web.Response:
    """Handle a request to KMS, which has the customer's key and AWS's own. Raises AwsError."""
    asked = json.loads(body)
    is_customers = asked["KeyId"] == estate.volume_key
    if not (is_customers or asked["KeyId"].startswith("alias/aws/")):
        raise AwsError("NotFoundException", f"Key '{asked['KeyId']}' does not exist")
    if action == "DescribeKey":
        arn = asked["KeyId"] if is_customers else _key_arn(estate, "00000000")
        key = {"Arn": arn, "KeyId": arn.rpartition("/")[2], "KeyState": "Enabled"}
        key["KeyManager"] = "CUSTOMER" if is_customers else "AWS"
        return web.json_response({"KeyMetadata": key})
    if action != "CreateGrant" or not is_customers:
        raise AwsError("UnsupportedOperationException", f"The lab's KMS has no {action}")
    if asked["GranteePrincipal"] == _SCALING_ROLE and _FOR_LAUNCHES.issubset(asked["Operations"]):
        estate.key_admits_scaling = True
    return web.json_response({"GrantId": "1", "GrantToken": "1"})


def _key_arn(estate: Estate, start: str) -> str:
    return f"arn:aws:kms:{estate.region}:{ACCOUNT}:key/{start}-12ab-34cd-56ef-1234567890ab"
