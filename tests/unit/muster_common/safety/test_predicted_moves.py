"""What a predicted transition does to a service, and to the files that it would leave behind."""

from xml.etree.ElementTree import XML

import pytest

from muster_common.model.placement import ClusterResource, ResourceState
from muster_common.model.reports.local_data import Cause, LocalData
from muster_common.pacemaker.transition import Action
from muster_common.safety import local_data, moves
from muster_common.safety.last_copy import Request
from muster_common.safety.moves import Subject

WEB = ClusterResource("web", "ocf:heartbeat:Dummy", "", ResourceState.STARTED, "a")
FILES = LocalData("a", "web", Cause("database"), "/var/lib/web", "/var/lib/web/rows", 1)
OTHER = Action("stop", "other", "a")


@pytest.mark.parametrize(
    ("actions", "node"),
    [
        ([OTHER], "a"),
        ([OTHER, Action("move", "web", "a", "b")], "b"),
        ([Action("stop", "web", "a")], ""),
        ([Action("stop", "web", "c")], "a"),
        ([Action("restart", "web", "a")], "a"),
    ],
)
def test_service_is_lost_only_if_it_runs_nowhere_afterwards(actions, node):
    assert moves.destination(Subject({"web"}, "a"), actions) == node
    assert moves.lost_services([WEB], actions) == ([] if node else ["web"])


@pytest.mark.parametrize(("promoted", "role"), [(True, "Promoted"), (False, None)])
def test_move_of_the_promoted_role_constrains_no_other(promoted, role):
    assert moves.preference("c", "db", "b", promoted=promoted, score="1").get("role") == role


@pytest.mark.parametrize(("promoted", "scores"), [(True, "321"), (False, "123")])
def test_rebound_is_judged_with_the_score_that_the_new_primary_will_have(promoted, scores):
    nodes = (
        f'<node uname="{name}"><nvpair name="master-db" value="{score}"/></node>'
        for score, name in enumerate("acb", 1)
    )
    cib = XML(f"<cib><configuration><nodes>{''.join(nodes)}</nodes></configuration></cib>")
    assert moves.rebound(Subject({"db"}, "a", promoted), "b", cib, lambda _: []) == ""
    assert "".join(each.get("value") for each in cib.iter("nvpair")) == scores


def test_only_a_move_from_the_node_with_the_files_is_refused():
    assert local_data.move_objection([FILES], [Action("move", "web", "a", "b")])
    assert not local_data.move_objection([FILES], [OTHER, Action("move", "web", "b", "c")])


def test_refusal_names_the_request_that_takes_the_override():
    assert local_data.objection([FILES], [WEB], "a", Request.LEAVE).params["command"] == "leave a"
