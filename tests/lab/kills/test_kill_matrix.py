"""A founding that is killed at any point converges to exactly one cluster, unaided."""

import os
import subprocess
from hashlib import sha256

import pytest

from muster_kills.cells import Cell, Victim, cells
from muster_kills.proof import one_cluster
from muster_kills.run import run, run_all_points
from muster_lab.client import CHECKOUT, Lab
from observe import decides, following, ids, leads, own_lab, steps, tags, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

SIZE = 3


def choose_cells():
    """Return a few cells for the gate and more for the soak, which depend on the commit."""
    commit = subprocess.run(["git", "rev-parse", "HEAD"], cwd=CHECKOUT, capture_output=True).stdout
    shuffled = sorted(cells(), key=lambda cell: sha256(commit + cell.key.encode()).digest())
    in_gate = [next(cell for cell in shuffled if cell.victim is victim) for victim in Victim]
    others = [cell for cell in shuffled if cell not in in_gate]
    in_soak = others if "MUSTER_ALL_CELLS" in os.environ else others[:8]
    return [
        *(pytest.param(cell, id=cell.key) for cell in in_gate),
        *(pytest.param(cell, id=cell.key, marks=pytest.mark.soak) for cell in in_soak),
    ]


@pytest.fixture
def lab():
    with own_lab("kill") as started:
        yield started


@pytest.mark.parametrize("cell", choose_cells())
def test_killed_at_a_point(lab: Lab, cell: Cell) -> None:
    run(lab, cell)


@pytest.mark.soak
def test_helpers_killed_at_every_point_of_one_founding(lab: Lab) -> None:
    run_all_points(lab)


def _kill_daemon(lab: Lab, node: str) -> None:
    lab.run(node, "systemctl", "kill", "--signal=KILL", "--kill-whom=main", "musterd")


@pytest.mark.soak
def test_daemons_killed_as_they_lead_and_as_they_follow(lab: Lab) -> None:
    nodes = ids(lab.launch(SIZE, tags=tags("daemons", SIZE)))
    with following(lab, nodes) as feed:
        leader, _ = feed.until(leads)
        _kill_daemon(lab, leader)
        _, decided = feed.until(decides)
        follower = next(node for node in nodes if node != leader)
        _kill_daemon(lab, follower)
        builder, _ = feed.until(steps("resources"))
        _kill_daemon(lab, builder)
    wait_for(lab, "healthy", nodes)
    assert one_cluster(lab, nodes) in decided["message"]
