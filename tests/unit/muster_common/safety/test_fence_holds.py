"""What a lost node may run, by the histories. The scheduler's tests show what a hold then does."""

from unittest.mock import Mock
from xml.etree.ElementTree import XML, SubElement

import pytest
from tests.unit.muster_spec.tables.test_commit_fence import DB, WEB, build, spec

import disturbed
from muster.data import hold
from muster.errors import ClientError
from muster_common.pacemaker.placeholder import PLACEHOLDER
from muster_common.safety import fence_holds
from muster_common.safety.holds import Action

RUNS, PROMOTED = ["1 start 0"], ["1 start 0", "2 promote 0"]


def cluster(*resources, lost=None, present=None, join="member", **tables):
    """Return a CIB; each history is a list of "call action status", by resource."""
    cib = build(spec(resource=[DB, *resources], **tables))
    status = SubElement(cib, "status")
    for node, histories in (("lost", lost), ("b", present)):
        state = SubElement(status, "node_state", uname=node, join=join)
        listed = SubElement(SubElement(state, "lrm"), "lrm_resources")
        for name, results in (histories or {}).items():
            history = SubElement(listed, "lrm_resource", id=name)
            for each in results:
                entry = dict(zip(("call-id", "operation", "rc-code"), each.split(), strict=True))
                SubElement(history, "lrm_rsc_op", entry, interval="0")
    return cib


def list_unheld(cib, ring=("b", "c")):
    return fence_holds.list_unheld(cib, "lost", ring)


@pytest.mark.parametrize(
    ("lost", "present", "is_held"),
    [
        (["1 monitor 7"], RUNS, False),
        (["1 monitor 5"], RUNS, False),
        (["1 start 0", "2 stop 0"], ["1 monitor 0"], False),
        (["-1 monitor 193"], ["-1 start 193"], False),
        ([], [*RUNS, "-1 stop 193"], False),
        (["1 monitor 7"], ["1 monitor 7"], True),
        ([], [*RUNS, "2 stop 0"], True),
        ([], ["1 start 1"], True),
        ([], [*RUNS, "-1 migrate_to 193"], True),
        ([], [*RUNS, "2 migrate_to 0", "-1 stop 193"], True),
        (RUNS, RUNS, True),
        (["1 monitor 1"], RUNS, True),
        ([*RUNS, "2 stop 1"], RUNS, True),
        ([*RUNS, "-1 stop 193"], RUNS, True),
    ],
)
def test_only_activity_elsewhere_spares_a_resource(lost, present, is_held):
    cib = cluster(WEB, lost={"web": lost}, present={"web": present})
    assert list_unheld(cib) == ({"web"} if is_held else set())


def test_history_of_another_absent_node_proves_nothing():
    assert list_unheld(cluster(WEB, present={"web": RUNS}), ring=("c", "d")) == {"web"}
    assert list_unheld(cluster(WEB, present={"web": RUNS}, join="pending")) == {"web"}


def test_group_that_is_starting_elsewhere_is_not_held():
    group = [WEB | {"group": "g"}, WEB | {"id": "later", "group": "g"}]
    assert list_unheld(cluster(*group, present={"web": RUNS})) == set()
    assert list_unheld(cluster(*group, present={"web": RUNS}, lost={"later": RUNS})) == {"later"}
    assert list_unheld(cluster(*group, present={"later": RUNS})) == {"web"}


def test_deleted_resource_is_an_obstacle_until_it_has_stopped():
    cib = cluster(lost={"web": RUNS, f"{PLACEHOLDER}1": RUNS, "old": [*RUNS, "2 stop 0"]})
    assert list_unheld(cib) == {"web"}
    assert "deleted resource web" in fence_holds.find_obstacle(cib, {"web"})


def test_second_database_is_an_obstacle_unless_its_primary_is_present():
    other = DB | {"id": "other"}
    assert list_unheld(cluster(other, lost={"other": RUNS}, present={"other": PROMOTED})) == set()
    cib = cluster(other, lost={"other": RUNS}, present={"other": RUNS})
    assert "second database" in fence_holds.find_obstacle(cib, list_unheld(cib))


def test_watchdog_fallback_ends_only_a_fence_without_a_hold_early():
    cib = cluster(WEB, fencing={"fallback": "watchdog"})
    assert "watchdog" in fence_holds.find_obstacle(cib, list_unheld(cib))
    assert fence_holds.find_obstacle(cib, ()) == ""
    assert fence_holds.find_obstacle(cluster(WEB), {"web"}) == ""


def test_fence_device_from_a_template_is_not_held():
    """Its ban would disable it."""
    resources = (cib := cluster()).find("configuration/resources")
    resources.append(XML('<template id="t" class="stonith" type="fence_muster"/>'))
    resources.append(XML('<primitive id="second" template="t"/>'))
    assert list_unheld(cib) == set()


@pytest.mark.parametrize("action", [Action.RESTORE, Action.CLEAN_UP])
def test_no_store_is_restored_while_a_lost_node_may_write_to_it(monkeypatch, action):
    status = disturbed.status(None)
    monkeypatch.setattr(hold, "pacemaker", lambda: Mock(status=lambda **_: status))
    hold.require_calm(action)
    ticket = fence_holds.Hold("lost", "t", 1).ticket
    SubElement(SubElement(status, "tickets"), "ticket", id=ticket, status="revoked")
    with pytest.raises(ClientError, match="until lost is off"):
        hold.require_calm(action)
