"""An EC2 call ends at its deadline, wherever it hangs."""

import socket
import threading
import time
from contextlib import ExitStack

import pytest

from muster_agent.ec2 import Ec2, Ec2Error
from muster_common.aws import deadline, imds, resolver
from muster_common.messages.cloud import aws


class Role:
    """Instance metadata that always answers."""

    def need(self, path):
        return {"placement/region": "eu-west-1", "services/domain": "example.test"}[path]

    def keys(self):
        return "access", "secret", "token"


def describe():
    with Ec2(Role(), time.monotonic() + 60) as ec2, pytest.raises(Ec2Error) as failed:
        ec2.call("DescribeInstances", {}, within=0.1)
    return failed.value


def resolving_to(monkeypatch, *targets):
    found = [(socket.AF_INET, socket.SOCK_STREAM, 0, "", target) for target in targets]
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: found)


def test_a_call_ends_while_the_name_server_is_still_silent(monkeypatch):
    over, answered = threading.Event(), threading.Event()

    def silent(*_, **__):
        over.wait(20)
        answered.set()
        raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")

    monkeypatch.setattr(socket, "getaddrinfo", silent)
    failed = describe()
    assert not answered.is_set()
    over.set()
    assert (failed.code, failed.refusal) == (aws.UNREACHABLE.code, "")


def test_a_call_ends_while_the_answer_still_trickles(monkeypatch):
    over = threading.Event()

    def trickle(server):
        with server.accept()[0] as client:
            client.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n")
            for _ in range(100):
                if over.wait(0.2):
                    return
                client.sendall(b" ")

    with socket.create_server(("127.0.0.1", 0)) as server:
        monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://127.0.0.1:{server.getsockname()[1]}")
        sender = threading.Thread(target=trickle, args=(server,))
        sender.start()
        failed = describe()
        assert sender.is_alive()
        over.set()
        sender.join()
    assert failed.code == aws.UNREACHABLE.code


def test_silent_and_refusing_addresses_do_not_hide_one_that_answers(monkeypatch):
    with ExitStack() as stack:
        full = stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=0))
        stack.enter_context(socket.create_connection(full.getsockname()))  # now it drops SYNs
        closed = stack.enter_context(socket.socket())
        closed.bind(("127.0.0.1", 0))
        good = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        resolving_to(monkeypatch, full.getsockname(), closed.getsockname(), good.getsockname())
        with deadline.connect(("ec2.example.test", 443), 20) as opened:
            assert opened.getpeername() == good.getsockname()
        resolving_to(monkeypatch, closed.getsockname())
        with pytest.raises(ConnectionRefusedError):
            deadline.connect(("ec2.example.test", 443), 20)
        resolving_to(monkeypatch, full.getsockname(), full.getsockname())
        with pytest.raises(TimeoutError):
            deadline.connect(("ec2.example.test", 443), 0.4)


def test_a_proxy_without_a_port_has_that_of_its_own_scheme(monkeypatch):
    monkeypatch.setenv("https_proxy", "http://proxy.example")
    asked = []

    def refuse(address, _timeout):
        asked.append(address)
        raise ConnectionRefusedError

    monkeypatch.setattr(resolver, "connect", refuse)
    assert describe().code == aws.PROXY_FAILED.code
    assert asked == [("proxy.example", 80)]


def test_the_metadata_token_is_renewed_before_it_expires(monkeypatch):
    asked, now = [], [0.0]
    monkeypatch.setattr(
        imds.Metadata, "_get_text", lambda _self, method, *_: asked.append(method) or "value"
    )
    monkeypatch.setattr(imds, "monotonic", lambda: now[0])
    metadata = imds.Metadata()
    for now[0] in (0.0, 1.0, 59.0):
        metadata.get("mac")
    assert asked == ["PUT", "GET", "GET", "PUT", "GET"]
