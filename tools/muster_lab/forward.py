"""Forwards host ports to a node, for a browser, which runs outside the VPC."""

import asyncio
import contextlib
import socket
from concurrent.futures import ThreadPoolExecutor
from functools import partial

LOOPBACK = "127.0.0.1"
ANSWERS = 5.0  # seconds that a node gets to accept a connection


class Forwarder:
    """Listens on the host, and connects from the AWS network namespace.

    Create it before the server joins that namespace, so that its thread stays outside.
    """

    def __init__(self) -> None:
        self._outside = ThreadPoolExecutor(max_workers=1)
        self._outside.submit(int).result()
        self._servers: dict[tuple[str, int], asyncio.Server] = {}

    async def open(self, address: str, port: int, wanted: int) -> int:
        """Return the host port that forwards to a node's port; it is the same on every call.

        Args:
            address: the node's address.
            port: the node's port.
            wanted: the preferred host port; if it is in use, a free one is chosen.
        """
        if (address, port) not in self._servers:
            loop = asyncio.get_running_loop()
            listener = await loop.run_in_executor(self._outside, _listen, wanted)
            connect = partial(_connect, address, port)
            self._servers[address, port] = await asyncio.start_server(connect, sock=listener)
        own: int = self._servers[address, port].sockets[0].getsockname()[1]
        return own

    def close(self) -> None:
        """Stop listening."""
        for server in self._servers.values():
            server.close()
        self._outside.shutdown()


def _listen(wanted: int) -> socket.socket:
    try:
        return socket.create_server((LOOPBACK, wanted))
    except OSError:
        return socket.create_server((LOOPBACK, 0))


async def _connect(
    address: str, port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> None:
    """Carry one connection; a node that is off looks like a closed port."""
    with contextlib.closing(writer), contextlib.suppress(OSError):
        async with asyncio.timeout(ANSWERS):
            there, back = await asyncio.open_connection(address, port)
        await asyncio.gather(_carry(reader, back), _carry(there, writer), return_exceptions=True)


async def _carry(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.closing(writer):
        while received := await reader.read(65_536):
            writer.write(received)
            await writer.drain()
