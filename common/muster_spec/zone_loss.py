"""Whether a cluster survives the loss of each of its zones, for `muster check` and `muster doctor`.

To survive means that the services return without a person, and without anything from the lost
zone. Any zone may hold the services on that day, so where they run now does not matter.
"""

from collections.abc import Iterator, Mapping, Set
from dataclasses import dataclass
from enum import StrEnum

from muster_common.messages.cloud import zone_loss as messages
from muster_common.messages.cluster.fence_holds import OTHERS_WAIT_FOR_ZONE
from muster_common.messages.message import Problem, Problems, Severity, abbreviate
from muster_common.model.api_path import ApiPath, unknown
from muster_common.pacemaker.values import is_false
from muster_common.postgresql import options as postgresql_options
from muster_spec import storage
from muster_spec.protocol.members import DeviceVote
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import AddressKind
from muster_spec.spec.sections.constraints import Location
from muster_spec.tables import resource_ids
from muster_spec.tables.fencing import commits
from muster_spec.tables.fencing.fence_agents import EC2_AGENTS

_PAIR = 2
_UNREAD = unknown("only the nodes can read it")
# The type of an agent that moves an address -> the service whose API it calls.
_CALLS = {"aws-vpc-move-ip": "EC2", "aws-vpc-route53": "Route 53", "awsaddress": "AWS"}


class Need(StrEnum):
    """What a failover out of a lost zone needs."""

    VOTES = "votes"
    DATA = "data"
    PLACEMENT = "placement"
    API = "api"
    ADDRESS = "address"
    FALLBACK = "fallback"


class Survival(StrEnum):
    """The verdict on one zone."""

    YES = "yes"
    NO = "no"
    UNKNOWN = "unknown"


@dataclass(frozen=True)
class Host:
    """A node. `zone` is "" if unknown; a remote node does not vote."""

    name: str
    zone: str
    votes: bool = True
    is_online: bool = True
    is_armed: bool = True
    api: ApiPath = _UNREAD


@dataclass(frozen=True)
class Layout:
    """What is known besides the spec; None where there is no running cluster to ask.

    Attributes:
        hosts: empty if they are unknown.
        copies: promotable resource -> node -> whether its copy could take over, None if unknown.
        allowed: resource -> the nodes on which it may run.
        doubts_balancer: the load balancer's settings are wrong, or could not be read.
        commit_obstacles: why the running configuration allows no fence of commits.
        waiting: some of its resources that wait for EC2 after such a fence.
    """

    hosts: tuple[Host, ...] = ()
    copies: Mapping[str, Mapping[str, bool | None]] | None = None
    allowed: Mapping[str, Set[str]] | None = None
    doubts_balancer: bool = False
    commit_obstacles: tuple[str, ...] = ()
    waiting: tuple[str, ...] = ()


@dataclass(frozen=True)
class Gap:
    """Something that is missing, or not known to be there."""

    need: Need
    problem: Problem

    @property
    def is_known(self) -> bool:
        """Whether it is known to be missing."""
        return self.problem.severity is not Severity.UNPROVEN


@dataclass(frozen=True)
class Verdict:
    """The verdict on the loss of one zone; on that of any zone if `zone` is "".

    A cluster can survive with a gap in its path to the APIs, if its failover calls none, and with
    units whose local files stay behind, because many need none.
    """

    zone: str
    survives: Survival
    gaps: tuple[Gap, ...]

    def as_document(self) -> dict[str, object]:
        """Return its form in the JSON of both commands."""
        gaps = [
            {
                "need": gap.need.value,
                "outcome": "missing" if gap.is_known else "unknown",
                "code": gap.problem.code,
                "what": gap.problem.sentence,
                "fix": gap.problem.fix,
            }
            for gap in self.gaps
        ]
        return {"zone": self.zone, "survives": self.survives.value, "gaps": gaps}


def verdicts(spec: Spec, layout: Layout) -> tuple[Verdict, ...]:
    """Return one verdict for each zone that has a node, in the order of their names."""
    zones = sorted({host.zone for host in layout.hosts})
    return tuple(_verdict(spec, layout, zone) for zone in (zones if zones and all(zones) else [""]))


def warnings(spec: Spec, found: tuple[Verdict, ...]) -> Problems:
    """Return a warning if the spec asks for the fallback, and something else defeats it."""
    lost = [each for each in found if each.survives is Survival.NO]
    if not spec.fencing.has_fallback or not lost:
        return ()
    cause = next(gap.problem for each in lost for gap in each.gaps if gap.is_known)
    zones = ", ".join(each.zone or "a zone" for each in lost)
    return (messages.FALLBACK_DEFEATED(zones=zones, why=cause.sentence, fix=cause.fix),)


def find_commit_obstacles(spec: Spec, layout: Layout) -> tuple[str, ...]:
    """Return why the spec, or else the running cluster, allows no fence of commits."""
    return commits.obstacles(spec) or layout.commit_obstacles


def name_waiting(spec: Spec, layout: Layout) -> str:
    """Return the resources that wait for EC2 after a fence of commits, the spec's own first."""
    names = {*commits.list_waiting(spec), *layout.waiting}
    own = [each.id for each in spec.resource if each.id in names]
    clones = {resource_ids.clones(spec).get(each) for each in own}
    return abbreviate([*own, *sorted(names - {*own} - clones)])


def list_foreign_agents(spec: Spec) -> list[str]:
    """Return the fence agents that are not known to wait for EC2."""
    return sorted({spec.fencing.agent, *(each.agent for each in spec.stonith)} - EC2_AGENTS)


def _verdict(spec: Spec, layout: Layout, zone: str) -> Verdict:
    others = [host for host in layout.hosts if host.zone != zone]
    left = [host for host in others if host.is_online] if zone else []
    names = {host.name for host in left}
    problems = {
        Need.VOTES: _votes(spec, layout, zone),
        Need.DATA: (
            *_storage(spec),
            *(_copies(spec, layout, zone, names) if others or not zone else ()),
        ),
        Need.PLACEMENT: _placement(spec, layout, zone, names),
        Need.API: _api(zone, left) if others or not zone else (),
        Need.ADDRESS: _addresses(spec, layout),
        Need.FALLBACK: _fallback(spec, layout, zone),
    }
    gaps = tuple(Gap(need, each) for need, found in problems.items() for each in found)
    calls_api = any(gap.problem.code == messages.ADDRESS_NEEDS_API.code for gap in gaps)
    deciding = [
        gap
        for gap in gaps
        if (gap.need is not Need.API or calls_api)
        and gap.problem.code != messages.LOCAL_FILES_STAY.code
    ]
    if any(gap.is_known for gap in deciding):
        return Verdict(zone, Survival.NO, gaps)
    return Verdict(zone, Survival.UNKNOWN if deciding else Survival.YES, gaps)


def _votes(spec: Spec, layout: Layout, zone: str) -> Iterator[Problem]:
    members = [host for host in layout.hosts if host.votes]
    left = sum(host.is_online and host.zone != zone for host in members)
    device = spec.quorum.device
    if not zone:
        yield messages.ZONES_UNKNOWN()
    elif all(host.zone == zone for host in layout.hosts):
        yield messages.ONE_ZONE()
    elif device is not None:
        # With `lms` the device has as many votes as all members but one, and is always needed.
        if DeviceVote(device.algorithm).keeps_quorum(left, len(members)):
            return
        if left and DeviceVote(device.algorithm, votes=True).keeps_quorum(left, len(members)):
            yield messages.VOTES_UNDECIDED(zone=zone, decider=f"the quorum device {device.host}")
        else:
            yield messages.VOTES_TOO_FEW(zone=zone, left=left, members=len(members))
    elif left * 2 == len(members) and spec.quorum.auto_tie_breaker:
        yield messages.VOTES_UNDECIDED(zone=zone, decider="the node that breaks a tie")
    elif left * 2 <= len(members) and (left, len(members)) != (1, _PAIR):  # votequorum's two_node
        yield messages.VOTES_TOO_FEW(zone=zone, left=left, members=len(members))


def _storage(spec: Spec) -> Iterator[Problem]:
    if storage.uses_one_volume(spec):
        yield messages.SHARED_DISK()
    yield from storage.warnings(spec)
    for each in storage.network_mounts(spec):
        yield messages.STORAGE_UNKNOWN(resource=each.id)
    for entry in spec.efs:
        # The module's own is Regional, and has a mount target in each zone of the nodes.
        if entry.file_system is not None:
            yield messages.EFS_ZONES_UNKNOWN(file_system=entry.file_system)
    if units := [each.id for each in storage.units_without_mount(spec)]:
        yield messages.LOCAL_FILES_STAY(resources=abbreviate(units))


def _copies(spec: Spec, layout: Layout, zone: str, left: Set[str]) -> Iterator[Problem]:
    if layout.copies is None:
        promotable = resource_ids.promotable(spec)
        for each in spec.resource:
            # muster's own agent keeps a copy on every node.
            is_everywhere = isinstance(each.clone, dict) and "clone-max" not in each.clone
            if each.id in promotable and not (
                each.agent == postgresql_options.AGENT and is_everywhere
            ):
                yield messages.ZONE_COPIES_UNKNOWN(resource=each.id)
        return
    for resource, copies in layout.copies.items():
        outside = {is_ready for node, is_ready in copies.items() if node in left}
        if True in outside:
            continue
        if None in outside or not zone:
            yield messages.ZONE_COPIES_UNKNOWN(resource=resource)
        else:
            yield messages.NO_COPY(resource=resource, zone=zone)


def _placement(spec: Spec, layout: Layout, zone: str, left: Set[str]) -> Iterator[Problem]:
    if layout.allowed is None:
        bans = (isinstance(each, Location) and _is_ban(each) for each in spec.constraint)
        if any(bans) or is_false(str(spec.property.get("symmetric-cluster", True))):
            yield messages.HOSTS_UNKNOWN()
    elif left and (stuck := [name for name, nodes in layout.allowed.items() if not nodes & left]):
        yield messages.NO_HOST(zone=zone, resources=", ".join(stuck))


def _is_ban(constraint: Location) -> bool:
    return constraint.score in {"-INFINITY", -1_000_000} or constraint.discovery == "exclusive"


def _api(zone: str, left: list[Host]) -> Iterator[Problem]:
    if cut := [host for host in left if host.api.zone == zone]:
        via = ", ".join(sorted({host.api.via for host in cut}))
        yield messages.API_IN_ZONE(nodes=", ".join(host.name for host in cut), zone=zone, via=via)
    paths = [host.api for host in left] if zone else [_UNREAD]
    if reasons := sorted({path.via for path in paths if not path.is_known}):
        yield messages.API_UNKNOWN(why="; ".join(reasons))


def _addresses(spec: Spec, layout: Layout) -> Iterator[Problem]:
    for address in spec.floating_ips:
        if address.kind is AddressKind.OVERLAY:
            yield messages.ADDRESS_NEEDS_API(address=address.private_ip, service="EC2")
        else:
            yield messages.ADDRESS_STAYS(address=address.private_ip)
    for name in spec.dns_names:
        yield messages.ADDRESS_NEEDS_API(address=name.name, service="Route 53")
    for each in spec.resource:
        agent = each.agent.rpartition(":")[2]
        if agent == "awsvip":
            yield messages.ADDRESS_STAYS(address=each.id)
        elif agent == "awseip":
            yield messages.ELASTIC_IP_STAYS(address=each.id)
        elif agent in _CALLS:
            yield messages.ADDRESS_NEEDS_API(address=each.id, service=_CALLS[agent])
    if layout.doubts_balancer:
        yield messages.BALANCER_IN_DOUBT()


def _fallback(spec: Spec, layout: Layout, zone: str) -> Iterator[Problem]:
    if spec.fencing.has_fallback:
        lost = (host for host in layout.hosts if host.zone == zone and host.is_online)
        if unarmed := ", ".join(host.name for host in lost if not host.is_armed):
            yield messages.UNARMED(nodes=unarmed)
    elif foreign := list_foreign_agents(spec):
        yield messages.FENCE_UNKNOWN(agents=", ".join(foreign))
    elif find_commit_obstacles(spec, layout) or commits.list_further_databases(spec):
        yield messages.NO_FALLBACK()
    elif waiting := name_waiting(spec, layout):
        yield OTHERS_WAIT_FOR_ZONE(resources=waiting)
