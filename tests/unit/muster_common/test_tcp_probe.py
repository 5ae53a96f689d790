"""TCP probes against sockets on loopback."""

import select
import socket

from muster_common.model.cloud import Contact
from muster_common.tcp_probe import probe_all


def test_open_closed_and_silent_ports_differ():
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        socket.socket() as closed,
        socket.create_server(("127.0.0.1", 0), backlog=0) as full,
        socket.create_connection(full.getsockname()),
    ):
        closed.bind(("127.0.0.1", 0))
        targets = [each.getsockname() for each in (listener, closed, full)]
        found = probe_all(targets, 0.2)
    assert [found[each] for each in targets] == [Contact.OPEN, Contact.REFUSED, Contact.SILENT]


def test_the_listener_accepts_nothing():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        probe_all([listener.getsockname()], 1.0)
        assert select.select([listener], [], [], 0.3)[0] == []


def test_a_target_is_omitted_if_nothing_can_be_sent():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        assert probe_all([listener.getsockname()], 1.0, source="192.0.2.1") == {}
