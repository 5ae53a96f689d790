"""The agent reads the CIB as Pacemaker does."""

from types import SimpleNamespace
from xml.etree.ElementTree import fromstring

import pytest

from muster_agent.postgresql.election import promotion
from muster_agent.postgresql.pacemaker import Pacemaker
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Record, Voters
from muster_supervisor import placeholders

CIB = """<cib><configuration><crm_config>{properties}</crm_config>
<nodes><node id="1" uname="a">{node}</node></nodes><rsc_defaults>{defaults}</rsc_defaults>
<resources><clone id="db-clone">{clone}<primitive id="db">{primitive}</primitive></clone>
</resources></configuration></cib>"""


def one_set(tag, name, value, attributes="", rule=""):
    return f'<{tag} {attributes}>{rule}<nvpair name="{name}" value="{value}"/></{tag}>'


def mode(value, attributes="", rule=""):
    return one_set("cluster_property_set", "maintenance-mode", value, attributes, rule)


def meta(name, value):
    return one_set("meta_attributes", name, value)


def install(folder, script):
    (folder / "cibadmin").write_text(f"#!/bin/sh\n{script}\n")
    (folder / "cibadmin").chmod(0o755)


BOOTSTRAP = 'id="cib-bootstrap-options"'


@pytest.mark.parametrize(
    ("parts", "expected"),
    [
        ({}, False),
        ({"properties": mode("true", BOOTSTRAP) + mode("false")}, True),
        ({"properties": mode("false", BOOTSTRAP) + mode("true")}, False),
        ({"properties": mode("true", 'score="2"') + mode("false", 'score="1"')}, True),
        ({"properties": mode("true", rule="<rule/>") + mode("false")}, True),
        ({"node": one_set("instance_attributes", "maintenance", "on")}, True),
        ({"node": one_set("utilization", "maintenance", "1")}, False),
        ({"clone": meta("maintenance", "true")}, True),
        ({"primitive": meta("is-managed", "false")}, True),
        ({"defaults": meta("is-managed", "false")}, True),
        ({"defaults": meta("is-managed", "false"), "clone": meta("is-managed", "true")}, False),
    ],
)
def test_maintenance_follows_the_precedence_of_sets(tmp_path, parts, expected):
    empty = dict.fromkeys(("properties", "node", "defaults", "clone", "primitive"), "")
    install(tmp_path, f"echo '{CIB.format_map(empty | parts)}'")
    assert Pacemaker("db", "a").read().is_in_maintenance is expected


@pytest.mark.parametrize("script", ["echo '<cib'", "echo refused >&2; exit 102"])
def test_an_unreadable_cib_fails_the_step(tmp_path, script):
    install(tmp_path, script)
    with pytest.raises(StepError):
        Pacemaker("db", "a").read()


@pytest.mark.parametrize("is_fenced", [False, True])
def test_no_election_while_the_primary_has_neither_joined_again_nor_been_fenced(
    tmp_path, is_fenced
):
    cib = CIB.format(properties="", node="", defaults="", clone="", primitive="")
    status = "" if is_fenced else placeholders.next_write(fromstring(cib), has_crashed=True)[-1]
    install(tmp_path, f"echo '{cib.replace('</cib>', status + '</cib>')}'")
    server = SimpleNamespace(node="b", runtime=SimpleNamespace(map=map))
    record = Record("7", "aa", "a", Voters.of("b"))
    known = promotion.positions(server, Pacemaker("db", "b").read(), record)
    assert known == ({} if is_fenced else None)
