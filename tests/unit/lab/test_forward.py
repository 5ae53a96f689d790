"""Port forwarding from the host to a lab node."""

import asyncio
import socket
from collections.abc import AsyncIterator

import pytest

from muster_lab.forward import LOOPBACK, Forwarder


@pytest.fixture
async def forwarder() -> AsyncIterator[Forwarder]:
    made = Forwarder()
    yield made
    made.close()


async def _shout(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    writer.write((await reader.readline()).upper())
    writer.close()


async def _said(port: int) -> bytes:
    reader, writer = await asyncio.open_connection(LOOPBACK, port)
    writer.write(b"hello\n")
    answer = await reader.read()
    writer.close()
    return answer


async def test_port_leads_to_the_node_and_stays_the_same(forwarder: Forwarder) -> None:
    async with await asyncio.start_server(_shout, LOOPBACK, 0) as node:
        there = node.sockets[0].getsockname()[1]
        port = await forwarder.open(LOOPBACK, there, 0)
        assert await _said(port) == b"HELLO\n"
        assert await forwarder.open(LOOPBACK, there, 0) == port
    assert await _said(port) == b""  # the node is off


async def test_free_port_is_taken_if_the_wanted_one_is_in_use(forwarder: Forwarder) -> None:
    with socket.create_server((LOOPBACK, 0)) as taken:
        wanted = taken.getsockname()[1]
        assert await forwarder.open(LOOPBACK, 9090, wanted) != wanted
