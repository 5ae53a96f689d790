"""Random lives of three or five PostgreSQL agents; and what they find once a fix is taken out."""

import pytest

from muster_sim.postgresql import broken
from muster_sim.postgresql.life import live


# 380: the record is deleted after a restore. 1592: two failed promotions in a row.
# 3002: the successor's only voter gets new disks. 4638: a restore loses quorum at its commit.
# 6591: a failed candidate cannot catch up. 7793: a member that lags finds the record deleted.
# 9049: a restore on a standby that streams from a demoted primary.
# 599: a copy fails after a long wait for room.
@pytest.mark.parametrize("seed", [*range(40), 380, 599, 1592, 3002, 4638, 6591, 7793, 9049])
def test_life_keeps_the_invariants(seed):
    verdict = live(seed)
    assert not verdict.problem
    assert "promotions" in verdict.events


def test_seed_determines_the_life():
    assert live(7, transcript=True) == live(7, transcript=True)


@pytest.mark.long
@pytest.mark.parametrize("defect", broken.DEFECTS, ids=lambda defect: defect.name)
def test_lives_expose_each_defect(defect):
    verdict = defect.seek([*defect.likely, *range(2000)])
    assert verdict is not None
    assert not live(verdict.seed).problem
