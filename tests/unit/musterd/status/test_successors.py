"""Findings on what members lack, on damaged files, and on an offline member's own reason."""

from dataclasses import replace

import pytest

from muster_common.messages import phases
from muster_common.messages.cluster import health, restoring, successors
from muster_common.messages.message import Severity
from muster_common.model.cluster import Phase
from muster_common.model.placement import ClusterNode, ClusterResource, NodeCondition, ResourceState
from muster_common.model.reports.readiness import ClusterFile, Lack
from muster_common.model.reports.supervision import Supervision
from muster_common.model.reports.unit_reports import parse_values
from muster_spec.protocol.node_facts import CorosyncConfig
from musterd.lifecycle import damaged_files, follow_cluster
from musterd.state.node_state import Fence
from musterd.status import phase, problems
from musterd.status.subjects.successors import findings
from samples import MEMBERS, NAMES, NOW, cluster, decision, facts, founder, heard

A, B, C = NAMES[:3]


def reported(lacks, stranded=None):
    state = replace(
        cluster(A, B, C),
        nodes=tuple(
            ClusterNode(name, NodeCondition.ONLINE, standby=name == C) for name in (A, B, C)
        ),
        resources=(ClusterResource("web", "systemd:web", "", ResourceState.STARTED, A),),
        lacks=parse_values(lacks),
        stranded=stranded or {},
    )
    return list(findings(state))


@pytest.fixture
def member():
    state = replace(founder(), membership=decision().membership, formed=True, facts_stale=False)
    return replace(state, cluster=cluster(A, B), facts=facts(laid=True, running=True))


def test_every_kind_of_lack_has_a_text():
    assert set(successors.LACKS) == set(Lack) - {Lack.PCSD, Lack.CLUSTER_FILE, Lack.AGENT_PROGRAM}


def test_missing_programs_are_one_warning_for_each_node_with_their_packages():
    lacks = {A: "agent-program,,pg_waldump agent-program,,openssl", B: "agent-program,,newer"}
    first, second = reported(lacks)
    assert (first.code, first.severity) == ("node-lacks-program", Severity.WARNING)
    assert f"{A} lacks pg_waldump, openssl" in first.what
    assert "openssl, postgresql-contrib (RHEL)" in first.fix
    assert f"newer on {B}" in second.fix


def test_a_lack_is_a_warning_that_says_whether_it_matters():
    shown = reported({A: "program,web,/opt/a%20b", B: "new-kind,web,x pcsd,,pcsd.service"})
    assert {each.severity for each in shown} == {Severity.WARNING}
    assert [each.code for each in shown] == [
        each.code
        for each in (successors.PCSD_DOWN, successors.CANNOT_RESTART, successors.CANNOT_TAKE_OVER)
    ]
    assert "/opt/a b" in shown[1].why


def test_a_service_without_a_successor_is_an_error_with_each_nodes_cause():
    error, _ = reported({B: "masked,web,web.service"}, {A: "web"})
    assert (error.code, error.severity) == (successors.NO_SUCCESSOR.code, Severity.ERROR)
    assert all(word in error.why for word in (B, "masked", C, "standby"))
    assert reported({}, {B: "web"}) == []  # it has moved since


@pytest.mark.parametrize(
    ("code", "at", "expected"),
    [
        (restoring.FILES_DAMAGED.code, NOW, phases.MEMBER_OFFLINE),
        (restoring.FILES_DAMAGED.code, NOW - 20, phases.MEMBER_BOOTS),  # before the fence
        (phases.PACEMAKER_READ.code, NOW, phases.MEMBER_BOOTS),
    ],
)
def test_a_members_own_reason_replaces_is_booting(member, code, at, expected):
    state = replace(member, fences={MEMBERS[2].instance_id: Fence(0.0, NOW - 10, started=True)})
    state = heard(state, 3, at, phase=Phase.FORMED, online=(), code=code, reason="its own words")
    problem = problems.absence(state, MEMBERS[2])
    assert problem.code == expected.code
    assert ("its own words" in problem.why) is (expected is phases.MEMBER_OFFLINE)


@pytest.mark.parametrize(
    ("at", "expected"), [(NOW, phases.MEMBER_BOOTS), (NOW - 20, phases.MEMBER_FENCED)]
)
def test_a_member_that_has_answered_since_its_fence_is_not_powered_off(member, at, expected):
    """Only the DC asks EC2 during the first minute."""
    state = replace(member, fences={MEMBERS[2].instance_id: Fence(0.0, NOW - 10)})
    state = heard(state, 3, at, phase=Phase.STARTING, online=())
    assert problems.absence(state, MEMBERS[2]).code == expected.code


def test_an_outdated_view_is_not_healthy(member):
    state = replace(
        member, cluster=cluster(A, B, C), supervision=Supervision(is_view_outdated=True)
    )
    assert phase.outlook(state).code == health.VIEW_OUTDATED.code
    assert health.VIEW_OUTDATED.code in {each.code for each in problems.findings(state, 0.0)}


@pytest.mark.parametrize("damaged", [(), (ClusterFile.COROSYNC_CONF,)])
def test_a_lost_corosync_conf_is_no_removal(member, damaged):
    lost = replace(member.facts, corosync=CorosyncConfig.ABSENT, damaged=damaged)
    state, _ = follow_cluster.follow(replace(member, facts=lost, cluster=None))
    assert state.removed is not bool(damaged)


def test_a_working_member_waits_before_it_restores_and_asks_an_intact_peer(member):
    state = replace(member, facts=replace(member.facts, damaged=(ClusterFile.SPEC,)))
    state = damaged_files.follow(heard(heard(state, 2, facts=state.facts), 3, facts=facts(3)))
    assert not damaged_files.is_due(state)
    assert damaged_files.is_due(state.at(NOW + 61))
    assert damaged_files.is_due(replace(state, cluster=None))
    assert damaged_files.sources(state) == [MEMBERS[2]]
    assert damaged_files.sources(heard(state, 3, facts=state.facts)) == list(MEMBERS[1:3])
