"""Conditions that hold an action are read from the cluster, and no others."""

from xml.etree.ElementTree import XML

import pytest

from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterNode, NodeCondition
from muster_common.model.scaling_group import Takeover
from muster_common.safety import activity
from muster_common.safety.activity import Activity, Kind

MAINTENANCE = '<{0} id="s"><nvpair id="p" name="{1}" value="{2}"/></{0}>'


def read(**fields):
    return activity.of_cluster(ClusterState("a", True, ("a",), (), (), (), **fields), 0)


@pytest.mark.parametrize("takeover", Takeover)
def test_roll_is_under_way_only_during_a_takeover(takeover):
    rolls = (Activity(Kind.ROLL, "a"),) if takeover is Takeover.BEGUN else ()
    assert read(takeovers={"a": takeover}) == rolls


@pytest.mark.parametrize("standby", [False, True])
def test_online_remote_node_is_away_only_on_standby(standby):
    node = ClusterNode("r", NodeCondition.ONLINE, standby, is_remote=True)
    assert [each.kind for each in read(nodes=(node,))] == ([Kind.REMOTE_AWAY] if standby else [])


@pytest.mark.parametrize(
    ("of_cluster", "of_node", "held"),
    [("true", "false", ["the cluster"]), ("false", "on", ["a"]), ("false", "false", [])],
)
def test_maintenance_is_read_from_a_cib(of_cluster, of_node, held):
    options = MAINTENANCE.format("cluster_property_set", "maintenance-mode", of_cluster)
    attributes = MAINTENANCE.format("instance_attributes", "maintenance", of_node)
    cib = XML(
        f"<cib><configuration><crm_config>{options}</crm_config>"
        f'<nodes><node uname="a">{attributes}</node></nodes></configuration></cib>'
    )
    descriptions = [each.description for each in activity.maintenance(cib)]
    assert descriptions == [f"{name} is in maintenance mode" for name in held]
