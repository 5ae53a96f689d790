"""Checks the documentation against the code: keys, examples, defaults and commands."""

import re
from pathlib import Path

import pytest

from muster.cli import main as cli
from muster_pages import spec_schema
from muster_spec.protocol.members import Member
from muster_spec.spec import schema
from muster_spec.spec.loader import DEFAULT_SIZE, load
from muster_spec.spec.schema import Tags
from muster_spec.spec.sections.fencing import Fencing
from muster_spec.tables.fencing import stonith

DOCUMENTS = Path(__file__).parents[2] / "docs"


def page(name: str) -> str:
    return (DOCUMENTS / name).read_text(encoding="utf-8")


def sections() -> dict[str, str]:
    """Return the configuration page's sections by their title."""
    parts = re.split(r"^## `(.+)`$", page("configuration.md"), flags=re.MULTILINE)
    return dict(zip(parts[1::2], parts[2::2], strict=True))


def test_every_key_has_a_row_and_every_row_a_key() -> None:
    """The rows are also the descriptions in the JSON Schema."""
    known = {key for key, _ in spec_schema.keys(spec_schema.shapes())}
    assert known == spec_schema.descriptions().keys()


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
    for column, agent in enumerate(["fence_muster", "fence_aws"]):
        spec = schema.Spec(schema.Cluster("web", 2, 6), fencing=Fencing(agent))
        for setting in stonith.device_options(spec, members, "eu-west-1", AGENT):
            if setting.name not in {"pcmk_host_map", "region", "filter"}:
                assert told[setting.name][column] == setting.value
    for option in stonith.CLUSTER_OPTIONS:
        assert f"`{option}`" in words


@pytest.mark.parametrize("name", ["quickstart.md", "reference/aws-cli.md", "configuration.md"])
def test_every_command_that_a_page_names_exists(name: str) -> None:
    named = set(re.findall(r"(?:`|sudo )muster ([a-z][a-z-]*)", page(name)))
    assert named
    assert named <= cli.VERBS.keys()
