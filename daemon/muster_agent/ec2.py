"""Calls EC2 with the instance's role, retrying until it responds or the deadline passes.

Every call here is idempotent, so it is retried if the response is lost.
"""

import math
import os
import random
import re
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import UTC, datetime
from email.utils import mktime_tz, parsedate_tz
from functools import partial
from http.client import HTTPConnection, HTTPException
from typing import Self
from urllib.parse import urlencode, urlsplit
from xml.etree import ElementTree

from muster_agent import ocf
from muster_common.aws import aws_errors, deadline, request
from muster_common.aws.imds import Metadata
from muster_common.errors import AgentError
from muster_common.messages.message import Problem

_Keys = tuple[str, str, str]
_VERSION = "2016-11-15"
_FIRST_TIMEOUT, _LAST_TIMEOUT = 4.0, 30.0  # seconds for each step; most take under one
_MIN_TIMEOUT = 1.0  # even if the deadline is nearer
_FIRST_PAUSE, _LAST_PAUSE = 0.2, 5.0  # seconds between attempts
_RENEWED = 8.0  # seconds to wait for instance metadata to provide keys that EC2 accepts
_BUSY = re.compile(r"RequestLimitExceeded|.*Throttl.*|InternalError|.*Unavailable|InternalFailure")


class _RefusedError(Exception):
    """EC2 responded with an error.

    Args:
        code: of EC2, or the HTTP status.
        text: EC2's error message.
        status: the HTTP status.
    """

    def __init__(self, code: str, text: str, status: int) -> None:
        super().__init__(code)
        self.code, self.text, self.status = code, text, status


class Ec2Error(AgentError):
    """A call failed; `refusal` is EC2's error code, or "" if EC2 did not respond."""

    def __init__(self, problem: Problem, refusal: str) -> None:
        super().__init__(problem, ocf.ERR_PERM if refusal in aws_errors.DENIED else ocf.ERR_GENERIC)
        self.refusal = refusal

    @property
    def transient(self) -> bool:
        """Return True if EC2 was unreachable or busy, or the role's keys are being renewed."""
        return self.refusal in {"", *aws_errors.IDENTITY} or bool(_BUSY.fullmatch(self.refusal))


class Ec2:
    """EC2 in this instance's region.

    Args:
        metadata: of this instance.
        until: the deadline on the monotonic clock. An attempt always gets one second.
        region: instead of the one that instance metadata names.

    Attributes:
        until: that deadline.
        date: the time of the last response by EC2's clock, in whole seconds since 1970.
    """

    def __init__(self, metadata: Metadata, until: float, region: str = "") -> None:
        self._metadata = metadata
        self.until = until
        self._keys: _Keys | None = None
        self._connection: HTTPConnection | None = None
        self._url, self._region = "", region
        self._is_lazy = True  # see `request.connection`
        self.date: float | None = None
        self._dated = 0.0  # when that response arrived, on the monotonic clock

    def now(self) -> float:
        """Return the time by EC2's clock; by this node's, which may be wrong, until it responds."""
        return time.time() if self.date is None else self.date + time.monotonic() - self._dated

    def call(
        self,
        action: str,
        parameters: Mapping[str, str],
        *,
        settles: float = 0.0,
        within: float = math.inf,
        once: bool = False,
    ) -> ElementTree.Element:
        """Call an action and return EC2's response.

        The deadline covers everything: instance metadata, DNS, connecting, TLS and the response.

        Args:
            action: of the API.
            parameters: of the query.
            settles: seconds for which a rejected call is retried: a recent change may not have
                propagated yet (EC2 API reference, eventual consistency).
            within: the timeout of this call in seconds, if it should end before `until`.
            once: do not retry; the caller decides whether the call is still wanted.

        Raises:
            Ec2Error: the call was rejected permanently or timed out.
        """
        body = urlencode({"Action": action, "Version": _VERSION, **parameters}).encode()
        began, pause, timeout = time.monotonic(), _FIRST_PAUSE, _FIRST_TIMEOUT
        until = min(self.until, began + within)
        while True:
            last = max(until, time.monotonic() + _MIN_TIMEOUT)
            try:
                return self._send_request(body, timeout, last)
            except _RefusedError as refused:
                code = refused.code
                error = aws_errors.refused(f"ec2:{action}", code, refused.text, refused.status)
                final = code in aws_errors.DENIED or time.monotonic() - began >= settles
                if code in aws_errors.IDENTITY:  # the retry has new keys, and EC2's time
                    self._keys, final = None, time.monotonic() - began >= _RENEWED
                elif _BUSY.fullmatch(code):
                    final = False
            except (OSError, HTTPException, ValueError) as failed:
                error = aws_errors.unanswered(f"ec2:{action}", str(failed) or type(failed).__name__)
                code, final = "", isinstance(failed, request.ProxyInvalidError)
                if final:
                    error = aws_errors.invalid_proxy(os.environ) or error
            pause, timeout = min(pause * 2, _LAST_PAUSE), min(timeout * 2, _LAST_TIMEOUT)
            wait = pause * random.uniform(0.5, 1.0)  # noqa: S311 - spreads the tries of many nodes
            if final or once or time.monotonic() + wait >= until:
                raise Ec2Error(error.problem, code)
            time.sleep(wait)

    def connect(self) -> None:
        """Open a new connection ahead of a call, and fetch the keys once. Raises OSError."""
        self.__exit__()
        if self._keys is None:
            self._fetch_keys(_FIRST_TIMEOUT, math.inf)
        self._connection = self._open(_FIRST_TIMEOUT, math.inf)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def _send_request(self, body: bytes, timeout: float, until: float) -> ElementTree.Element:
        """Try once. Each step has its own thread, so a late one never goes on to send a request.

        Each also has its own timeout: on a busy node they add up, and another attempt is no faster.
        """
        keys = self._keys or self._fetch_keys(timeout, until)
        connection, self._connection = self._connection, None  # reused only after a response
        if connection is None or connection.sock is None:
            connection = self._open(timeout, until)
        host = urlsplit(self._url).netloc
        now = datetime.fromtimestamp(self.now(), UTC)
        signed = request.headers(keys, host, self._region, body, now)
        with _closed_on_error(connection):
            seconds = _limit(timeout, until)
        connection.sock.settimeout(seconds)
        status, date, text = deadline.within(seconds, partial(_exchange, connection, body, signed))
        if parsed := parsedate_tz(date):
            self.date, self._dated = mktime_tz(parsed), time.monotonic()
        self._connection = connection
        if status != 200:
            raise _refused(status, text)
        return _parse_response(text)

    def _fetch_keys(self, timeout: float, until: float) -> _Keys:
        try:
            identity = deadline.within(_limit(timeout, until), self._identify)
        except OSError as failed:
            raise OSError(f"no credentials from instance metadata: {failed}") from None
        self._region, self._url, self._keys = identity
        return self._keys

    def _open(self, timeout: float, until: float) -> HTTPConnection:
        connection = request.connection(self._url, timeout, is_lazy=self._is_lazy)
        try:
            return deadline.within(_limit(timeout, until), partial(_connect, connection))
        except OSError as failed:  # a proxy's tunnel keeps only the text of the error
            if not self._is_lazy or "CERTIFICATE_VERIFY_FAILED" not in str(failed):
                raise
        self._is_lazy = False
        return self._open(timeout, until)

    def _identify(self) -> tuple[str, str, _Keys]:
        """Return the region, EC2's URL there, and the role's current credentials."""
        region = self._region or self._metadata.need("placement/region")
        url = request.url(region, self._metadata.need("services/domain"))
        return region, url, self._metadata.keys()


def _limit(timeout: float, until: float) -> float:
    """Return the seconds for one step. Raises TimeoutError if none are left."""
    if (remaining := until - time.monotonic()) <= 0:
        raise TimeoutError("timed out")
    return min(timeout, remaining)


def _connect(connection: HTTPConnection) -> HTTPConnection:
    with _closed_on_error(connection):
        connection.connect()
    return connection


def _exchange(
    connection: HTTPConnection, body: bytes, headers: Mapping[str, str]
) -> tuple[int, str, bytes]:
    with _closed_on_error(connection):
        connection.request("POST", "/", body, headers)
        answer = connection.getresponse()
        return answer.status, answer.getheader("Date", ""), answer.read()


@contextmanager
def _closed_on_error(connection: HTTPConnection) -> Iterator[None]:
    try:
        yield
    except Exception:
        connection.close()
        raise


def _parse_response(text: bytes) -> ElementTree.Element:
    """Parse a response, and strip the API's namespace from its element names."""
    try:
        # The response comes from AWS over TLS, and the node trusts AWS for its address anyway.
        root = ElementTree.fromstring(text)  # noqa: S314
    except ElementTree.ParseError as wrong:
        raise ValueError(f"no response from EC2: {wrong}") from None
    for element in root.iter():
        element.tag = element.tag.rpartition("}")[2]
    return root


def _refused(status: int, text: bytes) -> _RefusedError:
    try:
        root = _parse_response(text)
    except ValueError:
        root = ElementTree.Element("nothing")
    code = root.findtext(".//Code") or ("ServiceUnavailable" if status >= 500 else f"HTTP {status}")
    return _RefusedError(code, root.findtext(".//Message") or "", status)
