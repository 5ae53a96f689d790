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
    # A comment counts in the positions of a patch.
    group = "--xpath \"//group[@id='group-0']\""
    commented = f"cibadmin --query {group} | sed '1a <!-- note -->'"
    cluster.run(dc, f"{commented} | cibadmin --replace --scope resources --xml-pipe")
    assert "<!--" in cluster.run(dc, f"cibadmin --query {group}")
    plan(cluster, dc, SAME)
    larger = SPEC.replace('"value 0"', '"other"') + large_specs.resources(20, first=20)
    larger += '[[resource]]\nid = "app-40"\nagent = "ocf:pacemaker:Dummy"\ngroup = "group-0"\n'
    push(cluster.lab, dc.instance_id, larger)
    reviewed = plan(cluster, dc, PENDING)
    started = {each["resource"] for each in reviewed["effects"] if each["action"] == "start"}
    assert started == {f"app-{number}" for number in range(20, 41)}
    cluster.run(dc, f"muster apply {reviewed['plan']}")
    cluster.healthy()
    members = cluster.state().find("resources/group[@id='group-0']")
    assert [each.get("id") for each in members] == ["app-0", "app-1", "app-2", "app-40"]
    plan(cluster, dc, SAME)
