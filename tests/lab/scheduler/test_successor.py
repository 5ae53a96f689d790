"""Whether Pacemaker's real scheduler finds a successor for a hung node, on a CIB file."""

import pytest
from tests.lab.scheduler.test_address_bans import (
    DATABASE,
    A,
    B,
    C,
    arranged,
    avoids,
    meta,
    scores,
    standby,
)

from muster_supervisor.takeover import Takeover

pytestmark = [
    pytest.mark.lab,
    pytest.mark.no_nodes,
    pytest.mark.parametrize("suite", ["bookworm", pytest.param("trixie", marks=pytest.mark.long)]),
]

CASES = {
    "plain": (True, []),
    "standby": (False, standby(B)),
    "node in maintenance": (False, [f"crm_attribute -N {B} -n maintenance -v true"]),
    "banned": (False, avoids("g", B)),
    "unmanaged": (False, [meta("is-managed", "false")]),
    "resource in maintenance": (False, [meta("maintenance", "true")]),
    "current replica": (True, DATABASE),
    "lagging replica": (False, [*DATABASE, *scores("--update=-INFINITY", B)]),
}


def has_successor(cluster):
    return Takeover(cluster).is_possible(cluster.file.read_bytes(), A, down=(), up=())


@pytest.mark.parametrize("case", CASES)
def test_the_only_candidate_must_be_able_to_run_everything(tmp_path, suite, case):
    expected, parts = CASES[case]
    assert has_successor(arranged(tmp_path, [*parts, *standby(C)], suite)) is expected


@pytest.mark.parametrize("event", [f"--node-down={B}", f"--op-inject=web_start_0@{B}=1"])
def test_candidate_that_is_down_or_has_failed_is_no_successor(tmp_path, suite, event):
    cluster = arranged(tmp_path, standby(C), suite)
    cluster.settle(event)
    assert ("web", A) in cluster.roles
    assert has_successor(cluster) is False
