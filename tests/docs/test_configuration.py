"""The pages for people, held against the code: keys, examples, defaults, commands."""

import re
from dataclasses import fields
from pathlib import Path
from typing import get_type_hints

import pytest

from muster.cli import main as cli
from muster_common.model.cluster import Member
from muster_common.pacemaker_config import stonith
from muster_common.spec import cluster_tables, schema
from muster_common.spec.loader import DEFAULT_SIZE, load
from muster_common.spec.schema import Tags

DOCUMENTS = Path(__file__).parents[2] / "docs"
SECTIONS: dict[str, tuple[type, ...]] = {
    "[cluster]": (schema.Cluster,),
    "[discovery]": (schema.Discovery, schema.StaticPeer),
    "[secret]": (schema.Secret,),
    "[corosync]": (schema.Corosync,),
    "[fencing]": (schema.Fencing,),
    "[[address]]": (schema.Address,),
    "[[resource]]": (schema.Resource,),
    "[[group]]": (schema.Group,),
    "[[constraint]]": (
        *(schema.Location, schema.Colocation, schema.Order, schema.Ticket),
        schema.ResourceSet,
    ),
    "[quorum]": (schema.Quorum, schema.QuorumDevice),
    "[founding]": (schema.Founding,),
    "[[resource-defaults-set]]": (schema.DefaultsSet,),
    "[[resource-op-defaults-set]]": (schema.DefaultsSet,),
    "[[stonith]]": (schema.StonithDevice, schema.FencingLevel),
    "[[acl_role]]": (schema.AclRole, cluster_tables.AclPermission),
    "[[acl_user]]": (schema.AclUser,),
    "[[acl_group]]": (schema.AclUser,),
    "[[tag]]": (schema.Tag,),
    "[[alert]]": (schema.Alert, schema.Recipient),
    "[[bundle]]": (schema.Bundle,),
    "[[node]]": (schema.NodeSettings,),
    "[[shared_disk]]": (schema.SharedDisk, schema.NewVolume),
    "[replace]": (schema.Replace,),
    "[remote]": (schema.Remote,),
    "[scheduled-events]": (schema.ScheduledEvents,),
    "[monitoring]": (schema.Monitoring,),
    # Their keys are Pacemaker's.
    **dict.fromkeys(("[property]", "[resource-defaults]", "[resource-op-defaults]"), ()),
}


def keys_of(kind: type) -> set[str]:
    """Return the keys of a table, as the spec spells them."""
    hints = get_type_hints(kind, include_extras=True)
    given = {name: getattr(hint, "__metadata__", ()) for name, hint in hints.items()}
    return {
        next((info.alias for info in given[field.name] if getattr(info, "alias", None)), field.name)
        for field in fields(kind)
    }


def page(name: str) -> str:
    return (DOCUMENTS / name).read_text(encoding="utf-8")


def sections() -> dict[str, str]:
    """Return the configuration page's sections by their title."""
    parts = re.split(r"^## `(.+)`$", page("configuration.md"), flags=re.MULTILINE)
    return dict(zip(parts[1::2], parts[2::2], strict=True))


def test_every_section_of_the_spec_has_its_own() -> None:
    names = {title.strip("[]") for title in sections()}
    assert names == keys_of(schema.Spec)
    assert sections().keys() == SECTIONS.keys()


@pytest.mark.parametrize("title", SECTIONS)
def test_every_key_is_described_and_no_other(title: str) -> None:
    words = sections()[title]
    known = {key for kind in SECTIONS[title] for key in keys_of(kind)}
    assert {name for name in known if f"`{name}`" not in words} == set()
    keys = words.partition("| key |")[2].partition("\n\n")[0]
    told = set(re.findall(r"^\| `([a-z_-]+)` \|", keys, flags=re.MULTILINE))
    assert told == (keys_of(SECTIONS[title][0]) if keys and SECTIONS[title] else set())


def toml_examples() -> list[str]:
    return re.findall(r"^```toml\n(.*?)^```$", page("configuration.md"), re.MULTILINE | re.DOTALL)


@pytest.mark.parametrize("example", toml_examples())
def test_every_example_is_accepted(example: str, tmp_path: Path) -> None:
    file = tmp_path / "muster.toml"
    file.write_text(example, encoding="utf-8")
    loaded = load(Tags(cluster="web"), tmp_path / "none.toml", file)
    assert loaded.spec.cluster.name == "web"


AGENT = ("region", "filter", "power_timeout", "skip_os_shutdown")  # what it takes, newest release


def test_the_defaults_are_those_of_the_code() -> None:
    whole = schema.Spec(schema.Cluster("web", 2))
    members = (Member("i-1", "a", "10.0.0.1"), Member("i-2", "b", "10.0.0.2"))
    words = page("configuration.md")
    assert f"| `size` | `{DEFAULT_SIZE}` |" in words
    assert f"| `token_ms` | `{whole.corosync.token_ms}` |" in words
    assert f'| `prove` | `"{whole.fencing.prove}"` |' in words
    rows = [line.split("|")[1:] for line in sections()["[fencing]"].splitlines()]
    told = {row[0].strip(" `"): [cell.strip(" `") for cell in row[1:]] for row in rows if row}
    for column, (agent, edition) in enumerate(
        [("fence_muster", 2), ("fence_aws", 2), ("fence_aws", 1)]
    ):
        spec = schema.Spec(schema.Cluster("web", 2, edition), fencing=schema.Fencing(agent))
        for setting in stonith.device_options(spec, members, "eu-west-1", AGENT):
            if setting.name not in {"pcmk_host_map", "region", "filter"}:
                assert told[setting.name][column] == setting.value
    for option in stonith.CLUSTER_OPTIONS:
        assert f"`{option}`" in words


@pytest.mark.parametrize("name", ["quickstart.md", "configuration.md"])
def test_every_command_that_a_page_names_exists(name: str) -> None:
    named = set(re.findall(r"(?:`|sudo )muster ([a-z][a-z-]*)", page(name)))
    assert named
    assert named <= cli.VERBS.keys()
