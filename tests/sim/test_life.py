"""Seeded minutes of a cluster's life: it stays one cluster, and recovers once the faults end."""

import pytest

from muster_sim.life import live

# `make sim SCENARIO=lives` runs more.
# In the last one a member is fenced while it leaves, and stays off.
SEEDS = (*range(8), 1162)


@pytest.mark.parametrize("seed", SEEDS)
def test_cluster_stays_single_and_recovers_after_the_faults(seed: int) -> None:
    assert live(seed).problem == ""
