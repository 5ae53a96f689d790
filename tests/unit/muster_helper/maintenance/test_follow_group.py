"""musterd alone can neither make a node leave nor move services; root checks its own sources."""

import pytest

from fake_node import IDENTITY, MEMBERS
from formed import OTHER, TAGS, digest, form
from muster_common.messages.cloud import auto_scaling as messages
from muster_common.messages.cluster.membership import LAST_PAIR, LEAVE_MISSED
from muster_common.pacemaker.attributes import TAKEOVER
from muster_helper.maintenance.follow_group import depart, take_over
from muster_spec.protocol.helper_protocol import DepartParams, Done, TakeOverParams
from refused import failed, refused


@pytest.fixture
def node(tmp_path):
    return form(tmp_path / "node")


def enable(node):
    before = node.paths.spec.read_text().partition("[remote]")[0]
    node.paths.spec.write_text(f"{before}[auto-scaling]\nenabled = true\n")


def hand_over(node, to=OTHER.name):
    params = TakeOverParams(IDENTITY, TAGS, digest(node), to, MEMBERS[0].name)
    return take_over(node.host(), params)


@pytest.mark.parametrize(("is_enabled", "target"), [(False, "Terminated"), (True, "InService")])
def test_departure_needs_the_spec_and_the_metadata(node, is_enabled, target):
    if is_enabled:
        enable(node)
    node.announcements = {"group": target}
    with failed(messages.DEPARTURE_REFUSED):
        depart(node.host(), DepartParams(IDENTITY, TAGS, digest(node)))
    assert not node.ran("crm_attribute")


def test_departure_leaves_two_members_and_none_offline(node):
    enable(node)
    node.announcements = {"group": "Terminated"}
    params = DepartParams(IDENTITY, TAGS, digest(node))
    with failed(LAST_PAIR):
        depart(node.host(), params)
    node._pcs(["cluster", "node", "add", "ip-10-0-0-13", "addr=10.0.0.13"], b"")
    with failed(LEAVE_MISSED):
        depart(node.host(), params)
    assert not node.ran("crm_attribute")


def test_takeover_needs_the_spec_and_a_spare_member_and_happens_once(node):
    with refused(messages.TAKEOVER_REFUSED):
        hand_over(node)
    enable(node)
    with refused(messages.TAKEOVER_REFUSED):
        hand_over(node, "stranger")
    with failed(messages.TAKEOVER_REFUSED):
        hand_over(node)
    node._attribute(OTHER.name, TAKEOVER, "done")
    assert hand_over(node) == Done()
    assert not node.ran("crm_attribute") + node.ran("crm_resource")
