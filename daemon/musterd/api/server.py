"""The two kinds of listeners: the peer port and the control sockets."""

import logging
import socket
import ssl

from aiohttp import web
from aiohttp.http import HttpProcessingError

from musterd.api.connection_limits import CONTROL_LIMITS, PEER_LIMITS, LimitedSite, Limits
from musterd.api.refusal_log import Refusals
from musterd.interfaces.peer_protocol import PORT

_KEEPALIVE = 15.0  # also closes connections with an incomplete header; the default is an hour
_PEER_KEEPALIVE = 45.0  # members exchange hellos every 30 s
_SHUTDOWN = 1.0  # spent twice if a handler does not finish


class PeerListener:
    """The peer port: TLS only, opened once the token is known.

    Args:
        application: from `peer_application`.
        refusals: logs callers that did not get past the handshake.
        host: address to bind; all by default, because a node's address may change interface.
        port: TCP port; 0 for any (tests).
        limits: of its connections.
    """

    def __init__(
        self,
        application: web.Application,
        refusals: Refusals,
        *,
        host: str = "0.0.0.0",  # noqa: S104 TLS and membership decide who is served
        port: int = PORT,
        limits: Limits = PEER_LIMITS,
    ) -> None:
        self._refusals = refusals
        self._limits = limits
        self._host = host
        self._wanted_port = port
        self._site: LimitedSite | None = None
        self._runner = _runner(application, _PEER_KEEPALIVE)
        self.port = 0  # the bound one

    async def listen(self, context: ssl.SSLContext) -> None:
        """Open the port with this context, or switch to it if the port is already open.

        Raises:
            OSError: it cannot be bound.
        """
        if self._site is not None:
            self._site.context = context
            return
        listener = socket.create_server((self._host, self._wanted_port))
        await self._runner.setup()
        self._site = LimitedSite(self._runner, listener, self._limits, self._refusals, context)
        await self._site.start()
        self.port = listener.getsockname()[1]

    async def close(self) -> None:
        """Close the port and end its connections."""
        await self._runner.cleanup()


async def serve_control(application: web.Application, listener: socket.socket) -> web.AppRunner:
    """Serve an application on a listening unix socket; `cleanup` of the result ends it.

    Args:
        application: from `control_applications`.
        listener: created by systemd; taken over.
    """
    runner = _runner(application)
    await runner.setup()
    await LimitedSite(runner, listener, CONTROL_LIMITS).start()
    return runner


def _runner(application: web.Application, keepalive: float | None = None) -> web.AppRunner:
    return web.AppRunner(
        application,
        access_log=None,
        keepalive_timeout=keepalive or _KEEPALIVE,
        shutdown_timeout=_SHUTDOWN,
        handler_cancellation=True,  # a disconnected client must free its stream
        auto_decompress=False,  # no client compresses; bad data would be a server error
    )


def calm_aiohttp() -> None:
    """Keep a client's bytes out of the log: aiohttp logs malformed requests with a traceback."""
    logging.getLogger("aiohttp.server").addFilter(_without_client_bytes)


def _without_client_bytes(record: logging.LogRecord) -> bool:
    error = record.exc_info[1] if record.exc_info else None
    if isinstance(error, HttpProcessingError):
        record.exc_info = record.exc_text = None
        record.msg, record.args = "a malformed request was refused: %s", (type(error).__name__,)
        record.levelno, record.levelname = logging.INFO, "INFO"
    return True
