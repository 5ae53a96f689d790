"""The tables of a spec reach Corosync and Pacemaker at the founding."""

from xml.etree import ElementTree

import pytest

from kinds.features import FEATURES
from muster_cli import SAME, plan

pytestmark = [pytest.mark.lab, pytest.mark.long]

ELEMENTS = (
    "op_defaults//nvpair[@value='77s']",
    "clone/meta_attributes/nvpair[@name='interleave']",
    "clone/group[@id='apps']/meta_attributes/nvpair[@name='priority'][@value='5']",
    "primitive[@id='app']//op[@name='monitor'][@interval='17s'][@timeout='19s']",
    "primitive[@id='app']//nvpair[@name='migration-threshold'][@value='5']",
    "rsc_location[@rsc='later']//expression[@attribute='site']",
    "acl_target[@id='anna']/role[@id='operator']",
    "tag[@id='shop']/obj_ref[@id='later']",
)


def corosync(cluster, key):
    """Return the value that Corosync uses, which must be the same on all nodes."""
    [line] = set(cluster.everywhere(f"corosync-cmapctl -g {key}"))
    return line.split()[-1]


def assert_tables(cluster):
    cib = ElementTree.XML(cluster.run(cluster.nodes[0], "cibadmin --query"))
    assert [path for path in ELEMENTS if not cib.findall(f".//{path}")] == []
    for node in cluster.nodes:
        pairs = cib.findall(f".//node[@uname='{node.hostname}']//nvpair")
        values = {pair.get("name"): pair.get("value") for pair in pairs}
        assert values.items() >= {"site": "main", "zone": node.zone, "cpu": "2"}.items()
    plan(cluster, cluster.dc(), SAME)


@pytest.mark.kind(FEATURES)
def test_founded_cluster_matches_its_tables(cluster):
    assert_tables(cluster)
    assert corosync(cluster, "totem.join") == "60"
    assert corosync(cluster, "totem.crypto_hash") == "sha512"
    assert len(cluster.state().findall(".//resource[@id='app'][@role='Started']")) == 3
    assert cluster.state().findall(".//resource[@id='later'][@role='Stopped']")
    assert "resource-disabled" in cluster.codes(cluster.nodes[0])
