"""Each test starts with all members armed."""

import pytest

import balancer
from armed import await_all_armed
from kinds.zones import FLUSH
from muster_bench.tenures import STUCK


@pytest.fixture
def cluster(cluster):
    await_all_armed(cluster)
    cluster.defer(cluster.everywhere, f"rm -f {FLUSH} {STUCK}")
    return cluster


@pytest.fixture
def front(cluster):
    return balancer.find(cluster.lab)
