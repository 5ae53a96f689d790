"""Corosync's links, from the tool's output to a finding."""

from dataclasses import replace

from tests.unit.musterd.status.test_public_status import findings, healthy, known

from muster_common.model.reports.supervision import Link, Supervision
from muster_supervisor import readers

__all__ = ["healthy", "known"]

SHOWN = """Local node ID 1, transport knet
LINK ID 0 udp
\taddr\t= 10.0.0.11
\tstatus:
\t\tnodeid:          1:\tlocalhost
\t\tnodeid:          2:\tconnected
LINK ID 1 udp
\taddr\t= 10.0.1.11
\tstatus:
\t\tnodeid:          1:\tlocalhost
\t\tnodeid:          2:\tdisconnected
"""


def test_links_are_read_without_this_node():
    assert readers.links(SHOWN) == {(0, 2): True, (1, 2): False}
    assert readers.links("") == {}


def test_a_dead_link_is_a_warning_only_while_another_reaches_the_node(healthy):
    def found(*states):
        links = tuple(Link(number, "ip-10-0-0-12", up) for number, up in enumerate(states))
        return findings(replace(healthy, supervision=Supervision(links=links)))

    assert found(True, False) == {"corosync-link-down": "warning"}
    assert found(True, True) == found(False, False) == {}
