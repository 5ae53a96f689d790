"""`[[stonith]]` and `[[fencing.level]]`: commands for pcs 0.11.5, and validation."""

import tomllib

import pytest

from generated_specs import agents
from generated_specs import commands as built
from muster_common.messages.message import Message
from muster_common.messages.tables import common as messages
from muster_common.messages.tables.fencing import (
    DISK_NOT_CUT_OFF,
    LEVEL_DEVICE_UNKNOWN,
    LEVEL_TWICE,
    STONITH_CLUSTER_OPTION,
)
from muster_common.redaction import command_line
from muster_spec.plan.validate import validate
from muster_spec.protocol.members import Member
from muster_spec.shapes import adapter
from muster_spec.spec.schema import Spec
from muster_spec.tables.facts import Facts
from muster_spec.tables.fencing import levels, stonith

MEMBERS = tuple(Member(f"i-{letter}", letter, "") for letter in "abc")
NET = '[[stonith]]\nid = "net"\nagent = "fence_aws_vpc_net"\n'
FIRST = '[[fencing.level]]\nlevel = 1\ndevices = ["net"]\n'
SECOND = '[[fencing.level]]\nlevel = 2\ndevices = ["fence-web"]\n'
DISK = '[[shared_disk]]\nvolume = "vol-042a5652867304f09"\n'


def spec(text: str) -> Spec:
    return adapter(Spec).validate_python(
        tomllib.loads('[cluster]\nname = "web"\nsize = 3\n' + text)
    )


def planned(text: str) -> list[str]:
    known = {"fence_aws_vpc_net": {"region", "plug"}, "fence_dummy": {"plug"}}
    wanted = spec(text)
    assert validate(wanted, Facts(agents=agents(known))) == ()
    made = built(wanted, "stonith", "fencing.level", members=MEMBERS, agents=agents(known))
    return [command_line(each.argv) for each in made]


def test_quick_isolation_precedes_power_fencing() -> None:
    device, *levels = planned(NET + FIRST + SECOND)
    assert device.startswith("stonith create net fence_aws_vpc_net")
    assert " 'pcmk_host_map=a:i-a;b:i-b;c:i-c' " in device
    assert " region=eu-west-1 " in device
    assert levels == [
        "stonith level add 1 'regexp%.*' net",
        "stonith level add 2 'regexp%.*' fence-web",
    ]


def test_a_device_that_takes_names_gets_all_of_them() -> None:
    [device] = planned(
        '[[stonith]]\nid = "d"\nagent = "fence_dummy"\nmeta = { priority = 5 }\n'
        'operations = { monitor = { interval = "30s" } }\n'
    )
    assert " 'pcmk_host_list=a b c' " in device
    assert device.endswith("op monitor interval=30s meta priority=5")


@pytest.mark.parametrize(
    ("target", "told"),
    [
        ("ip-10-0-0-11.example", r"regexp%^ip\-10\-0\-0\-11\.example$"),
        ("regexp%^db", "regexp%^db"),
        ("attrib%zone=eu-west-1a", "attrib%zone=eu-west-1a"),
    ],
)
def test_a_level_can_be_for_some_nodes(target: str, told: str) -> None:
    wanted = spec(f"{SECOND}target = '{target}'")
    [level] = wanted.fencing.level
    assert levels.target(level) == told


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (FIRST, LEVEL_DEVICE_UNKNOWN),
        (SECOND + SECOND, LEVEL_TWICE),
        (SECOND + "target = 'regexp%(a'\n", messages.PATTERN_INVALID),
        (NET + DISK, DISK_NOT_CUT_OFF),
        (NET + DISK + FIRST + SECOND, DISK_NOT_CUT_OFF),
        (NET + "options = { stonith-timeout = '9s' }", STONITH_CLUSTER_OPTION),
        (NET + "meta = { password = 'x' }", messages.OPTION_SECRET),
        (NET + "meta = { '--force' = 1 }", messages.OPTION_NAME_INVALID),
        (NET + "options = { plugg = 1 }", messages.OPTION_UNKNOWN),
    ],
)
def test_device_that_could_not_fence_is_refused(text: str, message: Message) -> None:
    found = validate(spec(text), Facts(agents=agents({"fence_aws_vpc_net": {"plug"}})))
    assert [problem.code for problem in found] == [message.code]


def test_a_node_with_shared_disks_is_switched_off_as_well() -> None:
    both = FIRST.replace('"net"', '"net", "fence-web"')
    assert validate(spec(NET + DISK + both)) == ()


def test_a_proof_of_fencing_holds_only_for_the_same_devices_and_levels() -> None:
    texts = ("", NET, NET + SECOND, NET + FIRST + SECOND)
    assert len({stonith.fingerprint(spec(text), MEMBERS) for text in texts}) == len(texts)
