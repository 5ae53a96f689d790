"""A ban is set only where Pacemaker's prediction shows a move and no other harm."""

from xml.etree import ElementTree

import pytest

from muster_common.pacemaker.placement import read_placement
from muster_common.pacemaker.transition import Action
from muster_common.replicas.count import count
from muster_supervisor.addresses import bans
from muster_supervisor.addresses.cluster import Address
from promotable import STATEFUL, crm_mon_xml

ADDRESS = Address("10.0.0.100", "ip", "web")
CIB = ElementTree.fromstring("<cib><configuration><constraints/></configuration></cib>")


def confine(*side_effects, replicas=()):
    """Return the allowed nodes, if the address prefers b and only that has the side effects."""

    def schedule(cib):
        to = min(each.get("value") for each in cib.iter("expression"))
        return [Action("move", "ip", "a", to), *(side_effects if to == "b" else ())]

    return bans.confine(CIB, ADDRESS, "a", frozenset("bc"), 0.0, schedule, replicas)


@pytest.mark.parametrize(
    "actions",
    [
        [Action("move", "app", "a", "b")],
        [Action("demote", "db", "a"), Action("promote", "db", "b")],
        [Action("restart", "proxy", "c")],
    ],
)
def test_resources_may_follow_the_address(actions):
    assert confine(*actions) == {"b", "c"}


@pytest.mark.parametrize(
    "actions",
    [
        [Action("stop", "app", "a")],
        [Action("demote", "db", "a")],
        [Action("move", "other", "b", "c")],
        [Action("stop", "other", "b"), Action("start", "other", "c")],
        [Action("fence", "", "a")],
    ],
)
def test_node_is_excluded_if_the_move_there_does_harm(actions):
    assert confine(*actions) == {"c"}


@pytest.mark.parametrize(("score", "allowed"), [(5, {"b", "c"}), (-1, {"c"})])
def test_address_does_not_draw_the_primary_to_a_copy_that_is_behind(score, allowed):
    roles = {"a": ("Promoted", 10), "b": ("Unpromoted", score), "c": ("Unpromoted", 5)}
    replicas = count(read_placement(crm_mon_xml(STATEFUL, roles)))
    switchover = Action("demote", "db", "a"), Action("promote", "db", "b")
    assert confine(*switchover, replicas=replicas) == allowed
