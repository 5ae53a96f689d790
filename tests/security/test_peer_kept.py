"""Reused connections are authorized again for each request."""

import asyncio
import socket
from collections.abc import Callable
from typing import TYPE_CHECKING

import pytest

from muster_common.errors import PeerError
from musterd.adapters.peers import connections
from musterd.api import peer
from musterd.interfaces.peer_protocol import Hello
from musterd.security import cluster_token
from samples import ROSTER

if TYPE_CHECKING:
    from tests.security.conftest import MakeCaller, OpenPort, Port

    from musterd.adapters.peers.client import HttpPeers

SERVER, CALLER = ROSTER[:2]
OLD = cluster_token.make_token(bytes(range(32)))
NEW = cluster_token.make_token(bytes(32))


def handshakes(port: "Port", monkeypatch: pytest.MonkeyPatch) -> Callable[[], int]:
    """Count the connections that come from now on."""
    site = port.listener._site
    assert site is not None
    seen: list[str] = []
    before = site._has_room

    def counted(source: str) -> bool:
        seen.append(source)
        return before(source)

    monkeypatch.setattr(site, "_has_room", counted)
    return lambda: len(seen)


async def greet(port: "Port", caller: "HttpPeers") -> None:
    await caller.hello(SERVER, "127.0.0.1", port.door.hello_of_caller())


async def greet_in_vain(port: "Port", caller: "HttpPeers") -> None:
    """Only the call that is meant to time out gets a short timeout."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(connections, "PATIENCE", 0.25)
        with pytest.raises(PeerError, match="no response within 4 s"):
            await greet(port, caller)


async def test_greetings_share_a_handshake_for_a_minute(
    open_port: "OpenPort", make_caller: "MakeCaller", monkeypatch: pytest.MonkeyPatch
) -> None:
    port = await open_port()
    caller, count = await make_caller(port.listener.port), handshakes(port, monkeypatch)
    for _ in range(5):
        await greet(port, caller)
    assert (len(port.door.hellos), count()) == (5, 1)
    monkeypatch.setattr(peer, "KEPT_SECONDS", 0.0)
    await greet(port, caller)  # the last one on this connection
    await greet(port, caller)
    assert (len(port.door.hellos), count()) == (7, 2)


async def test_former_member_is_refused_on_its_open_connection(
    open_port: "OpenPort", make_caller: "MakeCaller", monkeypatch: pytest.MonkeyPatch
) -> None:
    port = await open_port()
    caller, count = await make_caller(port.listener.port), handshakes(port, monkeypatch)
    await greet(port, caller)
    port.door.members.clear()
    with pytest.raises(PeerError) as caught:
        await greet(port, caller)
    assert caught.value.rejected
    assert (len(port.door.hellos), count()) == (1, 1)


async def test_an_open_connection_does_not_outlive_its_token(
    open_port: "OpenPort", make_caller: "MakeCaller", monkeypatch: pytest.MonkeyPatch
) -> None:
    port = await open_port(token=OLD)
    caller, count = await make_caller(port.listener.port, token=OLD), handshakes(port, monkeypatch)
    await greet(port, caller)
    port.tls.hear(cluster_token.Tokens(NEW, (NEW, OLD)))
    await port.peers.open(NEW.text(), "db", SERVER)
    with pytest.raises(PeerError):  # it does not know the new one, which the port now shows
        await greet(port, caller)
    assert (len(port.door.hellos), count()) == (1, 2)


async def test_a_connection_that_ended_in_between_costs_no_call(
    open_port: "OpenPort", make_caller: "MakeCaller"
) -> None:
    port = await open_port()
    caller = await make_caller(port.listener.port)
    await greet(port, caller)
    site = port.listener._site
    assert site is not None
    for connection in list(site._living):
        connection.shutdown(2)
    await greet(port, caller)
    assert len(port.door.hellos) == 2


async def test_an_answer_that_comes_too_late_leaves_its_connection_to_the_next_call(
    open_port: "OpenPort", make_caller: "MakeCaller", monkeypatch: pytest.MonkeyPatch
) -> None:
    """Were it closed, a busy peer would have to shake hands again, and be busier still."""
    port = await open_port()
    answer, go_on = port.door.hello, asyncio.Event()

    async def slowly(hello: Hello) -> Hello:
        await go_on.wait()
        return await answer(hello)

    caller, count = await make_caller(port.listener.port), handshakes(port, monkeypatch)
    await greet(port, caller)  # the handshake must not count against the short timeout
    monkeypatch.setattr(port.door, "hello", slowly)
    await greet_in_vain(port, caller)
    (late,) = caller._connections._under_way
    go_on.set()
    await asyncio.wait({late})
    for _ in range(3):
        await greet(port, caller)
    assert count() == 1


async def test_a_greeting_whose_handshake_takes_too_long_is_never_sent(
    open_port: "OpenPort", make_caller: "MakeCaller", monkeypatch: pytest.MonkeyPatch
) -> None:
    """The peer would take it for newer than those that were sent meanwhile."""
    port, go_on = await open_port(), asyncio.Event()
    site = port.listener._site
    assert site is not None
    connect = site._connect

    async def slowly(connection: socket.socket, source: str) -> None:
        await go_on.wait()
        await connect(connection, source)

    monkeypatch.setattr(site, "_connect", slowly)
    caller, count = await make_caller(port.listener.port), handshakes(port, monkeypatch)
    await greet_in_vain(port, caller)
    (late,) = caller._connections._under_way
    go_on.set()
    await asyncio.wait({late})
    assert port.door.hellos == []
    await greet(port, caller)
    assert (len(port.door.hellos), count()) == (1, 1)


async def test_retries_to_a_silent_peer_cause_few_handshakes(
    open_port: "OpenPort", make_caller: "MakeCaller", monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connections, "PATIENCE", 0.25)
    port, silence = await open_port(), asyncio.Event()

    async def never(hello: Hello) -> Hello:
        await silence.wait()
        return hello

    monkeypatch.setattr(port.door, "hello", never)
    caller, count = await make_caller(port.listener.port), handshakes(port, monkeypatch)
    for _ in range(3):
        asked = (greet(port, caller) for _ in range(8))
        said = await asyncio.gather(*asked, return_exceptions=True)
        assert {type(each) for each in said} == {PeerError}
    assert 0 < count() <= 4


async def test_a_connection_proves_one_peer_only(
    open_port: "OpenPort", make_caller: "MakeCaller"
) -> None:
    """EC2 has given the address to another instance, and the connection is still open."""
    port = await open_port()
    caller = await make_caller(port.listener.port)
    await greet(port, caller)
    with pytest.raises(PeerError) as caught:
        await caller.hello("i-00000000000000009", "127.0.0.1", port.door.hello_of_caller())
    assert caught.value.rejected
