"""What the verdict on the loss of a zone learns from the running cluster."""

from dataclasses import replace

from muster_common.model.api_path import ApiPath
from muster_common.model.placement import ClusterNode, ClusterResource, NodeCondition, ResourceState
from musterd.state import zone_layout
from samples import NAMES, cluster, decision, founder


def layout(shown):
    state = replace(founder(), membership=decision().membership, cluster=shown)
    paths = dict.fromkeys(zone_layout.subnets(state).values(), ApiPath("nat-1", "a"))
    return zone_layout.layout(state, paths, doubts_balancer=False)


def test_hosts_have_their_state_and_their_subnets_path():
    hosts = layout(replace(cluster(*NAMES[:2]), armed=frozenset(NAMES[:1]))).hosts
    states = [(one.is_online, one.is_armed) for one in hosts]
    assert states == [(True, True), (True, False), (False, False)]
    assert {one.api.via for one in hosts} == {"nat-1"}


def test_standby_and_bans_limit_where_a_group_may_run():
    resources = tuple(
        ClusterResource(name, agent, group, ResourceState.STARTED, NAMES[0])
        for name, agent, group in (
            ("a", "ocf:x:y", "g"),
            ("b", "ocf:x:y", "g"),
            ("f", "stonith:z", ""),
        )
    )
    shown = replace(
        cluster(*NAMES[:3]),
        resources=resources,
        banned=(("b", NAMES[1]),),
        nodes=(ClusterNode(NAMES[2], NodeCondition.ONLINE, standby=True),),
    )
    assert layout(shown).allowed == {"g": {NAMES[0]}}


def test_nothing_is_known_without_pacemaker():
    assert layout(None).hosts == ()
