"""Long lists of commands, which pcs does not run one by one: founding, plan and apply."""

import gzip

import pytest

import large_specs
from clusters import Kind
from muster_cli import PENDING, SAME, plan
from spec_changes import push

SPEC = large_specs.HEAD + large_specs.resources(20)


def launch(lab):
    lab.launch(2, **LARGE.options | {"user_data": gzip.compress(LARGE.options["user_data"])})


LARGE = Kind("large", SPEC, size=2, address=None, launch=launch)
pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.kind(LARGE)]


def test_a_long_plan_is_predicted_and_applied_as_one_change(cluster):
    dc = cluster.dc()
    plan(cluster, dc, SAME)
    larger = SPEC.replace('"value 0"', '"other"') + large_specs.resources(20, first=20)
    push(cluster.lab, dc.instance_id, larger)
    reviewed = plan(cluster, dc, PENDING)
    started = {each["resource"] for each in reviewed["effects"] if each["action"] == "start"}
    assert started == {f"app-{number}" for number in range(20, 40)}
    cluster.run(dc, f"muster apply {reviewed['plan']}")
    cluster.healthy()
    plan(cluster, dc, SAME)
