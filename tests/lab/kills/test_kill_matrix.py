"""A founding that is killed at any point converges to exactly one cluster, unaided."""

from operator import attrgetter

import pytest

import by_commit
from muster_kills.cells import Cell, Victim, cells
from muster_kills.proof import one_cluster
from muster_kills.run import run, run_all_points
from muster_lab.client import Lab
from observe import decides, following, ids, leads, own_lab, steps, tags, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

SIZE = 3
KEY = attrgetter("key")
CELLS = [
    cell
    for victim in Victim
    for cell in by_commit.choose([each for each in cells() if each.victim is victim], 1, KEY)
]


@pytest.fixture
def lab():
    with own_lab("kill") as started:
        yield started


@pytest.mark.parametrize("cell", CELLS, ids=KEY)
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
