"""Seeded minutes of a cluster's life: it stays one cluster, and recovers once the faults end."""

import pytest

from muster_sim.life import live

SEEDS = (*range(24), 1162)  # in the last one a member is fenced while it leaves, and stays off


@pytest.mark.parametrize("seed", SEEDS)
def test_a_cluster_lives_on_as_one_and_is_whole_when_all_is_calm(seed: int) -> None:
    assert live(seed).problem == ""
