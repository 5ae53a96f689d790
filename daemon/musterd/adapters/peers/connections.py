"""Pooled connections to other nodes: a handshake costs ten times as much as a request.

Each peer has its own pool, because EC2 reassigns addresses to other instances: a connection
authenticates one identity and carries requests to that peer only.

Cancelling an exchange closes its connection, so the next one needs a handshake. Sixteen CPU-bound
nodes never recovered from that: every handshake timed out. So when a caller times out, its exchange
continues and leaves the connection to the next one. If it has not sent its request by then, it
never does, because the content would be stale.
"""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Coroutine, Set
from dataclasses import dataclass, field
from typing import Any

import aiohttp
from aiohttp.client_proto import ResponseHandler
from typing_extensions import override

from musterd.interfaces.ports import Clock

PATIENCE = 4.0  # seconds that a caller waits for a response
_ENDS = 16.0  # hard timeout in seconds of a handshake, and of a response
_LIMITS = aiohttp.ClientTimeout(total=None, sock_connect=2.0, sock_read=_ENDS)
_IDLE = 40.0  # seconds; below the server's keep-alive timeout
_FORGET = 120.0  # seconds after which an unused peer is forgotten
_AT_ONCE = 4  # exchanges with one peer; it accepts 16 connections from one address
_HANDSHAKES = 8  # concurrent, with different peers; a dead one holds a slot for `sock_connect`

_Exchange = Callable[[aiohttp.ClientSession], Coroutine[None, None, bytes]]


@dataclass
class _Kept:
    session: aiohttp.ClientSession
    used: float  # monotonic seconds
    places: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(_AT_ONCE))


class _Connector(aiohttp.TCPConnector):
    """Keeps the connection of an abandoned exchange for the next one.

    Args:
        given_up: the abandoned exchanges.
        handshakes: limits concurrent handshakes, which would otherwise all time out.
        limits: as for aiohttp's own connector.
    """

    def __init__(
        self, given_up: Set[asyncio.Task[bytes]], handshakes: asyncio.Semaphore, **limits: Any
    ) -> None:
        super().__init__(**limits)
        self._given_up = given_up
        self._handshakes = handshakes
        self._opening = defaultdict[str | None, asyncio.Lock](asyncio.Lock)

    @override
    async def connect(self, *request: Any, **limits: Any) -> aiohttp.connector.Connection:
        connection = await super().connect(*request, **limits)
        if asyncio.current_task() in self._given_up:
            connection.release()
            raise aiohttp.ClientConnectionError
        return connection

    @override
    async def _create_connection(
        self, req: aiohttp.ClientRequest, *request: Any, **limits: Any
    ) -> ResponseHandler:
        one_by_one = self._opening[req.url.host]  # a silent peer must not take all slots
        async with one_by_one, self._handshakes, asyncio.timeout(_ENDS):
            return await super()._create_connection(req, *request, **limits)


class Connections:
    """The sessions to all peers. `close` ends them."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._kept: dict[tuple[str, str], _Kept] = {}
        self._single: aiohttp.ClientSession | None = None
        self._under_way: set[asyncio.Task[bytes]] = set()
        self._given_up: set[asyncio.Task[bytes]] = set()
        self._handshakes = asyncio.Semaphore(_HANDSHAKES)

    async def run(self, instance_id: str, address: str, exchange: _Exchange) -> bytes:
        """Return the result of an exchange with a peer, reusing an open connection if possible.

        Raises:
            TimeoutError: there was no result within `PATIENCE`.
        """
        kept = await self._to(instance_id, address)
        async with asyncio.timeout(PATIENCE):
            await kept.places.acquire()
            task = asyncio.create_task(exchange(kept.session))
            self._under_way.add(task)
            task.add_done_callback(lambda ended: self._end(ended, kept))
            try:
                await asyncio.wait({task})  # does not cancel it, unlike awaiting it
            finally:
                if not task.done():
                    self._given_up.add(task)
        return task.result()

    def new(self) -> aiohttp.ClientSession:
        """Return a session that opens a connection for each request."""
        if self._single is None:
            self._single = _session(self._connector(force_close=True, limit=32))
        return self._single

    async def close(self) -> None:
        """Cancel all exchanges and close all connections."""
        for task in self._under_way:
            task.cancel()
        await asyncio.gather(*self._under_way, return_exceptions=True)
        sessions = [kept.session for kept in self._kept.values()]
        self._kept.clear()
        if self._single is not None:
            sessions.append(self._single)
            self._single = None
        for session in sessions:
            await session.close()

    async def _to(self, instance_id: str, address: str) -> _Kept:
        now, key = self._clock.monotonic(), (instance_id, address)
        if key not in self._kept:
            # Evict idle peers when a new one is added.
            idle = [each for each, one in self._kept.items() if now - one.used > _FORGET]
            gone = [self._kept.pop(each) for each in idle]
            connector = self._connector(keepalive_timeout=_IDLE, limit=_AT_ONCE)
            self._kept[key] = _Kept(_session(connector), now)
            for old in gone:  # last: another call to this peer may begin meanwhile
                await old.session.close()
        kept = self._kept[key]
        kept.used = now
        return kept

    def _connector(self, **limits: Any) -> _Connector:
        return _Connector(self._given_up, self._handshakes, **limits)

    def _end(self, task: asyncio.Task[bytes], kept: _Kept) -> None:
        self._under_way.discard(task)
        self._given_up.discard(task)
        kept.places.release()
        if not task.cancelled():
            task.exception()  # asyncio logs exceptions that are never retrieved


def _session(connector: aiohttp.TCPConnector) -> aiohttp.ClientSession:
    return aiohttp.ClientSession(
        connector=connector, timeout=_LIMITS, trust_env=False, auto_decompress=False
    )
