"""Reads the instance metadata service, version 2 only.

Status codes and paths: EC2 User Guide, "Use the Instance Metadata Service to access instance
metadata". With too small a hop limit the service appears unreachable: the response to the token
request is dropped in transit.
"""

from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from http import HTTPStatus
from urllib.parse import quote

import aiohttp
from typing_extensions import override
from yarl import URL

from muster_common.errors import MetadataError, TagsOffError
from muster_common.messages.cloud import aws as messages
from muster_common.messages.phases import METADATA_INCOMPLETE
from musterd.interfaces.ports import Clock, Metadata, Random

ENDPOINT = "http://169.254.169.254"
_TOKEN_SECONDS = 300  # longer than any one call takes
_ATTEMPT = aiohttp.ClientTimeout(total=2.0)
_FIRST_PAUSE = 0.25
_LONGEST_PAUSE = 4.0
# A tag's key is letters, digits and these (EC2 User Guide, "Work with instance tags in instance
# metadata"). They are sent unescaped: a service that compares raw paths would not match `%3A`.
_KEY_MARKS = "-_+=,.@:"


class Imds(Metadata):
    """IMDSv2 over link-local HTTP, never through a proxy.

    Args:
        clock: paces retries.
        random: adds jitter, so that instances that boot together do not retry simultaneously.
        endpoint: base URL.
        budget: the timeout of a call in seconds; early boots see refused connections.
    """

    def __init__(
        self, clock: Clock, random: Random, *, endpoint: str = ENDPOINT, budget: float = 30.0
    ) -> None:
        self._clock = clock
        self._random = random
        self._endpoint = endpoint
        self._budget = budget

    @override
    async def documents(self, paths: Mapping[str, str]) -> Mapping[str, str]:
        found: dict[str, str] = {}
        async with self._visit() as visit:
            mac = await visit.get("meta-data/mac")
            for key, path in paths.items():
                try:
                    found[key] = await visit.get(f"meta-data/{path.format(mac=mac)}")
                except _AbsentError:
                    continue
        return found

    @override
    async def tags(self) -> Mapping[str, str]:
        folder = "meta-data/tags/instance/"
        async with self._visit() as visit:
            try:
                keys = (await visit.get(folder)).splitlines()
            except _AbsentError:
                raise TagsOffError(messages.TAGS_NOT_IN_METADATA()) from None
            return {key: await visit.get(folder + quote(key, safe=_KEY_MARKS)) for key in keys}

    @asynccontextmanager
    async def _visit(self) -> AsyncIterator["_Visit"]:
        timeout, deadline = _ATTEMPT, self._clock.monotonic() + self._budget
        async with aiohttp.ClientSession(trust_env=False, timeout=timeout) as session:
            yield _Visit(self._clock, self._random, session, self._endpoint, deadline)


class _AbsentError(MetadataError):
    """404: the item does not exist, or is not enabled."""


class _TryAgainError(Exception):
    """A retryable failure; the message gives the reason."""


class _Visit:
    """Several reads with one token and one deadline."""

    def __init__(
        self,
        clock: Clock,
        random: Random,
        session: aiohttp.ClientSession,
        endpoint: str,
        deadline: float,
    ) -> None:
        self._clock = clock
        self._random = random
        self._session = session
        self._endpoint = endpoint
        self._deadline = deadline
        self._token = ""

    async def get(self, path: str) -> str:
        """Return the text of one item below `/latest/`, retrying until the deadline."""
        pause = _FIRST_PAUSE
        while True:
            try:
                return await self._attempt(path)
            except _TryAgainError as error:
                failure = str(error)
            except TimeoutError:
                failure = "no response within 2 s"
            except aiohttp.ClientError as error:
                failure = str(error) or type(error).__name__
            wait = pause * (0.5 + self._random.fraction())
            if self._clock.monotonic() + wait > self._deadline:
                raise MetadataError(messages.METADATA_SILENT(why=failure))
            await self._clock.sleep(wait)
            pause = min(pause * 2, _LONGEST_PAUSE)

    async def _attempt(self, path: str) -> str:
        if not self._token:
            self._token = await self._new_token()
        headers = {"X-aws-ec2-metadata-token": self._token}
        # `encoded`: a tag's key arrives quoted, and must not be quoted again.
        url = URL(f"{self._endpoint}/latest/{path}", encoded=True)
        async with self._session.get(url, headers=headers, allow_redirects=False) as answer:
            if answer.status == HTTPStatus.UNAUTHORIZED:
                self._token = ""
                raise _TryAgainError("it rejects its own token (401)")
            if answer.status == HTTPStatus.NOT_FOUND:
                raise _AbsentError(METADATA_INCOMPLETE(keys=path))
            _judge(answer.status)
            return await answer.text()

    async def _new_token(self) -> str:
        url = f"{self._endpoint}/latest/api/token"
        headers = {"X-aws-ec2-metadata-token-ttl-seconds": str(_TOKEN_SECONDS)}
        async with self._session.put(url, headers=headers, allow_redirects=False) as answer:
            _judge(answer.status)
            return await answer.text()


def _judge(status: int) -> None:
    """Return for 200; raise `_TryAgainError` for transient errors, else MetadataError."""
    if status == HTTPStatus.OK:
        return
    if status == HTTPStatus.FORBIDDEN:
        raise MetadataError(messages.METADATA_OFF())
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR or status == HTTPStatus.TOO_MANY_REQUESTS:
        raise _TryAgainError(f"HTTP status {status}")
    raise MetadataError(messages.METADATA_STRANGE(status=status))
