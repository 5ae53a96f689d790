"""The client against a real HTTP server on a real unix socket: aiohttp, as in the daemon."""

import asyncio
import signal
import socket
import threading
import time
from collections.abc import AsyncIterator, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from concurrent.futures import TimeoutError as FutureTimeoutError
from contextlib import contextmanager, suppress
from itertools import chain, repeat
from pathlib import Path

import pytest
from aiohttp import web

from muster.errors import (
    NotAllowedError,
    RefusedError,
    UnintelligibleError,
    UnreachableError,
)
from muster_api.constants import ADMIN_SOCKET, STATUS_SOCKET
from muster_api.transport import ANSWER_LIMIT, Transport, explain

MORE = web.AppKey("more", asyncio.Event)


async def status(request: web.Request) -> web.Response:
    if request.query:
        raise web.HTTPNotFound
    return web.json_response({"schema": 1, "phase": "formed", "reason": "é" * 100_000})


async def join(request: web.Request) -> web.Response:
    assert await request.json() == {}
    problem = {"title": "cannot join", "detail": "no name", "kind": "settings", "remedy": "tag it"}
    return web.json_response(problem, status=409, content_type="application/problem+json")


async def events(request: web.Request) -> web.StreamResponse:
    """Send two kept events at once, and after `MORE` a third in two pieces."""
    response = web.StreamResponse()
    await response.prepare(request)
    await response.write(b'{"message": "one"}\n{"message": "two"}\n')
    if request.query["follow"] == "1":
        await request.app[MORE].wait()
        await response.write(b'{"message": ')
        await response.write(b'"three"}\n')
    return response


async def config(request: web.Request) -> web.StreamResponse:
    """Answer with more than a client takes, chunked."""
    response = web.StreamResponse()
    await response.prepare(request)
    for _ in range(ANSWER_LIMIT // 2**20 + 1):
        await response.write(b" " * 2**20)
    return response


@pytest.fixture
async def app(tmp_path: Path) -> AsyncIterator[web.Application]:
    app = web.Application()
    app[MORE] = asyncio.Event()
    app.add_routes(
        [
            web.get("/v1/status", status),
            web.get("/v1/events", events),
            web.get("/v1/config", config),
            web.post("/v1/join", join),
        ]
    )
    runner = web.AppRunner(app, shutdown_timeout=1)
    await runner.setup()
    await web.UnixSite(runner, str(tmp_path / "muster.sock")).start()
    yield app
    await runner.cleanup()


@pytest.fixture
def client(tmp_path: Path) -> Transport:
    path = str(tmp_path / "muster.sock")
    return Transport(path, path)


@pytest.mark.usefixtures("app")
async def test_document_is_read_completely(client: Transport) -> None:
    document = await asyncio.to_thread(client.status)
    assert document == {"schema": 1, "phase": "formed", "reason": "é" * 100_000}


@pytest.mark.usefixtures("app")
async def test_a_problem_document_becomes_an_error_with_its_remedy(client: Transport) -> None:
    with pytest.raises(RefusedError, match="cannot join") as refused:
        await asyncio.to_thread(client.join)
    error = refused.value
    assert (error.status, error.kind, error.why, error.fix) == (
        409,
        "settings",
        "no name",
        "tag it",
    )


@pytest.mark.usefixtures("app")
async def test_endless_response_is_aborted(client: Transport) -> None:
    with pytest.raises(UnintelligibleError, match="cannot read"):
        await asyncio.to_thread(client.config)


@pytest.mark.usefixtures("app")
async def test_kept_events_end_by_themselves(client: Transport) -> None:
    def read() -> list[str]:
        lines = []
        with client.events(follow=False) as stream:
            while not stream.ended:
                lines += stream.take(5)
        return lines

    assert await asyncio.to_thread(read) == ['{"message": "one"}', '{"message": "two"}']


async def test_followed_events_arrive_immediately(app: web.Application, client: Transport) -> None:
    with client.events(follow=True) as stream:
        kept = await asyncio.to_thread(stream.take, 5)
        while len(kept) < 2:
            kept += await asyncio.to_thread(stream.take, 5)
        assert await asyncio.to_thread(stream.take, 0.05) == []
        assert not stream.ended
        app[MORE].set()
        assert await asyncio.to_thread(stream.take, 5) == ['{"message": "three"}']


@pytest.mark.usefixtures("app")
async def test_plain_text_errors_are_reported(tmp_path: Path) -> None:
    """An older daemon has no such route: aiohttp answers 404 in plain text."""
    client = Transport(str(tmp_path / "muster.sock"))
    with pytest.raises(RefusedError, match="returned 404 for GET /v1/status\\?") as refused:
        await asyncio.to_thread(
            client._ask, str(tmp_path / "muster.sock"), "GET", "/v1/status?novel=1"
        )
    assert refused.value.why == "404: Not Found"


def test_no_socket_means_unreachable(tmp_path: Path) -> None:
    with pytest.raises(UnreachableError) as caught:
        Transport(str(tmp_path / "none.sock")).status()
    assert caught.value.fix == "sudo systemctl start musterd"


@pytest.mark.parametrize(("installed", "told"), [(False, "not a muster node"), (True, "systemctl")])
def test_starting_musterd_is_suggested_only_on_a_node(tmp_path, monkeypatch, installed, told):
    daemon = tmp_path if installed else tmp_path / "none"
    monkeypatch.setattr("muster_api.transport.DAEMON", str(daemon))
    assert told in "\n".join(explain(FileNotFoundError(), STATUS_SOCKET).lines())


def test_a_socket_without_listener_means_unreachable(tmp_path: Path) -> None:
    path = str(tmp_path / "left.sock")
    with socket.socket(socket.AF_UNIX) as left:
        left.bind(path)
    with pytest.raises(UnreachableError) as caught:
        Transport(path).status()
    assert path in caught.value.why


def test_silence_is_bounded_in_time(tmp_path: Path) -> None:
    """The kernel accepts for a listener that never does: systemd's socket, a stopped daemon."""
    path = str(tmp_path / "silent.sock")
    with socket.socket(socket.AF_UNIX) as silent:
        silent.bind(path)
        silent.listen()
        with pytest.raises(UnreachableError, match="cannot reach") as caught:
            Transport(path, seconds=0.1).status()
    assert caught.value.why == "the request timed out"


@pytest.fixture
def full(tmp_path: Path) -> Iterator[tuple[str, socket.socket]]:
    """A listener whose queue has no room: its path, and itself."""
    path = str(tmp_path / "full.sock")
    with socket.socket(socket.AF_UNIX) as listener, socket.socket(socket.AF_UNIX) as first:
        listener.bind(path)
        listener.listen(0)  # room for one (unix(7): the length is compared before it is added)
        first.connect(path)
        yield path, listener


def test_a_full_queue_is_waited_for(full: tuple[str, socket.socket]) -> None:
    path, listener = full
    answer = b'HTTP/1.1 200 OK\r\nContent-Length: 16\r\n\r\n{"phase": "lay"}'

    def serve() -> None:
        silent, _ = listener.accept()
        asking, _ = listener.accept()
        with silent, asking:
            assert asking.recv(4096).startswith(b"GET /v1/status ")
            asking.sendall(answer)

    with ThreadPoolExecutor(2) as threads:
        asked = threads.submit(Transport(path, seconds=20.0).status)
        with pytest.raises(FutureTimeoutError):
            asked.result(0.2)  # it waits: nobody has accepted yet
        served = threads.submit(serve)
        assert asked.result(20) == {"phase": "lay"}
        served.result(5)


def test_full_listen_queue_times_out(full: tuple[str, socket.socket]) -> None:
    with pytest.raises(UnreachableError, match="cannot reach") as caught:
        Transport(full[0], seconds=0.1).status()
    assert caught.value.why == "the request timed out"


def test_signal_does_not_end_the_wait_for_a_full_queue(full: tuple[str, socket.socket]) -> None:
    handler = signal.signal(signal.SIGUSR1, lambda *_: None)
    timer = threading.Timer(0.1, signal.pthread_kill, (threading.get_ident(), signal.SIGUSR1))
    timer.start()
    try:
        with pytest.raises(UnreachableError) as caught:
            Transport(full[0], seconds=0.5).status()
    finally:
        timer.join()
        signal.signal(signal.SIGUSR1, handler)
    assert caught.value.why == "the request timed out"


def test_permission_error_names_the_allowed_users() -> None:
    """Unix permissions do not stop root, who may well run the tests: the kernel's word is given."""
    reading = explain(PermissionError(), STATUS_SOCKET)
    assert isinstance(reading, NotAllowedError)
    assert "usermod -aG muster" in reading.fix
    changing = explain(PermissionError(), ADMIN_SOCKET)
    assert (changing.why, changing.fix) == ("it requires root", "run it with sudo")


CHUNKED = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
SIZED = b"HTTP/1.1 200 OK\r\nContent-Length: "


@contextmanager
def answering(folder: Path, pieces: Iterable[bytes], pause: float = 0.0) -> Iterator[str]:
    """Yield the path of a socket that answers one request with these bytes."""

    def serve() -> None:
        with listener.accept()[0] as connection, suppress(OSError):
            connection.recv(4096)
            for piece in pieces:
                connection.sendall(piece)
                time.sleep(pause)

    path = folder / "raw.sock"
    with socket.socket(socket.AF_UNIX) as listener, ThreadPoolExecutor(1) as threads:
        listener.bind(str(path))
        listener.listen()
        threads.submit(serve)
        yield str(path)


@pytest.mark.parametrize(
    ("answer", "error"),
    [
        (b"", UnreachableError),
        (SIZED + b"9\r\n\r\n{}", UnreachableError),
        (SIZED + b"9" * 30 + b"\r\n\r\n{}", UnreachableError),
        (CHUNKED + b"2\r\n{}\r\n", UnreachableError),
        (b"SSH-2.0-OpenSSH_9.2\r\n\r\n", UnintelligibleError),
        (b"HTTP/1.1 200 OK\r\nX: " + b"x" * 100_000, UnintelligibleError),
    ],
    ids=["none", "short", "huge length", "no last chunk", "not HTTP", "long header"],
)
def test_truncated_or_malformed_response_is_an_error(tmp_path, answer, error) -> None:
    with answering(tmp_path, [answer]) as path, pytest.raises(error):
        Transport(path).status()


@pytest.mark.parametrize("start", [b"HTTP/1.1 200 OK\r\nX: ", SIZED + b"9999\r\n\r\n"])
def test_timeout_covers_a_response_that_trickles(tmp_path, start) -> None:
    with (
        answering(tmp_path, chain([start], repeat(b" ", 1000)), pause=0.02) as path,
        pytest.raises(UnreachableError) as caught,
    ):
        Transport(path, seconds=0.2).status()
    assert caught.value.late


def test_size_limit_covers_what_follows_the_body(tmp_path) -> None:
    trailers = repeat(b"X: " + b"x" * 60_000 + b"\r\n")
    with (
        answering(tmp_path, chain([CHUNKED + b"2\r\n{}\r\n0\r\n"], trailers)) as path,
        pytest.raises(UnintelligibleError),
    ):
        Transport(path).status()


def test_event_survives_timeouts_between_any_of_its_bytes(tmp_path) -> None:
    answer = CHUNKED + b"2\r\n{}\r\n4\r\n\n[]\n\r\n0\r\n\r\n"
    lines = []
    with (
        answering(tmp_path, (bytes([each]) for each in answer), pause=0.005) as path,
        Transport(path).events(follow=True) as stream,
    ):
        while not stream.ended:
            lines += stream.take(0.001)
    assert lines == ["{}", "[]"]


def test_endless_event_is_aborted(tmp_path) -> None:
    endless = chain([b"HTTP/1.1 200 OK\r\n\r\n"], repeat(b"x" * 65_536))
    with answering(tmp_path, endless) as path, pytest.raises(UnintelligibleError) as caught:
        Transport(path).recorded_events()
    assert caught.value.why == "a line is too long"


@pytest.mark.parametrize("events", [0, 10**6], ids=["silent", "more than is taken"])
def test_closed_stream_leaves_no_thread(tmp_path, events) -> None:
    done = threading.Event()

    def answer() -> Iterator[bytes]:
        yield CHUNKED
        yield from repeat(b"3\r\n{}\n\r\n", events + 1)
        done.wait(20)

    with answering(tmp_path, answer()) as path:
        before = set(threading.enumerate())
        with Transport(path).events(follow=True) as stream:
            assert stream.take(20)[0] == "{}"
        assert set(threading.enumerate()) <= before
        done.set()
