"""Health checks against real sockets and processes."""

import socket
import ssl
import subprocess
import threading
from contextlib import suppress

import pytest

from muster_common.health import probes as health_probes
from muster_common.health.checks import Target


@pytest.fixture
def listener():
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server


@pytest.fixture
def serve(listener):
    """Handle one connection with a function; return the port."""
    threads, connections = [], []

    def start(handle):
        def accept():
            connections.append(listener.accept()[0])
            with suppress(OSError):
                handle(connections[0])

        threads.append(threading.Thread(target=accept))
        threads[0].start()
        return listener.getsockname()[1]

    yield start
    threads[0].join()
    connections[0].close()


def failure(check, timeout=20.0):
    """Return None if the check passes, else whether it has timed out."""
    try:
        health_probes.run(Target(check), timeout)
    except health_probes.CheckError as error:
        return error.timed_out
    return None


def responding(response, requests=None):
    def handle(connection):
        with connection:
            request = connection.recv(4096)
            if requests is not None:
                requests.append(request)
            connection.sendall(response)

    return handle


@pytest.mark.parametrize(
    ("response", "result"),
    [
        (b"HTTP/1.1 200 OK\r\n\r\nbody", None),
        (b"HTTP/1.0 302\r\nLocation: /other\r\n\r\n", None),
        (b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n", None),
        (b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 500 Error\r\n\r\n", False),
        (b"HTTP/1.1 404 Not Found\r\n\r\n", False),
        (b"SSH-2.0-OpenSSH\r\n", False),
        (b"", False),
    ],
)
def test_http_status_decides(serve, response, result, monkeypatch):
    monkeypatch.setenv("http_proxy", "http://127.0.0.1:1")
    requests = []
    port = serve(responding(response, requests))
    assert failure(f"http://localhost:{port}/ready?x=1") is result
    assert requests[0].startswith(f"GET /ready?x=1 HTTP/1.1\r\nHost: localhost:{port}\r\n".encode())


def test_https_accepts_a_self_signed_certificate(serve, tmp_path):
    pem = tmp_path / "server.pem"
    create = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=www.example.com"
    subprocess.run([*create.split(), "-keyout", pem, "-out", pem], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pem)
    respond = responding(b"HTTP/1.1 200 OK\r\n\r\n")
    port = serve(lambda plain: respond(context.wrap_socket(plain, server_side=True)))
    assert failure(f"https://127.0.0.1:{port}/") is None


@pytest.mark.parametrize("scheme", ["http", "https", "tcp"])
def test_listener_that_accepts_nothing_times_out(listener, scheme):
    assert failure(f"{scheme}://127.0.0.1:{listener.getsockname()[1]}", 0.1) is True


@pytest.mark.parametrize("scheme", ["http", "tcp"])
def test_closed_port_fails_without_a_timeout(scheme):
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        assert failure(f"{scheme}://127.0.0.1:{unused.getsockname()[1]}") is False


@pytest.mark.parametrize("handle", [responding(b""), lambda each: each.send(b"+OK"), id])
def test_tcp_passes_if_the_process_closes_greets_or_only_accepts(serve, handle):
    assert failure(f"tcp://127.0.0.1:{serve(handle)}", 1.0) is None


def test_command_fails_with_its_last_line():
    with pytest.raises(health_probes.CheckError, match=r"3: second$"):
        health_probes.run(Target("echo first; echo second >&2; exit 3"), 20)


def test_command_that_leaves_a_process_behind_passes():
    assert failure("sleep 1 & true") is None


def test_command_that_hangs_is_killed_with_its_children(tmp_path):
    lock = tmp_path / "lock"
    assert failure(f"flock {lock} sleep 500; true", 0.3) is True
    subprocess.run(["flock", "--wait", "20", lock, "true"], check=True)
