"""Slow, silent and oversized callers are limited by address, number and time."""

import asyncio
import gc
import socket
import time
from asyncio.sslproto import _SSLProtocolTransport
from typing import TYPE_CHECKING

import pytest

from muster_common.messages.message import Problem
from muster_common.messages.peers import (
    HANDSHAKE_FAILED,
    HANDSHAKE_UNFINISHED,
    TOO_MANY_CONNECTIONS,
)
from muster_common.model.cloud import Contact
from musterd.adapters.peers.reachability import Reachability
from musterd.api import connection_limits, refusal_log
from musterd.api.connection_limits import PEER_LIMITS
from musterd.api.refusal_log import Refusals
from musterd.security import cluster_token
from musterd.security.tls import Tls
from samples import ROSTER

if TYPE_CHECKING:
    from tests.security.conftest import MakeCaller, OpenPort

SERVER, CALLER = ROSTER[:2]
TOKEN = cluster_token.make_token(bytes(range(32)))
Stream = tuple[asyncio.StreamReader, asyncio.StreamWriter]


async def silent(port: int, source: str = "127.0.0.1") -> Stream:
    return await asyncio.open_connection("127.0.0.1", port, local_addr=(source, 0))


async def ended(stream: Stream) -> None:
    """Wait until the other side ends the connection; raise TimeoutError if it does not."""
    try:
        await asyncio.wait_for(stream[0].read(), 20)
    except ConnectionResetError:
        return
    finally:
        stream[1].close()


def alive(stream: Stream) -> bool:
    return not stream[0].at_eof()


async def test_four_hundred_silent_connections_do_not_keep_members_out(
    open_port: "OpenPort", make_caller: "MakeCaller"
) -> None:
    port = await open_port()
    caller = await make_caller(port.listener.port)
    streams = [await silent(port.listener.port, "127.0.0.9") for _ in range(400)]
    await caller.hello(SERVER, "127.0.0.1", port.door.hello_of_caller())
    living = [stream for stream in streams if alive(stream)]
    for _, writer in streams:
        writer.close()
    assert len(port.door.hellos) == 1
    assert len(living) <= PEER_LIMITS.of_one_source
    assert port.refusals.logged[0] == TOO_MANY_CONNECTIONS(address="127.0.0.9")
    assert {problem.params["address"] for problem in port.refusals.logged} == {"127.0.0.9"}


async def test_flooding_source_loses_only_its_own_connections(
    open_port: "OpenPort", monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connection_limits, "HANDSHAKE_SECONDS", 60.0)  # not what ends them here
    port = await open_port()
    honest = await silent(port.listener.port, "127.0.0.8")
    crowd = [
        await silent(port.listener.port, f"127.0.1.{number}")
        for number in range(1, PEER_LIMITS.connections)
    ]
    # All places are taken; from here on the one with the most connections pays for each new one.
    crowd += [await silent(port.listener.port, "127.0.1.1") for _ in range(PEER_LIMITS.connections)]
    await ended(crowd[0])
    assert alive(honest)
    for _, writer in (honest, *crowd):
        writer.close()


@pytest.mark.parametrize("head", [b"", b"POST /peer/v1/hello HTTP/1.1\r\nHost: x\r\nX-Half: "])
async def test_half_a_request_is_ended_at_the_limit(
    open_port: "OpenPort", monkeypatch: pytest.MonkeyPatch, head: bytes
) -> None:
    monkeypatch.setattr(connection_limits, "REQUEST_SECONDS", 0.5)
    port = await open_port()
    credentials, _ = await Tls().load(TOKEN, "db", CALLER, time.time())
    stream = await asyncio.open_connection(
        "127.0.0.1", port.listener.port, ssl=credentials.client, server_hostname=SERVER
    )
    stream[1].write(head)
    await ended(stream)
    assert port.door.hellos == []


async def test_a_caller_that_left_without_a_request_is_no_error(
    open_port: "OpenPort", monkeypatch: pytest.MonkeyPatch
) -> None:
    """Python 3.11.2 (Debian 12) cannot abort a TLS connection that was closed twice."""
    abort = _SSLProtocolTransport.abort

    def as_there(transport: _SSLProtocolTransport) -> None:
        assert not transport.is_closing()
        abort(transport)

    monkeypatch.setattr(_SSLProtocolTransport, "abort", as_there)
    monkeypatch.setattr(connection_limits, "REQUEST_SECONDS", 0.3)
    errors: list[dict[str, object]] = []
    asyncio.get_running_loop().set_exception_handler(lambda _loop, told: errors.append(told))
    port = await open_port()
    credentials, _ = await Tls().load(TOKEN, "db", CALLER, time.time())
    _, writer = await asyncio.open_connection(
        "127.0.0.1", port.listener.port, ssl=credentials.client, server_hostname=SERVER
    )
    writer.close()
    await asyncio.sleep(0.6)
    gc.collect()  # what a task raised is reported when it is forgotten
    assert errors == []


@pytest.mark.parametrize("sent", [b"", b"\x16\x03\x01"])
async def test_half_a_handshake_is_ended_at_the_limit(
    open_port: "OpenPort", monkeypatch: pytest.MonkeyPatch, sent: bytes
) -> None:
    monkeypatch.setattr(connection_limits, "HANDSHAKE_SECONDS", 0.3)
    port = await open_port()
    stream = await silent(port.listener.port)
    stream[1].write(sent)
    await ended(stream)
    assert port.door.asked == 0
    assert port.refusals.logged == [HANDSHAKE_UNFINISHED(address="127.0.0.1")]


async def test_port_probe_of_a_peer_is_not_logged_as_a_refusal(
    open_port: "OpenPort", make_caller: "MakeCaller"
) -> None:
    port = await open_port()
    assert await Reachability().connect("127.0.0.1", port.listener.port) is Contact.OPEN
    caller = await make_caller(port.listener.port)
    await caller.hello(SERVER, "127.0.0.1", port.door.hello_of_caller())
    assert port.refusals.logged == []


@pytest.mark.parametrize("steps", range(8))
async def test_closing_the_port_closes_a_connection_that_was_just_accepted(
    open_port: "OpenPort", steps: int
) -> None:
    port = await open_port()
    site = port.listener._site
    await asyncio.sleep(0.01)  # until it waits for a connection
    with socket.create_connection(("127.0.0.1", port.listener.port)):
        for _ in range(steps):
            await asyncio.sleep(0)
        await site.stop()
        await asyncio.sleep(0)
        gc.collect()  # a leaked socket warns
        assert [each for each in site._living if each.fileno() >= 0] == []


class Lines:
    """A log that tests can read."""

    def __init__(self) -> None:
        self.lines: list[dict[str, object]] = []

    def warning(self, event: str, **fields: object) -> None:
        self.lines.append({"event": event, **fields})


async def test_a_flood_of_refusals_costs_few_lines(monkeypatch: pytest.MonkeyPatch) -> None:
    log = Lines()
    monkeypatch.setattr(refusal_log, "log", log)
    refusals = Refusals()
    for _ in range(3):
        for number in range(10_000):
            refusals.log(Problem("made-up", "made up", f"reason {number}"))
    assert len(log.lines) == 256
    monkeypatch.setattr(refusal_log, "_QUIET", 0.0)  # the minute is over
    refusals.log(Problem("made-up", "made up", "afterwards"))
    assert [line["event"] for line in log.lines[256:]] == ["refused many peers", "refused a peer"]
    assert log.lines[256]["untold"] == 3 * (10_000 - 256)


async def test_a_refusal_is_one_short_printable_line(monkeypatch: pytest.MonkeyPatch) -> None:
    log = Lines()
    monkeypatch.setattr(refusal_log, "log", log)
    Refusals().log(Problem("made-up", "what", "\x1b[2J\r\n" + "x" * 70_000))
    assert log.lines[0]["why"] == "?[2J??" + "x" * 294


async def test_the_reason_is_known_with_the_address(open_port: "OpenPort") -> None:
    """Two callers fail at once, and each gets its own reason."""
    port = await open_port()
    plain, nothing = (
        await silent(port.listener.port, "127.0.0.7"),
        await silent(port.listener.port, "127.0.0.6"),
    )
    nothing[1].write(b"\x00" * 64)
    plain[1].write(b"GET / HTTP/1.1\r\n\r\n")
    await asyncio.gather(ended(plain), ended(nothing))
    assert sorted(port.refusals.logged, key=lambda problem: problem.params["address"]) == [
        HANDSHAKE_FAILED(address="127.0.0.6", why=refusal_log._HANDSHAKES["WRONG_VERSION_NUMBER"]),
        HANDSHAKE_FAILED(address="127.0.0.7", why=refusal_log._HANDSHAKES["HTTP_REQUEST"]),
    ]
