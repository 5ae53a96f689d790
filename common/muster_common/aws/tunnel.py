"""HTTPS through a proxy's CONNECT tunnel; the proxy itself may speak TLS."""

import select
import socket
import ssl
from base64 import b64encode
from contextlib import suppress
from http.client import HTTPConnection, HTTPException
from threading import Thread
from urllib.parse import SplitResult, unquote_to_bytes

from muster_common import proxies
from muster_common.aws import resolver

_CHUNK = 65_536  # bytes; more than one TLS record


def connect(
    proxy: SplitResult,
    trusted: ssl.SSLContext,
    address: tuple[str, int],
    timeout: float,
    _source: object = None,
) -> socket.socket:
    """Return a socket that leads to `address` through the proxy. Raises OSError."""
    host, port = proxy.hostname or "", proxy.port or proxies.PORTS[proxy.scheme]

    def to_proxy(*_: object) -> socket.socket:
        opened = resolver.connect((host, port), timeout)
        if proxy.scheme == "http":
            return opened
        return _relayed(trusted.wrap_socket(opened, server_hostname=host), timeout)

    tunnel = HTTPConnection(host, port, timeout=timeout)
    tunnel._create_connection = to_proxy  # type: ignore[attr-defined]
    tunnel.set_tunnel(*address, headers=_login(proxy))
    try:
        tunnel.connect()
    except (OSError, HTTPException) as failed:
        tunnel.close()
        # In Debian 12's Python, a frame has the proxy's open response, and thus the socket.
        failed.__traceback__ = None
        raise OSError(f"cannot connect to proxy {host}:{port}: {failed}") from None
    return tunnel.sock


def _login(proxy: SplitResult) -> dict[str, str]:
    if proxy.username is None:
        return {}
    pair = unquote_to_bytes(f"{proxy.username}:{proxy.password or ''}")
    return {"Proxy-Authorization": f"Basic {b64encode(pair).decode()}"}


class _Local(socket.socket):
    """One end of a socket pair, which http.client can take for a TCP connection."""

    def setsockopt(self, *_: object) -> None:
        """Ignore TCP_NODELAY."""


def _relayed(secured: ssl.SSLSocket, timeout: float) -> socket.socket:
    """Return a plain socket for a TLS connection: `ssl` cannot wrap one TLS socket in another."""
    near, far = socket.socketpair()
    secured.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    Thread(target=_relay, args=(far, secured, timeout), daemon=True).start()
    local = _Local(fileno=near.detach())
    local.settimeout(timeout)
    return local


def _relay(plain: socket.socket, secured: ssl.SSLSocket, timeout: float) -> None:
    """Copy in both directions until either side closes."""
    with plain, secured, suppress(OSError):
        while True:
            for source in select.select((plain, secured), (), ())[0]:
                secured.settimeout(0 if source is secured else timeout)
                try:
                    data = source.recv(_CHUNK)
                except ssl.SSLWantReadError:  # a session ticket, or part of a record
                    continue
                if not data:
                    return
                (plain if source is secured else secured).sendall(data)
