"""What tests of a shared cluster rely on. Each of them also exercises the restoration."""

import pytest

from baseline import Baseline
from kinds.web import SERVICE, TRIO

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]


def test_restoration_disturbs_nothing_and_a_stop_would_be_noticed(cluster):
    mark = cluster.mark()
    Baseline(cluster).restore()
    assert cluster.disturbances(mark) == []

    holder = cluster.holder()
    cluster.run(holder, f"crm_resource --restart --resource {SERVICE}")
    assert f"{holder.hostname}: stop {SERVICE}" in cluster.disturbances(mark)
