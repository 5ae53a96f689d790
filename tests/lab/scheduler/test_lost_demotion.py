"""A primary is lost during a switchover. The agent has Pacemaker's real scheduler fence it."""

import time
from xml.etree.ElementTree import tostring

import pytest
from tests.lab.scheduler.test_placeholders import FENCE, HOLDER, LEFT, Restarted
from tests.lab.scheduler.test_retries import NODES, dummy

from muster_agent.postgresql import pacemaker
from muster_agent.postgresql.programs import StepError
from muster_common.host.paths import Paths
from muster_common.records import keeper

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes]

AGENT = pacemaker.Pacemaker("db", NODES[1])
PENDING = {"call-id": "-1", "rc-code": "193", "op-status": "-1"}
EXPIRED = {"rc-code": "1", "last-rc-change": str(int(time.time()) - 3600)}


class Lost(Restarted):
    def lose(self, result):
        """Leave only a demotion with this result in the primary's history."""
        self.begin(dummy("db", clone={"promotable": True}, meta={"failure-timeout": "60s"}))
        for node in NODES[1:]:
            self.change(f"-N {node} -n master-db -v 1000")
        cib = self.cib()
        state = cib.find(f"status/node_state[@uname='{HOLDER}']")
        state.attrib |= LEFT | {"expected": "down"}
        history = state.find("lrm/*/lrm_resource[@id='db']")
        state.find("lrm/lrm_resources")[:] = [history]
        history[:] = history.findall("*[@id='db_last_0']")
        history[0].attrib |= {"operation": "demote", "operation_key": "db_demote_0", **result}
        self.file.write_bytes(tostring(cib))


@pytest.fixture(params=["bookworm", pytest.param("trixie", marks=pytest.mark.long)])
def played(tmp_path, monkeypatch, request):
    cluster = Lost(tmp_path, suite=request.param)
    monkeypatch.setattr(pacemaker.TOOLS, "_run", cluster)
    monkeypatch.setattr(keeper, "Paths", lambda: Paths(tmp_path))
    monkeypatch.setattr(keeper.Keeper, "_publish", lambda *_: None)  # that needs a daemon
    return cluster


@pytest.mark.parametrize("result", [PENDING, EXPIRED])
def test_primary_is_fenced_before_a_promotion_only_at_the_agents_request(played, result):
    played.lose(result)
    plain, view = played.actions(), AGENT.read()
    assert ("db promote" in plain, FENCE in plain) == (True, False)
    assert view.members[HOLDER].needs_fence
    AGENT.request_fence(view, HOLDER)
    actions = played.actions()
    assert actions.index(FENCE) < actions.index("db promote")


def test_primary_that_was_fenced_meanwhile_is_not_fenced_again(played):
    played.lose(PENDING)
    view, cib = AGENT.read(), played.cib()
    state = cib.find(f"status/node_state[@uname='{HOLDER}']")
    state.remove(state.find("lrm"))
    played.file.write_bytes(tostring(cib))
    with pytest.raises(StepError):
        AGENT.request_fence(view, HOLDER)
    assert FENCE not in played.actions()
