"""Which agents a spec gets, and that its digest does not depend on them."""

import pytest

from muster_common.errors import SettingsError
from muster_spec.spec import agent_sets, loader
from muster_spec.spec.schema import Tags

ADDRESS = '[[address]]\nprivate_ip = "10.0.0.68"\n'
STATIC = """
[secret]
source = "file"
[discovery]
source = "static"
peers = [
  { instance_id = "i-00000001", address = "10.0.0.11", name = "a" },
  { instance_id = "i-00000002", address = "10.0.0.12", name = "b" },
  { instance_id = "i-00000003", address = "10.0.0.13", name = "c" },
]
"""


@pytest.fixture
def load(tmp_path):
    def loaded(text, cluster=""):
        file = tmp_path / "muster.toml"
        file.write_text(f'[cluster]\nname = "web"\n{cluster}\n{text}')
        return loader.load(Tags(), tmp_path / "none", file)

    return loaded


def agents(settings):
    return settings.spec.fencing.agent, *(str(each.agent) for each in settings.spec.floating_ips)


def location(resource):
    return f'[[constraint]]\ntype = "location"\nresource = "{resource}"\nnode = "a"\n'


def test_each_set_has_its_agents_and_the_digest_is_the_same(load):
    old = load(ADDRESS).for_cluster(1)
    new = old.for_cluster(6)
    assert agents(old) == ("fence_aws", "distribution")
    assert agents(new) == ("fence_muster", "muster")
    assert new.digest == old.digest
    assert new.keys == {**old.keys, agent_sets.KEY: "6"}
    back = new.for_cluster(1)
    assert (agents(back), back.keys, back.spec.agent_set) == (agents(old), old.keys, 1)


@pytest.mark.parametrize(("named", "stored"), [(1, 2), (2, 1)])
def test_the_spec_overrides_the_stored_number(load, named, stored):
    settings = load(ADDRESS, f"edition = {named}").for_cluster(stored)
    assert settings.spec.agent_set == agent_sets.of_keys(settings.keys) == named


def test_a_number_of_a_later_release_is_refused(load):
    with pytest.raises(SettingsError) as refused:
        load("", f"edition = {agent_sets.MUSTER + 1}")
    assert refused.value.problem.params["key"] == agent_sets.KEY


@pytest.mark.parametrize(
    "text",
    [
        'agent = "distribution"',
        'route_table_role = "arn:aws:iam::123456789012:role/routes"',
        location("privip-10-0-0-68"),
        location("regexp%^elastic-"),
        '[[tag]]\nid = "net"\nresources = ["elastic-10-0-0-68"]',
        '[[resource-op-defaults-set]]\nid = "slow"\nrule = "resource ::awsvip"\n'
        'meta = { timeout = "5min" }',
    ],
)
def test_a_spec_that_depends_on_the_distributions_address_agents_keeps_them(load, text):
    assert agents(load(ADDRESS + text)) == ("fence_muster", "distribution")


@pytest.mark.parametrize(
    "resource", ["vip-10-0-0-68", "privip-10-0-0-6", "elastic-search", "regexp%.*"]
)
def test_other_names_do_not_keep_them(load, resource):
    assert agents(load(ADDRESS + location(resource)))[1] == "muster"


@pytest.mark.parametrize(
    ("text", "agent"),
    [
        ('[fencing]\nagent = "fence_aws"', "fence_aws"),
        ('[fencing]\nagent = "fence_ipmilan"', "fence_ipmilan"),
        ("[fencing.options]\nboto3_debug = 1", "fence_aws"),
        ('[fencing.options]\npcmk_delay_max = 9\nstonith-timeout = "900s"', "fence_muster"),
        ("[fencing.options]\npower_timeout = 240", "fence_muster"),
    ],
)
def test_the_fence_agent_is_one_that_accepts_the_options(load, text, agent):
    assert agents(load(text)) == (agent,)


def test_nodes_that_need_no_role_keep_the_agents_that_can_use_roots_keys(load):
    assert agents(load(STATIC + ADDRESS)) == ("fence_aws", "distribution")


def test_naming_a_default_agent_changes_the_keys_but_not_the_digest(load):
    plain = load(ADDRESS)
    named = load(f'{ADDRESS}agent = "distribution"')
    assert named.digest == plain.digest
    assert named.keys[agent_sets.KEY] != plain.keys[agent_sets.KEY]
    assert agent_sets.of_keys(named.keys) == 6


def test_exported_tables_name_the_distributions_agents(load):
    named = load(f'{ADDRESS}agent = "distribution"\n[fencing]\nagent = "fence_aws"')
    tables = loader.tables_of(named.spec)
    assert (tables["fencing"], tables["address"][0]["agent"]) == (
        {"agent": "fence_aws"},
        "distribution",
    )


def test_only_the_keys_that_an_entry_sets_have_its_source(load):
    origins = load(ADDRESS).origins
    assert origins["address.0.private_ip"] == origins["address"]
    assert "address.0.group" not in origins


UNIT = '[[resource]]\nid = "web"\nagent = "systemd:web"\n'


@pytest.mark.parametrize(
    ("text", "marks"),
    [
        ("", [1, 6, 6]),
        (UNIT, [1, 2, 6]),
        ('[fencing]\nagent = "fence_muster"', [6, 6, 6]),
        (f'{ADDRESS}[fencing]\nagent = "fence_muster"', [1, 6, 6]),
    ],
)
def test_mark_is_the_highest_number_that_selects_the_same_agents(load, text, marks):
    assert [agent_sets.mark(load(text).for_cluster(each).spec) for each in (1, 2, 3)] == marks
