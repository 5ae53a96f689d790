"""Resources: an address is a group in the documented order; invalid resources are rejected."""

from dataclasses import replace
from ipaddress import IPv4Address, IPv4Network

import pytest

from generated_specs import agents, commands, problems, without_keys
from muster_common.messages.message import Message, Problem
from muster_common.messages.tables import addresses as messages
from muster_common.messages.tables.common import (
    CIB_ID_TWICE,
    OPTION_NAME_INVALID,
    OPTION_NOT_PRINTABLE,
    OPTION_SECRET,
)
from muster_common.messages.tables.resources import (
    CLONE_ID_INVALID,
    CLONE_IN_GROUP,
    CLONE_WITHOUT_INSTANCES,
    GROUP_EMPTY,
    GROUP_TWICE,
    GROUP_WITH_ADDRESS_CLONED,
    OPERATION_INTERVAL_TWICE,
    OPERATION_NAME_INVALID,
)
from muster_common.model.cloud import Instance
from muster_common.model.config_diff import PcsCommand
from muster_spec.spec.schema import Cluster, Spec
from muster_spec.spec.sections.addresses import Address, AddressAgent, AddressKind, DnsName
from muster_spec.spec.sections.resources import Group, Resource
from muster_spec.spec.sections.values import Options
from muster_spec.tables import resource_ids
from muster_spec.tables.addresses import base, floating_ip_checks
from samples import instances

SUBNET = IPv4Network("10.0.0.0/20")
VPC = (IPv4Network("10.0.0.0/16"), IPv4Network("172.31.0.0/24"))
PRIVATE = IPv4Address("10.0.0.68")
ELASTIC = IPv4Address("35.169.153.122")
OLD: dict[str, frozenset[str]] = {
    "awsvip": frozenset({"secondary_private_ip", "profile"}),
    "awseip": frozenset({"elastic_ip", "profile"}),
}
NEW = {agent: names | {"auth_type", "region"} for agent, names in OLD.items()}


def spec(*address: Address, resource: tuple[Resource, ...] = ()) -> Spec:
    return Spec(Cluster("web", 3), address=address, resource=resource)


def overlay(
    ip: str = "192.168.10.10",
    *,
    tables: tuple[str, ...] = ("rtb-1", "rtb-2"),
    elastic_ip: IPv4Address | None = None,
) -> Address:
    return Address(
        IPv4Address(ip), kind=AddressKind.OVERLAY, route_tables=tables, elastic_ip=elastic_ip
    )


def plan(wanted: Spec, parameters: dict[str, frozenset[str]] = OLD) -> tuple[PcsCommand, ...]:
    elastics = {PRIVATE: (str(ELASTIC), "eipalloc-1")}
    keys = ("address", "resource", "group")
    return commands(wanted, *keys, subnet=SUBNET, agents=agents(parameters), elastics=elastics)


def test_the_interface_first_then_the_kernel_then_the_elastic_address() -> None:
    commands = plan(spec(Address(PRIVATE, elastic_ip=ELASTIC)))
    assert [command.argv[3] for command in commands] == [
        "ocf:heartbeat:awsvip",
        "ocf:heartbeat:IPaddr2",
        "ocf:heartbeat:awseip",
    ]
    assert {command.argv[-2:] for command in commands} == {("--group", "networking-group")}


def test_the_addresses_and_ids_go_where_the_agents_want_them() -> None:
    vip, kernel, elastic = plan(spec(Address(PRIVATE, elastic_ip=ELASTIC)))
    assert "secondary_private_ip=10.0.0.68" in vip.argv
    assert {"ip=10.0.0.68", "cidr_netmask=20"} <= set(kernel.argv)
    assert {
        "elastic_ip=35.169.153.122",
        "allocation_id=eipalloc-1",
        "private_ip_address=10.0.0.68",
    } <= set(elastic.argv)


def test_aws_agents_get_long_timeouts_and_intervals() -> None:
    vip, *_ = plan(spec(Address(PRIVATE)))
    operations = vip.argv[vip.argv.index("op") :]
    assert operations[:8] == (
        *("op", "start", "timeout=90s", "stop", "timeout=60s", "on-fail=ignore"),
        *("monitor", "interval=60s"),
    )


def test_pauses_are_short_but_imds_gets_its_time() -> None:
    [vip, _] = plan(spec(Address(PRIVATE)))
    assert "api_delay=1" in vip.argv
    vip, _, elastic = plan(spec(Address(PRIVATE, elastic_ip=ELASTIC)))
    assert not [word for word in vip.argv if word.startswith("api_delay")]
    assert "api_delay=1" in elastic.argv


def test_parameters_follow_the_metadata_not_a_version() -> None:
    wanted = spec(Address(PRIVATE, elastic_ip=ELASTIC))
    assert not [w for command in plan(wanted) for w in command.argv if w.startswith("auth_type")]
    vip, kernel, elastic = plan(wanted, NEW)
    assert {"auth_type=role", "region=eu-west-1"} <= set(vip.argv) & set(elastic.argv)
    assert "auth_type=role" not in kernel.argv


def test_resource_with_every_key() -> None:
    web = Resource(
        "web",
        "systemd:nginx",
        group="networking-group",
        options={"flag": True},
        operations={"monitor": {"interval": "10s", "timeout": "20s"}, "stop": {"timeout": "9s"}},
        meta={"priority": 5},
    )
    [command] = plan(spec(resource=(web,)))
    assert command.argv == (
        *("resource", "create", "web", "ocf:muster:service", "unit=nginx", "flag=true"),
        *("op", "monitor", "interval=10s", "timeout=20s", "stop", "timeout=9s"),
        *("start", "timeout=990s"),
        *("meta", "priority=5", "--group", "networking-group"),
    )


def test_clones_and_groups_follow_their_members() -> None:
    wanted = Spec(
        Cluster("web", 3),
        resource=(
            Resource("one", "systemd:one", clone={"interleave": True}),
            Resource("two", "systemd:two", group="both"),
        ),
        group=(Group("both", meta={"priority": 5}, clone=True),),
    )
    created, *rest = [command.argv for command in plan(wanted)][1:]
    assert created[:3] == ("resource", "create", "two")
    assert rest == [
        ("resource", "meta", "both", "priority=5"),
        ("resource", "clone", "one"),
        ("resource", "meta", "one-clone", "interleave=true"),
        ("resource", "clone", "both"),
    ]


def test_several_monitors_of_one_resource_reach_pcs() -> None:
    monitors: tuple[Options, ...] = (
        {"interval": "9s", "role": "Promoted"},
        {"interval": "10s", "role": "Unpromoted"},
    )
    db = Resource("db", "ocf:pacemaker:Stateful", operations={"monitor": monitors})
    [command] = plan(spec(resource=(db,)))
    assert command.argv[4:] == (
        *("op", "monitor", "interval=9s", "role=Promoted"),
        *("monitor", "interval=10s", "role=Unpromoted"),
    )


@pytest.mark.parametrize(
    ("first", "second", "refused"),
    [
        ({"interval": "60s", "role": "Promoted"}, {"interval": "1min"}, True),
        ({"interval": 60}, {"role": "Promoted"}, True),  # pcs writes 60 s where none is given
        ({"interval": "PT1M"}, {"interval": "60s"}, False),  # pcs and Pacemaker are to judge that
        ({"interval": "500ms"}, {"interval": "1s"}, False),
    ],
)
def test_two_operations_of_one_interval_are_refused(
    first: Options, second: Options, *, refused: bool
) -> None:
    db = Resource("db", "ocf:pacemaker:Stateful", operations={"monitor": (first, second)})
    twice = OPERATION_INTERVAL_TWICE(where="[[resource]] db", name="monitor")
    assert without_keys(problems(spec(resource=(db,)), SUBNET)) == ((twice,) if refused else ())


def test_the_id_of_a_clone_is_its_name_and_no_meta_attribute() -> None:
    named = Resource("one", "systemd:one", clone={"id": "ones", "interleave": True})
    assert [command.argv for command in plan(spec(resource=(named,)))][1:] == [
        ("resource", "clone", "one", "ones"),
        ("resource", "meta", "ones", "interleave=true"),
    ]
    only = replace(named, clone={"id": "ones"})
    assert len(plan(spec(resource=(only,)))) == 2
    wrong = replace(named, clone={"id": "--force"})
    assert without_keys(problems(spec(resource=(wrong,)), SUBNET)) == (
        CLONE_ID_INVALID(where="[[resource]] one", id="'--force'"),
    )
    other = Resource("ones", "systemd:two")
    assert without_keys(problems(spec(resource=(named, other)), SUBNET)) == (
        CIB_ID_TWICE(name="ones", count=2),
    )


CLONED = Resource("one", "systemd:one", clone=True)


@pytest.mark.parametrize(
    ("resource", "group", "wanted"),
    [
        (
            replace(CLONED, group="networking-group"),
            (),
            CLONE_IN_GROUP(resource="one", group="networking-group"),
        ),
        (
            replace(CLONED, clone={"clone-max": 0}),
            (),
            CLONE_WITHOUT_INSTANCES(where="[[resource]] one", name="clone-max"),
        ),
        (
            replace(CLONED, clone={"--x": 1}),
            (),
            OPTION_NAME_INVALID(where="[[resource]] one clone", name="'--x'"),
        ),
        (CLONED, (Group("nobody"),), GROUP_EMPTY(group="nobody")),
        (
            CLONED,
            (Group("networking-group"), Group("networking-group")),
            GROUP_TWICE(group="networking-group", count=2),
        ),
        (
            CLONED,
            (Group("networking-group", clone=True),),
            GROUP_WITH_ADDRESS_CLONED(group="networking-group", address=PRIVATE),
        ),
        (
            CLONED,
            (Group("networking-group", meta={"a b": 1}),),
            OPTION_NAME_INVALID(where="[[group]] networking-group meta", name="'a b'"),
        ),
        (replace(CLONED, id="one-clone", clone=False), (), None),
    ],
)
def test_unclonable_resource_is_refused(
    resource: Resource, group: tuple[Group, ...], wanted: Problem | None
) -> None:
    asked = replace(spec(Address(PRIVATE), resource=(resource,)), group=group)
    assert without_keys(problems(asked, SUBNET)) == (() if wanted is None else (wanted,))


def test_a_clones_own_name_is_taken() -> None:
    other = Resource("one-clone", "systemd:two")
    [problem] = without_keys(problems(spec(resource=(CLONED, other)), SUBNET))
    assert problem == CIB_ID_TWICE(name="one-clone", count=2)


def test_addresses_lead_their_group() -> None:
    commands = plan(spec(Address(PRIVATE), resource=(Resource("web", "systemd:nginx"),)))
    assert [command.argv[2] for command in commands] == ["privip-10-0-0-68", "vip-10-0-0-68", "web"]


def test_the_wanted_ids_are_those_the_plan_creates() -> None:
    wanted = spec(
        Address(PRIVATE, elastic_ip=ELASTIC),
        Address(IPv4Address("10.0.0.69"), group="other"),
        resource=(Resource("web", "systemd:nginx"),),
    )
    created = tuple(command.argv[2] for command in plan(wanted))
    assert resource_ids.wanted_ids(wanted) == ("fence-web", *created)


@pytest.mark.parametrize(
    ("address", "wanted"),
    [
        (Address(IPv4Address("10.0.16.1")), messages.ADDRESS_OUTSIDE_SUBNET),
        (Address(IPv4Address("10.0.0.3")), messages.ADDRESS_RESERVED),
        (Address(IPv4Address("10.0.15.255")), messages.ADDRESS_RESERVED),
        (Address(PRIVATE, route_tables=("rtb-1",)), messages.ROUTE_TABLES_UNUSED),
        (overlay("192.168.0.1", tables=()), messages.OVERLAY_WITHOUT_ROUTE_TABLES),
        (overlay("10.0.77.1"), messages.OVERLAY_INSIDE_VPC),
        (overlay("10.0.99.1"), messages.OVERLAY_INSIDE_VPC),
        (overlay("172.31.0.1"), messages.OVERLAY_INSIDE_VPC),
        (overlay("192.168.0.1", elastic_ip=ELASTIC), messages.OVERLAY_WITH_ELASTIC_IP),
    ],
)
def test_addresses_that_cannot_float_are_refused(address: Address, wanted: Message) -> None:
    [problem] = problems(spec(address), SUBNET, VPC)
    assert (problem.code, problem.params["address"]) == (wanted.code, str(address.private_ip))


@pytest.mark.parametrize("last", ["10.0.0.4", "10.0.15.254"])
def test_the_first_and_last_free_address_can_float(last: str) -> None:
    assert problems(spec(Address(IPv4Address(last))), SUBNET) == ()


@pytest.mark.parametrize(
    "resource",
    [
        Resource("vip-10-0-0-68", "systemd:nginx"),
        Resource("networking-group", "systemd:nginx"),
        Resource("fence-web", "systemd:nginx"),
    ],
)
def test_name_is_unique_in_the_cib(resource: Resource) -> None:
    [problem] = without_keys(problems(spec(Address(PRIVATE), resource=(resource,)), SUBNET))
    assert problem == CIB_ID_TWICE(name=resource.id, count=2)


@pytest.mark.parametrize(
    ("resource", "wanted", "name"),
    [
        (
            Resource("a", "systemd:a", options={"--force": "x"}),
            OPTION_NAME_INVALID,
            "'--force'",
        ),
        (Resource("a", "systemd:a", meta={"-f": "x"}), OPTION_NAME_INVALID, "'-f'"),
        (
            Resource("a", "systemd:a", operations={"--wait": {"interval": "1s"}}),
            OPERATION_NAME_INVALID,
            "'--wait'",
        ),
        (
            Resource("a", "systemd:a", operations={"monitor": {"a b": 1}}),
            OPTION_NAME_INVALID,
            "'a b'",
        ),
        (
            Resource("a", "ocf:heartbeat:pgsql", options={"rep_password": "x"}),
            OPTION_SECRET,
            "rep_password",
        ),
        (
            Resource("a", "systemd:a", options={"text": "one\ntwo"}),
            OPTION_NOT_PRINTABLE,
            "text",
        ),
    ],
)
def test_unsafe_pcs_arguments_are_refused(resource: Resource, wanted: Message, name: str) -> None:
    [problem] = problems(spec(resource=(resource,)), SUBNET)
    assert (problem.code, problem.params["name"]) == (wanted.code, name)


def test_an_overlay_address_is_one_resource_that_leads_every_route_table() -> None:
    wanted = spec(overlay())
    [command] = commands(wanted, "address", agents=agents(OLD), interface="ens5")
    assert command.argv[:4] == (
        *("resource", "create", "overlay-192-168-10-10"),
        "ocf:heartbeat:aws-vpc-move-ip",
    )
    assert {"ip=192.168.10.10", "routing_table=rtb-1,rtb-2", "interface=ens5"} <= set(command.argv)
    assert resource_ids.address_ids(wanted) == {"192.168.10.10": "overlay-192-168-10-10"}
    assert problems(wanted, SUBNET, VPC) == ()


def test_agents_are_those_that_the_addresses_need() -> None:
    assert base.aws_agents(spec()) == frozenset()
    assert base.aws_agents(spec(Address(PRIVATE))) == {"awsvip"}
    assert base.aws_agents(spec(overlay(), Address(PRIVATE, elastic_ip=ELASTIC))) == {
        *("awsvip", "awseip", "aws-vpc-move-ip"),
    }


def test_an_overlay_address_of_a_shared_vpc_moves_with_the_role_of_its_owner() -> None:
    role = "arn:aws:iam::210987654321:role/routes"
    shared = replace(overlay(), route_table_role=role)
    [command] = commands(spec(shared), "address")
    assert {f"routing_table_role={role}", "lookup_type=NetworkInterfaceId"} <= {*command.argv}


def test_a_dns_name_comes_last_in_its_group_and_leads_to_the_nodes_own_address() -> None:
    name = DnsName("dns", "db.example.com", "Z123", ttl=5, group="db")
    wanted = Spec(Cluster("web", 3), address=(name,), resource=(Resource("data", "a:b", "db"),))
    data, command = plan(wanted, {"aws-vpc-route53": frozenset({"auth_type", "region"})})
    assert data.argv[2] == "data"
    assert command.argv == (
        *("resource", "create", "dns-db.example.com", "ocf:heartbeat:aws-vpc-route53"),
        "awscli=/usr/libexec/muster/muster-aws-text",
        *("hostedzoneid=Z123", "fullname=db.example.com.", "ttl=5"),
        *("auth_type=role", "region=eu-west-1"),
        *("op", "start", "timeout=120s", "stop", "timeout=60s"),
        *("monitor", "interval=60s", "timeout=120s", "on-fail=ignore"),
        *("monitor", "interval=0s", "timeout=30s", "on-fail=ignore"),
        *("meta", "critical=false", "--group", "db"),
    )
    assert resource_ids.wanted_ids(wanted) == ("fence-web", "dns-db.example.com", "data")


def test_agreeing_route_tables_are_summarized() -> None:
    assert floating_ip_checks.routed_to({"rtb-1": "i-1", "rtb-2": "i-1"}) == "i-1"
    assert (
        floating_ip_checks.routed_to({"rtb-1": "i-1", "rtb-2": "i-2"}) == "rtb-1: i-1, rtb-2: i-2"
    )
    assert (
        floating_ip_checks.routed_to({"rtb-1": "i-1", "rtb-2": ""}) == "rtb-1: i-1, rtb-2: no route"
    )
    assert "no route" in floating_ip_checks.routed_to({"rtb-1": ""})


FOUNDERS = tuple(
    replace(one, source_dest_check=False, interface_id="eni-1") for one in instances()[:3]
)

HINDERED: dict[
    str, tuple[Address, tuple[Instance, ...], dict[str, str], dict[str, str], Problem]
] = {
    "several subnets": (
        *(Address(PRIVATE), (replace(FOUNDERS[0], subnet_id="s-2"), FOUNDERS[1]), {}, {}),
        messages.ADDRESS_IN_SEVERAL_SUBNETS(
            address=PRIVATE,
            places=f"{FOUNDERS[0].instance_id} in s-2, {FOUNDERS[1].instance_id} in"
            f" {FOUNDERS[1].subnet_id}",
        ),
    ),
    "used by a stranger": (
        *(Address(PRIVATE), FOUNDERS, {"10.0.0.68": "i-stranger"}, {}),
        messages.ADDRESS_IN_USE(address=PRIVATE, holder="i-stranger"),
    ),
    "a founder's own": (
        *(Address(IPv4Address("10.0.0.11")), FOUNDERS, {}, {}),
        messages.ADDRESS_IN_USE(address="10.0.0.11", holder=FOUNDERS[0].instance_id),
    ),
    "elastic elsewhere": (
        *(Address(PRIVATE, elastic_ip=ELASTIC), FOUNDERS, {}, {str(ELASTIC): "i-stranger"}),
        messages.ELASTIC_IP_IN_USE(elastic_ip=ELASTIC, holder="i-stranger"),
    ),
    "check is on": (
        *(overlay(), (replace(FOUNDERS[0], source_dest_check=True), *FOUNDERS[1:]), {}, {}),
        messages.SOURCE_DEST_CHECK_ON(
            address="192.168.10.10", instance=FOUNDERS[0].instance_id, interface="eni-1"
        ),
    ),
    "no route": (
        *(overlay(), FOUNDERS, {"192.168.10.10": "rtb-1: i-1, rtb-2: no route"}, {}),
        messages.ROUTE_MISSING(
            address="192.168.10.10", targets="rtb-1: i-1, rtb-2: no route", interface="eni-1"
        ),
    ),
}


@pytest.mark.parametrize("case", HINDERED)
def test_an_address_that_ec2_cannot_give_now_is_reported(case: str) -> None:
    address, founders, holders, elastics, wanted = HINDERED[case]
    found = floating_ip_checks.hindrances(spec(address), founders, holders, elastics)
    assert found == (wanted,)


def test_addresses_that_founders_hold_already_are_no_hindrance() -> None:
    own = FOUNDERS[1].instance_id
    wanted = spec(overlay(), Address(PRIVATE, elastic_ip=ELASTIC))
    holders = {"10.0.0.68": own, "192.168.10.10": own}
    assert floating_ip_checks.hindrances(wanted, FOUNDERS, holders, {str(ELASTIC): own}) == ()
    assert floating_ip_checks.hindrances(wanted, FOUNDERS, {}, {}) == ()


def test_our_own_agent_is_one_resource_for_all_of_an_address() -> None:
    wanted = spec(Address(PRIVATE, elastic_ip=ELASTIC, agent=AddressAgent.MUSTER))
    [command] = plan(wanted)
    assert command.argv[:7] == (
        *("resource", "create", "vip-10-0-0-68", "ocf:muster:awsaddress", "ip=10.0.0.68"),
        *("elastic_ip=35.169.153.122", "allocation_id=eipalloc-1"),
    )
    assert command.argv[-2:] == ("--group", "networking-group")
    assert resource_ids.wanted_ids(wanted) == ("fence-web", "vip-10-0-0-68")
    assert resource_ids.address_ids(wanted) == {"10.0.0.68": "vip-10-0-0-68"}
    assert base.aws_agents(wanted) == frozenset()


def test_our_own_agent_moves_the_routes_to_an_overlay_address() -> None:
    wanted = spec(replace(overlay(), agent=AddressAgent.MUSTER))
    [command] = plan(wanted)
    assert command.argv[2:6] == (
        *("overlay-192-168-10-10", "ocf:muster:awsaddress"),
        *("ip=192.168.10.10", "route_tables=rtb-1,rtb-2"),
    )
    assert resource_ids.address_ids(wanted) == {"192.168.10.10": "overlay-192-168-10-10"}


def test_a_shared_vpcs_route_tables_need_the_distributions_agent() -> None:
    role = "arn:aws:iam::123456789012:role/routes"
    address = Address(
        IPv4Address("192.168.1.1"),
        kind=AddressKind.OVERLAY,
        route_tables=("rtb-1",),
        route_table_role=role,
        agent=AddressAgent.MUSTER,
    )
    [refusal] = floating_ip_checks.validate_overlay(address, (SUBNET,))
    assert refusal.code == messages.ROUTE_TABLE_ROLE_UNUSABLE.code
