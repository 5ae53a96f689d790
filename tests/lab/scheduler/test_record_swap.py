"""The compare-and-swap of PostgreSQL's record, by the real cibadmin on a CIB file."""

from dataclasses import replace

import pytest
from tests.lab.scheduler.test_address_bans import A, arranged

from muster_agent.postgresql import pacemaker
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Record, Voters
from muster_common.host.paths import Paths
from muster_common.records import keeper

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes]


@pytest.mark.parametrize("suite", ["bookworm", pytest.param("trixie", marks=pytest.mark.long)])
def test_only_the_first_swap_of_a_record_succeeds(tmp_path, monkeypatch, suite):
    monkeypatch.setattr(pacemaker.TOOLS, "_run", arranged(tmp_path, [], suite))
    monkeypatch.setattr(keeper, "Paths", lambda: Paths(tmp_path))
    monkeypatch.setattr(keeper.Keeper, "_publish", lambda *_: None)  # that needs a daemon
    cluster, first = pacemaker.Pacemaker("db", A), Record("7", "aa", A, Voters.of("bc"))
    empty = cluster.read()
    cluster.claim(first, None)
    with pytest.raises(StepError):
        cluster.swap(first, empty)
    cluster.amend(first, first)
    view, second = cluster.read(), replace(first, generation="bb")
    cluster.swap(second, view)
    with pytest.raises(StepError):
        cluster.swap(replace(first, timeline=2), view)
    assert cluster.read().record == second
    cluster.claim(first, second)
    assert cluster.read().record == first
