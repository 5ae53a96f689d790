"""Status reports what a standby lacks, a service without a successor, and an outdated view."""

import pytest

from kinds.web import SERVICE, TRIO
from muster_common.messages.cluster import health, successors

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(600), pytest.mark.kind(TRIO)]

UNIT, SPEC = f"/etc/systemd/system/{SERVICE}.service", "/etc/muster/muster.toml"
NO_SUCCESSOR, CANNOT = successors.NO_SUCCESSOR.code, successors.CANNOT_TAKE_OVER.code
PCSD, FILE = successors.PCSD_DOWN.code, successors.CLUSTER_FILE_DAMAGED.code


def await_codes(cluster, present=(), absent=()):
    def is_shown():
        shown = [cluster.codes(node) for node in cluster.nodes]
        return all(each >= set(present) and each.isdisjoint(absent) for each in shown)

    cluster.until(is_shown, f"every member shows {present}, and none {absent}")


def test_a_service_is_healthy_while_one_standby_has_all_that_it_needs(cluster):
    first, second = cluster.others(cluster.holder())
    mark, spec = cluster.mark(), cluster.run(second, f"cat {SPEC}")
    cluster.everywhere(f"cp {UNIT} /root/unit")
    repair = f"cp /root/unit {UNIT}; systemctl daemon-reload; systemctl start pcsd"
    cluster.defer(cluster.everywhere, repair)

    cluster.run(first, f"rm {UNIT}")
    cluster.run(second, f"systemctl stop pcsd; rm {SPEC}")
    await_codes(cluster, [CANNOT, PCSD, FILE], [NO_SUCCESSOR])
    cluster.healthy(10)

    cluster.run(second, f": > {UNIT}")
    await_codes(cluster, [NO_SUCCESSOR])
    assert NO_SUCCESSOR in cluster.codes(first, "error")

    for node in (first, second):
        cluster.run(node, repair)
    await_codes(cluster, absent=[CANNOT, PCSD, FILE, NO_SUCCESSOR])
    assert cluster.run(second, f"cat {SPEC}") == spec
    assert cluster.disturbances(mark) == []


@pytest.mark.soak
def test_a_view_that_nobody_verifies_is_reported(cluster):
    node, outdated = cluster.dc(), health.VIEW_OUTDATED.code
    cluster.run(node, "systemctl kill --signal=STOP muster-supervisor muster-watch")
    cluster.until(lambda: outdated in cluster.codes(node, "error"), "the view is doubted")

    cluster.run(node, "systemctl kill --signal=CONT muster-supervisor muster-watch")
    await_codes(cluster, absent=[outdated])
