"""Three nodes are replaced by a new image from a workstation, while a client reads the address.

The spec is changed first, so the user data that the roll copies is out of date.
"""

import pytest

from grown import assert_one_cluster
from kinds.web import ADDRESS, TRIO, spec
from observe import said, until
from outages import watched
from spec_changes import FILE
from workstation import Workstation

pytestmark = [
    pytest.mark.lab,
    pytest.mark.long,
    pytest.mark.soak,
    pytest.mark.kind(TRIO),
    pytest.mark.destructive,
    pytest.mark.timeout(1500),
]

PUSHED = spec(more="[resource-defaults]\nresource-stickiness = 77")
IMAGE = "ami-00000000000000003"


def test_each_replacement_costs_one_planned_move_at_most(cluster, tmp_path):
    lab, roll = cluster.lab, ("roll", "--cluster", "demo", "--image", IMAGE)
    workstation = Workstation(lab, tmp_path, patience=1200.0)
    cluster.configure(PUSHED)
    launched = len(lab.nodes())
    with watched(lab, ADDRESS) as outages:
        workstation.killed_after("RunInstances", *roll)
        assert "without --canary" in workstation.run(*roll, "--canary")
        workstation.run(*roll)
    cluster.nodes = [node for node in lab.nodes() if node.state == "running"]
    assert len(cluster.nodes) == len({node.instance_id for node in cluster.nodes}) == 3
    assert len(lab.nodes()) == launched + 3
    assert_one_cluster(cluster)
    until(lab, cluster.nodes[0].instance_id, lambda now: not now["findings"])
    for node in cluster.nodes:
        assert said(lab, node.instance_id, "cat", FILE).strip() == PUSHED.strip()
        lab.run(node.instance_id, "muster", "plan")
    assert len(outages.seconds) <= 3
    assert outages.recovered
