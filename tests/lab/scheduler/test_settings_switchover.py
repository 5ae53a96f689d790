"""A primary gives up its role for new settings only if the real scheduler names a successor."""

import pytest
from tests.lab.scheduler.test_address_bans import DATABASE, A, B, C, arranged, avoids, scores

from muster_agent.postgresql import pacemaker
from muster_common.pacemaker import live

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes, pytest.mark.long]

CASES = {
    "one standby can take over": (B, scores("--update=-INFINITY", C)),
    "none can": ("", scores("--update=-INFINITY", B, C)),
    "a follower cannot move": ("", avoids("web", B, C)),
}


@pytest.mark.parametrize("case", CASES)
def test_successor(tmp_path, monkeypatch, case):
    expected, parts = CASES[case]
    cluster = arranged(tmp_path, [*DATABASE, *scores("--update=1001", A), *parts])
    monkeypatch.setattr(pacemaker, "TOOLS", live.Tools(cluster, live.SIMULATION_TIMEOUT))
    assert pacemaker.Pacemaker("db", A).predict_successor() == expected
