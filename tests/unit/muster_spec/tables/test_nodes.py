"""`[[node]]`: node selection, and forbidden settings."""

import tomllib

import pytest

from generated_specs import commands, problems
from muster_common.messages.message import Message
from muster_common.messages.tables import nodes as messages
from muster_common.messages.tables.common import OPTION_NAME_INVALID, OPTION_SECRET
from muster_spec.shapes import adapter
from muster_spec.spec.schema import Spec
from muster_spec.tables import nodes


def spec(text: str) -> Spec:
    return adapter(Spec).validate_python(
        tomllib.loads('[cluster]\nname = "web"\nsize = 3\n' + text)
    )


def values(wanted: Spec, name: str, zone: str, **tags: str) -> dict[str, str]:
    found = nodes.wanted(wanted, name, zone, tags)
    return {f"{place.part}.{place.name}": value for place, value in found.items()}


def test_every_node_has_its_zone() -> None:
    assert values(spec(""), "a", "eu-west-1a") == {"attribute.zone": "eu-west-1a"}
    assert values(spec(""), "a", "") == {}


def test_a_table_is_for_the_nodes_that_have_all_it_names() -> None:
    wanted = spec(
        "[[node]]\nutilization = { cpu = 4 }\n"
        '[[node]]\nzone = "eu-west-1a"\ntag = "disk=fast"\nattributes = { disk = "ssd" }\n'
        '[[node]]\nname = "b"\nutilization = { cpu = 8 }\n'
    )
    assert problems(wanted) == ()
    zone = {"attribute.zone": "eu-west-1a"}
    small = zone | {"utilization.cpu": "4"}
    assert values(wanted, "a", "eu-west-1a") == small
    assert values(wanted, "a", "eu-west-1a", disk="fast") == small | {"attribute.disk": "ssd"}
    assert values(wanted, "b", "eu-west-1a", disk="slow") == zone | {"utilization.cpu": "8"}


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("attributes = { zone = 'x' }", messages.NODE_ATTRIBUTE_NOT_SETTABLE),
        ("attributes = { standby = 'on' }", messages.NODE_ATTRIBUTE_NOT_SETTABLE),
        ("attributes = { muster-leaves = true }", messages.NODE_ATTRIBUTE_NOT_SETTABLE),
        ("attributes = { password = 'x' }", OPTION_SECRET),
        ("utilization = { '--force' = 1 }", OPTION_NAME_INVALID),
        ("standby = true", messages.NODES_ALL_ON_STANDBY),
        ("name = 'a'", messages.NODE_WITHOUT_VALUES),
    ],
)
def test_invalid_node_entry_is_refused(keys: str, message: Message) -> None:
    found = problems(spec(f"[[node]]\n{keys}\n"))
    assert [problem.code for problem in found] == [message.code]


def test_resource_declares_its_utilization() -> None:
    wanted = spec(
        '[[resource]]\nid = "db"\nagent = "ocf:pacemaker:Dummy"\nutilization = { memory = 64 }\n'
    )
    made = commands(wanted, "resource")
    assert made[-1].argv == ("resource", "utilization", "db", "memory=64")
