"""A shared cluster returns to its baseline, whatever a test has done to it."""

import pytest

from baseline import Baseline
from kinds.web import GROUP, SERVICE, TRIO13, spec
from observe import ids

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO13)]

UNIT = "/etc/systemd/system/idle.service"


def test_an_untouched_cluster_is_not_disturbed(cluster):
    mark = cluster.mark()
    Baseline(cluster).restore()
    assert cluster.disturbances(mark) == []


@pytest.mark.soak
def test_an_administrators_changes_are_undone(cluster):
    baseline, mark, holder = Baseline(cluster), cluster.mark(), cluster.holder()
    cluster.write({UNIT: "[Service]\nExecStart=sleep infinity\n"})
    cluster.configure(spec(more='[[resource]]\nid = "idle"\nagent = "systemd:idle"'))
    cluster.run(holder, f"pcs resource ban {GROUP}; pcs node standby")
    cluster.settle()
    assert f"{holder.hostname}: stop {SERVICE}" in cluster.disturbances(mark)
    cluster.run(holder, "pcs property set maintenance-mode=true; systemctl stop muster-supervisor")

    baseline.restore()

    cib = cluster.run(holder, "cibadmin --query --scope configuration")
    assert [word for word in ('"idle"', "cli-ban", "standby", "maintenance") if word in cib] == []
    cluster.everywhere(f"test ! -e {UNIT}; systemctl is-active muster-supervisor")


@pytest.mark.soak
def test_the_labs_faults_are_ended(cluster):
    baseline, mark, lab = Baseline(cluster), cluster.mark(), cluster.lab
    first, second, third = ids(cluster.nodes)
    lab.fault("StopInstances", code="InternalError")
    lab.partition(first, cut="api")
    lab.stall_disk(first)
    lab.freeze(second)
    lab.lose_zone(lab.node(third).zone)

    baseline.restore()

    assert cluster.running() == cluster.nodes
    assert f"{lab.node(third).hostname}: went down" in cluster.disturbances(mark)
