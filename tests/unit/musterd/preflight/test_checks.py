"""Every check, once passed and once failed: each failure has its own message."""

from collections.abc import Callable
from dataclasses import replace
from ipaddress import IPv4Address

import pytest

from muster_common.messages import migration, peers, phases
from muster_common.messages.cloud import aws
from muster_common.messages.host import CLOUD_SETUP_ON, PROGRAM_NOT_INSTALLED
from muster_common.messages.message import Problem, Severity
from muster_common.messages.spec import NO_CLUSTER_NAME
from muster_common.messages.tables.addresses import ADDRESS_IN_SEVERAL_SUBNETS, SOURCE_DEST_CHECK_ON
from muster_common.model.cloud import Contact, GroupRule
from muster_spec.protocol.node_facts import CorosyncConfig
from muster_spec.spec.sections.addresses import Address, AddressKind
from muster_spec.spec.sections.cluster_tables import Corosync, Quorum, QuorumDevice
from muster_spec.spec.sections.fencing import Fencing
from muster_spec.spec.sections.resources import Resource
from musterd.preflight.checks import checks
from musterd.preflight.observations import Check, Connectivity, Observations
from samples import IDS, NAMES, facts, instances, settings

GROUP = "sg-1"
OPEN = {2224: Contact.OPEN, 7224: Contact.OPEN}
RULES = {
    GROUP: (
        GroupRule(False, "tcp", (2224, 2224), groups=(GROUP,)),
        GroupRule(False, "tcp", (7224, 7224), groups=(GROUP,)),
        GroupRule(False, "udp", (5404, 5412), groups=(GROUP,)),
        GroupRule(True, "-1", (0, 65_535), ranges=("0.0.0.0/0",)),
    )
}


def well() -> Observations:
    """A node of three where nothing is wrong, with an awsvip and an overlay address."""
    spec = replace(
        settings().spec,
        address=(
            Address(IPv4Address("10.0.0.68")),
            Address(IPv4Address("192.168.1.1"), kind=AddressKind.OVERLAY, route_tables=("rtb-1",)),
        ),
    )
    founders = tuple(
        replace(
            one,
            zone="eu-west-1a",
            source_dest_check=False,
            profile="arn:x",
            groups=(GROUP,),
            interface_id="eni-1",
        )
        for one in instances()[:3]
    )
    return Observations(
        own_id=IDS[0],
        own_name=NAMES[0],
        spec=spec,
        facts=replace(facts(), versions={"pcs": "0.11.5"}),
        peer_facts={NAMES[1]: replace(facts(2), versions={"pcs": "0.11.5"})},
        instances=founders,
        rules=RULES,
        permissions={"ec2:StopInstances of i-2": None},
        connectivity=(
            Connectivity(IDS[1], NAMES[1], "10.0.0.12", "", OPEN, OPEN, True, True, 0.1),
            Connectivity(IDS[2], NAMES[2], "10.0.0.13", "", OPEN, OPEN, True, True, -0.1),
        ),
    )


def way(seen: Observations, **changes: object) -> Observations:
    """The same with another way to the first peer."""
    first, *others = seen.connectivity
    return replace(seen, connectivity=(replace(first, **changes), *others))  # type: ignore[arg-type]


def instance(seen: Observations, **changes: object) -> Observations:
    """The same with another first founder."""
    first, *others = seen.instances
    return replace(seen, instances=(replace(first, **changes), *others))  # type: ignore[arg-type]


def own(seen: Observations, **changes: object) -> Observations:
    """The same with other facts of this node."""
    assert seen.facts is not None
    return replace(seen, facts=replace(seen.facts, **changes))  # type: ignore[arg-type]


def named(found: tuple[Check, ...], name: str) -> list[Problem]:
    return [check.problem for check in found if check.name == name]


def test_a_rule_for_a_prefix_list_leaves_the_port_unproven() -> None:
    """What is in the list is not read, so the port may be open."""
    listed = GroupRule(False, "tcp", (2224, 2224), lists=("pl-1",))
    found = checks(replace(well(), rules={GROUP: (*RULES[GROUP][1:], listed)}))
    [problem] = [p for p in named(found, "security-groups") if p.code == peers.GROUP_BLOCKS_IN.code]
    assert problem.severity is Severity.UNPROVEN


def with_agents(number, *resources):
    return replace(well(), spec=replace(settings().for_cluster(number).spec, resource=resources))


@pytest.mark.parametrize("number", [1, 2])
def test_cluster_that_keeps_other_agents_is_told_their_risks(number):
    [found] = named(checks(with_agents(number, Resource("web", "systemd:web"))), "agents")
    assert found.why == migration.AGENT_RISKS[number]
    assert (found.code, found.severity) == ("edition-outdated", Severity.WARNING)


@pytest.mark.parametrize(
    ("number", "agent"), [(2, "ocf:heartbeat:Dummy"), (3, "systemd:web"), (6, "systemd:web")]
)
def test_number_that_selects_musters_agents_is_not_reported(number, agent):
    assert not named(checks(with_agents(number, Resource("web", agent))), "agents")


def test_pending_migration_is_reported_once():
    seen = replace(well(), facts=replace(well().facts, needs_migration=True))
    [found] = named(checks(seen), "migration")
    assert (found.code, found.severity) == (migration.MIGRATION_PENDING.code, Severity.WARNING)
    reason = migration.MIGRATION_WOULD_DISTURB(actions="stop web")
    explained = checks(replace(seen, troubles=(reason,)))
    assert [x.problem for x in explained if x.problem.code.startswith("migration-")] == [reason]


def test_every_group_of_checks_passes_on_a_healthy_node() -> None:
    found = checks(well())
    bad = [check for check in found if check.problem.severity is not Severity.OK]
    assert bad == [Check("permissions", aws.ADDRESS_MOVES_UNPROVEN())]
    assert {check.name for check in found} == {
        *("other-controllers", "detection", "endpoints", "profile"),
        *("musterd", "software", "preparation", "corosync", "versions"),
        *("permissions", "metadata", "ports", "security-groups", "clock", "placement"),
        *("source-dest-check", "limits", "auto-recovery"),
    }
    ports = named(found, "ports")
    for source, target in ((NAMES[0], NAMES[1]), (NAMES[1], NAMES[0])):
        for protocol, port in (("TCP", 2224), ("TCP", 7224), ("UDP", 5405)):
            reached = peers.PORT_OPEN(source=source, protocol=protocol, port=port, target=target)
            assert reached in ports


Spoil = Callable[[Observations], Observations]
DENIED = aws.DENIED(action="ec2:X", why="UnauthorizedOperation")
OUT, IN = {"source": NAMES[0], "target": NAMES[1]}, {"source": NAMES[1], "target": NAMES[0]}
ALL_PAIRS = ", ".join(f"{a} to {b}" for a in IDS[:3] for b in IDS[:3] if a != b)

SPOILT: dict[str, tuple[Spoil, str, Problem]] = {
    "spec": (
        lambda seen: replace(seen, spec=None, troubles=(NO_CLUSTER_NAME(file="x"),)),
        "musterd",
        NO_CLUSTER_NAME(file="x"),
    ),
    "package": (
        lambda seen: own(seen, missing=(PROGRAM_NOT_INSTALLED(program="aws"),)),
        "software",
        PROGRAM_NOT_INSTALLED(program="aws"),
    ),
    "not surveyed": (
        lambda seen: replace(seen, facts=None),
        "software",
        phases.SURVEY_MISSING(),
    ),
    "nm-cloud-setup": (
        lambda seen: own(seen, unprepared=(CLOUD_SETUP_ON(),)),
        "preparation",
        CLOUD_SETUP_ON(),
    ),
    "Auto Scaling group": (
        lambda seen: instance(seen, scaling_group="web"),
        "other-controllers",
        aws.SCALING_GROUP_ACTS(instance=IDS[0], group="web"),
    ),
    "address added at boot": (
        lambda seen: replace(seen, configured=("10.0.0.68",)),
        "other-controllers",
        aws.FLOATING_IP_CONFIGURED(address="10.0.0.68"),
    ),
    "stub": (
        lambda seen: own(seen, corosync=CorosyncConfig.STUB),
        "corosync",
        phases.STUB_CLUSTER(),
    ),
    "foreign": (
        lambda seen: own(seen, corosync=CorosyncConfig.FOREIGN, corosync_detail="'theirs'"),
        "corosync",
        phases.FOREIGN_CLUSTER(why="'theirs'"),
    ),
    "versions unknown": (
        lambda seen: replace(seen, peer_facts={}),
        "versions",
        peers.VERSIONS_UNKNOWN(),
    ),
    "versions": (
        lambda seen: own(seen, versions={"pcs": "0.11.9"}),
        "versions",
        peers.VERSIONS_DIFFER(
            program="pcs", versions=f"{NAMES[0]} has 0.11.9, {NAMES[1]} has 0.11.5"
        ),
    ),
    "TCP out": (
        lambda seen: way(seen, there={**OPEN, 2224: Contact.SILENT}),
        "ports",
        peers.PORT_BLOCKED(protocol="TCP", port=2224, **OUT),
    ),
    "TCP in": (
        lambda seen: way(seen, back={**OPEN, 7224: Contact.SILENT}),
        "ports",
        peers.PORT_BLOCKED(protocol="TCP", port=7224, **IN),
    ),
    "nothing listens": (
        lambda seen: way(seen, there={**OPEN, 2224: Contact.REFUSED}),
        "ports",
        peers.PORT_NOT_SERVED(service="pcsd", port=2224, target=NAMES[1]),
    ),
    "UDP out": (
        lambda seen: way(seen, udp_there=False),
        "ports",
        peers.PORT_BLOCKED(protocol="UDP", port=5405, **OUT),
    ),
    "UDP in": (
        lambda seen: way(seen, udp_back=False),
        "ports",
        peers.PORT_BLOCKED(protocol="UDP", port=5405, **IN),
    ),
    "UDP port taken": (
        lambda seen: way(seen, udp_there=None),
        "ports",
        peers.UDP_PORT_HELD(port=5405, peer=NAMES[1], **OUT),
    ),
    "silent peer": (
        lambda seen: way(seen, trouble="no response within 4 s", udp_back=False),
        "ports",
        peers.PORTS_NOT_TRIED(why="no response within 4 s", **IN),
    ),
    "silent peer and UDP": (
        lambda seen: way(seen, trouble="no response within 4 s", udp_back=False),
        "ports",
        peers.UDP_NOT_TRIED(port=5405, peer=NAMES[1], **IN),
    ),
    "rules unread": (
        lambda seen: replace(seen, groups=DENIED),
        "security-groups",
        DENIED.having(Severity.UNPROVEN),
    ),
    "rule in": (
        lambda seen: replace(seen, rules={GROUP: RULES[GROUP][1:]}),
        "security-groups",
        peers.GROUP_BLOCKS_IN(protocol="TCP", port=2224, pairs=ALL_PAIRS),
    ),
    "rule out": (
        lambda seen: replace(seen, rules={GROUP: RULES[GROUP][:-1]}),
        "security-groups",
        peers.GROUP_BLOCKS_OUT(protocol="UDP", port=5405, pairs=ALL_PAIRS),
    ),
    "clock": (
        lambda seen: way(seen, offset=3.0),
        "clock",
        peers.CLOCK_DIFFERS(peer=NAMES[1], seconds="3.0", direction="ahead of"),
    ),
    "clock far off": (
        lambda seen: way(seen, offset=-400.0),
        "clock",
        peers.CLOCK_DIFFERS(peer=NAMES[1], seconds="400.0", direction="behind").having(
            Severity.ERROR
        ),
    ),
    "EC2 refuses": (lambda seen: replace(seen, cloud=DENIED), "endpoints", DENIED),
    "secrets refused": (lambda seen: replace(seen, secrets=DENIED), "endpoints", DENIED),
    "permission": (
        lambda seen: replace(seen, permissions={"ec2:X of i-2": DENIED}),
        "permissions",
        replace(DENIED, what=f"ec2:X of i-2: {DENIED.what}"),
    ),
    "IMDSv1": (
        lambda seen: instance(seen, tokens_required=False),
        "metadata",
        aws.METADATA_V1(instance=IDS[0]),
    ),
    "hop limit": (
        lambda seen: instance(seen, hop_limit=64),
        "metadata",
        aws.METADATA_HOPS(instance=IDS[0], hops=64),
    ),
    "profile": (
        lambda seen: instance(seen, profile=""),
        "profile",
        aws.PROFILE_MISSING(instance=IDS[0]),
    ),
    "source/destination check": (
        lambda seen: instance(seen, source_dest_check=True),
        "source-dest-check",
        SOURCE_DEST_CHECK_ON(instance=IDS[0], address="192.168.1.1", interface="eni-1"),
    ),
    "stop protection": (
        lambda seen: replace(seen, limits=(aws.STOP_PROTECTED(instance=IDS[0]),)),
        "limits",
        aws.STOP_PROTECTED(instance=IDS[0]),
    ),
    "limits unread": (
        lambda seen: replace(seen, unread=DENIED),
        "limits",
        DENIED.having(Severity.UNPROVEN),
    ),
}


@pytest.mark.parametrize("case", SPOILT)
def test_one_fault_is_reported_and_hides_no_other(case: str) -> None:
    spoil, name, wanted = SPOILT[case]
    other = instance(well(), hop_limit=64) if name != "metadata" else way(well(), offset=3.0)
    found = checks(spoil(other))
    assert Check(name, wanted) in found
    second = "metadata" if name != "metadata" else "clock"
    assert any(problem.severity is Severity.WARNING for problem in named(found, second))


def test_an_instance_outside_the_security_group_is_blocked() -> None:
    found = named(checks(instance(well(), groups=("sg-2",))), "security-groups")
    assert {problem.code for problem in found} == {
        peers.GROUP_BLOCKS_IN.code,
        peers.GROUP_BLOCKS_OUT.code,
    }
    assert all(IDS[0] in problem.params["pairs"] for problem in found)


def test_a_secondary_address_cannot_serve_nodes_in_two_subnets() -> None:
    [problem] = named(checks(instance(well(), subnet_id="s-2")), "placement")
    assert problem.code == ADDRESS_IN_SEVERAL_SUBNETS.code


def test_a_zone_with_most_of_the_nodes_is_a_warning_only_when_there_are_two() -> None:
    seen = replace(well(), spec=settings().spec)
    assert {problem.severity for problem in named(checks(seen), "placement")} == {Severity.OK}
    found = named(checks(instance(seen, zone="eu-west-1b")), "placement")
    assert found == [aws.ZONE_WITH_MAJORITY(zone="eu-west-1a", count=2, total=3)]


def test_the_source_destination_check_matters_to_overlay_addresses_only() -> None:
    seen = replace(instance(well(), source_dest_check=True), spec=settings().spec)
    assert named(checks(seen), "source-dest-check") == []


def test_corosyncs_own_traffic_proves_its_port() -> None:
    taken = way(well(), udp_there=None, udp_back=None, online=True)
    assert {problem.code for problem in named(checks(taken), "ports")} == {peers.PORT_OPEN.code}


def test_checks_are_sorted_by_severity() -> None:
    seen = way(instance(well(), profile="", hop_limit=64), udp_there=None)
    order = [check.problem.severity for check in checks(seen)]
    ranks = [Severity.ERROR, Severity.WARNING, Severity.UNPROVEN, Severity.OK]
    assert order == sorted(order, key=ranks.index)
    assert set(order) == set(ranks)


def test_another_agent_needs_no_permission_of_ec2() -> None:
    spec = replace(settings().spec, fencing=Fencing(agent="fence_ipmilan"))
    seen = replace(well(), spec=spec, permissions={})
    assert named(checks(seen), "permissions") == []


def test_the_ports_of_a_quorum_device_are_tried() -> None:
    seen = well()
    assert seen.spec is not None
    quorum = Quorum(device=QuorumDevice("10.9.0.5"))
    asked = {2224: Contact.REFUSED, 5403: Contact.SILENT}
    wanting = replace(seen, spec=replace(seen.spec, quorum=quorum), device=asked)
    found = [p for p in named(checks(wanting), "ports") if p.severity is Severity.ERROR]
    assert [p.code for p in found] == [peers.PORT_NOT_SERVED.code, peers.PORT_BLOCKED.code]
    assert all("10.9.0.5" in p.what for p in found)


def test_each_link_of_corosync_needs_a_port_of_its_own() -> None:
    seen = well()
    assert seen.spec is not None
    narrow = tuple(
        replace(rule, ports=(5405, 5405)) if rule.protocol == "udp" else rule
        for rule in RULES[GROUP]
    )
    linked = replace(seen, spec=replace(seen.spec, corosync=Corosync(links=2)))
    assert [p.code for p in named(checks(linked), "security-groups")] == [peers.GROUPS_OPEN.code]
    [shut] = named(checks(replace(linked, rules={GROUP: narrow})), "security-groups")
    assert (shut.code, shut.params["port"]) == (peers.GROUP_BLOCKS_IN.code, "5406")
