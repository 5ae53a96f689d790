"""Every registered table goes through create, empty diff, export and delete."""

from dataclasses import replace

import pytest

from generated_specs import commands, compared, facts, live_cluster, made, members, problems
from muster_common.model.config_diff import Owner
from muster_spec.plan import read
from muster_spec.plan.export import exported
from muster_spec.spec.loader import of_tables, tables_of
from muster_spec.spec.sections.cluster_tables import Remote
from muster_spec.spec.sections.fencing import FALLBACK_KEY
from muster_spec.tables.registry import TABLES
from recordings import EVERY_TABLE, settings

SPEC = settings(EVERY_TABLE).spec
NOT_STORED = {"auto-scaling", "founding", "remote"}  # a running cluster has no trace of these


def section(tables, key):
    for name in key.split("."):
        tables = tables.get(name, {})
    return tables


# The fallback excludes other tables of that spec; tables/test_fallback.py covers it.
# That spec has no [[efs]]; tables/test_data_table.py covers it.
@pytest.mark.parametrize(
    "table",
    [each for each in TABLES if {FALLBACK_KEY, "efs"}.isdisjoint(each.keys)],
    ids=lambda each: type(each).__name__,
)
def test_a_table_is_created_compared_exported_and_deleted(table):
    key = table.keys[0]
    assert section(tables_of(SPEC), key), f"add {key} to {EVERY_TABLE.name}"
    assert problems(replace(SPEC, remote=Remote())) == ()  # [remote] excludes [[shared_disk]]
    root = made(SPEC)
    assert compared(SPEC, root, made(SPEC)).differences == ()
    cluster = live_cluster(root, SPEC)
    ours, theirs = table.observe(SPEC, facts(SPEC), root, cluster.conf)
    assert ours.items() <= theirs.items()

    node = root.makeelement("node", {"uname": members(SPEC)[0].name})
    root.find("configuration/nodes").append(node)
    rack = root.makeelement("instance_attributes", {})
    rack.append(root.makeelement("nvpair", {"name": "rack", "value": "1"}))
    root.find(".//node").append(rack)
    found, _ = exported(live_cluster(root, SPEC))
    assert key in NOT_STORED or section(tables_of(found), key)
    assert read.values(made(found)) == read.values(root)

    bare = of_tables({"cluster": {"name": "other", "size": 3}})
    surplus = {(d.kind, d.id): d.cure for d in compared(bare, root, made(bare)).differences if d.id}
    built = {each.owner for each in commands(SPEC)}
    for owner in {each.owner for each in table.create(SPEC, facts(SPEC))} & built:
        if owner.id and owner not in {Owner("resource", "front"), Owner("resource", "db-clone")}:
            assert f"`sudo pcs {' '.join(table.delete(owner))}`" in surplus[owner]


RESOURCE = {"id": "web", "agent": "systemd:nginx", "group": "front"}


@pytest.mark.parametrize(
    ("tables", "key"),
    [
        ({"alert": [{"id": "front", "path": "/a"}]}, "alert.0.id"),
        (
            {
                "bundle": [{"id": "box", "container": {"image": "x"}}],
                "tag": [{"id": "box", "resources": ["web"]}],
            },
            "tag.0.id",
        ),
    ],
    ids=["an alert named like a group", "a tag named like a bundle"],
)
def test_an_id_is_unique_across_tables(tables, key):
    spec = of_tables({"cluster": {"name": "web", "size": 3}, "resource": [RESOURCE], **tables})
    [problem] = problems(spec)
    assert (problem.params["count"], problem.params["key"]) == ("2", key)
