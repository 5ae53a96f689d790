"""The migration's steps, on the CIBs that 0.6.0 built for each edition."""

from ipaddress import IPv4Network
from xml.etree.ElementTree import SubElement, tostring

import pytest

import generated_specs
from muster_common.model.migration import LEVEL
from muster_common.pacemaker import cib_reader
from muster_common.safety import commit_fence
from muster_helper.migration.configuration import STEPS, is_outdated, migrated
from muster_spec.cib.canonical import normal
from muster_spec.plan import diff, read
from muster_spec.spec import agent_sets
from played_pcs import configure
from released_clusters import FOLDER, NAMES, read_cib, read_record, read_settings


def after(name, root=None, more="", tmp_path=None):
    root, spec_file = read_cib(name) if root is None else root, None
    if more:
        spec_file = tmp_path / "muster.toml"
        spec_file.write_text(f"{(FOLDER / name / 'muster.toml').read_text()}\n{more}")
    return migrated(root, read_settings(name, root, spec_file).spec)


def values(root):
    """Return what the cluster is configured with, whatever ids its constraints have."""
    found = read.values(root)
    constraints = {value for place, value in found.items() if place.kind == "constraint"}
    return constraints, {
        p: normal(p, value) for p, value in found.items() if p.kind != "constraint"
    }


def operation(root, name, action):
    return root.find(f".//primitive[@id='{name}']/operations/op[@name='{action}']")


def timeouts(root):
    """Return resource -> its failure timeout; "" is the default of all."""
    holders = {each.get("id"): each for each in root.iter("primitive")}
    holders[""] = root.find("configuration/rsc_defaults")
    found = {name: cib_reader.pairs(each, "meta_attributes") for name, each in holders.items()}
    return {name: one["failure-timeout"] for name, one in found.items() if "failure-timeout" in one}


def test_the_last_step_has_the_announced_level():
    assert max(level for level, _ in STEPS) == LEVEL


@pytest.mark.parametrize("name", NAMES)
def test_digest_and_keys_are_those_of_the_stored_record(name):
    settings, record = read_settings(name), read_record(name)
    assert settings.digest == record["durable"]["decided"]["spec_digest"]
    assert settings.keys == record["applied"]


@pytest.mark.parametrize("name", NAMES)
def test_a_second_run_changes_nothing(name):
    stored = read_cib(name)
    once = after(name, stored)
    assert tostring(stored) == tostring(read_cib(name))
    assert not is_outdated(once)
    assert after(name, once) is once


@pytest.mark.parametrize(
    "name", ["web-3", "web-4", "web-5", *(f"database-{n}" for n in range(2, 6))]
)
def test_the_result_is_the_cib_of_a_new_cluster(name):
    assert values(after(name)) == values(read_cib(f"{name[:-1]}6"))


@pytest.mark.parametrize("number", range(2, 6))
def test_a_database_gets_the_commit_fence(number):
    assert commit_fence.obstacles(read_cib(f"database-{number}"))
    assert commit_fence.obstacles(after(f"database-{number}")) == ()


@pytest.mark.parametrize("name", ["web-1", "web-2", "database-1"])
def test_a_cluster_keeps_its_agents_and_their_options(name):
    def agents(root):
        primitives = root.iter("primitive")
        return [(x.attrib, cib_reader.pairs(x, "instance_attributes")) for x in primitives]

    assert agents(after(name)) == agents(read_cib(name))
    assert agent_sets.of_cib(after(name)) == int(name[-1])


@pytest.mark.parametrize("name", NAMES)
def test_the_spec_asks_for_nothing_that_the_result_lacks(name):
    root = after(name)
    spec = read_settings(name, root).spec
    options = cib_reader.pairs(root.find(".//*[@class='stonith']"), "instance_attributes")
    facts = {"subnet": IPv4Network("10.0.0.0/24")}
    facts["agents"] = generated_specs.agents({spec.fencing.agent: frozenset(options)})
    commands = generated_specs.commands(spec, **facts)
    fresh = generated_specs.cib.parse(generated_specs.EMPTY)
    for command in commands:
        configure(fresh, command.argv)
    found = diff.compare(spec, read.values(fresh), read.values(root), commands, diff.Change())
    # Only the real pcs knows the operations that the agents recommend.
    assert [
        each.what for each in found.differences if each.wanted and each.place.owner != "db"
    ] == []


def test_a_dns_name_gets_the_operations_and_the_ban_of_a_new_cluster():
    def of_name(root):
        constraints, others = values(root)
        return (
            {each for each in constraints if "dns-" in each},
            {place: value for place, value in others.items() if place.owner.startswith("dns-")},
        )

    assert of_name(after("web-1")) == of_name(read_cib("web-6")) != of_name(read_cib("web-1"))


def test_a_dns_name_with_a_manual_monitor_stays():
    root = read_cib("web-1")
    operation(root, "dns-www.example.com", "monitor").set("on-fail", "block")
    primitive = ".//primitive[@id='dns-www.example.com']"
    assert tostring(after("web-1", root).find(primitive)) == tostring(root.find(primitive))
    assert len(after("web-1", root).find("configuration/constraints")) == 0


def test_only_timeouts_that_nobody_has_set_become_longer():
    root = read_cib("web-3")
    operation(root, "nginx", "stop").set("timeout", "7s")
    result = after("web-3", root)
    assert {
        (name, action): operation(result, name, action).get("timeout")
        for name in ("nginx", "worker")
        for action in ("start", "stop")
    } == {
        ("nginx", "start"): "990s",
        ("nginx", "stop"): "7s",
        ("worker", "start"): "100s",  # the spec names it
        ("worker", "stop"): "990s",
    }


def test_a_former_default_is_a_manual_change_where_the_step_is_done():
    for name in ("web-4", "web-2"):
        root = after(name) if name == "web-2" else read_cib(name)
        operation(root, "nginx", "stop").set("timeout", "100s")
        configure(root, ["resource", "defaults", "update", "failure-timeout=150s"])
        result = after(name, root)
        assert operation(result, "nginx", "stop").get("timeout") == "100s"
        assert timeouts(result)[""] == "150s"


def test_computed_failure_timeouts_end_together():
    assert timeouts(read_cib("web-2")).keys() == {"", "slow", "blocking", "fence-web"}
    assert timeouts(after("web-2")).keys() == {"fence-web"}


def test_computed_failure_timeouts_end_despite_an_edit_that_is_not_applied(tmp_path):
    more = '[[resource]]\nid = "new"\nagent = "ocf:heartbeat:Dummy"\n'
    more += 'operations = { start = { timeout = "600s" } }'
    assert timeouts(after("web-2", more=more, tmp_path=tmp_path)).keys() == {"fence-web"}


def test_an_exemption_stays_below_a_parent_with_a_timeout():
    root = read_cib("web-2")
    configure(root, ["resource", "clone", "blocking"])
    configure(root, ["resource", "meta", "blocking-clone", "failure-timeout=1h"])
    assert timeouts(after("web-2", root)).keys() == {"blocking", "fence-web"}


@pytest.mark.parametrize("has_rule", [False, True])
def test_exemptions_stay_while_an_administrators_timeout_needs_them(has_rule):
    root = read_cib("web-2")
    if has_rule:
        held = SubElement(root.find("configuration/rsc_defaults"), "meta_attributes", id="manual")
        SubElement(held, "rule", id="r")
        SubElement(held, "nvpair", id="n", name="failure-timeout", value="1h")
    else:
        configure(root, ["resource", "defaults", "update", "failure-timeout=1h"])
    found = timeouts(after("web-2", root))
    assert (found["blocking"], found.get("")) == ("0s", None if has_rule else "1h")


@pytest.mark.parametrize(
    ("name", "more", "option", "value"),
    [
        ("web-1", "[fencing.options]\nstonith-max-attempts = 400", "stonith-max-attempts", "400"),
        ("database-5", '[property]\ntransition-delay = ""', "transition-delay", None),
        ("web-2", '[resource-defaults]\nfailure-timeout = "150s"', "failure-timeout", "150s"),
        ("web-5", "[resource-defaults]\nmuster-edition = 5", "muster-edition", "5"),
    ],
)
def test_a_value_that_the_spec_names_stays(tmp_path, name, more, option, value):
    result = after(name, more=more, tmp_path=tmp_path)
    assert (cib_reader.properties(result) | cib_reader.defaults(result)).get(option) == value
    assert not is_outdated(result)


def test_a_renamed_property_keeps_its_name():
    root = read_cib("web-1")
    root.find(".//nvpair[@name='stonith-max-attempts']").set("name", "fencing-max-attempts")
    found = cib_reader.properties(after("web-1", root))
    assert (found["fencing-max-attempts"], found.get("stonith-max-attempts")) == ("1000000", None)


@pytest.mark.parametrize("name", ["web-1", "web-2", "database-1"])
def test_an_edition_that_is_not_applied_yet_does_not_raise_the_mark(tmp_path, name):
    text = (FOLDER / name / "muster.toml").read_text()
    (tmp_path / "muster.toml").write_text(text.replace("[cluster]", "[cluster]\nedition = 6"))
    result = migrated(read_cib(name), read_settings(name, spec_file=tmp_path / "muster.toml").spec)
    assert (cib_reader.stored_mark(result), is_outdated(result)) == (int(name[-1]), False)


def test_the_cib_of_a_later_release_is_left_alone():
    root = read_cib("web-3")
    configure(root, ["resource", "defaults", "update", f"muster-migration={LEVEL + 1}"])
    assert after("web-3", root) is root
