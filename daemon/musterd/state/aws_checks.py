"""Shares the checks of what a failover needs from AWS among the members.

Each member makes at most two calls per period, and tells the others what fails. No agreement is
needed: while their views differ, a check is made twice or a period later.
"""

from collections.abc import Iterator
from enum import StrEnum
from typing import NamedTuple
from zlib import crc32

from muster_common import patience
from muster_common.messages.cluster.aws_changes import TAG_MISSING
from muster_common.messages.message import Problem
from muster_spec.protocol.aws_fault import AwsFault, Need
from muster_spec.spec.schema import DiscoverySource
from muster_spec.spec.sections.addresses import AddressKind
from musterd.interfaces.peer_protocol import Hello
from musterd.preflight import instance_checks
from musterd.state import cluster_peers, fencing_proofs, queries
from musterd.state.node_state import GREET_FORMED, NodeState, Topic, once

SHARE = 2  # checks of one member in each period
SURPLUS = 600.0  # seconds between two of its further checks
PROBE = 600.0  # seconds before a probe, and between two: CloudTrail lists each as a failed change
# The CIS benchmark's alarm for route changes also matches a dry run of ReplaceRoute (ADR 95).
QUIET = 86_400.0  # seconds between two checks of a route table
UNANSWERED = 3600.0  # after one without a verdict
_HEARD_WITHIN = 2 * GREET_FORMED


class Question(StrEnum):
    """What one call to AWS asks."""

    STOP = "stop"  # may this role stop every node?
    PROTECTION = "protection"  # has this instance stop protection?
    INSTANCES = "instances"  # have all a profile, metadata, and room for the addresses?
    ROUTE = "route"  # may this role change this route table?
    ELASTIC_IP = "elastic-ip"  # may this role associate this Elastic IP?
    ASSIGNMENT = "assignment"  # may this node assign an address to its interface?
    RECORD = "record"  # may this role change this DNS name?

    @property
    def is_probe(self) -> bool:
        """Return True if there is no dry run, so that a call which cannot succeed stands in."""
        return self in {Question.ASSIGNMENT, Question.RECORD}

    @property
    def depends_on_role(self) -> bool:
        """Return True if a member with another instance profile may get another answer."""
        return self not in {Question.PROTECTION, Question.INSTANCES}


class AwsCheck(NamedTuple):
    """A question, its resource, and the role to assume for it."""

    question: Question
    resource: str = ""
    role: str = ""
    is_untagged: bool = False  # part of the key, so that a change is checked at once
    profile: str = ""  # likewise
    destination: str = ""  # not part of the key: one route shows the right to the whole table

    @property
    def key(self) -> str:
        """Return its name in the state and as an action's target."""
        parts = (self.question, self.resource, self.role, "untagged" if self.is_untagged else "")
        return " ".join(filter(None, (*parts, self.profile)))


def takes_part(state: NodeState) -> bool:
    """Return True on a member of a formed cluster."""
    is_member = state.formed and not state.removed and not cluster_peers.is_remote(state)
    return is_member and state.settings is not None and state.node is not None


def list_instances(state: NodeState) -> tuple[str, ...]:
    """Return the nodes' instances that are not known to be terminated."""
    nodes = {node.instance_id for node in cluster_peers.everybody(state)}
    return tuple(sorted(nodes - state.candidates.gone - {""}))


@once
def all_checks(state: NodeState) -> dict[str, AwsCheck]:
    """Return the cluster's checks by key, the most important first."""
    return {check.key: check for check in _list_checks(state)} if takes_part(state) else {}


def _list_checks(state: NodeState) -> Iterator[AwsCheck]:
    spec = queries.spec_of(state)
    if fences := instance_checks.fences(spec):
        yield AwsCheck(Question.STOP)
        yield from (AwsCheck(Question.PROTECTION, each) for each in list_instances(state))
    if fences or spec.floating_ips:
        yield AwsCheck(Question.INSTANCES)
    own = (one.profile for one in state.candidates.known if one.instance_id == state.own_id)
    profile = next(own, "")
    for known in state.floating_ips.values():
        role = known.address.route_table_role or ""
        for table in known.address.route_tables:
            if table not in known.missing_tables:
                is_untagged, address = _lacks_tag(state, table), str(known.address.private_ip)
                yield AwsCheck(Question.ROUTE, table, role, is_untagged, profile, address)
        if (name := known.elastic_ip) in state.tagged:
            yield AwsCheck(Question.ELASTIC_IP, state.tagged[name].id, "", _lacks_tag(state, name))
    yield from (AwsCheck(Question.RECORD, each.name) for each in spec.dns_names)
    if any(each.kind is AddressKind.SECONDARY_IP for each in spec.floating_ips):
        yield AwsCheck(Question.ASSIGNMENT)


def own_share(state: NodeState) -> dict[str, float]:
    """Return this member's checks by key, with the seconds between two runs."""
    checks = all_checks(state)
    if not checks:
        return {}
    checkers = sorted((state.own_id, *_heard_checkers(state)))
    alike = [one for one in checkers if one in fencing_proofs.find_alike(state, state.own_id)]
    share, probes = list[AwsCheck](), list[AwsCheck]()
    for turn, check in enumerate(checks.values()):
        able = alike if check.question.depends_on_role else checkers
        if able[turn % len(able)] == state.own_id or check.question is Question.ASSIGNMENT:
            (probes if check.question.is_probe else share).append(check)
    routes = _pace_routes(state, share)
    share = [check for check in share if check.key not in routes]
    surplus = share[SHARE:]
    return {
        **routes,
        **{check.key: patience.AWS_CHECK.seconds for check in share[:SHARE]},
        **{check.key: SURPLUS * len(surplus) for check in surplus},
        **{check.key: PROBE for check in probes if state.moment.passed(state.started, PROBE)},
        **{key: patience.AWS_RECHECK.seconds for key in state.aws_faults if key in checks},
    }


def _pace_routes(state: NodeState, share: list[AwsCheck]) -> dict[str, float]:
    """Return the checks of route tables with their intervals."""
    spec = queries.spec_of(state)
    interval = spec.monitoring.route_check_interval_s or QUIET
    after = {None: patience.AWS_CHECK.seconds, False: min(interval, UNANSWERED), True: interval}
    keys = (check.key for check in share if check.question is Question.ROUTE)
    return {key: after[state.aws_answered.get(key)] for key in keys}


@once
def _heard_checkers(state: NodeState) -> dict[str, Hello]:
    """Return the hellos of the other members that take a share now."""
    return {
        member.instance_id: heard.hello
        for member in state.members
        if (heard := state.hellos.get(member.instance_id)) is not None
        and heard.hello.profiles
        and member.instance_id != state.own_id
        and Topic("greet", member.instance_id) not in state.troubles
        and not state.moment.passed(heard.at, _HEARD_WITHIN)
    }


@once
def digest_profiles(state: NodeState) -> str:
    """Return a digest of the members' instance profiles, "" if this node takes no part."""
    if not takes_part(state):
        return ""
    known = {one.instance_id: one.profile for one in state.candidates.known}
    profiles = sorted(known.get(member.instance_id, "") for member in state.members)
    return f"{crc32(' '.join(profiles).encode()):08x}"


def doubts_profiles(state: NodeState) -> bool:
    """Return True if another member has read other profiles: this node's role may have changed."""
    own = digest_profiles(state)
    return bool(own) and any(hello.profiles != own for hello in _heard_checkers(state).values())


def describe_missing_tag(state: NodeState, *resources: str) -> Problem:
    """Return the problem of resources that lack the cluster's tag."""
    spec = queries.spec_of(state)
    return TAG_MISSING(
        tag=spec.discovery.tag, value=spec.cluster.name, resources=" ".join(resources)
    )


def _lacks_tag(state: NodeState, name: str) -> bool:
    spec, seen = queries.spec_of(state), state.tagged.get(name)
    is_tagged = seen is None or seen.tags.get(spec.discovery.tag) == spec.cluster.name
    return not is_tagged and spec.discovery.source is not DiscoverySource.STATIC


def sort_interfaces(state: NodeState) -> tuple[list[str], list[str]]:
    """Return the members' primary interfaces with the cluster's tag, and those without it."""
    tagged, untagged = list[str](), list[str]()
    if any(each.address.kind is AddressKind.SECONDARY_IP for each in state.floating_ips.values()):
        for member in state.members:
            if member.address in state.tagged and member.instance_id not in state.candidates.gone:
                group = untagged if _lacks_tag(state, member.address) else tagged
                group.append(state.tagged[member.address].id)
    return tagged, untagged


@once
def own_faults(state: NodeState) -> tuple[AwsFault, ...]:
    """Return what this node has found."""
    if not takes_part(state):
        return ()
    failed = (key for key in state.aws_faults if key in all_checks(state))
    faults = [fault for key in failed for fault in state.aws_faults[key]]
    faults += (AwsFault.of(Need.DISK, problem) for problem in state.disks.detached)
    # The assignment has no dry run. A policy that needs no tag shows in that no interface has it.
    if state.has_tagged_interfaces and (untagged := sort_interfaces(state)[1]):
        faults.append(AwsFault.of(Need.ADDRESS, describe_missing_tag(state, *untagged)))
    return tuple(faults)


def all_faults(state: NodeState) -> tuple[AwsFault, ...]:
    """Return what any member has found."""
    heard = (fault for hello in _heard_checkers(state).values() for fault in hello.aws_faults)
    return (*own_faults(state), *heard)
