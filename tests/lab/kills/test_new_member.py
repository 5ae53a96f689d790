"""A node loses power while the files that pcsd and cloud-init gave it are seconds old."""

import pytest

from grown import FILES, assert_one_cluster
from kinds.web import SERVICE, TRIO
from observe import stops, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(600), pytest.mark.kind(TRIO)]

NEEDED = (
    *FILES,
    *("/var/lib/pcsd/pcsd.crt", "/var/lib/pcsd/pcsd.key"),
    *("/etc/muster/muster.toml", f"/etc/systemd/system/{SERVICE}.service"),
)


def test_a_node_that_loses_power_just_after_it_has_joined_returns(cluster):
    lab, mark, digests = cluster.lab, cluster.mark(), f"sha256sum {' '.join(NEEDED)}"
    [newcomer] = cluster.launch()
    here = newcomer.instance_id
    wait_for(lab, "formed", [here])
    before = cluster.run(here, digests)

    lab.kill(here)
    cluster.until(lambda: "StartInstances" in stops(lab, here), "it is fenced and started")
    cluster.healthy()
    assert cluster.run(here, digests) == before
    assert_one_cluster(cluster)
    assert cluster.disturbances(mark) == []

    cluster.nodes = cluster.others(newcomer)
    lab.terminate(here)
    assert_one_cluster(cluster)
