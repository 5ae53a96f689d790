"""A primary gives up its role for new settings only if the real scheduler names a successor."""

import pytest
from tests.lab.scheduler.test_address_bans import DATABASE, A, B, C, arranged, avoids, scores

from muster_agent.postgresql import tuning
from muster_agent.postgresql.server import Server
from muster_common.pacemaker import live
from muster_common.postgresql_options import Options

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
    monkeypatch.setattr(tuning, "TOOLS", live.Tools(cluster, live.SIMULATION_TIMEOUT))
    assert tuning.Tuning(Server("db", A, Options(str(tmp_path))), {})._successor() == expected
