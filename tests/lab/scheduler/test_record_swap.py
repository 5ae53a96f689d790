"""The compare-and-swap of PostgreSQL's record, by the real cibadmin on a CIB file."""

from dataclasses import replace

import pytest
from tests.lab.scheduler.test_address_bans import A, arranged

from muster_agent.postgresql import pacemaker
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Record, Voters

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes]


@pytest.mark.parametrize("suite", ["bookworm", pytest.param("trixie", marks=pytest.mark.long)])
def test_only_the_first_swap_of_a_record_succeeds(tmp_path, monkeypatch, suite):
    monkeypatch.setattr(pacemaker.TOOLS, "_run", arranged(tmp_path, [], suite))
    cluster, first = pacemaker.Pacemaker("db", A), Record("7", "aa", A, Voters.of("bc"))
    cluster.write(first)
    view, second = cluster.read(), replace(first, generation="bb")
    cluster.swap(second, view)
    with pytest.raises(StepError):
        cluster.swap(replace(first, timeline=2), view)
    assert cluster.read().record == second
    cluster.claim(first, second)  # it finds the set by the generation's score
    assert cluster.read().record == first
