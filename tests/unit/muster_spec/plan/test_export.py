"""Export of clusters that muster did not form: each part is exported, is state, or is reported."""

import tomllib
from copy import deepcopy
from xml.etree import ElementTree

import pytest

from generated_specs import problems
from muster_common.corosync import corosync_conf
from muster_common.text import toml_writer
from muster_spec.plan import read
from muster_spec.plan.export import exported
from muster_spec.spec.loader import of_tables, tables_of
from muster_spec.tables import corosync
from muster_spec.tables.facts import Metadata
from muster_spec.tables.live import Live

NODES = {"n1": "10.0.0.11", "n2": "10.0.0.12"}
TOTEM = "totem {\ncluster_name: shop\ncrypto_cipher: aes256\ncrypto_hash: sha256\n}\n"
ACTIONS = frozenset({"start", "stop", "monitor"})
AGENTS = {
    "ocf:x:app": Metadata(frozenset({"port", "ip"}), frozenset(), ACTIONS, frozenset({"ip"})),
    "ocf:x:db": Metadata(frozenset({"password"}), frozenset({"password"}), ACTIONS),
    "stonith:fence_aws": Metadata(frozenset({"region", "plug"}), frozenset(), ACTIONS),
}
MONITOR = '<operations><op id="{0}-m" name="monitor" interval="60s"/></operations>'


def values(name, tag="instance_attributes", inner="", score="0", **pairs):
    listed = (f'<nvpair id="{name}-{k}" name="{k}" value="{v}"/>' for k, v in pairs.items())
    return f'<{tag} id="{name}" score="{score}">{inner}{"".join(listed)}</{tag}>'


def primitive(name, inner="", kind="app"):
    inner += MONITOR.format(name)
    return f'<primitive id="{name}" class="ocf" provider="x" type="{kind}">{inner}</primitive>'


def device(name, inner=MONITOR, **options):
    inner = values(f"{name}-o", region="eu-west-1", **options) + inner.format(name)
    return f'<primitive id="{name}" class="stonith" type="fence_aws">{inner}</primitive>'


def cib(**sections):
    given = {"resources": primitive("web") + primitive("mail")} | sections
    tags = {name.replace("fencing_", "fencing-"): inner for name, inner in given.items()}
    text = "".join(f"<{tag}>{inner}</{tag}>" for tag, inner in tags.items())
    return ElementTree.fromstring(f"<cib><configuration>{text}</configuration></cib>")


def export(root=None, conf=TOTEM, defaults=(), **sections):
    """Return the printed and reloaded tables, and what is reported."""
    usual = {"monitor": ({},), **dict(defaults)}
    known = (lambda _: {"region", "plug"}, lambda _: usual, AGENTS.get)
    root = cib(**sections) if root is None else root
    spec, left = exported(Live(root, corosync_conf.parse(conf), NODES, "eu-west-1", *known))
    tables = tomllib.loads("\n".join(toml_writer.format_lines(tables_of(spec))))
    assert of_tables(tables) == spec
    assert problems(spec) == ()
    return tables, left


def commands(left):
    return [each.command for each in left]


RULE = '<rule id="{0}" score="5"><expression id="{0}-e" attribute="a" operation="defined"/></rule>'
EC2 = device("ec2", pcmk_host_map="n1:i-1;n2:i-2")
PROMOTABLE = values("m", "meta_attributes", promotable="true")
EVERYTHING = {
    "crm_config": values("options", "cluster_property_set", **{"enable-acl": "true"}),
    "nodes": f'<node id="1" uname="n1">{values("n", rack=1)}</node>',
    "resources": f'{EC2}{device("second", pcmk_host_map="n1:i-1")}<clone id="c"><group id="g">'
    f'{primitive("web", values("o", port=80))}</group></clone><bundle id="b"><podman image="i"/>'
    f'<network control-port="9"><port-mapping id="p" port="1"/></network>{primitive("mail")}'
    "</bundle>",
    "constraints": f'<rsc_location id="l" rsc="c">{RULE.format("r")}</rsc_location>'
    '<rsc_order id="s"><resource_set id="s1"><resource_ref id="c"/><resource_ref id="b"/>'
    "</resource_set></rsc_order>",
    "fencing_topology": '<fencing-level id="f" index="1" target="n1" devices="ec2"/>',
    "alerts": '<alert id="a" path="/bin/a"><recipient id="to" value="x"/></alert>',
    "acls": '<acl_role id="ro"><acl_permission id="pe" kind="read" xpath="/cib"/></acl_role>'
    '<acl_target id="anna"><role id="ro"/></acl_target>',
    "tags": '<tag id="t"><obj_ref id="c"/></tag>',
    "op_defaults": values("d", "meta_attributes", timeout="90s"),
}


def test_an_unknown_attribute_or_child_of_any_element_is_reported():
    whole = cib(**EVERYTHING)
    assert export(whole)[1] == ()
    for index in range(len([*whole[0].iter()])):
        for as_child in (False, True):
            root = deepcopy(whole)
            element = [*root[0].iter()][index]
            if as_child:
                ElementTree.SubElement(element, "novelty")
            else:
                element.set("novelty", "1")
            assert "novelty" in " ".join(commands(export(root)[1])), (element.tag, as_child)


def test_state_that_agents_write_is_not_exported():
    state = values("n", **{"master-db": 1001, "lpa_hdb_lpt": 17, "db-lsn": 4, "rack": 1})
    tables, left = export(
        nodes=f'<node id="1" uname="n1">{state}</node><node id="2" uname="n2"/>',
        resources=f'<clone id="c">{primitive("db")}{PROMOTABLE}</clone>',
        crm_config=values("mysql_replication", "cluster_property_set", db_REPL_INFO="n1"),
    )
    assert tables["node"] == [{"name": "n1", "attributes": {"rack": 1}}]
    assert commands(left) == ["pcs node attribute n1 db-lsn=4"]


def test_temporary_state_is_listed_apart():
    stopped = values("m", "meta_attributes", **{"target-role": "Stopped", "is-managed": "true"})
    ban = '<rsc_location id="drbd-fence-by-handler-r0" rsc="web" node="n1" score="-INFINITY"/>'
    tables, left = export(resources=primitive("web", stopped), constraints=ban)
    assert (tables["resource"], "constraint" in tables) == (
        [{"id": "web", "agent": "ocf:x:app"}],
        False,
    )
    assert [each.temporary for each in left] == [True, True]


def test_missing_default_operations_stay_missing():
    tables, left = export(defaults={"start": ({"timeout": "20s"},)})
    assert tables["resource"][0]["default_operations"] is False
    assert (tables["resource"][0]["operations"], left) == ({"monitor": {"interval": "60s"}}, ())


def test_the_value_in_force_is_exported_and_the_others_keep_their_precedence():
    sets = values("low", port=1) + values("high", score=9, port=2)
    sets += values("ruled", inner=RULE.format("r"), score="INFINITY", port=3)
    tables, (low, ruled) = export(resources=primitive("web", sets))
    assert tables["resource"][0]["options"] == {"port": 2}
    assert '"low" score="-3"' in low.command
    assert '"ruled" score="3"' in ruled.command


@pytest.mark.parametrize(
    ("inner", "why"),
    [
        ('<primitive id="odd" template="t"/>', "templates"),
        (primitive("odd", kind="absent"), "not installed"),
        (primitive("odd", values("s", password="hush"), kind="db"), "requires password"),
        (primitive("odd", values("s", ip="10.0.0.5")), "web has the same ip"),
    ],
)
def test_one_unsupported_resource_takes_only_its_constraints_with_it(inner, why):
    members = primitive("web", values("o", ip="10.0.0.5")) + inner + primitive("mail")
    located = '<rsc_location id="on-{0}" rsc="{0}" node="n1" score="5"/>'
    tables, (odd, location) = export(
        resources=f'<group id="g">{members}</group>',
        constraints=located.format("odd") + located.format("web"),
    )
    assert [each["id"] for each in tables["resource"]] == ["web", "mail"]
    assert [each["resource"] for each in tables["constraint"]] == ["web"]
    assert why in odd.why
    assert odd.command.endswith("&& pcs resource group add g odd --before mail")
    assert "hush" not in odd.command
    assert location.what == "rsc_location on-odd"


def test_an_invalid_value_is_reported_without_its_resource():
    inner = values("o", port=80, typo=1) + values("u", "utilization", cpu="many")
    tables, left = export(resources=primitive("web", inner))
    assert tables["resource"] == [{"id": "web", "agent": "ocf:x:app", "options": {"port": 80}}]
    assert commands(left) == [
        "pcs resource update web typo=1 --force",
        "pcs resource utilization web cpu=many",
    ]


def test_older_syntax_is_exported_by_its_meaning():
    long = "x" * 90
    date = '<date_expression id="d" operation="gt" start="2030-01-02 03:04:05 +01:00"/>'
    shared = '<instance_attributes id-ref="o"/>'
    root = cib(
        resources=f'<master id="a-ms">{primitive("a", values("o", port=1))}</master>'
        f'<master id="b-ms">{primitive("b", shared)}</master>',
        constraints=f'<rsc_order id="{long}" first="a-ms" first-action="promote" then="b-ms"'
        f' score="0"/><rsc_location id="l" rsc="a-ms"><rule id="r" score="1">{date}</rule>'
        "</rsc_location>",
    )
    tables, left = export(root)
    order, location = tables["constraint"]
    assert left == ()
    assert tables["resource"][1]["clone"] == {"id": "b-ms", "promotable": True}
    assert tables["resource"][1]["options"] == {"port": 1}
    assert (order["id"], order["then-action"], order["kind"]) == (long, "promote", "Optional")
    assert location["rule"] == "date gt 2030-01-02T03:04:05+01:00"
    assert any("then-action=promote" in each for each in read.values(root).values())


def test_the_replaced_fence_device_passes_on_its_levels_and_reports_its_timeouts():
    start = '<operations><op id="s" name="start" interval="0s" timeout="9min"/></operations>'
    tables, left = export(
        resources=device("ec2", start, pcmk_host_map="n2:i-2;n1:i-1", pcmk_host_list="n1 n2"),
        fencing_topology='<fencing-level id="f" index="1" target="n1" devices="ec2"/>',
    )
    assert tables["fencing"]["level"] == [{"level": 1, "devices": ["fence-shop"], "target": "n1"}]
    assert not {"pcmk_host_map", "pcmk_host_list"} & tables["fencing"]["options"].keys()
    assert commands(left) == [
        "pcs stonith update fence-shop op start interval=0s timeout=9min --force"
    ]


def test_devices_for_single_nodes_stay():
    both = device("a", pcmk_host_map="n1:i-1") + device("b", pcmk_host_list="n2", plug="i-2")
    tables, left = export(resources=both)
    assert ([each["id"] for each in tables["stonith"]], left) == (["a", "b"], ())
    assert "pcmk_host_map" not in tables["fencing"]["options"]


def test_options_of_corosync_without_a_key_are_reported():
    _, left = export(
        conf=f"{TOTEM}nodelist {{\nnode {{\nname: n1\nquorum_votes: 3\n}}\n}}\n"
        "quorum {\ndevice {\nnet {\nhost: q\nport: 1\n}\n}\n}\nsystem {\npriority: max\n}\n"
    )
    votes, port, priority = commands(left)
    assert votes.endswith("n1, set quorum_votes: 3")
    assert port == "pcs quorum device update model port=1 --force"
    assert priority.endswith("in system, set priority: max")


@pytest.mark.parametrize("options", ["transport: udpu\ncrypto_hash: none", "transport: knet"])
def test_an_unencrypted_cluster_has_no_drift(options):
    conf = f"totem {{\ncluster_name: shop\n{options}\n}}\n"
    tables, left = export(conf=conf)
    live = corosync.live_values(corosync_conf.parse(conf))
    assert (corosync.wanted_of_formed(of_tables(tables), live, ()), left) == (live, ())


def meta(name, **pairs):
    return values(name, "meta_attributes", **{k.replace("_", "-"): v for k, v in pairs.items()})


@pytest.mark.parametrize(
    ("name", "default", "own"),
    [
        ("target-role", "Stopped", "Started"),
        ("target-role", "Unpromoted", "Started"),
        ("target-role", "Stopped", ""),
        ("is-managed", "false", "true"),
        ("maintenance", "true", "false"),
    ],
)
@pytest.mark.parametrize("rule", ["", RULE.format("r")], ids=["always", "by rule"])
def test_value_that_overrides_a_default_is_reported(name, default, own, rule):
    _, left = export(
        rsc_defaults=values("d", "meta_attributes", rule, **{name: default}),
        resources=primitive("web", meta("m", **{name: own})),
    )
    [override] = [each for each in left if "web" in each.command]
    assert not override.temporary
    assert (f"{name}={own}" if own else f'name="{name}" value=""') in override.command


def test_value_that_overrides_a_groups_state_is_temporary_too():
    inner = primitive("web", meta("m", is_managed="true")) + meta("g-m", is_managed="false")
    _, left = export(resources=f'<group id="g">{inner}</group>')
    assert {(each.command, each.temporary) for each in left} == {
        ("pcs resource meta web is-managed=true", True),
        ("pcs resource meta g is-managed=false", True),
    }


def test_value_that_overrides_a_schedule_keeps_its_precedence():
    schedule = values("s", "meta_attributes", RULE.format("r"), "-5", **{"target-role": "Stopped"})
    _, (own, ruled) = export(
        resources=primitive("web", meta("m", target_role="Started") + schedule)
    )
    assert own.command == "pcs resource meta web target-role=Started"
    assert '"s" score="-2"' in ruled.command


def test_value_that_overrides_nothing_is_not_reported():
    resources = primitive("web", meta("m", target_role="Started", is_managed="true"))
    assert export(rsc_defaults=meta("d", priority=1), resources=resources)[1] == ()


@pytest.mark.parametrize("target", ["t", "tagged"])
def test_location_on_an_id_unknown_to_pcs_is_recreated_with_cibadmin(target):
    _, left = export(
        resources='<template id="t" class="ocf" provider="x" type="app"/>'
        '<primitive id="odd" template="t"/>',
        tags='<tag id="tagged"><obj_ref id="odd"/></tag>',
        constraints=f'<rsc_location id="l" rsc="{target}" node="n1" score="5"/>',
    )
    assert left[-1].command.startswith("cibadmin --modify --scope constraints")


def test_a_fence_devices_second_monitor_is_recreated_without_pcs():
    """Pcs 0.10 lacks `stonith op`, and pcs 0.12 refuses `resource op` for a fence device."""
    two = MONITOR.replace("<op ", '<op id="{0}-n" name="monitor" interval="9s"/><op ')
    _, left = export(resources=EC2 + device("second", two, pcmk_host_map="n1:i-1"))
    assert [each.split()[0] for each in commands(left)] == ["cibadmin"]


def test_pacemaker_3_property_names_are_exported_as_muster_writes_them():
    given = {"fencing-enabled": "true", "fencing-timeout": "90s", "stonith-timeout": "60s"}
    given |= {"no-quorum-policy": "fence", "fence-remote-without-quorum": "true"}
    tables, left = export(crm_config=values("options", "cluster_property_set", **given))
    assert (tables["fencing"]["options"]["stonith-timeout"], left) == ("90s", ())
    assert tables["property"] == {"no-quorum-policy": "fence", "fence-remote-without-quorum": True}
