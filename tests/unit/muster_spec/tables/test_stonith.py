"""Fencing: one device for all members, no credentials, two-node rules only for two."""

from dataclasses import replace

import pytest

from generated_specs import agents, without_keys
from generated_specs import commands as built
from muster_common.messages.message import Message
from muster_common.messages.tables import common as messages
from muster_common.messages.tables.fencing import SPEC_HOST_MAP_WRONG
from muster_common.model.cloud import InstanceState
from muster_common.model.config_diff import PcsCommand
from muster_common.pacemaker import cib_reader
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Cluster, Discovery, DiscoverySource, Spec
from muster_spec.spec.sections.cluster_tables import Remote
from muster_spec.spec.sections.fencing import Fencing
from muster_spec.spec.sections.resources import Resource
from muster_spec.spec.sections.values import Scalar
from muster_spec.tables.fencing import stonith
from samples import instances

# What fence_aws 4.12.1 lists, as far as we use it; later ones know skip_os_shutdown too.
PARAMETERS = frozenset({"region", "filter", "power_timeout", "plug", "access_key", "secret_key"})
MEMBERS = tuple(Member(f"i-{n:017x}", f"ip-10-0-0-{n}", f"10.0.0.{n}") for n in range(11, 15))


def spec(
    size: int = 3,
    options: dict[str, Scalar] | None = None,
    agent: str = "fence_aws",
    discovery: Discovery | None = None,
) -> Spec:
    return Spec(
        Cluster("web", size),
        discovery=discovery or Discovery(),
        fencing=Fencing(agent, options=options or {}),
    )


def commands(
    wanted: Spec, parameters: frozenset[str] = PARAMETERS
) -> tuple[PcsCommand, PcsCommand, PcsCommand]:
    members = MEMBERS[: wanted.cluster.size]
    known = agents({wanted.fencing.agent: parameters})
    first, second, third = built(
        wanted, "property", "resource-defaults", "fencing", members=members, agents=known
    )
    return first, second, third


def test_one_device_maps_every_node_to_its_instance() -> None:
    *_, device = commands(spec())
    assert device.argv[:4] == ("stonith", "create", "fence-web", "fence_aws")
    assert (
        "pcmk_host_map=ip-10-0-0-11:i-0000000000000000b;ip-10-0-0-12:i-0000000000000000c;"
        "ip-10-0-0-13:i-0000000000000000d" in device.argv
    )
    assert "region=eu-west-1" in device.argv


def test_a_fence_is_done_once_the_instance_is_off_where_musterd_can_start_it_again() -> None:
    *_, device = commands(spec())
    assert "pcmk_reboot_action=off" in device.argv
    *_, other = commands(spec(agent="fence_ipmilan"))
    assert not [word for word in other.argv if word.startswith("pcmk_reboot_action")]


def test_three_nodes_need_no_delays() -> None:
    words = [word for command in commands(spec()) for word in command.argv]
    assert not [word for word in words if "delay" in word or word.startswith("priority")]


def test_two_nodes_get_delays_in_the_documented_proportion() -> None:
    properties, defaults, device = commands(spec(2))
    assert "pcmk_delay_max=5" in device.argv
    assert "priority-fencing-delay=10s" in properties.argv
    assert "priority=1" in defaults.argv  # or the priority delay would weigh nothing


@pytest.mark.parametrize(("given", "twice"), [("15s", "30s"), (4, "8s"), ("2 fortnights", "10s")])
def test_the_priority_delay_follows_a_given_delay(given: Scalar, twice: str) -> None:
    properties, _, device = commands(spec(2, {"pcmk_delay_max": given}))
    assert f"priority-fencing-delay={twice}" in properties.argv
    assert f"pcmk_delay_max={given}" in device.argv


def test_pacemaker_waits_longer_than_its_device() -> None:
    properties, _, device = commands(spec())
    timeout = next(w for w in properties.argv if w.startswith("stonith-timeout="))
    reboot = next(w for w in device.argv if w.startswith("pcmk_reboot_timeout="))
    assert int(timeout[len("stonith-timeout=") : -1]) > int(reboot.split("=")[1])


def test_the_foundings_short_wait_ends_with_the_configuration() -> None:
    assert "dc-deadtime=" in commands(spec())[0].argv


def test_gfs2_is_never_stopped_for_want_of_quorum() -> None:
    mount = Resource("srv", "ocf:heartbeat:Filesystem", options={"fstype": "gfs2"})
    properties, *_ = commands(spec())
    assert not any("no-quorum-policy" in word for word in properties.argv)
    properties, *_ = commands(replace(spec(), resource=(mount,)))
    assert "no-quorum-policy=freeze" in properties.argv


def test_a_cluster_with_remote_nodes_soon_connects_to_one_that_was_rebooted() -> None:
    """Pacemaker 3.0.0 only did so when it next looked, which was after 15 minutes."""
    properties, *_ = commands(spec())
    assert not any("cluster-recheck-interval" in word for word in properties.argv)
    properties, *_ = commands(replace(spec(), remote=Remote(max=1)))
    assert "cluster-recheck-interval=1min" in properties.argv


def test_options_override_add_and_remove() -> None:
    options: dict[str, Scalar] = {
        "power_timeout": 600,
        "skip_os_shutdown": True,
        "filter": "",
        "stonith-timeout": "900s",
    }
    properties, _, device = commands(spec(options=options))
    assert "power_timeout=600" in device.argv
    assert "power_timeout=240" not in device.argv
    assert "skip_os_shutdown=true" in device.argv
    assert not [word for word in device.argv if word.startswith("filter")]
    assert "stonith-timeout=900s" in properties.argv
    assert "stonith-timeout=600s" not in properties.argv


def test_the_monitor_lists_this_cluster_only() -> None:
    assert "filter=tag:muster:cluster=web" in commands(spec())[2].argv


@pytest.mark.parametrize(
    "discovery", [Discovery(tag="team=cluster"), Discovery(source=DiscoverySource.STATIC)]
)
def test_no_filter_that_the_agent_would_cut_in_two(discovery: Discovery) -> None:
    words = commands(spec(discovery=discovery))[2].argv
    assert not [word for word in words if word.startswith("filter")]


def test_agent_gets_only_options_in_its_metadata() -> None:
    newer = commands(spec(), PARAMETERS | {"skip_os_shutdown"})[2].argv
    assert "skip_os_shutdown=true" in newer
    assert not [word for word in commands(spec())[2].argv if word.startswith("skip_")]
    older = commands(spec(), PARAMETERS - {"filter"})[2].argv
    assert not [word for word in older if word.startswith("filter")]


def test_other_agent_gets_only_pacemakers_options() -> None:
    *_, device = commands(spec(agent="fence_dummy"))
    assert not [word for word in device.argv if word.startswith(("region=", "filter="))]
    assert "pcmk_host_list=ip-10-0-0-11 ip-10-0-0-12 ip-10-0-0-13" in device.argv
    assert not [word for word in device.argv if word.startswith("pcmk_host_map=")]


def test_another_agents_own_map_is_kept() -> None:
    given: dict[str, Scalar] = {"pcmk_host_map": "ip-10-0-0-11:7"}
    wanted = spec(agent="fence_apc", options=given)
    assert "pcmk_host_map=ip-10-0-0-11:7" in commands(wanted)[2].argv
    assert not [word for word in commands(wanted)[2].argv if word.startswith("pcmk_host_list")]
    assert [stonith.plug(wanted, member) for member in MEMBERS[:2]] == ["7", "ip-10-0-0-12"]
    assert stonith.validate(wanted, MEMBERS[:3], {"plug"}) == ()


def test_agent_is_called_directly_with_pacemakers_options() -> None:
    wanted = spec(options={"pcmk_delay_max": 5, "stonith-timeout": "9s", "boto3_debug": True})
    assert stonith.agent_input(wanted, "eu-west-1") == {
        "region": "eu-west-1",
        "boto3_debug": "true",
    }
    assert stonith.plug(wanted, MEMBERS[0]) == MEMBERS[0].instance_id
    assert stonith.agent_input(spec(agent="fence_dummy"), "eu-west-1") == {}


def test_pair_gets_extra_rules_with_reasons_and_three_nodes_none() -> None:
    told = {rule.name: rule.value for rule in stonith.rules(spec(2), 2)}
    assert told == {
        "priority-fencing-delay": "10s",
        "priority": "1",
        "pcmk_delay_max": "5",
        "wait_for_all": "1",
    }
    assert all(rule.why.startswith("two nodes: ") for rule in stonith.rules(spec(2), 2))
    assert stonith.rules(spec(3), 3) == ()


def test_a_proof_is_for_one_agent_its_options_and_one_map() -> None:
    first = stonith.fingerprint(spec(), MEMBERS[:3])
    assert stonith.fingerprint(spec(), MEMBERS[:3]) == first
    assert stonith.fingerprint(spec(), reversed(MEMBERS[:3])) == first
    others = {
        stonith.fingerprint(spec(), MEMBERS[:2]),
        stonith.fingerprint(spec(), (replace(MEMBERS[0], instance_id="i-1"), *MEMBERS[1:3])),
        stonith.fingerprint(spec(options={"power_timeout": 9}), MEMBERS[:3]),
        stonith.fingerprint(spec(agent="fence_dummy"), MEMBERS[:3]),
    }
    assert first not in others
    assert len(others) == 4


MAPS = {
    "in order": ("a:i-1;b:i-2", []),
    "by white space": ("b:i-2 a:i-1", []),
    "with equals signs": ("a=i-1;b=i-2", []),
    "across a line break": ("a:i-1\nb:i-2", []),
    "swapped": (
        "a:i-2;b:i-1",
        ["a to i-2, but that node is i-1", "b to i-1, but that node is i-2"],
    ),
    "short": ("a:i-1", ["leaves out b"]),
    "long": ("a:i-1;b:i-2;c:i-3", ["names c"]),
    "broken by a line break": ("a:i-1;b:\ni-2", ["not a list"]),
    "twice": ("a:i-1;a:i-2", ["not a list"]),
    "empty": ("", ["not a list"]),
}


@pytest.mark.parametrize("case", MAPS)
def test_invalid_host_map_is_reported(case: str) -> None:
    text, wanted = MAPS[case]
    members = (Member("i-1", "a", "10.0.0.11"), Member("i-2", "b", "10.0.0.12"))
    found = list(stonith.wrong_map(cib_reader.host_map(text), members))
    assert len(found) == len(wanted)
    assert all(words in said for words, said in zip(wanted, found, strict=True))


def test_members_must_match_the_instances_in_ec2() -> None:
    listed = instances()[:3]
    members = tuple(Member(one.instance_id, f"n{one.address}", one.address) for one in listed)
    assert list(stonith.mistaken(members, listed)) == []
    swapped = (
        replace(members[0], instance_id=members[1].instance_id),
        replace(members[1], instance_id=members[0].instance_id),
        members[2],
    )
    found = list(stonith.mistaken(swapped, listed))
    assert len(found) == 2
    assert f"EC2 has that instance at {listed[1].address}" in found[0]
    gone = (replace(listed[0], state=InstanceState.TERMINATED), *listed[1:])
    [dead] = stonith.mistaken(members, gone)
    assert "is terminated" in dead
    [unknown] = stonith.mistaken(members, listed[1:])
    assert "EC2 knows no instance" in unknown


def test_every_value_has_its_reason() -> None:
    for command in commands(spec(2)):
        for word in command.argv:
            name, separator, _ = word.partition("=")
            if separator and name not in {"timeout", "interval"}:
                assert f"{name}: " in command.why


@pytest.mark.parametrize(
    ("options", "wanted", "name"),
    [
        ({"access_key": "AKIA"}, messages.OPTION_SECRET, "access_key"),
        ({"secret_key": "xyzzy"}, messages.OPTION_SECRET, "secret_key"),
        ({"--force": True}, messages.OPTION_NAME_INVALID, "'--force'"),
        ({"pcmk_host_map": "a:i-1\nb:i-2"}, messages.OPTION_NOT_PRINTABLE, "pcmk_host_map"),
    ],
)
def test_secret_option_is_refused_and_not_echoed(
    options: dict[str, Scalar], wanted: Message, name: str
) -> None:
    [problem] = without_keys(stonith.validate(spec(options=options)))
    assert problem == wanted(where="[fencing.options]", name=name)
    assert not any(str(value) in problem.sentence for value in options.values())


def test_sane_options_are_not_refused() -> None:
    assert stonith.validate(spec(options={"pcmk_host_map": "a:i-1;b:i-2"})) == ()
    given: dict[str, Scalar] = {"power_timeout": 9, "pcmk_delay_max": 9, "stonith-timeout": "9s"}
    assert stonith.validate(spec(options=given), MEMBERS[:3], PARAMETERS) == ()


def test_unknown_agent_option_is_refused_by_name() -> None:
    [problem] = without_keys(
        stonith.validate(spec(options={"pwer_timeout": 9}), MEMBERS[:3], PARAMETERS)
    )
    assert problem == messages.OPTION_UNKNOWN(
        where="[fencing.options]",
        names="pwer_timeout",
        agent="fence_aws",
        describe="pcs stonith describe fence_aws",
    )


def test_a_given_map_that_would_fence_wrongly_is_refused() -> None:
    one, other, third = MEMBERS[:3]
    swapped = f"{one.name}:{other.instance_id};{other.name}:{one.instance_id}"
    options: dict[str, Scalar] = {"pcmk_host_map": f"{swapped};{third.name}:{third.instance_id}"}
    [problem] = stonith.validate(spec(options=options), MEMBERS[:3], PARAMETERS)
    assert problem.code == SPEC_HOST_MAP_WRONG.code
    assert all(name in problem.params["why"] for name in (one.name, other.name))
