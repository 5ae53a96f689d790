"""The database's secret in Secrets Manager, read and written with the instance's role."""

import json
import time
from collections.abc import Mapping
from contextlib import closing
from datetime import UTC, datetime
from functools import partial
from http.client import HTTPException
from typing import Any
from urllib.parse import urlsplit
from uuid import uuid4

from muster_agent.ec2 import Ec2, Ec2Error
from muster_common.aws import aws_errors, deadline, new_secrets, request
from muster_common.aws.imds import Metadata

_SERVICE = "secretsmanager"
_TIMEOUT = 8.0  # seconds per call, including instance metadata and DNS
_NOT_FOUND, _EXISTS = "ResourceNotFoundException", "ResourceExistsException"


class SecretError(Exception):
    """A call failed; `refusal` is AWS's error code, or "" if it did not respond."""

    def __init__(self, reason: str, refusal: str = "") -> None:
        super().__init__(reason)
        self.refusal = refusal


def read(name: str) -> dict[str, Any] | None:
    """Return the secret's value, or None if it is certain that there is none.

    A policy that names ARNs may deny reading a secret that does not exist, because it has no ARN.
    Only creating the secret, without a value, tells that from a real denial.

    Raises:
        SecretError: it is denied, unreachable, or scheduled for deletion.
    """
    try:
        return _get(name)
    except SecretError as failed:
        if failed.refusal not in aws_errors.DENIED or name.startswith("arn:"):
            raise
    try:
        _create(name, {})
    except SecretError as failed:
        return _get_uncreated(name, failed)
    return None


def create(name: str, value: Mapping[str, Any]) -> None:
    """Give the secret its first value; never replace another one. Raises SecretError."""
    uncreated = None
    if not name.startswith("arn:"):
        try:
            _create(name, _version(value))
        except SecretError as failed:
            if failed.refusal not in {_EXISTS, *aws_errors.DENIED}:
                raise
            uncreated = failed
        else:
            return
    found = _get_uncreated(name, uncreated) if uncreated else _get(name)
    if found is None:
        try:
            update(name, value)
        except SecretError as failed:
            raise (uncreated if uncreated and failed.refusal == _NOT_FOUND else failed) from None
    elif found != value:
        raise SecretError(f"the secret {name} already has a value", _EXISTS)


def update(name: str, value: Mapping[str, Any]) -> None:
    """Replace the value of an existing secret. Raises SecretError."""
    _call("PutSecretValue", name, {"SecretId": name, **_version(value)})


def _create(name: str, version: Mapping[str, str]) -> None:
    """Create the secret with this instance's tags, and with the key that they name."""
    own, plain = _read_instance_tags(), {"Name": name, **version}
    if key := own.get(new_secrets.KEY_TAG):
        plain["KmsKeyId"] = key
    tags = new_secrets.select_tags(own)
    try:
        _call("CreateSecret", name, {**plain, "Tags": tags} if tags else plain)
    except SecretError as tagged:
        if not tags or tagged.refusal not in aws_errors.DENIED:
            raise
        try:  # the role may lack TagResource
            _call("CreateSecret", name, plain)
        except SecretError as failed:
            raise (tagged if failed.refusal in aws_errors.DENIED else failed) from None


def _read_instance_tags() -> dict[str, str]:
    metadata = Metadata()
    try:
        with Ec2(metadata, time.monotonic() + _TIMEOUT) as ec2:
            answer = ec2.call("DescribeInstances", {"InstanceId.1": metadata.need("instance-id")})
    except OSError as failed:
        raise SecretError(f"cannot read instance metadata: {failed}") from None
    except Ec2Error as failed:
        if failed.refusal in aws_errors.DENIED:  # static discovery works without this call
            return {}
        raise SecretError(failed.sentence) from None  # the tags may name a key
    tags = answer.iterfind("reservationSet/item/instancesSet/item/tagSet/item")
    return {each.findtext("key", ""): each.findtext("value", "") for each in tags}


def _get_uncreated(name: str, uncreated: SecretError) -> dict[str, Any] | None:
    """Read a secret that another node or its owner may have created, or blame the right call."""
    try:
        return _get(name)
    except SecretError as unread:
        is_unclear = unread.refusal in aws_errors.DENIED and uncreated.refusal != _EXISTS
        if is_unclear and new_secrets.may_be_missing(name, str(unread)):
            raise uncreated from None
        raise


def _version(value: Mapping[str, Any]) -> dict[str, str]:
    return {"SecretString": json.dumps(value), "ClientRequestToken": str(uuid4())}


def _get(name: str) -> dict[str, Any] | None:
    try:
        text = _call("GetSecretValue", name, {"SecretId": name}).get("SecretString")
    except SecretError as failed:
        if failed.refusal == _NOT_FOUND:
            return None
        raise
    if not isinstance(text, str):
        raise SecretError(f"the secret {name} is binary; it must be text")
    value = _json_object(text)
    return {"password": text} if value is None else value


def _call(action: str, name: str, parameters: Mapping[str, object]) -> dict[str, Any]:
    permission = f"{_SERVICE}:{action}"
    try:
        status, body = deadline.within(_TIMEOUT, partial(_post, action, name, parameters))
    except (OSError, HTTPException, ValueError) as failed:
        why = str(failed) or type(failed).__name__
        raise SecretError(aws_errors.unanswered(permission, why).sentence) from None
    answer = _json_object(body)
    if status == 200 and answer is not None:
        return answer
    answer = answer or {}
    code = str(answer.get("__type") or f"HTTP {status}").rpartition("#")[2]
    text = str(answer.get("message") or answer.get("Message") or "")
    if "SecretString" in parameters and code not in aws_errors.DENIED:
        text = ""  # a validation error may quote the value
    raise SecretError(aws_errors.refused(permission, code, text, status).sentence, code)


def _post(action: str, name: str, parameters: Mapping[str, object]) -> tuple[int, bytes]:
    metadata = Metadata()
    arn = name.split(":")
    region = arn[3] if len(arn) > 3 else metadata.need("placement/region")
    url = request.url(region, metadata.need("services/domain"), _SERVICE)
    body = json.dumps(parameters).encode()
    kind = {"content-type": "application/x-amz-json-1.1", "x-amz-target": f"{_SERVICE}.{action}"}
    host, now = urlsplit(url).netloc, datetime.now(UTC)
    headers = request.headers(metadata.keys(), host, region, body, now, _SERVICE, kind)
    with closing(request.connection(url, _TIMEOUT)) as connection:
        connection.request("POST", "/", body, headers)
        response = connection.getresponse()
        return response.status, response.read()


def _json_object(text: str | bytes) -> dict[str, Any] | None:
    try:
        value = json.loads(text)
    except ValueError:
        return None
    return value if isinstance(value, dict) else None
