"""Writes, reads and lists small objects in S3 with the instance's role.

By default, a request names the bucket's expected owner, so a bucket that another account has
created under the same name gets no data and supplies none. No request asks for encryption: S3
always encrypts, and a header would override the bucket's own KMS key.
"""

import hashlib
import os
import re
import time
from base64 import b64encode
from collections.abc import Iterator, Mapping
from contextlib import closing
from dataclasses import dataclass
from datetime import UTC, datetime
from http import HTTPStatus
from http.client import HTTPException
from urllib.parse import quote, urlencode, urlsplit
from xml.etree import ElementTree

from muster_common.aws import aws_errors, request
from muster_common.aws.imds import Metadata
from muster_common.aws.s3_locations import Location
from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cloud import aws as aws_messages
from muster_common.messages.stores import backups as messages

MAX_BYTES = 32 * 2**20  # of a response
ANY_OWNER = "any"
_TIMEOUT = 10.0  # seconds for connecting, and for each read
_PAUSES = (0.5, 2.0)  # seconds between the attempts
_REGION = re.compile(r"[a-z]{2,5}(-[a-z]+){1,3}-\d{1,2}")
_RETRIED = frozenset({"ConditionalRequestConflict", "RequestTimeout"})


@dataclass(frozen=True)
class Stored:
    """An object; `written` is in seconds since 1970, by S3's clock."""

    location: Location
    written: float


@dataclass(frozen=True)
class _Call:
    action: str  # as IAM names it
    method: str
    location: Location
    query: Mapping[str, str] | None = None  # with one, the request is for the bucket
    body: bytes = b""
    replaces: bool = False


@dataclass(frozen=True)
class _Response:
    status: int
    region: str  # of the bucket, if S3 names it
    body: bytes

    def error(self, name: str) -> str:
        """Return an element of an error response, "" if it has none."""
        try:
            return _parse(self.body).findtext(name) or ""
        except ValueError:
            return ""


class S3:
    """S3 in this instance's partition. Methods raise CloudError.

    Args:
        metadata: of this instance.
        owner: the account that must own the bucket; "" for this instance's; or `ANY_OWNER`.
    """

    def __init__(self, metadata: Metadata, owner: str = "") -> None:
        try:
            self._region = metadata.need("placement/region")
            self._domain, self._keys = metadata.need("services/domain"), metadata.keys()
            interface = f"network/interfaces/macs/{metadata.need('mac')}"
            self._owner = owner or metadata.need(f"{interface}/owner-id")
        except (OSError, ValueError) as failed:
            problem = messages.S3_NO_IDENTITY(why=failed)
            raise CloudError(CloudErrorKind.UNREACHABLE, problem) from None
        self._attempts = 0  # of the last call

    def put(self, location: Location, content: bytes) -> None:
        """Create an object. An existing one is never replaced."""
        try:
            self._call(_Call("s3:PutObject", "PUT", location, body=content))
        except CloudError as failed:
            exists = failed.problem.code == messages.S3_OBJECT_EXISTS.code
            # An earlier attempt may have created it, and lost its response.
            if not (exists and self._attempts > 1 and self.get(location) == content):
                raise

    def replace(self, location: Location, content: bytes) -> None:
        """Create or replace an object."""
        self._call(_Call("s3:PutObject", "PUT", location, body=content, replaces=True))

    def get(self, location: Location) -> bytes:
        """Return an object's content."""
        return self._call(_Call("s3:GetObject", "GET", location))

    def objects(self, folder: Location) -> Iterator[Stored]:
        """Yield the objects whose keys begin with that of `folder`."""
        query = {"list-type": "2", "prefix": folder.key}
        while True:
            body = self._call(_Call("s3:ListBucket", "GET", folder, query))
            try:
                page, token = _read_page(folder.bucket, body)
            except ValueError as wrong:
                problem = aws_messages.NOT_AWS(action="s3:ListBucket", why=wrong)
                raise CloudError(CloudErrorKind.WRONG, problem) from None
            yield from page
            if not token:
                return
            query = {**query, "continuation-token": token}

    def _call(self, call: _Call) -> bytes:
        self._attempts = 0
        while True:
            self._attempts += 1
            try:
                response = self._send_to_bucket(call)
            except (OSError, HTTPException, ValueError) as failed:
                if invalid := aws_errors.invalid_proxy(os.environ):
                    raise invalid from None
                error = aws_errors.unanswered(call.action, str(failed) or type(failed).__name__)
            else:
                if response.status == HTTPStatus.OK:
                    return response.body
                error = self._explain(call, response)
                if response.status < 500 and response.error("Code") not in _RETRIED:
                    raise error
            if self._attempts > len(_PAUSES):
                raise error
            time.sleep(_PAUSES[self._attempts - 1])

    def _send_to_bucket(self, call: _Call) -> _Response:
        """Send the request, and again to another region if S3 says that the bucket is there."""
        response = self._send(call)
        if response.status in {HTTPStatus.MOVED_PERMANENTLY, 307, HTTPStatus.BAD_REQUEST}:
            region = response.region or response.error("Region")
            if region != self._region and _REGION.fullmatch(region):
                self._region = region
                return self._send(call)
        return response

    def _send(self, call: _Call) -> _Response:
        url, path = self._address(call.location.bucket)
        path = f"{path}/{quote(call.location.key)}" if call.query is None else path or "/"
        query = urlencode(sorted((call.query or {}).items()), quote_via=quote)
        target = f"{path}?{query}" if query else path
        headers = {"x-amz-content-sha256": hashlib.sha256(call.body).hexdigest()}
        if self._owner != ANY_OWNER:
            headers["x-amz-expected-bucket-owner"] = self._owner
        if call.method == "PUT":  # a bucket with Object Lock requires the checksum
            checksum = hashlib.md5(call.body, usedforsecurity=False).digest()
            headers["content-md5"] = b64encode(checksum).decode()
            if not call.replaces:
                headers["if-none-match"] = "*"
        host, now = urlsplit(url).netloc, datetime.now(UTC)
        signed = request.headers(
            self._keys, host, self._region, call.body, now, "s3", headers, (call.method, target)
        )
        with closing(request.connection(url, _TIMEOUT)) as connection:
            connection.request(call.method, target, call.body or None, signed)
            with connection.getresponse() as answer:
                body = answer.read(MAX_BYTES + 1)
            if len(body) > MAX_BYTES:
                problem = messages.S3_OBJECT_TOO_LARGE(
                    location=call.location, limit=MAX_BYTES >> 20
                )
                raise CloudError(CloudErrorKind.WRONG, problem)
            if answer.length:  # a read with a limit does not notice this
                raise OSError("the response is truncated")
            return _Response(answer.status, answer.getheader("x-amz-bucket-region", ""), body)

    def _address(self, bucket: str) -> tuple[str, str]:
        """Return the endpoint, and the bucket's path on it.

        A name with dots does not match S3's certificate as part of the host. Only the FIPS
        endpoints require the bucket there.
        """
        url = request.url(self._region, self._domain, "s3")
        if url.startswith("https://s3-fips."):
            return url.replace("://", f"://{bucket}.", 1), ""
        return url, f"/{bucket}"

    def _explain(self, call: _Call, response: _Response) -> CloudError:
        code, text = response.error("Code") or f"HTTP {response.status}", response.error("Message")
        error = aws_errors.refused(call.action, code, text, response.status)
        where, why = call.location, error.problem.why
        if code == "NoSuchBucket":
            problem = messages.S3_NO_BUCKET(bucket=where.bucket, region=self._region, why=why)
        elif code == "NoSuchKey":
            folder = Location(where.bucket, "".join(where.key.rpartition("/")[:2]))
            problem = messages.S3_NO_OBJECT(location=where, folder=folder, why=why)
        elif response.status == HTTPStatus.PRECONDITION_FAILED:
            problem = messages.S3_OBJECT_EXISTS(location=where)
        elif error.problem.code == aws_messages.DENIED.code:  # the others name the policy
            problem = messages.S3_DENIED(
                action=call.action, location=where, owner=self._owner, why=why
            )
        else:
            return error
        return CloudError(error.kind, problem)


def _read_page(bucket: str, body: bytes) -> tuple[list[Stored], str]:
    """Return the objects of a ListObjectsV2 response and its next token. Raises ValueError."""
    root = _parse(body)
    if root.tag.rpartition("}")[2] != "ListBucketResult":
        raise ValueError("the response is no list of objects")
    page = [
        Stored(
            Location(bucket, each.findtext("{*}Key", "")),
            datetime.fromisoformat(each.findtext("{*}LastModified", "")).timestamp(),
        )
        for each in root.iterfind("{*}Contents")
    ]
    return page, root.findtext("{*}NextContinuationToken", "")


def _parse(body: bytes) -> ElementTree.Element:
    try:
        return ElementTree.fromstring(body)  # noqa: S314 (from AWS, over TLS)
    except ElementTree.ParseError as wrong:
        raise ValueError(f"the response is not XML: {wrong}") from None
