"""Calls to AWS; every error reports the problem, its cause and the fix.

boto3 is imported on first use: it is slow, and the packages for nodes do not contain it. It reads
the credentials itself; this module never sees them.
"""

import os
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import Any

from muster.errors import ClientError
from muster_common import proxies
from muster_common.aws import aws_errors, owner_tags

CONNECT_TIMEOUT = 10.0  # seconds
READ_TIMEOUT = 120.0  # seconds; S3 answers an upload when it has stored the part
ATTEMPTS = 5
BRIEF_TIMEOUT = 5.0  # seconds, for a call that the command can do without
VCPU_QUOTA = "L-1216C47A"  # Running On-Demand Standard instances

Answer = dict[str, Any]  # what boto3 returns, or takes

_EXPIRED = {"ExpiredToken", "ExpiredTokenException", "RequestExpired", "TokenRefreshRequired"}
_UNKNOWN = {
    "AuthFailure",
    "InvalidAccessKeyId",
    "InvalidClientTokenId",
    "SignatureDoesNotMatch",
    "UnrecognizedClientException",
}
_DENIED = {"AccessDenied", "AccessDeniedException", "AuthorizationError", "UnauthorizedOperation"}
_ATTACH = "attach packaging/aws/{} to the user or role that runs this command"
# Calls that only `muster image roll` makes.
_ROLLS = {
    "ec2:DescribeInstanceAttribute",
    "ec2:TerminateInstances",
    "ssm:GetCommandInvocation",
    "ssm:SendCommand",
}
_ASK = (
    "ask the account's administrator to allow it in the {}: no user or role policy can override"
    " that"
)
# Phrases in AWS's message (IAM user guide, "Troubleshoot access denied error messages").
_DENIED_BY = {
    "service control policy": _ASK.format("organization's service control policy"),
    "resource control policy": _ASK.format("organization's resource control policy"),
    "permissions boundary": _ASK.format("permissions boundary"),
    "session policy": _ASK.format("session policy"),
    "VPC endpoint policy": _ASK.format("policy of the VPC endpoint"),
    "explicit deny": "remove the statement that denies it from the policies of the user or role",
}


class RefusedByAwsError(ClientError):
    """AWS returned an error.

    Attributes:
        code: the AWS error code, such as `NoSuchEntity`.
        said: the AWS error message, the only way to distinguish some causes.
    """

    said = ""

    def __init__(self, what: str, *, code: str, why: str = "", fix: str = "") -> None:
        super().__init__(what, why=why, fix=fix)
        self.code = code


class NotGrantedError(RefusedByAwsError):
    """No policy of the user or role allows the call, and nothing else denies it."""


class NoResponseError(ClientError):
    """AWS could not be reached; the request may have arrived."""


class _Answered(Answer):
    """A response, or a part of it. A missing key raises ClientError instead of KeyError."""

    call = ""

    def __missing__(self, key: str) -> Any:
        raise _strange(self.call, f"the response lacks {key}")


def _answered(value: Any, call: str) -> Any:
    if isinstance(value, dict):
        found = _Answered({key: _answered(below, call) for key, below in value.items()})
        found.call = call
        return found
    return [_answered(below, call) for below in value] if isinstance(value, list) else value


class Aws:
    """One account in one region.

    Args:
        region: its name; None: that of AWS_REGION, AWS_DEFAULT_REGION or the profile.
        say: prints the changes.
        dry: change nothing.
        command: names the caller in errors.
        policy: the file that allows its calls; "" for those of `muster image`.

    Raises:
        ClientError: boto3 is missing or too old, its configuration is broken, or no region is set.
    """

    def __init__(
        self,
        region: str | None,
        *,
        dry: bool = False,
        say: Callable[..., None] = print,
        command: str = "muster image",
        policy: str = "",
    ) -> None:
        try:
            import boto3
            from botocore.config import Config
            from botocore.exceptions import BotoCoreError
        except ImportError:
            raise _no_boto3(
                command, ", which is not installed", "the packages for nodes do not contain it"
            ) from None
        if "request_checksum_calculation" not in Config.OPTION_DEFAULTS:  # Debian 12's boto3
            raise _no_boto3(command, " 1.36 or later", f"version {boto3.__version__} is installed")
        self.dry = dry
        self._say = say
        self._policy = policy
        self._clients: dict[tuple[str, bool], Any] = {}
        try:
            # The AWS CLI and OpenTofu prefer this variable, which boto3 ignores.
            self._session = boto3.Session(region_name=region or os.getenv("AWS_REGION") or None)
            self.region = str(self._session.region_name or "")
        except BotoCoreError as error:  # an unknown profile, a broken ~/.aws/config
            raise ClientError(
                "cannot read the AWS configuration",
                why=str(error),
                fix="aws configure list; or unset AWS_PROFILE",
            ) from None
        if not self.region:
            raise ClientError(
                "no AWS region is set",
                why="--region, AWS_REGION, AWS_DEFAULT_REGION and the AWS profile are all empty",
                fix=f"{command} ... --region eu-west-1",
            )

    def account(self) -> str:
        """Return the account id."""
        return str(self.call("sts", "get_caller_identity")["Account"])

    def may_prompt(self) -> bool:
        """Return True if the profile, or one of its sources, asks for an MFA code."""
        from botocore.session import Session

        profiles, name = dict(Session().full_config["profiles"]), self._session.profile_name
        while profile := profiles.pop(name, None):
            if "mfa_serial" in profile:
                return True
            name = profile.get("source_profile", "")
        return False

    def partition(self) -> str:
        """Return the ARN partition: `aws`, or `aws-us-gov` in GovCloud."""
        return str(self._session.get_partition_for_region(self.region))

    def call(self, service: str, operation: str, **params: Any) -> Answer:
        """Call one API operation.

        Raises:
            RefusedByAwsError: AWS rejected the request.
            ClientError: the request could not be completed.
        """
        return self._call(service, operation, params, once=False)

    def call_once(self, service: str, operation: str, **params: Any) -> Answer:
        """Like `call`, but with one short attempt: a private network may not reach the service."""
        return self._call(service, operation, params, once=True)

    def _call(self, service: str, operation: str, params: Answer, *, once: bool) -> Answer:
        with _explained(service, operation, self._policy):
            answer = getattr(self._client(service, once=once), operation)(**params)
        answered: Answer = _answered(answer, f"{service} {operation}")
        return answered

    def change(self, sentence: str, service: str, operation: str, **params: Any) -> Answer | None:
        """Call a mutating operation; in a dry run, only print the change."""
        if self.dry:
            self._say(f"would {sentence}")
            return None
        answer = self.call(service, operation, **params)
        self._say(f"{sentence}: done")
        return answer

    def each(self, service: str, operation: str, key: str, **params: Any) -> Iterator[Answer]:
        """Yield the items of all pages of a list. Raises as `call`."""
        with _explained(service, operation, self._policy):
            for page in self._client(service).get_paginator(operation).paginate(**params):
                yield from _answered(page.get(key, []), f"{service} {operation}")

    def _client(self, service: str, *, once: bool = False) -> Any:
        if (service, once) not in self._clients:
            from botocore.config import Config

            self._clients[service, once] = self._session.client(
                service,  # type: ignore[call-overload] # the stubs list each service's own name
                config=Config(
                    connect_timeout=BRIEF_TIMEOUT if once else CONNECT_TIMEOUT,
                    read_timeout=BRIEF_TIMEOUT if once else READ_TIMEOUT,
                    retries={"mode": "standard", "total_max_attempts": 1 if once else ATTEMPTS},
                    # Parts are checked by their MD5, which S3 keeps for a later resume.
                    request_checksum_calculation="when_required",
                    response_checksum_validation="when_required",
                ),
            )
        return self._clients[service, once]


@contextmanager
def _explained(service: str, operation: str, policy: str) -> Iterator[None]:
    """Turn boto3's errors into ours."""
    from botocore.exceptions import BotoCoreError
    from botocore.exceptions import ClientError as Refused
    from botocore.parsers import ResponseParserError

    try:
        yield
    except Refused as refused:
        error = refused.response.get("Error", {})
        name = f"{service}:{refused.operation_name}"
        code, message = error.get("Code", "Unknown"), error.get("Message", "")
        told = refusal(name, code, message, policy)
        told.said = message
        raise told from None
    except (BotoCoreError, ValueError) as error:
        if invalid := proxies.invalid(os.environ):  # the error may quote its password
            raise ClientError(
                f"{invalid[0]} is invalid",
                why=invalid[1],
                fix="correct it, and percent-encode the user name and the password",
            ) from None
        if isinstance(error, ValueError):
            raise
        raise _unmade(f"{service} {operation}", error) from None
    except ResponseParserError as error:
        raise _strange(f"{service} {operation}", str(error).partition("\n")[0]) from None


def _strange(call: str, why: str) -> ClientError:
    return ClientError(
        f"AWS's response to {call} is incomplete",
        why=why,
        fix="check that no proxy answers in place of AWS (HTTPS_PROXY), then this command again",
    )


def _no_boto3(command: str, lacks: str, why: str) -> ClientError:
    # Not `pip install`: distributions protect their Python from it, and package an older boto3.
    return ClientError(
        f"`{command}` needs boto3{lacks}",
        why=why,
        fix="pipx install . in a checkout of muster, with Python 3.11 or later",
    )


def refusal(call: str, code: str, message: str, policy: str = "") -> RefusedByAwsError:
    """Return the error for a rejected call."""
    if code in _EXPIRED:
        return RefusedByAwsError(
            "the AWS credentials have expired",
            code=code,
            why=f"{call} was refused: {message}",
            fix="aws sso login, then this command again; it continues where it stopped",
        )
    if code in _UNKNOWN:
        return RefusedByAwsError(
            "AWS does not accept these credentials",
            code=code,
            why=f"{call} was refused: {message}",
            fix="aws sts get-caller-identity",
        )
    if code in _DENIED:
        attach = _ATTACH.format(policy or f"{'roll' if call in _ROLLS else 'image'}-policy.json")
        other = next((fix for words, fix in _DENIED_BY.items() if words in message), "")
        return (RefusedByAwsError if other else NotGrantedError)(
            f"these credentials may not call {aws_errors.find_denied(call, message)}",
            code=code,
            why=message,
            fix=other or attach,
        )
    return RefusedByAwsError(
        f"{call} was refused",
        code=code,
        why=f"{code}: {message}",
        fix="correct the problem, then run this command again; it resumes where it stopped",
    )


def _unmade(call: str, error: Exception) -> ClientError:
    """Return the error for a call that got no response."""
    from botocore import exceptions
    from botocore.exceptions import (
        MissingDependencyException,
        NoCredentialsError,
        ParamValidationError,
        PartialCredentialsError,
        SSOError,
        TokenRetrievalError,
    )

    if isinstance(error, NoCredentialsError | PartialCredentialsError):
        return ClientError(
            "there are no AWS credentials",
            why=str(error),
            fix="aws configure sso, or export AWS_PROFILE",
        )
    if isinstance(error, SSOError | TokenRetrievalError):
        return ClientError("the AWS credentials have expired", why=str(error), fix="aws sso login")
    if isinstance(error, getattr(exceptions, "LoginError", ())):  # Debian's botocore lacks it
        return ClientError(
            "the session of `aws login` is unusable", why=str(error), fix="aws login"
        )
    if isinstance(error, MissingDependencyException):
        return ClientError(
            "these AWS credentials need the library awscrt",
            why="this installation of muster lacks it",
            fix="pipx inject muster 'botocore[crt]'",
        )
    if isinstance(error, ParamValidationError):
        return ClientError(
            f"an option is not valid for {call}", why=str(error), fix="muster image --help"
        )
    return NoResponseError(
        f"no response from AWS to {call}",
        why=str(error),
        fix="check the network and the region, then run this command again",
    )


def tags(kind: str, owners: Iterable[tuple[str, str]] = (), **values: str) -> Answer:
    """Return a tag specification; the keys of `values` get the prefix `muster:`."""
    named = dict(owners) | {_key(key): value for key, value in values.items()}
    return {"ResourceType": kind, "Tags": owner_tags.to_list(named)}


def tag(item: Answer, key: str) -> str:
    """Return the value of a tag with the prefix `muster:`, "" if there is none."""
    return next((t["Value"] for t in item.get("Tags", []) if t["Key"] == _key(key)), "")


def _key(key: str) -> str:
    return f"muster:{key}"
