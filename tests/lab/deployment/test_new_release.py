"""A running cluster moves from Debian 12 to 13: each node is replaced by one of the new release."""

import pytest

from grown import assert_one_cluster
from kinds.web import ADDRESS, TRIO
from muster_common.messages.cluster.membership import PACEMAKER_TOO_OLD
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package
from observe import until, wait_for
from outages import watched

pytestmark = [
    pytest.mark.lab,
    pytest.mark.long,
    pytest.mark.soak,
    pytest.mark.kind(TRIO),
    pytest.mark.destructive,
    pytest.mark.timeout(1500),
]


def test_new_release_replaces_the_old_one_which_then_no_longer_joins(cluster):
    lab, trixie = cluster.lab, Lab(suite="trixie")
    newer = trixie.prepare(package=newest_package(CHECKOUT, trixie.suite))
    with watched(lab, ADDRESS) as outages:
        for leaving in list(cluster.nodes):
            [joined] = cluster.launch(built=newer)
            wait_for(lab, "formed", [joined.instance_id])
            cluster.run(joined, f"muster leave {leaving.hostname}")
            cluster.nodes = cluster.others(leaving)
            assert_one_cluster(cluster)
            lab.terminate(leaving.instance_id)
            cluster.healthy()
    assert len(outages.seconds) <= 3, outages.told()  # one for each move

    [late] = cluster.launch()
    cluster.nodes = cluster.others(late)
    until(lab, late.instance_id, lambda now: now["code"] == PACEMAKER_TOO_OLD.code)
    assert_one_cluster(cluster)
