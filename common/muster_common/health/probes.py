"""Runs one health check.

Imports are most of its cost, every two seconds: http.client alone would double it, and `socket` or
`signal` add a third. So it uses `_socket`, the type that `socket` extends.
"""

import _socket
import os
import time

from muster_common.health.checks import COMMAND, TCP, Target, shell_for

_MOST_BYTES = 1 << 20  # of a response; the rest is not read
_SIGKILL, _SIGPIPE = 9, 13
_SHOWN = 200  # characters of a command's output


class CheckError(Exception):
    """A check has failed; `timed_out` if the service did not answer at all."""

    def __init__(self, why: str, *, timed_out: bool = False) -> None:
        super().__init__(why)
        self.timed_out = timed_out


def run(target: Target, timeout: float, *, strict: bool = False) -> None:
    """Run a check once, within `timeout` seconds. Raises CheckError.

    With `strict`, a TCP check passes only on a greeting or an orderly close.
    """
    deadline = time.monotonic() + timeout
    try:
        if target.kind == COMMAND:
            _run_command(target.text, timeout)
            return
        connection = _connect(target, deadline)
        try:
            if target.kind == "https":
                connection = _start_tls(connection, target, deadline)
            if target.kind != TCP:
                _check_http(connection, target, deadline)
            elif strict:
                _await_reaction(connection, deadline)
            else:
                _check_tcp(connection, target, deadline)
        finally:
            connection.close()
    except TimeoutError:
        raise CheckError(f"no answer within {timeout:g} s", timed_out=True) from None
    except OSError as error:
        raise CheckError(error.strerror or str(error)) from None


def _remaining(deadline: float) -> float:
    left = deadline - time.monotonic()
    if left <= 0:
        raise TimeoutError
    return left


def _connect(target: Target, deadline: float) -> _socket.socket:
    """Connect to the first of the host's addresses that accepts."""
    host, failure = target.host, OSError("it has no address")
    query = (host.encode(), target.port, 0, _socket.SOCK_STREAM)  # bytes need no IDNA codec
    if host == "localhost" or ":" in host or host.replace(".", "").isdecimal():
        addresses = _socket.getaddrinfo(*query)
    else:
        from muster_common.aws.deadline import within

        try:
            addresses = within(_remaining(deadline), lambda: _socket.getaddrinfo(*query))
        except TimeoutError:  # the resolver hangs, not the service
            raise CheckError(f"cannot resolve {host} in time") from None
    for family, kind, protocol, _, address in addresses:
        connection, left = None, _remaining(deadline)
        try:
            connection = _socket.socket(family, kind, protocol)
            connection.settimeout(left)
            connection.connect(address)
        except OSError as error:
            failure = error
            if connection is not None:
                connection.close()
        else:
            return connection
    raise failure


def _start_tls(connection: _socket.socket, target: Target, deadline: float) -> _socket.socket:
    import socket
    import ssl

    # The check sends no secret, and a service's certificate seldom names localhost.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with socket.socket(fileno=connection.detach()) as plain:
        plain.settimeout(_remaining(deadline))
        return context.wrap_socket(plain, server_hostname=target.host)


def _await_reaction(connection: _socket.socket, deadline: float) -> None:
    connection.shutdown(_socket.SHUT_WR)
    connection.settimeout(_remaining(deadline))
    connection.recv(4096)  # a greeting, or the end of the stream


def _check_tcp(connection: _socket.socket, target: Target, deadline: float) -> None:
    """Require a reaction of the process: the kernel accepts connections for a frozen one too."""
    ports = target.port, connection.getsockname()[1]
    try:
        _await_reaction(connection, deadline)
    except TimeoutError:
        from muster_common import tcp_sockets

        if tcp_sockets.is_unaccepted(*ports):
            raise
    except OSError:
        return  # the service has reset the connection


def _check_http(connection: _socket.socket, target: Target, deadline: float) -> None:
    connection.sendall(
        f"GET {target.path} HTTP/1.1\r\nHost: {target.authority}\r\nAccept: */*\r\n"
        "User-Agent: muster-health\r\nConnection: close\r\n\r\n".encode()
    )
    status = _read_status(connection, deadline)
    _drain(connection, min(deadline, time.monotonic() + 0.2))
    if status >= 400:
        raise CheckError(f"HTTP status {status}")


def _read_status(connection: _socket.socket, deadline: float) -> int:
    """Return the status code of the final response."""
    received = b""
    while len(received) < _MOST_BYTES:
        line, complete, _ = received.partition(b"\n")
        if complete:
            version, status, *_ = (*line.split(), b"", b"")
            if not (version.startswith(b"HTTP/") and len(status) == 3 and status.isdigit()):
                break
            if int(status) >= 200:
                return int(status)
            _, ended, rest = received.partition(b"\r\n\r\n")
            if ended:  # an interim response, such as Early Hints
                received = rest
                continue
        connection.settimeout(_remaining(deadline))
        if not (more := connection.recv(65536)):
            raise CheckError("the connection was closed without an HTTP response")
        received += more
    raise CheckError("the response is not HTTP")


def _drain(connection: _socket.socket, deadline: float) -> None:
    """Read the body, so that the server logs no reset connection."""
    try:
        for _ in range(_MOST_BYTES // 16384):
            connection.settimeout(_remaining(deadline))
            if not connection.recv(65536):
                return
    except OSError:
        return


def _redact_output(line: str, command: str) -> str:
    """Return a line for Pacemaker's status and log. Programs quote the arguments they reject."""
    from muster_common.redaction import redact_echo

    arguments = command.partition(" ")[2] if "=" not in command.split()[0] else command
    return redact_echo("".join(filter(str.isprintable, line)), arguments)[:_SHOWN]


def _run_command(command: str, timeout: float) -> None:
    # A file, because a pipe would stay open in a process that the command leaves behind.
    with open(os.memfd_create("health"), "rb") as output:
        files = [
            (os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0),
            (os.POSIX_SPAWN_DUP2, output.fileno(), 1),
            (os.POSIX_SPAWN_DUP2, output.fileno(), 2),
        ]
        shell = shell_for(command)
        words, began = (os.path.basename(shell), "-c", command), time.monotonic()
        child = os.posix_spawn(
            shell, words, os.environ, file_actions=files, setpgroup=0, setsigdef=(_SIGPIPE,)
        )
        while not (ended := os.waitpid(child, os.WNOHANG))[0]:
            if (elapsed := time.monotonic() - began) >= timeout:
                os.killpg(child, _SIGKILL)  # not awaited: it may hang in the kernel
                raise TimeoutError
            time.sleep(min(0.005 + elapsed / 4, 0.05))
        if code := os.waitstatus_to_exitcode(ended[1]):
            output.seek(max(0, output.seek(0, os.SEEK_END) - 4096))
            lines = output.read(4096).decode(errors="replace").strip().splitlines()
            last = _redact_output(lines[-1], command) if lines else ""
            raise CheckError(f"exit status {code}: {last}" if last else f"exit status {code}")
