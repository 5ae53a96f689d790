"""A founding that is killed at any point converges to exactly one cluster, unaided."""

from operator import attrgetter

import pytest

from by_commit import choose
from muster_kills.cells import Victim, cells
from muster_kills.run import run
from observe import own_lab

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

KEY = attrgetter("key")
# The victim is chosen first, because most cells are the helper's.
CELLS = [
    cell
    for victim in choose(list(Victim), 1)
    for cell in choose([each for each in cells() if each.victim is victim], 1, KEY)
]


@pytest.mark.parametrize("cell", CELLS, ids=KEY)
def test_killed_at_a_point(cell):
    with own_lab("kill") as lab:
        run(lab, cell)
