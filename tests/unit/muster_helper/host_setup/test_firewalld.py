"""`prepare` opens the zones in which peer traffic arrives, whatever the default zone allows."""

from dataclasses import replace

import pytest

from fake_firewalld import OPENED, Firewalld
from fake_node import FakeNode
from muster_common.host.runner import RunResult
from muster_common.messages.host import FIREWALL_CLOSED, FIREWALLD_NOT_ANSWERING
from muster_common.model.steps import Verb
from muster_helper.host_setup.prepare_node import prepare
from muster_helper.survey import survey
from muster_spec.protocol.helper_protocol import PrepareParams, SurveyParams
from muster_spec.protocol.node_facts import CorosyncConfig
from musterd.lifecycle.membership import member_step


@pytest.fixture
def firewalld(node: FakeNode) -> Firewalld:
    """It runs, and its default zone is open; the node's interface is ens5 in 10.0.0.0/24."""
    node.units["firewalld.service"] = ["loaded", "active", "enabled"]
    played = Firewalld(node.root)
    node.answers |= {"busctl": played.bus, "firewall-cmd": played.command}
    played.lets_in("public")
    return played


def closed(node: FakeNode) -> list[str]:
    """The zones that the node still has to open."""
    found = survey(node.host(), SurveyParams()).unprepared
    return [each.params["zone"] for each in found if each.code == FIREWALL_CLOSED.code]


@pytest.mark.parametrize(
    ("bound", "zones"),
    [
        ({}, []),
        ({"public": {"interfaces": ["ens5"]}}, []),
        ({"drop": {"interfaces": ["ens5"]}}, ["drop"]),
        ({"drop": {"interfaces": ["ens6"]}}, []),
        ({"vpc": {"sources": ["10.0.0.0/16", "2001:db8::/32"]}}, ["vpc"]),
        ({"office": {"sources": ["192.168.0.0/16", "00:11:22:33:44:55", "ipset:x"]}}, []),
        ({"drop": {"interfaces": ["ens5"]}, "vpc": {"sources": ["10.0.0.9"]}}, ["drop", "vpc"]),
    ],
)
def test_the_zone_of_the_interface_or_of_the_subnet_counts(
    node: FakeNode, firewalld: Firewalld, bound: dict[str, dict[str, list[str]]], zones: list[str]
) -> None:
    firewalld.bound = bound
    assert closed(node) == zones
    prepare(node.host(), PrepareParams())
    assert closed(node) == []
    assert {zone for zone, opened in firewalld.open.items() if opened == OPENED} == {
        "public",
        *zones,
    }


@pytest.mark.parametrize("now", [True, False])
def test_a_port_is_open_now_and_after_a_reload(
    node: FakeNode, firewalld: Firewalld, *, now: bool
) -> None:
    firewalld.bound = {"work": {"interfaces": ["ens5"]}}
    firewalld.lets_in("work", now=now, later=not now)
    assert closed(node) == ["work"]


def test_unresponsive_firewalld_is_reported(node: FakeNode, firewalld: Firewalld) -> None:
    assert firewalld.open
    node.answers["busctl"] = RunResult(1, "", "no such name")
    [problem] = [
        each
        for each in survey(node.host(), SurveyParams()).unprepared
        if each.code == FIREWALLD_NOT_ANSWERING.code
    ]
    assert problem.why == "no such name"


def add_database(node, agent="ocf:muster:postgresql", options=""):
    entry = f'[[resource]]\nid = "db"\nagent = "{agent}"\noptions = {{ {options} }}\n'
    clone = "clone = { promotable = true, notify = true }\n"
    node.paths.spec.write_text(f"{node.paths.spec.read_text()}\n{entry}{clone}")


def list_blocked(node):
    found = survey(node.host(), SurveyParams()).unprepared
    return {f"{each.params['port']}/tcp" for each in found if "port" in each.params}


def list_opened(node, firewalld):
    """Survey and prepare as musterd does; return the databases' open ports."""
    before, blocked = firewalld.open["public"], list_blocked(node)
    prepare(node.host(), PrepareParams())
    assert (firewalld.open["public"] - before, list_blocked(node)) == (blocked, set())
    return firewalld.open["public"] - OPENED


def edit(node, old, new):
    node.paths.spec.write_text(node.paths.spec.read_text().replace(old, new))


def join(node, conf="totem {\n  cluster_name: web\n}\n"):
    """Give the node a cluster's files; without `conf`, those of a remote node."""
    node.paths.corosync_conf.unlink(missing_ok=True)
    for path, text in ((node.paths.corosync_conf, conf), (node.paths.pacemaker_key, "key")):
        if text:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)


@pytest.mark.parametrize(
    ("database", "ports"),
    [
        ({}, {"5432/tcp"}),
        ({"options": "port = 5544"}, {"5544/tcp"}),
        ({"agent": "ocf:heartbeat:pgsql"}, set()),
    ],
)
def test_port_of_musters_database_is_opened_on_a_new_node(node, firewalld, database, ports):
    add_database(node, **database)
    assert list_opened(node, firewalld) == ports


@pytest.mark.parametrize(
    ("element", "ports"),
    [
        ('<port port="5432" protocol="tcp"/>', set()),
        ('<service name="postgresql"/>', set()),
        ('<port port="22" protocol="tcp"/>', {"5432/tcp"}),
    ],
)
def test_new_node_keeps_a_rich_rule_that_limits_the_port(node, firewalld, element, ports):
    add_database(node)
    zone = node.root / "etc/firewalld/zones/public.xml"
    rule = f'<rule family="ipv4"><source address="10.0.0.0/16"/>{element}<accept/></rule>'
    zone.write_text(zone.read_text().replace("</zone>", f"{rule}</zone>"))
    assert list_opened(node, firewalld) == ports


def test_new_node_keeps_a_port_that_is_open_only_in_the_zone_of_its_subnet(node, firewalld):
    add_database(node)
    firewalld.bound = {"vpc": {"sources": ["10.0.0.0/16"]}}
    for scope in ([], ["--permanent"]):
        firewalld.command(["--quiet", *scope, "--zone=vpc", "--add-port=5432/tcp"])
    assert list_opened(node, firewalld) == set()


@pytest.mark.parametrize("files", [{}, {"conf": ""}], ids=["member", "remote"])
def test_closed_port_of_an_upgraded_node_stays_closed(node, firewalld, files):
    add_database(node, options="port = 5432")
    join(node, **files)
    assert list_opened(node, firewalld) == set()
    for old, new in (("5432", "5544"), ("5544", "5432"), ('id = "db"', 'id = "renamed"')):
        edit(node, old, new)
        assert list_opened(node, firewalld) == set()


def test_damaged_record_opens_nothing_on_a_member(node, firewalld):
    add_database(node)
    join(node)
    list_blocked(node)
    (node.paths.state / "firewalld-databases.json").write_text('{"db": 1}')
    assert list_opened(node, firewalld) == set()


def test_new_port_of_an_upgraded_member_is_opened_where_the_former_is_open(node, firewalld):
    add_database(node, options="port = 5432")
    join(node)
    for scope in ([], ["--permanent"]):
        firewalld.command(["firewall-cmd", *scope, "--zone=public", "--add-port=5432/tcp"])
    firewalld.bound = {"vpc": {"sources": ["10.0.0.0/16"]}}
    firewalld.lets_in("vpc")
    assert list_blocked(node) == set()
    edit(node, "5432", "5544")
    assert list_opened(node, firewalld) == {"5432/tcp", "5544/tcp"}
    assert firewalld.open["vpc"] == OPENED


def test_port_that_the_owner_has_closed_is_not_opened_again(node, firewalld):
    add_database(node)
    assert list_opened(node, firewalld) == {"5432/tcp"}
    firewalld.open["public"] = OPENED
    assert list_opened(node, firewalld) == set()


def test_port_in_a_permanent_range_is_open(node, firewalld):
    add_database(node)
    firewalld.open["public"] |= {"5432/tcp"}
    zone = node.root / "etc/firewalld/zones/public.xml"
    zone.write_text(zone.read_text().replace("7224", "1025-65535"))
    assert (closed(node), list_blocked(node)) == ([], set())


def test_formed_member_opens_the_port_of_a_new_database(node, firewalld):
    join(node)
    prepare(node.host(), PrepareParams())
    add_database(node)
    found = survey(node.host(), SurveyParams())
    facts = replace(found, corosync=CorosyncConfig.OURS, running=True, trusted=True)
    assert member_step(facts, need_proof=False).step.verb is Verb.PREPARE
    prepare(node.host(), PrepareParams(is_formed=True))
    assert firewalld.open["public"] - OPENED == {"5432/tcp"}


def test_formed_member_that_limits_fence_aws_opens_and_starts_nothing(node, firewalld):
    join(node)
    prepare(node.host(), PrepareParams())
    firewalld.open["public"] = frozenset()  # the owner admits the peers by rules of their own
    node.units["pcsd.service"] = stopped = ["loaded", "inactive", "disabled"]
    edit(node, "[cluster]", '[fencing]\nagent = "fence_aws"\n[cluster]')
    found = survey(node.host(), SurveyParams())
    facts = replace(found, corosync=CorosyncConfig.OURS, running=True, trusted=True)
    assert member_step(facts, need_proof=False).step.verb is Verb.PREPARE
    prepare(node.host(), PrepareParams(is_formed=True))
    assert "max_attempts" in node.paths.aws_config.read_text()
    assert firewalld.open["public"] == set()
    assert node.units["pcsd.service"] == stopped == ["loaded", "inactive", "disabled"]
