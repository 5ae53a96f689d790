"""A node with a bad disk is not given up while it has the last current copy."""

from types import SimpleNamespace
from xml.etree.ElementTree import XML

import pytest

from muster_supervisor.disks import rules
from muster_supervisor.observation import Ring
from promotable import STATEFUL, crm_mon_xml

PRIMARY, CURRENT, BEHIND = ("Promoted", 10), ("Unpromoted", 5), ("Unpromoted", -1000)


@pytest.mark.parametrize(
    ("copies", "healthy", "is_kept"),
    [
        ((PRIMARY, CURRENT, CURRENT), "bc", False),
        ((PRIMARY, BEHIND, BEHIND), "bc", True),
        ((PRIMARY, BEHIND, CURRENT), "b", True),
        ((CURRENT, PRIMARY, CURRENT), "bc", False),
        ((CURRENT, PRIMARY, BEHIND), "bc", True),
        ((CURRENT, PRIMARY, CURRENT), "b", False),
    ],
)
def test_peer_keeps_the_last_copy(monkeypatch, copies, healthy, is_kept):
    monkeypatch.setattr(rules, "is_enabled", lambda _: True)
    status = crm_mon_xml(STATEFUL, dict(zip("abc", copies, strict=True)))
    request = SimpleNamespace(users=("db",), has_worked=False, needs_mount=False)
    ring = Ring(1, {1: 1, 2: 1, 3: 1}, 3, 2, quorate=True)
    history = '<node_state uname="a"><lrm><lrm_resource/></lrm></node_state>'
    cib = XML(f"<cib><status>{history}</status></cib>")
    case = rules.Case("a", request, ring, dict(enumerate(healthy, 2)), cib, status)
    assert (rules.judge(case, lambda: status, lambda: True) is rules.DiskHold.LAST_COPY) == is_kept
