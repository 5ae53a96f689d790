"""The control sockets against malicious authorized users: audit, limits and API description."""

import asyncio
import json
import os
import socket
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

import aiohttp
import pytest
import structlog

from control_door import Door
from muster_api.models import Event
from muster_common.errors import SettingsError
from muster_common.messages.message import Problem
from musterd.api import control, server
from musterd.api.auth import Caller
from musterd.api.connection_limits import Limits
from musterd.api.control import ROUTES, control_applications
from musterd.api.server import serve_control
from unix_listener import unix_listener

PUBLISHED = Path(__file__).parents[2] / "docs" / "openapi.json"


class FaultyDoor(Door):
    """A door with a bug in what it says of events."""

    def events(self, since: float) -> tuple[Event, ...]:
        raise ValueError(f"a bug at {since}")


@pytest.fixture
def door() -> Door:
    return FaultyDoor()


@pytest.fixture
async def sockets(tmp_path: Path, door: Door) -> AsyncIterator[tuple[Path, Path]]:
    """The status and the admin socket, served."""
    paths = tmp_path / "status.sock", tmp_path / "admin.sock"
    runners = [
        await serve_control(application, unix_listener(path))
        for path, application in zip(paths, control_applications(door), strict=True)
    ]
    yield paths
    for runner in runners:
        await runner.cleanup()


async def ask(path: Path, method: str, target: str, body: bytes = b"") -> int:
    async with (
        aiohttp.ClientSession(connector=aiohttp.UnixConnector(str(path))) as session,
        session.request(method, f"http://localhost{target}", data=body) as answer,
    ):
        return answer.status


# --- audit -------------------------------------------------------------------------------------


async def audited(path: Path, method: str, target: str, body: bytes = b"") -> dict[str, object]:
    with structlog.testing.capture_logs() as entries:
        status = await ask(path, method, target, body)
    [entry] = [each for each in entries if each["event"] == "change asked for"]
    assert entry["status"] == status
    assert (entry["uid"], entry["pid"]) == (os.getuid(), os.getpid())
    return dict(entry)


@pytest.mark.system
async def test_caller_is_logged_for_every_outcome_of_a_change(
    sockets: tuple[Path, Path], door: Door, monkeypatch: pytest.MonkeyPatch
) -> None:
    status, admin = sockets
    outcomes = [
        await audited(admin, "POST", "/v1/join"),
        await audited(admin, "POST", "/v1/join", b'{"force": true}'),
        await audited(admin, "POST", "/v1/join", b" " * 20_000),
        await audited(admin, "DELETE", "/v1/status"),
        await audited(status, "POST", "/v1/join"),
    ]
    door.refusal = SettingsError(Problem("made-up", "no name", "it is empty", "name it"))
    outcomes.append(await audited(admin, "POST", "/v1/join"))
    door.refusal = ValueError("a bug")
    outcomes.append(await audited(admin, "POST", "/v1/join"))
    told = [each["status"] for each in outcomes]
    assert told == [202, 400, 413, 405, 404, 409, 500]
    door.refusal = None
    monkeypatch.setattr(control, "caller_of", lambda _request: Caller(os.getpid(), 65_534, 65_534))
    with structlog.testing.capture_logs() as entries:
        assert await ask(admin, "POST", "/v1/join") == 403
    assert [(each["uid"], each["status"]) for each in entries] == [(65_534, 403)]


async def test_a_path_does_not_fill_the_log(sockets: tuple[Path, Path]) -> None:
    entry = await audited(sockets[0], "POST", "/" + "x" * 5_000)
    assert len(str(entry["path"])) == 200


@pytest.mark.system
async def test_unknown_operation_reveals_no_other_operations(
    sockets: tuple[Path, Path],
) -> None:
    assert await ask(sockets[1], "GET", "/v1/operations/..%2f..%2fetc") == 404
    assert await ask(sockets[1], "GET", "/v1/operations/ab") == 404


# --- limits ------------------------------------------------------------------------------------


@contextmanager
def user(uid: int) -> Iterator[None]:
    """Connect as another user: the kernel notes who it is then."""
    os.seteuid(uid)
    try:
        yield
    finally:
        os.seteuid(0)


def connected(path: Path, uid: int) -> socket.socket:
    calling = socket.socket(socket.AF_UNIX)
    with user(uid):
        calling.connect(str(path))
    return calling


@pytest.fixture
def open_folder() -> Iterator[Path]:
    """A folder that every user may enter."""
    with TemporaryDirectory() as folder:
        Path(folder).chmod(0o755)
        yield Path(folder)


@pytest.mark.parametrize("asking", [0, 65_533])
@pytest.mark.system
async def test_idle_connections_of_one_user_do_not_block_others(
    monkeypatch: pytest.MonkeyPatch, door: Door, open_folder: Path, asking: int
) -> None:
    monkeypatch.setattr(server, "_KEEPALIVE", 60.0)  # not what ends them here
    path = open_folder / "status.sock"
    runner = await serve_control(control_applications(door)[0], unix_listener(path, 0o666))
    with ExitStack() as crowd:
        for _ in range(600):
            crowd.enter_context(connected(path, 65_534))
        with user(asking):
            assert await asyncio.wait_for(ask(path, "GET", "/v1/status"), 60) == 200
    await runner.cleanup()


@pytest.mark.system
async def test_root_connections_are_never_evicted(
    monkeypatch: pytest.MonkeyPatch, door: Door, open_folder: Path
) -> None:
    monkeypatch.setattr(server, "CONTROL_LIMITS", Limits(connections=2, of_one_source=2))
    path = open_folder / "status.sock"
    runner = await serve_control(control_applications(door)[0], unix_listener(path, 0o666))
    with ExitStack() as held:
        first, second, third, fourth = (
            held.enter_context(connected(path, uid)) for uid in (0, 65_531, 65_532, 65_533)
        )
        second.setblocking(False)
        loop = asyncio.get_running_loop()
        assert await asyncio.wait_for(loop.sock_recv(second, 1), 60) == b""  # the oldest but root's
        for living in (first, third, fourth):
            living.setblocking(False)
            with pytest.raises(BlockingIOError):
                living.recv(1)
    await runner.cleanup()


async def test_half_a_head_does_not_hold_a_connection(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, door: Door
) -> None:
    monkeypatch.setattr(server, "_KEEPALIVE", 0.2)
    runner = await serve_control(control_applications(door)[0], unix_listener(tmp_path / "s"))
    reader, writer = await asyncio.open_unix_connection(tmp_path / "s")
    writer.write(b"GET /v1/status HTTP/1.1\r\nHos")
    assert await asyncio.wait_for(reader.read(), 60) == b""
    writer.close()
    await runner.cleanup()


@pytest.mark.system
async def test_half_a_body_does_not_hold_a_handler(
    monkeypatch: pytest.MonkeyPatch, sockets: tuple[Path, Path]
) -> None:
    monkeypatch.setattr(control, "BODY_SECONDS", 0.2)
    reader, writer = await asyncio.open_unix_connection(sockets[1])
    writer.write(b"POST /v1/join HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n{")
    assert b" 408 " in await asyncio.wait_for(reader.readuntil(b"\r\n"), 60)
    writer.close()


async def test_a_long_head_is_refused(sockets: tuple[Path, Path]) -> None:
    reader, writer = await asyncio.open_unix_connection(sockets[0])
    writer.write(b"GET /v1/status HTTP/1.1\r\nX: " + b"x" * 9_000 + b"\r\n\r\n")
    assert b" 400 " in await asyncio.wait_for(reader.readuntil(b"\r\n"), 60)
    writer.close()


async def test_a_bug_shows_no_inside(sockets: tuple[Path, Path]) -> None:
    reader, writer = await asyncio.open_unix_connection(sockets[0])
    writer.write(b"GET /v1/events HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
    answer = await asyncio.wait_for(reader.read(), 60)
    assert b" 500 " in answer
    assert b"a bug" not in answer
    assert b"Traceback" not in answer
    writer.close()


# --- the description -----------------------------------------------------------------------------


def test_every_route_is_described_with_its_access_and_its_query() -> None:
    published = json.loads(PUBLISHED.read_text("utf-8"))
    for route in ROUTES:
        described = published["paths"][route.path][route.method.lower()]
        assert described["x-muster-access"] == route.access
        queries = [
            each["name"] for each in described.get("parameters", ()) if each["in"] == "query"
        ]
        assert queries == [query.name for query in route.query]
        for media in described["responses"][str(route.status)]["content"].values():
            assert media["schema"]
