"""A member floods the peer port: memory stays flat, and the journal stays small.

The daemon runs in its own process, with the real peer port, TLS and engine.
"""

import json
import socket
import ssl
from dataclasses import replace

import pytest

from muster_common.model.cluster import Phase
from muster_fuzz.daemon import FIRST, OWN, hello_of
from muster_fuzz.process import Target, target
from muster_spec.spec.bounds import SENTENCE
from musterd.interfaces import peer_protocol
from musterd.interfaces.peer_protocol import BODY_LIMIT, Envelope
from musterd.security.tls import _present

pytestmark = pytest.mark.usefixtures("fuzzed_children")
TIMES = 300
GROWTH = 4.0  # MiB; the hellos together have over 16
JOURNAL = 2**20  # bytes
WIDE = "\U0001f98a"  # four bytes a letter


def hello(number: int) -> bytes:
    """The largest hello there can be; each says something new, and changes what others think."""
    words = f"{number:04}" + WIDE * (SENTENCE - 4)
    spec_keys = {f"{key:04}" + "k" * 96: "v" * 255 for key in range(120)}
    said = replace(
        hello_of(FIRST),
        phase=(Phase.ELECTING, Phase.FAILED)[number % 2],
        reason=words,
        spec_keys=spec_keys,
    )
    body = peer_protocol.hello_body(said)
    data = peer_protocol.encode(Envelope(1, "db", FIRST, OWN, 0, "0" * 32, "hello", body))
    assert BODY_LIMIT * 0.9 < len(data) <= BODY_LIMIT
    return data


class Member:
    """Holds a member's certificate, and calls the daemon."""

    def __init__(self, daemon: Target) -> None:
        self.port, self.name, authorities, leaf = json.loads(daemon.ask({"input": None})["outcome"])
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.context.load_verify_locations(cadata=authorities)
        _present(self.context, leaf)

    def greet(self, data: bytes) -> int:
        """Return the status that a hello is answered with."""
        head = "POST /peer/v1/hello HTTP/1.1\r\nHost: x\r\nConnection: close\r\n"
        with (
            socket.create_connection(("127.0.0.1", self.port), timeout=20.0) as plain,
            self.context.wrap_socket(plain, server_hostname=self.name) as secure,
        ):
            secure.sendall(f"{head}Content-Length: {len(data)}\r\n\r\n".encode() + data)
            return int(secure.recv(65_536)[9:12])


@pytest.mark.timeout(300)
@pytest.mark.long
def test_hundreds_of_the_largest_hellos_cost_neither_memory_nor_journal() -> None:
    with target("peer-tls", "flooded by a member") as daemon:
        member = Member(daemon)
        for number in range(TIMES // 10):
            assert member.greet(hello(number)) == 200
        before = daemon.measure()
        for number in range(TIMES):
            assert member.greet(hello(number)) == 200
        found = daemon.ask({"measure": True})
        print(f"{before:.1f} MiB, then {found['resident']:.1f}; journal {found['written']} bytes")
        assert found["resident"] - before < GROWTH
        assert 0 < found["written"] < JOURNAL
        assert daemon.report.complaints == []
