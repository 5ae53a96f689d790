"""Accepts an application's connections and limits how many are open at once."""

import asyncio
import socket
import ssl
from collections import Counter
from collections.abc import Callable, Coroutine
from contextlib import suppress
from dataclasses import dataclass
from typing import cast

import structlog
from aiohttp import web

from musterd.api.auth import credentials
from musterd.api.refusal_log import CALL, Call, Refusals

HANDSHAKE_SECONDS = 16.0  # as long as a busy peer keeps trying; asyncio's default is 60
REQUEST_SECONDS = 15.0  # from the handshake to the end of the first request's header
_QUEUE = 1024  # listen backlog
_ROOT = "uid 0"  # as a source: a flood must not lock out the administrator

log = structlog.get_logger("musterd.access")


@dataclass(frozen=True)
class Limits:
    """The maximum numbers of concurrent connections.

    Attributes:
        connections: in total, except for local callers that are root.
        of_one_source: per address, or per uid on a unix socket.
    """

    connections: int
    of_one_source: int


# A legitimate peer keeps a connection or two for a minute.
PEER_LIMITS = Limits(connections=128, of_one_source=16)
# An accepted local caller may have to wait for CPU before it sends its request.
CONTROL_LIMITS = Limits(connections=256, of_one_source=256)


class LimitedSite(web.BaseSite):
    """A listening socket of an application.

    aiohttp's own sites see a connection only after its TLS handshake, so they cannot limit idle
    ones. Here a source at its limit is refused until one of its connections closes. At the total
    limit, the oldest connection of the source with the most connections is closed.

    Args:
        runner: of the application, set up.
        listener: bound; taken over.
        limits: of its connections.
        refusals: logs sources that open too many, and unfinished handshakes.
        context: None for plain HTTP. May be changed; it applies from the next handshake.
    """

    def __init__(
        self,
        runner: web.AppRunner,
        listener: socket.socket,
        limits: Limits,
        refusals: Refusals | None = None,
        context: ssl.SSLContext | None = None,
    ) -> None:
        super().__init__(runner)
        self._protocol = cast(Callable[[], asyncio.Protocol], runner.server)
        self.context = context
        self._listener = listener
        self._limits = limits
        self._refusals = refusals
        self._living: dict[socket.socket, str] = {}  # in arrival order -> their source
        self._pending: set[socket.socket] = set()  # accepted, and not yet owned by a transport
        self._tasks: set[asyncio.Task[None]] = set()

    @property
    def name(self) -> str:
        """The listener's address."""
        return str(self._listener.getsockname())

    async def start(self) -> None:
        """Listen."""
        await super().start()
        self._listener.setblocking(False)
        self._listener.listen(_QUEUE)
        self._spawn(self._accept())

    async def stop(self) -> None:
        """Close the port, and connections whose handshake is incomplete."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        for each in (self._listener, *self._pending):
            each.close()
        await super().stop()

    def _spawn(self, work: Coroutine[None, None, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _accept(self) -> None:
        while True:
            await asyncio.sleep(0)  # yield, so that a flood waits in the kernel's backlog
            try:
                # A cancelled `loop.sock_accept` can leak the connection that it just accepted.
                connection, address = self._listener.accept()
            except BlockingIOError:
                await _readable(self._listener)
                continue
            except ConnectionAbortedError:
                continue
            except OSError as error:  # such as running out of descriptors
                log.warning("no connection can be accepted", why=str(error))
                await asyncio.sleep(1)
                continue
            by_uid = connection.family == socket.AF_UNIX
            source = f"uid {credentials(connection).uid}" if by_uid else str(address[0])
            if self._has_room(source):
                self._living[connection] = source
                self._pending.add(connection)
                self._spawn(self._connect(connection, source))
            else:
                connection.close()
                self._tell_crowded(source)

    def _has_room(self, source: str) -> bool:
        """Return False if a source has too many connections; otherwise make room for one."""
        self._living = {each: of for each, of in self._living.items() if each.fileno() >= 0}
        counts = Counter(self._living.values())
        if counts[source] >= self._limits.of_one_source:
            return False
        counts[source] += 1
        del counts[_ROOT]
        if source != _ROOT and counts.total() > self._limits.connections:
            crowd = counts.most_common(1)[0][0]
            oldest = next(each for each, of in self._living.items() if of == crowd)
            del self._living[oldest]
            with suppress(OSError):  # the other side closed first
                oldest.shutdown(socket.SHUT_RDWR)  # its transport sees EOF and cleans up
            self._tell_crowded(crowd)
        return True

    def _tell_crowded(self, source: str) -> None:
        if self._refusals is not None:
            self._refusals.crowded(source)

    async def _connect(self, connection: socket.socket, source: str) -> None:
        """Hand a connection to the application, after its handshake."""
        loop, context = asyncio.get_running_loop(), self.context
        call = Call(source, lambda: self.context is context, loop.time())
        CALL.set(call)  # inherited by all tasks of this connection
        tls, deadline = context is not None, call.since + HANDSHAKE_SECONDS
        if tls and not await self._sends_data(connection, source, deadline):
            self._pending.remove(connection)
            connection.close()
            return
        self._pending.remove(connection)
        try:
            transport, _ = await loop.connect_accepted_socket(
                self._protocol,
                connection,
                ssl=context,
                ssl_handshake_timeout=max(deadline - loop.time(), 0.001) if tls else None,
                ssl_shutdown_timeout=1.0 if tls else None,
            )
        except OSError as error:
            # It would hold the connection's buffers (256 KiB) in a cycle until Python collects.
            error.__traceback__ = None
            if self._refusals is not None and not call.judged:
                self._refusals.unfinished(source)
            return
        if tls:
            await asyncio.sleep(REQUEST_SECONDS)
            # Python 3.11.2 cannot abort one that was closed twice.
            if not (call.asked or transport.is_closing()):
                transport.abort()

    async def _sends_data(self, connection: socket.socket, source: str, deadline: float) -> bool:
        """Wait for the first byte. A caller that closes first only probed the port, as peers do."""
        try:
            async with asyncio.timeout_at(deadline):
                await _readable(connection)
            return bool(connection.recv(1, socket.MSG_PEEK | socket.MSG_DONTWAIT))
        except TimeoutError:
            if self._refusals is not None:
                self._refusals.unfinished(source)
            return False
        except OSError:
            return False


async def _readable(waited_for: socket.socket) -> None:
    loop, ready = asyncio.get_running_loop(), asyncio.Event()
    loop.add_reader(waited_for, ready.set)
    try:
        await ready.wait()
    finally:
        loop.remove_reader(waited_for)
