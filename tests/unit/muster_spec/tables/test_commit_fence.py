"""Which clusters fail over without EC2's stop. A spec and the CIB that it builds must agree."""

from xml.etree.ElementTree import XML, SubElement

import pytest

from generated_specs import compared, made
from muster_common.pacemaker import cib_reader
from muster_common.safety import commit_fence, fence_holds
from muster_spec.spec import agent_sets
from muster_spec.spec.loader import of_tables
from muster_spec.tables.fencing import commits

DB = {"id": "db", "agent": "ocf:muster:postgresql", "clone": {"promotable": True, "notify": True}}
WITH = {"with": "db", "with-role": "Promoted"}
WEB = {"id": "web", "agent": "ocf:heartbeat:Dummy"}
OCFS2 = {"agent": "ocf:heartbeat:Filesystem", "options": {"fstype": "ocfs2"}}
IP = {"private_ip": "10.0.0.100"}
DNS = {"kind": "dns", "name": "db.example.com", "hosted_zone": "Z1"}


def spec(agent_set=6, size=3, **tables):
    usual = {"cluster": {"name": "pg", "size": size}, "resource": [DB], "address": [IP | WITH]}
    return agent_sets.resolved(of_tables(usual | tables), set(), agent_set)


def build(wanted):
    cib = made(wanted)
    nodes = SubElement(cib.find("configuration"), "nodes")
    for number in range(len(cib.findall("configuration/nodes/node")), wanted.cluster.size):
        SubElement(nodes, "node", id=str(number), uname=f"node{number}")
    return cib


def with_history(resource, *results):
    operations = "".join(
        '<lrm_rsc_op call-id="{}" operation="{}" rc-code="{}"/>'.format(*each.split())
        for each in results
    )
    history = f'<lrm_resources><lrm_resource id="{resource}">{operations}</lrm_resource>'
    state = f'<node_state uname="a"><lrm>{history}</lrm_resources></lrm></node_state>'
    cib = build(spec())
    cib.append(XML(f"<status>{state}</status>"))
    return cib


@pytest.mark.parametrize(
    ("tables", "obstacle"),
    [
        ({}, ""),
        ({"size": 5, "address": []}, ""),
        ({"address": [{"kind": "balancer", "port": 5432} | WITH]}, ""),
        ({"fencing": {"fallback": "watchdog"}}, ""),
        ({"fencing": {"options": {"wait_for_stop": False}}}, ""),
        ({"fencing": {"options": {"wait_for_stop": True}}}, "wait_for_stop"),
        ({"fencing": {"agent": "fence_scsi"}}, "another agent"),
        ({"size": 2}, "three"),
        ({"resource": [], "address": [IP]}, "has no"),
        ({"resource": [DB | {"options": {"min_copies": 1}}]}, "min_copies"),
        ({"resource": [DB, {"id": "web", "agent": "ocf:heartbeat:Dummy"}]}, ""),
        ({"resource": [DB, WEB | {"meta": {"requires": "nothing"}}]}, ""),
        ({"resource": [DB, WEB | {"meta": {"multiple-active": "block"}}]}, ""),
        ({"resource": [DB, DB | {"id": "other", "options": {"min_copies": 1}}]}, ""),
        ({"shared_disk": [{"name": "d", "volume": "vol-01234567"}]}, ""),
        ({"address": [IP]}, ""),
        ({"resource": [DB | {"meta": {"requires": "quorum"}}]}, "requires"),
        ({"resource": [DB | {"clone": {"promotable": True}}]}, "notify"),
        ({"resource": [DB, WEB | {"agent": "ocf:pacemaker:controld"}]}, "web takes every fence"),
        ({"resource": [DB, WEB | {"agent": "systemd:dlm"}]}, "web takes every fence"),
        ({"resource": [DB, WEB | OCFS2]}, "web takes every fence"),
        ({"property": {"no-quorum-policy": "ignore"}}, "no-quorum-policy"),
        ({"resource-defaults": {"requires": "quorum"}}, "requires"),
        ({"resource-defaults": {"multiple-active": "block"}}, "multiple-active"),
    ],
)
def test_spec_and_cluster_have_the_same_obstacles(tables, obstacle):
    found = commits.obstacles(wanted := spec(**tables))
    assert [obstacle in each for each in found] == [True] * bool(obstacle)
    assert commit_fence.obstacles(build(wanted)) == found


def test_fence_waits_for_ec2_while_the_mark_is_low():
    cib, unmigrated = build(spec()), ("the cluster's configuration is not migrated yet",)
    mark = cib.find(".//nvpair[@name='muster-edition']")
    for value, found in (("5", unmigrated), ("6", ()), ("", unmigrated), ("7", ())):
        mark.set("value", value)
        assert commit_fence.obstacles(cib) == found


@pytest.mark.parametrize(
    ("tables", "delay"),
    [
        ({}, "50ms"),
        ({"property": {"transition-delay": "200ms"}}, "200ms"),
        ({"property": {"transition-delay": ""}}, None),
        ({"agent_set": 1}, "50ms"),
        ({"resource": [], "address": [IP]}, None),
    ],
)
def test_only_databases_get_a_transition_delay(tables, delay):
    assert cib_reader.properties(build(spec(**tables))).get("transition-delay") == delay


def test_added_database_brings_its_transition_delay():
    before, after = spec(resource=[], address=[]), spec(address=[])
    plan = compared(after, made(before), made(after), "resource.db")
    assert ("transition-delay=50ms", "--force") in [each.argv[-2:] for each in plan.commands]


def test_minority_that_can_keep_quorum_is_an_obstacle():
    assert commits.obstacles(spec(size=4, quorum={"auto_tie_breaker": True}))


def test_remote_node_is_an_obstacle():
    """Pacemaker would fence one whose connection is held."""
    remote = {"class": "ocf", "provider": "pacemaker", "type": "remote"}
    SubElement((cib := build(spec())).find(".//resources"), "primitive", remote, id="far")
    assert commit_fence.obstacles(cib) == commits.obstacles(spec(remote={"max": 1})) != ()


@pytest.mark.parametrize(
    ("tables", "waiting"),
    [
        ({}, set()),
        ({"fencing": {"fallback": "watchdog"}}, set()),
        ({"address": [DNS | WITH, {"kind": "balancer", "port": 5432} | WITH]}, set()),
        ({"address": [IP]}, {"vip-10-0-0-100"}),
        ({"resource": [DB, WEB]}, {"web"}),
        ({"resource": [DB, WEB | {"clone": True}]}, set()),
        ({"resource": [DB, WEB | {"clone": {"clone-max": 3}}]}, set()),
        ({"resource": [DB, WEB | {"clone": {"clone-max": 2}}]}, {"web"}),
        ({"resource": [DB, WEB | {"clone": {"promotable": True}}]}, {"web"}),
    ],
)
def test_spec_and_cluster_have_the_same_resources_to_hold(tables, waiting):
    assert commits.list_waiting(wanted := spec(**tables)) == waiting
    assert {x.removesuffix("-clone") for x in fence_holds.list_waiting(build(wanted))} == waiting


@pytest.mark.parametrize(
    ("results", "is_promoted"),
    [
        (("9 promote 0", "-1 monitor 193"), True),
        (("9 start 0", "10 monitor 8"), True),
        (("-1 promote 193",), False),
        (("9 promote 1",), False),
        (("9 monitor 8", "-1 demote 193"), False),
        (("9 monitor 8", "10 demote 0"), False),
    ],
)
def test_node_is_promoted_only_between_two_elections(results, is_promoted):
    assert ("a" in commit_fence.list_promoted(with_history("db", *results), "db")) == is_promoted
