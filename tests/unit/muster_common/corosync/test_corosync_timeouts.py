"""How long a cluster takes to notice a dead node."""

import pytest

from muster_common.corosync import timeouts
from muster_spec.spec.sections.cluster_tables import Corosync


@pytest.mark.parametrize(("token", "seconds"), [(3000, "6.6"), (10_000, "22"), (30_000, "66")])
def test_detection_time_is_token_plus_consensus(token: int, seconds: str) -> None:
    assert timeouts.noticed_after(token) == seconds


def test_a_consensus_of_its_own_counts_instead() -> None:
    assert timeouts.noticed_after(3000, 9000) == "12"


def test_corosyncs_own_time_is_the_default() -> None:
    assert Corosync().token_ms == timeouts.TOKEN
