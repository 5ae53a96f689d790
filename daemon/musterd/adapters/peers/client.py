"""Calls to other nodes' musterd, over mutual TLS."""

import asyncio
import errno
import os
import ssl
from collections.abc import Awaitable, Callable

import aiohttp
import structlog
from typing_extensions import override

from muster_common.errors import PeerError
from muster_common.messages import peers as messages
from muster_spec.protocol.helper_protocol import SharedSpec
from musterd.adapters.peers.connections import Connections
from musterd.election.messages import Message
from musterd.interfaces import peer_protocol
from musterd.interfaces.peer_protocol import (
    BODY_LIMIT,
    MISDIRECTED,
    PORT,
    Envelope,
    Hello,
    Probe,
    Probed,
)
from musterd.interfaces.ports import Clock, Peers, Random
from musterd.security import cluster_token
from musterd.security.tls import Credentials, Tls

_OK, _NO_CONTENT, _CLIENT_ERROR, _SERVER_ERROR = 200, 204, 400, 500
_RENEWAL = 24 * 3600.0  # seconds; a leaf lives 30 days
_SET = 60.0  # seconds; a larger step of the wall clock renews the leaf
_AGAIN = 60.0  # minimum seconds between renewals, whatever the cause
_REASON_LENGTH = 300  # characters quoted from a peer's message

log = structlog.get_logger("musterd.peers")


class _OutdatedError(aiohttp.ClientConnectionError):
    """The connection was established with a token that the peer no longer uses."""


class HttpPeers(Peers):
    """Calls over mutual TLS.

    Args:
        tls: creates the credentials; calls raise PeerError before `open`.
        clock: dates the leaf certificates.
        random: generates request ids.
        listen: opens the peer port with the server's context; called again with another one
            when the token or the cluster's name changes.
        port: TCP port that every peer listens on.
    """

    def __init__(
        self,
        tls: Tls,
        clock: Clock,
        random: Random,
        listen: Callable[[ssl.SSLContext], Awaitable[None]],
        *,
        port: int = PORT,
    ) -> None:
        self._tls = tls
        self._clock = clock
        self._random = random
        self._listen = listen
        self._port = port
        self._connections = Connections(clock)
        self._listening = False
        self._renewing = asyncio.Lock()
        self._made = self._times()
        self._renewed = float("-inf")  # last attempt (monotonic seconds)
        self._refused = False  # a peer may have rejected the leaf since, or one had expired

    @override
    async def open(self, token: str, cluster: str, own_id: str) -> tuple[str, ...]:
        issuing = cluster_token.parse_token(token)
        times = self._times()
        credentials, new = await self._tls.load(issuing, cluster, own_id, self._clock.wall())
        if new:
            self._made = times
        if new or not self._listening:
            try:
                await self._listen(credentials.server)
            except OSError as error:
                self._listening = False
                closed = messages.PORT_NOT_OPENED(port=self._port, why=error.strerror or error)
                raise PeerError(closed, rejected=False) from error
            self._listening = True
            count = len(credentials.tokens)
            log.info("tokens taken up", issuing=credentials.authority, trusted=count)
        return credentials.tokens

    @override
    async def hello(self, instance_id: str, address: str, hello: Hello) -> Hello:
        body = peer_protocol.hello_body(hello)
        try:
            theirs = peer_protocol.read_hello(await self._ask(instance_id, address, "hello", body))
        except ValueError as error:
            raise _strange(instance_id, str(error)) from error
        if theirs.instance_id != instance_id:
            raise _strange(instance_id, "its response names other nodes")
        return theirs

    @override
    async def probe(self, instance_id: str, address: str, probe: Probe) -> Probed:
        body = peer_protocol.probe_body(probe)
        try:
            return peer_protocol.read_probed(await self._ask(instance_id, address, "probe", body))
        except ValueError as error:
            raise _strange(instance_id, str(error)) from error

    @override
    async def offer(self, instance_id: str, address: str) -> str:
        try:
            body = await self._ask(instance_id, address, "offer", {})
            return peer_protocol.read_offered(body).pcsd_token
        except ValueError as error:
            raise _strange(instance_id, str(error)) from error

    @override
    async def spec(self, instance_id: str, address: str, challenge: str) -> SharedSpec:
        return await self._signed(instance_id, address, "spec", challenge)

    @override
    async def files(self, instance_id: str, address: str, challenge: str) -> SharedSpec:
        return await self._signed(instance_id, address, "files", challenge)

    async def _signed(
        self, instance_id: str, address: str, kind: peer_protocol.Kind, challenge: str
    ) -> SharedSpec:
        asked = peer_protocol.spec_body(peer_protocol.SpecWanted(challenge))
        try:
            body = await self._ask(instance_id, address, kind, asked)
            return peer_protocol.read_shared_spec(body)
        except ValueError as error:
            raise _strange(instance_id, str(error)) from error

    @override
    async def ask_status(self, instance_id: str, address: str) -> dict[str, object]:
        try:
            return await self._ask(instance_id, address, "status", {})
        except ValueError as error:
            raise _strange(instance_id, str(error)) from error

    async def _ask(
        self, instance_id: str, address: str, kind: peer_protocol.Kind, body: dict[str, object]
    ) -> dict[str, object]:
        """Return the body of the response, which must be from this peer to this node.

        Raises:
            PeerError: as for `hello`.
            ValueError: the response is not an envelope.
        """
        credentials = self._tls.credentials()
        envelope = self._envelope(credentials, instance_id, kind, body, term=0)
        answer = peer_protocol.decode(await self._post(credentials, instance_id, address, envelope))
        if answer.sender != instance_id or answer.to != credentials.own_id:
            raise _strange(instance_id, "its response names other nodes")
        return answer.body

    @override
    async def send(self, instance_id: str, address: str, message: Message, term: int) -> None:
        credentials = self._tls.credentials()
        body = peer_protocol.message_body(message)
        envelope = self._envelope(credentials, instance_id, "message", body, term=term)
        await self._post(credentials, instance_id, address, envelope)

    async def close(self) -> None:
        """Close the client; the caller of `listen` closes the peer port."""
        await self._connections.close()

    def _times(self) -> tuple[float, float]:
        """Return the monotonic time, and by how many seconds the wall clock is ahead of it."""
        now = self._clock.monotonic()
        return now, self._clock.wall() - now

    async def _renew_when_due(self) -> None:
        """Renew the leaf daily, and when peers may refuse its dates.

        The dates are wrong if the wall clock was wrong when the leaf was issued. A member calls its
        peers all the time, so this needs no timer.
        """
        async with self._renewing:
            (made, ahead), (now, ahead_now) = self._made, self._times()
            dated_right = abs(ahead_now - ahead) <= _SET and not self._refused
            if (dated_right and now - made < _RENEWAL) or now - self._renewed < _AGAIN:
                return
            self._renewed = now
            try:
                await self._tls.renew(self._clock.wall())
            except PeerError as error:
                # The old leaf may still work, and the next call retries.
                log.warning("the certificate was not renewed", why=error.why, cure=error.fix)
            else:
                self._made, self._refused = (now, ahead_now), False

    def _envelope(
        self,
        credentials: Credentials,
        to: str,
        kind: peer_protocol.Kind,
        body: dict[str, object],
        *,
        term: int,
    ) -> Envelope:
        return Envelope(
            v=peer_protocol.VERSION,
            cluster=credentials.cluster,
            sender=credentials.own_id,
            to=to,
            term=term,
            id=self._random.hexadecimal(32),
            type=kind,
            body=body,
        )

    async def _post(
        self, credentials: Credentials, instance_id: str, address: str, envelope: Envelope
    ) -> bytes:
        await self._renew_when_due()

        async def exchange(session: aiohttp.ClientSession) -> bytes:
            try:
                return await self._exchange(session, credentials, address, envelope)
            except aiohttp.ClientConnectionError as error:
                if not _has_ended(error):
                    raise
            # The connection may have closed while idle. Requests to peers are idempotent.
            return await self._exchange(self._connections.new(), credentials, address, envelope)

        try:
            return await self._connections.run(instance_id, address, exchange)
        except TimeoutError as error:
            raise _unreachable(instance_id, address, "no response within 4 s") from error
        except aiohttp.ClientConnectorCertificateError as error:
            self._refused |= (
                getattr(error.certificate_error, "verify_code", 0) in cluster_token.OUT_OF_DATE
            )
            raise _not_proven(instance_id, address, error) from error
        except ssl.SSLError as error:
            raise _not_proven(instance_id, address, error) from error
        except aiohttp.ClientOSError as error:
            if isinstance(error.__cause__, ssl.SSLError):
                raise _not_proven(instance_id, address, error.__cause__) from error
            if _has_ended(error):
                raise self._closed(instance_id, address) from error
            why = os.strerror(error.errno) if error.errno else str(error)
            raise _unreachable(instance_id, address, why) from error
        except aiohttp.ServerDisconnectedError as error:
            raise self._closed(instance_id, address) from error
        except aiohttp.ClientError as error:
            raise _strange(instance_id, type(error).__name__) from error

    async def _exchange(
        self,
        session: aiohttp.ClientSession,
        credentials: Credentials,
        address: str,
        envelope: Envelope,
    ) -> bytes:
        async with session.post(
            f"https://{address}:{self._port}/peer/v1/{envelope.type}",
            data=peer_protocol.encode(envelope),
            headers={"Content-Type": "application/json"},
            ssl=credentials.client,
            server_hostname=envelope.to,
            allow_redirects=False,
        ) as response:
            content = await _read(response, envelope.to)
            if response.status == MISDIRECTED:
                raise _OutdatedError
            _judge(response, envelope.to, content)
            return content

    def _closed(self, instance_id: str, address: str) -> PeerError:
        """Remember that the peer may have refused our certificate: TLS 1.3 shows it this way."""
        self._refused = True
        why = "it closed the connection: it rejects our certificate, or it crashed"
        return _unreachable(instance_id, address, why)


def _has_ended(error: Exception) -> bool:
    """Return True if the peer closed the connection instead of responding."""
    if isinstance(error, OSError) and error.errno in {errno.ECONNRESET, errno.EPIPE}:
        return True
    ended = (_OutdatedError, aiohttp.ServerDisconnectedError, ConnectionResetError)
    return isinstance(error, ended)


async def _read(response: aiohttp.ClientResponse, instance_id: str) -> bytes:
    content = bytearray()
    async for chunk in response.content.iter_chunked(BODY_LIMIT):
        content += chunk
        if len(content) > BODY_LIMIT:
            raise _strange(instance_id, f"more than {BODY_LIMIT} bytes")
    return bytes(content)


def _judge(response: aiohttp.ClientResponse, instance_id: str, content: bytes) -> None:
    if response.status in (_OK, _NO_CONTENT):
        return
    sentence = content[:_REASON_LENGTH].decode("utf-8", "replace")
    if response.content_type == "application/problem+json":
        sentence = peer_protocol.problem_detail(content)[:_REASON_LENGTH]
    sentence = "".join(letter for letter in sentence if letter.isprintable())
    refused = messages.PEER_REFUSED(peer=instance_id, why=f"{response.status}: {sentence}")
    raise PeerError(refused, rejected=_CLIENT_ERROR <= response.status < _SERVER_ERROR)


def _unreachable(instance_id: str, address: str, why: str) -> PeerError:
    unreachable = messages.PEER_UNREACHABLE(peer=instance_id, address=address, why=why)
    return PeerError(unreachable, rejected=False)


def _not_proven(instance_id: str, address: str, error: Exception) -> PeerError:
    why = getattr(error, "verify_message", "") or getattr(error, "reason", "") or str(error)
    inner = getattr(error, "certificate_error", None)
    if inner is not None:
        why = getattr(inner, "verify_message", "") or str(inner)
    unproven = messages.PEER_NOT_PROVEN(peer=instance_id, address=address, why=why)
    return PeerError(unproven, rejected=True)


def _strange(instance_id: str, why: str) -> PeerError:
    strange = messages.PEER_OF_OTHER_VERSION(peer=instance_id, why=why)
    return PeerError(strange, rejected=True)
