"""The actions in the XML of crm_simulate."""

from xml.etree.ElementTree import Element

import pytest

from muster_common.host.runner import RunResult
from muster_common.pacemaker import live, transition
from muster_common.pacemaker.transition import Action

PENDING = '<rsc_action action="start" resource="late" node="a"/>'
CAUSED = """
<rsc_action action="move" resource="app" source="b" dest="a"/>
<rsc_action action="promote" resource="db:0" role="Unpromoted" next-role="Promoted" source="a"/>
<rsc_action action="restart" resource="x" source="b" reason="resource definition change"/>
<rsc_action action="start" resource="stuck" node="a" blocked="true"/>
<node_action task="fence reboot" node="c" reason="node is unclean"/>"""


def printed(actions):
    return f'<pacemaker-result><actions>{actions}</actions><status code="0"/></pacemaker-result>'


def test_only_effects_of_the_change_are_predicted():
    outputs = iter([printed(PENDING), printed(PENDING + CAUSED)])
    tools = live.Tools(lambda *_, **__: RunResult(0, next(outputs), ""), 1)
    assert tools.caused(Element("cib"), Element("cib")) == (
        Action("fence", "", "c", why="node is unclean"),
        Action("move", "app", "b", "a"),
        Action("promote", "db", "a"),
        Action("restart", "x", "b", why="resource definition change"),
    )


@pytest.mark.parametrize("output", ["", "<other/>", '<x><status code="78"/></x>'])
def test_an_unreadable_answer_is_not_taken_for_no_action(output):
    with pytest.raises(ValueError, match="crm_simulate"):
        transition.actions(output)
