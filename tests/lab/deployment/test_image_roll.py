"""Three nodes are replaced by a new image from a workstation, while a client reads the address.

The spec is changed first, so the user data that the roll copies is out of date.
"""

from pathlib import Path

import pytest

from grown import assert_one_cluster, conductor_of, founded
from observe import said, spec_as_user_data, until
from outages import watched
from spec_changes import FILE, apply, push
from workstation import Workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

ADDRESS = "10.0.0.68"
SPEC = f"""[cluster]
name = "web"
size = 3

[[address]]
private_ip = "{ADDRESS}"
agent = "muster"
"""
PUSHED = f"{SPEC}\n[resource-defaults]\nresource-stickiness = 77\n"
IMAGE = "ami-00000000000000003"


def test_each_replacement_costs_one_planned_move_at_most(tmp_path: Path) -> None:
    with founded("image", user_data=spec_as_user_data(SPEC)) as grown:
        lab, roll = grown.lab, ("roll", "--cluster", "web", "--image", IMAGE)
        workstation = Workstation(lab, tmp_path, patience=1200.0)
        push(lab, grown.nodes[0].instance_id, PUSHED)
        apply(lab, conductor_of(grown))
        with watched(lab, ADDRESS) as outages:
            workstation.killed_after("RunInstances", *roll)
            assert "without --canary" in workstation.run(*roll, "--canary")
            workstation.run(*roll)
        print(f"three nodes replaced by a new image: {outages.told()}")
        grown.nodes = [node for node in lab.nodes() if node.state == "running"]
        assert len(grown.nodes) == len({node.instance_id for node in grown.nodes}) == 3
        assert len(lab.nodes()) == 6
        assert_one_cluster(grown)
        until(lab, grown.nodes[0].instance_id, lambda now: not now["findings"])
        for node in grown.nodes:
            assert said(lab, node.instance_id, "cat", FILE).strip() == PUSHED.strip()
            lab.run(node.instance_id, "muster", "plan")
        assert len(outages.seconds) <= 3
        assert outages.recovered
