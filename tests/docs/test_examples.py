"""The specs in packaging/examples: each loads, passes validation and yields pcs commands."""

from ipaddress import IPv4Network
from pathlib import Path

import pytest

from generated_specs import commands, problems
from muster_spec.spec.loader import load
from muster_spec.spec.schema import Spec, Tags
from muster_spec.tables.resources import services

EXAMPLES = sorted((Path(__file__).parents[2] / "packaging" / "examples").glob("*.toml"))
SUBNET, VPC = IPv4Network("10.0.0.0/24"), IPv4Network("10.0.0.0/16")


def loaded(file: Path) -> Spec:
    return load(Tags(), file.with_name("none.toml"), file).spec


@pytest.mark.parametrize("file", EXAMPLES, ids=lambda file: file.stem)
def test_an_example_can_be_founded(file: Path) -> None:
    spec = loaded(file)
    assert problems(spec, SUBNET, (VPC,)) == ()
    made = [command.argv for command in commands(spec)]
    for resource in spec.resource:
        assert ("resource", "create", resource.id) in {argv[:3] for argv in made}
    assert list(services.unchecked(spec)) == []


def test_the_address_of_a_database_follows_the_promoted_instance() -> None:
    for name in ("postgresql", "sap-hana"):
        [file] = [file for file in EXAMPLES if file.stem == name]
        [together, *_] = commands(loaded(file), "constraint")
        assert "Promoted" in together.argv
