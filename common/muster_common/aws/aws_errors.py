"""Explains why a call to AWS failed, for musterd, the helper and the agents.

An action is named as in IAM: `ec2:StopInstances`.
"""

import re
from collections.abc import Mapping

from muster_common import proxies
from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cloud import aws as messages
from muster_common.messages.message import Message

DENIED = frozenset({"UnauthorizedOperation", "AccessDenied", "AccessDeniedException"})
# Expired keys and a wrong clock get the same codes.
IDENTITY = frozenset(
    {
        "AuthFailure",
        "ExpiredToken",
        "ExpiredTokenException",
        "InvalidAccessKeyId",
        "InvalidClientTokenId",
        "InvalidSignatureException",
        "RequestExpired",
        "RequestTimeTooSkewed",
        "SignatureDoesNotMatch",
        "UnrecognizedClientException",
    }
)
THROTTLED = frozenset(
    {
        "EC2ThrottledException",
        "RequestLimitExceeded",
        "RequestThrottled",
        "SlowDown",
        "Throttling",
        "ThrottlingException",
        "TooManyRequestsException",
    }
)
# Only the message text names the denying policy (IAM User Guide, "Troubleshoot access denied error
# messages").
_DENIED_BY: dict[str, Message] = {
    "service control policy": messages.DENIED_BY_ORGANIZATION,
    "resource control policy": messages.DENIED_BY_ORGANIZATION,
    "permissions boundary": messages.DENIED_BY_BOUNDARY,
    "session policy": messages.DENIED_BY_SESSION,
    "VPC endpoint policy": messages.DENIED_BY_ENDPOINT,
    "resource-based policy": messages.DENIED_BY_RESOURCE,
    "explicit deny in an identity-based policy": messages.DENIED_EXPLICITLY,
}
# botocore keeps only the text of the errors of OpenSSL and http.client. The first match counts.
_NOT_CONNECTED: dict[str, Message] = {
    "certificate has expired": messages.CERTIFICATE_OUT_OF_DATE,
    "certificate is not yet valid": messages.CERTIFICATE_OUT_OF_DATE,
    "CERTIFICATE_VERIFY_FAILED": messages.CERTIFICATE_UNTRUSTED,
    "No such file or directory": messages.CERTIFICATE_UNTRUSTED,  # the bundle
    "AWS_CA_BUNDLE": messages.CERTIFICATE_UNTRUSTED,
    "connect to proxy": messages.PROXY_FAILED,
}
# Several hundred characters that only `aws sts decode-authorization-message` can read.
_ENCODED = r"\s*Encoded authorization failure message: \S*"
_LONGEST = 2000  # characters of AWS's message, whose end may be the important part
_SERVER_ERROR = 500
_NAMES = {
    "autoscaling": "EC2 Auto Scaling",
    "ec2": "EC2",
    "elasticloadbalancing": "Elastic Load Balancing",
    "route53": "Route 53",
    "s3": "S3",
    "secretsmanager": "Secrets Manager",
    "sts": "STS",
}


def refused(action: str, code: str, text: str, status: int) -> CloudError:
    """Return the error for an error response: AWS's code and message, and the HTTP status."""
    text = re.sub(_ENCODED, "", text)
    why = f"{code}: {text[:_LONGEST]}" if text else code
    if code in DENIED:
        denied = next((by for policy, by in _DENIED_BY.items() if policy in text), messages.DENIED)
        return CloudError(CloudErrorKind.REFUSED, denied(action=find_denied(action, text), why=why))
    if code in IDENTITY:
        rejected = messages.CREDENTIALS_REJECTED(action=action, why=why)
        return CloudError(CloudErrorKind.REFUSED, rejected)
    if code in THROTTLED:
        return CloudError(CloudErrorKind.THROTTLED, messages.THROTTLED(action=action, why=why))
    if status >= _SERVER_ERROR:
        failed = messages.AWS_SERVICE_FAILED(service=_name(action), action=action, why=why)
        return CloudError(CloudErrorKind.UNREACHABLE, failed)
    return CloudError(CloudErrorKind.WRONG, messages.REFUSED(action=action, why=why))


def find_denied(action: str, text: str) -> str:
    """Return the right that a denial names: a call may need a second one, such as for its tags."""
    named = re.search(r"not authorized to perform: ([a-z0-9-]+:\w+)", text)
    return named[1] if named else action


def unanswered(action: str, why: str) -> CloudError:
    """Return the error for a call without a response; `why` is the text of its exception."""
    message = next((by for text, by in _NOT_CONNECTED.items() if text in why), messages.UNREACHABLE)
    endpoint = action.partition(":")[0]
    problem = message(action=action, why=why, service=_name(action), endpoint=endpoint)
    return CloudError(CloudErrorKind.UNREACHABLE, problem)


def invalid_proxy(environment: Mapping[str, str]) -> CloudError | None:
    """Return the error for an unusable proxy variable, which replaces any that may quote it."""
    if (found := proxies.invalid(environment)) is None:
        return None
    problem = messages.PROXY_INVALID(variable=found[0], why=found[1])
    return CloudError(CloudErrorKind.UNREACHABLE, problem)


def _name(action: str) -> str:
    """Return the display name of an action's service."""
    service = action.partition(":")[0]
    return _NAMES.get(service, service)
