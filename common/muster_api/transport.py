"""Requests to musterd on its unix sockets. Every response has a timeout and a size limit."""

import os
import socket
import time
from contextlib import suppress
from http.client import (
    HTTPConnection,
    HTTPException,
    HTTPResponse,
    IncompleteRead,
    RemoteDisconnected,
)
from queue import Empty, Queue
from threading import Thread
from urllib.parse import quote

from muster_api.constants import (
    ADMIN_SOCKET,
    MEMBERS_SECONDS,
    PLAN_SECONDS,
    PREFLIGHT_SECONDS,
    STATUS_SOCKET,
    Work,
)
from muster_api.errors import (
    ClientError,
    NotAllowedError,
    RefusedError,
    UnintelligibleError,
    UnreachableError,
)
from muster_api.json_fields import decode, text

TYPE_CHECKING = False  # typing's own constant costs 4 ms of import
if TYPE_CHECKING:
    from typing import Any

ANSWER_LIMIT = 8 * 1024 * 1024  # bytes of one response; 16 nodes take a few tens of KiB
ACTIVATION = 30.0  # seconds: the request may start musterd first (socket activation)
LINE_LIMIT = 1024 * 1024  # bytes of one event
RECEIVE = 65_536  # bytes
LINES_AT_ONCE = 4_096  # after that many, `take` returns although more have arrived
READ_AHEAD = 64  # reads of an event stream that the caller has not taken yet
DAEMON = "/usr/sbin/musterd"  # the deb and the RPM install it; pip does not


class _BoundedSocket(socket.socket):
    """A socket with limits for a whole response; http.client has a timeout only for each read."""

    deadline = 0.0
    received = 0

    def recv_into(self, *arguments: "Any", **options: "Any") -> int:
        self.settimeout(max(self.deadline - time.monotonic(), 0.001))
        count = super().recv_into(*arguments, **options)
        self.received += count
        if self.received > ANSWER_LIMIT:
            raise UnintelligibleError(
                "cannot read musterd's response",
                why=f"it is larger than {ANSWER_LIMIT} bytes",
                fix="systemctl status musterd",
            )
        return count


def _request(
    connection: socket.socket, method: str, target: str, body: bytes | None = None
) -> HTTPResponse:
    """Send a request; return the response, on which `begin` has yet to be called."""
    headers = {"Accept": "application/json", "Connection": "close"}
    if body is not None:
        headers["Content-Type"] = "application/json"
    http = HTTPConnection("localhost")
    http.sock = connection
    http.request(method, target, body, headers)
    # `getresponse` would close the socket, which another thread uses to end an event stream.
    return HTTPResponse(connection, method=method)


def _connect(connection: socket.socket, path: str, seconds: float) -> None:
    """Connect a socket, whose operations then time out after `seconds`."""
    connection.settimeout(max(seconds, 0.001))
    try:
        try:
            connection.connect(path)
        except BlockingIOError:  # its queue is full
            _queue_up(connection, path, seconds)
    except OSError as error:
        connection.close()
        raise explain(error, path) from error


def _queue_up(connection: socket.socket, path: str, seconds: float) -> None:
    """Connect when the listener's queue has room; only a blocking socket waits for that (unix(7)).

    Raises:
        OSError: the queue stayed full for `seconds`.
    """
    import struct  # lazy import: a full queue is rare

    deadline = time.monotonic() + seconds
    connection.setblocking(True)
    while not _connected(connection):  # after a signal, `connect` returns without a connection
        whole, part = divmod(max(deadline - time.monotonic(), 0.001), 1.0)
        patience = struct.pack("ll", int(whole), int(part * 1_000_000))  # struct timeval
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO, patience)
        try:
            connection.connect(path)
        except BlockingIOError as error:
            raise TimeoutError from error
    connection.settimeout(max(seconds, 0.001))


def _connected(connection: socket.socket) -> bool:
    try:
        connection.getpeername()
    except OSError:
        return False
    return True


def explain(error: OSError, path: str) -> ClientError:
    """Translate a socket error into a client error."""
    what = "cannot reach musterd on this node"
    start = "sudo systemctl start musterd"
    logs = "sudo journalctl -u musterd -n 50"
    if isinstance(error, PermissionError):
        own = path == ADMIN_SOCKET
        return NotAllowedError(
            f"cannot use {path}",
            why="it requires root" if own else "it requires root or membership in the group muster",
            fix="run it with sudo"
            + ("" if own else ", or: sudo usermod -aG muster USER, and log in again"),
        )
    if isinstance(error, FileNotFoundError):
        if path in {STATUS_SOCKET, ADMIN_SOCKET} and not os.path.exists(DAEMON):
            return UnreachableError(
                "this machine is not a muster node",
                why="musterd is not installed as a service; that needs the deb or the RPM",
                fix="run this command on a node. `muster check`, `policy` and `image` work here",
            )
        return UnreachableError(what, why=f"there is no socket {path}", fix=start)
    if isinstance(error, ConnectionRefusedError):
        return UnreachableError(what, why=f"nothing listens on {path}", fix=start)
    if isinstance(error, TimeoutError):
        return UnreachableError(what, why="the request timed out", fix=logs, late=True)
    return UnreachableError(what, why=f"{path}: {error.strerror or error}", fix=logs)


def _incomplete() -> UnreachableError:
    return UnreachableError(
        "musterd's response is incomplete",
        why="the connection was closed early",
        fix="sudo journalctl -u musterd -n 50",
    )


def _unintelligible(error: Exception) -> UnintelligibleError:
    return UnintelligibleError(
        "the response on musterd's socket is not valid HTTP",
        why=repr(error)[:100],
        fix="muster --version; systemctl status musterd",
    )


def _check(response: HTTPResponse, body: bytes, asked: str) -> None:
    """Raise RefusedError unless the status is 2xx (problem document: RFC 9457)."""
    if 200 <= response.status < 300:
        return
    problem = decode(body)
    if problem is None:
        problem = {"detail": body[:200].decode("utf-8", "replace").strip()}
    raise RefusedError(
        text(problem, "title") or f"musterd returned {response.status} for {asked}",
        why=text(problem, "detail"),
        fix=text(problem, "remedy"),
        status=response.status,
        kind=text(problem, "kind"),
    )


def _quoted(word: str) -> str:
    """Return a word as one segment of a path."""
    return quote(word, safe="")


def _exchange(path: str, method: str, target: str, body: bytes | None, seconds: float) -> bytes:
    """Send a request and return the body of a successful response, within `seconds` in all."""
    with _BoundedSocket(socket.AF_UNIX) as connection:
        connection.deadline = time.monotonic() + seconds
        _connect(connection, path, seconds)
        try:
            with _request(connection, method, target, body) as response:
                response.begin()
                answer = response.read(ANSWER_LIMIT)  # a bare `read` allocates any declared length
        except (IncompleteRead, RemoteDisconnected) as error:
            raise _incomplete() from error
        except OSError as error:
            raise explain(error, path) from error
        except (HTTPException, ValueError) as error:
            raise _unintelligible(error) from error
    if response.length:  # what is left of Content-Length
        raise _incomplete()
    _check(response, answer, f"{method} {target}")
    return answer


class EventStream:
    """`GET /v1/events`: one line of JSON per event. A context manager.

    A thread reads the response, because http.client cannot resume a read that has timed out.

    Attributes:
        ended: the stream is complete, or musterd closed the connection.
        has_response: whether the response has begun.
    """

    def __init__(self, connection: socket.socket, response: HTTPResponse) -> None:
        self.ended = self.has_response = False
        self._connection = connection
        self._received = Queue[list[str] | ClientError | None](READ_AHEAD)  # None ends it
        self._reader = Thread(target=self._read, args=(response,), daemon=True)
        connection.settimeout(None)
        self._reader.start()

    def __enter__(self) -> "EventStream":
        """Return itself."""
        return self

    def __exit__(self, *_: object) -> None:
        """Close the connection."""
        self.close()

    def close(self) -> None:
        """Close the connection."""
        with suppress(OSError):  # it is closed already
            self._connection.shutdown(socket.SHUT_RDWR)
        while self._reader.is_alive():
            with suppress(Empty):
                self._received.get_nowait()  # the reader may be waiting for room
            self._reader.join(0.001)
        self._connection.close()
        self.ended = True

    def take(self, seconds: float | None) -> list[str]:
        """Return new lines, waiting up to `seconds` (None: no limit) for the first.

        The list is empty if the timeout expires, or if the stream has `ended`.

        Raises:
            ClientError: musterd rejected the request, or the response is not a stream of lines.
        """
        lines: list[str] = []
        with suppress(Empty):
            while not self.ended and len(lines) < LINES_AT_ONCE:
                item = self._received.get(not lines, None if seconds is None else max(seconds, 0))
                if isinstance(item, list):
                    lines += item
                    continue
                self.ended = True
                if item is not None:
                    raise item
        return lines

    def _read(self, response: HTTPResponse) -> None:
        failure: ClientError | None = None
        try:
            with response:
                response.begin()
                self.has_response = True
                if response.status >= 300:
                    _check(response, response.read(LINE_LIMIT), "GET /v1/events")
                self._read_lines(response)
        except (OSError, IncompleteRead):
            pass  # the daemon was killed, or `close` was called
        except (HTTPException, ValueError) as error:
            failure = _unintelligible(error)
        except ClientError as error:
            failure = error
        finally:
            self._received.put(failure)

    def _read_lines(self, response: HTTPResponse) -> None:
        rest = b""
        while data := response.read1(RECEIVE):
            *complete, rest = (rest + data).split(b"\n")
            if lines := [line.decode("utf-8", "replace") for line in complete if line.strip()]:
                self._received.put(lines)
            if len(rest) > LINE_LIMIT:
                raise UnintelligibleError("cannot read musterd's events", why="a line is too long")


class Transport:
    """musterd on this node, with its two sockets."""

    def __init__(
        self,
        status_socket: str = STATUS_SOCKET,
        admin_socket: str = ADMIN_SOCKET,
        seconds: float = 5.0,
    ) -> None:
        self._status_socket = status_socket
        self._admin_socket = admin_socket
        self._seconds = seconds

    def status(self, seconds: float | None = None) -> dict[str, object]:
        """Return `GET /v1/status`: the fields of `muster_api.models.Status`.

        Args:
            seconds: a timeout shorter than the client's default.
        """
        limit = self._seconds if seconds is None else min(seconds, self._seconds)
        return self._ask(self._status_socket, "GET", "/v1/status", seconds=limit)

    def config(self) -> dict[str, object]:
        """Return `GET /v1/config`: "spec" (nested), "origins" (dotted key -> source), "digest"."""
        return self._ask(self._status_socket, "GET", "/v1/config")

    def metrics(self) -> str:
        """Return `GET /metrics`: Prometheus text."""
        answer = _exchange(self._status_socket, "GET", "/metrics", None, self._seconds)
        return answer.decode("utf-8", "replace")

    def preflight(self) -> dict[str, object]:
        """Return `GET /v1/preflight`, a `Preflight` of muster_api. Takes seconds."""
        limit = PREFLIGHT_SECONDS + self._seconds
        return self._ask(self._status_socket, "GET", "/v1/preflight", seconds=limit)

    def members(self) -> dict[str, object]:
        """Return `GET /v1/members`, a `Members` of muster_api.

        Takes seconds if a member is unreachable.
        """
        limit = MEMBERS_SECONDS + self._seconds
        return self._ask(self._status_socket, "GET", "/v1/members", seconds=limit)

    def plan(self) -> dict[str, object]:
        """Return `GET /v1/plan`, a `Plan` of muster_api. Takes seconds."""
        return self._ask(self._status_socket, "GET", "/v1/plan", seconds=PLAN_SECONDS)

    def apply(self, plan: str, *, restart: bool) -> dict[str, object]:
        """Run the commands of the plan with this name; return an Operation's fields."""
        target = f"/v1/apply?plan={_quoted(plan)}&restart={int(restart)}"
        return self._ask(self._admin_socket, "POST", target, b"{}")

    def export(self, *, adoption: bool = False) -> dict[str, object]:
        """Return `GET /v1/export`, an `Export` of muster_api. Takes seconds."""
        target = f"/v1/export?adoption={int(adoption)}"
        return self._ask(self._admin_socket, "GET", target, seconds=PLAN_SECONDS)

    def adopt(self) -> dict[str, object]:
        """Adopt the cluster running on this node; return an Operation's fields."""
        return self._ask(self._admin_socket, "POST", "/v1/adopt", b"{}", PLAN_SECONDS)

    def maintain(self, work: Work, target: str = "", to: str = "") -> dict[str, object]:
        """Request validation and monitoring of maintenance work; return an Operation's fields."""
        names = f"target={_quoted(target)}&to={_quoted(to)}"
        return self._ask(self._admin_socket, "POST", f"/v1/maintenance?work={work}&{names}", b"{}")

    def note_refusal(self, operation_id: str, why: str) -> None:
        """Have the history show that root has refused the work of `maintain`."""
        target = f"/v1/operations/{_quoted(operation_id)}/refusal?why={_quoted(why[:300])}"
        self._ask(self._admin_socket, "POST", target, b"{}")

    def fence_test(self, node: str) -> dict[str, object]:
        """Fence one node ("" for all, in turn) as a test; return an Operation's fields."""
        target = f"/v1/fence-test/{_quoted(node)}" if node else "/v1/fence-test"
        return self._ask(self._admin_socket, "POST", target, b"{}")

    def operation(self, operation_id: str) -> dict[str, object]:
        """Return the progress of an operation: an Operation's fields."""
        return self._ask(self._admin_socket, "GET", f"/v1/operations/{_quoted(operation_id)}")

    def join(self) -> dict[str, object]:
        """Found or join the cluster of the spec; return an Operation's fields."""
        return self._ask(self._admin_socket, "POST", "/v1/join", b"{}", ACTIVATION)

    def leave(self, node: str) -> dict[str, object]:
        """Remove a member ("" for this node); return an Operation's fields."""
        target = f"/v1/leave?node={_quoted(node)}" if node else "/v1/leave"
        return self._ask(self._admin_socket, "POST", target, b"", ACTIVATION)

    def events(self, *, follow: bool) -> EventStream:
        """Return the recorded events as a stream, and with `follow` new ones too."""
        connection = socket.socket(socket.AF_UNIX)
        _connect(connection, self._status_socket, self._seconds)
        try:
            response = _request(connection, "GET", f"/v1/events?follow={int(follow)}")
        except OSError as error:
            connection.close()
            raise explain(error, self._status_socket) from error
        return EventStream(connection, response)

    def recorded_events(self) -> list[dict[str, object]]:
        """Return the events since musterd started.

        Raises:
            UnreachableError: musterd does not respond within a few seconds.
        """
        lines: list[str] = []
        with self.events(follow=False) as stream:
            while not stream.ended:
                taken = stream.take(self._seconds)
                if not taken and not stream.ended:
                    raise explain(TimeoutError(), self._status_socket)
                lines += taken
            if not stream.has_response:
                raise explain(ConnectionResetError("no answer"), self._status_socket)
        return [event for event in map(decode, lines) if event is not None]

    def _ask(
        self,
        path: str,
        method: str,
        target: str,
        body: bytes | None = None,
        seconds: float | None = None,
    ) -> dict[str, object]:
        """Return the JSON object that answers one request.

        Raises:
            UnreachableError: musterd did not respond in time.
            NotAllowedError: this user may not use the socket.
            RefusedError: musterd refused the request.
            UnintelligibleError: the response is not a JSON object.
        """
        asked = f"{method} {target}"
        limit = self._seconds if seconds is None else seconds
        document = decode(_exchange(path, method, target, body, limit))
        if document is None:
            raise UnintelligibleError(
                "cannot read musterd's response",
                why=f"the response to {asked} is not a JSON object",
                fix="muster --version; systemctl status musterd",
            )
        return document
