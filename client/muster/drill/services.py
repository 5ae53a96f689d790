"""Finds a cluster's services, and how a client reaches each, in the CIB."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from xml.etree.ElementTree import Element

from muster.cluster.trusted import NOTHING, Trusted
from muster_common import data_directories
from muster_common.health.checks import CHECK_AGENT, COMMAND, SERVICE_AGENT, TCP, Target
from muster_common.model.cluster import ClusterState
from muster_common.pacemaker import kill_request, placement
from muster_common.pacemaker.cib_reader import pairs
from muster_common.pacemaker.kill_request import agent_of
from muster_common.postgresql import options as postgresql_options

ADDRESS, NONE = "address", "none"  # kinds of probes, besides those of a health check
_BALANCER = "ocf:muster:balancer"
# Agent -> its option with the address or name that clients use, in the order of preference.
_HOSTS = {
    "ocf:muster:awsaddress": "ip",
    "ocf:heartbeat:aws-vpc-move-ip": "ip",
    "ocf:heartbeat:IPaddr2": "ip",
    "ocf:heartbeat:awsvip": "secondary_private_ip",
    "ocf:heartbeat:aws-vpc-route53": "fullname",
}
_ADDRESS_AGENTS = {*_HOSTS, "ocf:heartbeat:awseip"}
_POSTGRESQL_PORTS = {"ocf:muster:postgresql": "port", "ocf:heartbeat:pgsqlms": "pgport"}
_MANDATORY = {"INFINITY", "+INFINITY", "1000000"}

Placement = Mapping[Trusted, Trusted]
"""Group, ungrouped resource or promotable clone -> the one node where it runs or is promoted."""


@dataclass(frozen=True)
class Service:
    """Resources that always run on the same node.

    Attributes:
        name: the one to move, which takes the others along.
        ids: those of all its groups, clones and primitives.
    """

    name: Trusted
    ids: frozenset[str]
    primitives: tuple[Element, ...]
    is_promoted: bool

    @property
    def is_only_address(self) -> bool:
        """Whether nothing runs behind its address."""
        return all(agent_of(each) in _ADDRESS_AGENTS for each in self.primitives)


@dataclass(frozen=True)
class Probe:
    """What the client polls.

    Attributes:
        kind: that of a health check; or `ADDRESS`, or `NONE`.
        targets: health checks, or for `ADDRESS` hosts. An answer from any one is enough.
    """

    kind: str = NONE
    targets: tuple[str, ...] = ()


def locate(state: ClusterState) -> Placement:
    """Return where the services' parts run."""
    nodes: dict[str, set[str]] = {}
    for each in placement.services(state.resources):
        nodes.setdefault(each.clone or each.group or each.id, set()).add(each.node)
    return {Trusted(name): Trusted(min(on)) for name, on in nodes.items() if len(on) == 1}


def find(cib: Element, state: ClusterState) -> list[Service]:
    """Return the running services, those with an address first."""
    running = locate(state)
    everything = cib.iterfind("configuration/resources/*")
    tops = {top.get("id", ""): top for top in everything if top.get("id") in running}
    top_of = {each.get("id", ""): name for name, top in tops.items() for each in top.iter()}
    together, followers = {name: {name} for name in tops}, set()
    # The user knows the service by its own name, and its store goes wherever it is moved.
    stores = {name for name, top in tops.items() if data_directories.AGENT in map(agent_of, top)}
    for follower, leader in _colocations(cib):
        if follower in top_of and leader in top_of:
            joined = together[top_of[follower]] | together[top_of[leader]]
            together |= dict.fromkeys(joined, joined)
            if top_of[leader] not in stores:
                followers.add(top_of[follower])
    promoted = {each.clone for each in state.resources if each.role == "Promoted"}
    found: dict[str, Service] = {}
    for names in together.values():
        parts = [name for name in tops if name in names]
        name = min(
            parts, key=lambda part: (part not in promoted, part in stores, part in followers)
        )
        ids = frozenset(each for each, top in top_of.items() if top in names)
        primitives = tuple(each for part in parts for each in tops[part].iter("primitive"))
        found[name] = Service(Trusted(name), ids, primitives, name in promoted)
    return sorted(found.values(), key=lambda one: not (_host(one) or _balanced_ports(one)))


def default_probe(service: Service, balancers: Mapping[int, str], nodes: Sequence[str]) -> Probe:
    """Return the service's own check, directed at the address that its clients use.

    Args:
        service: the service.
        balancers: port -> the DNS name of its load balancer.
        nodes: the nodes' addresses, for a service that has none of its own.
    """
    check, host = next((check for _, check in _checks(service)), None), _host(service)
    kind, port, path = (check.kind, check.port, check.path) if check else (TCP, 0, "")
    hosts = [host] if host else [] if service.is_promoted else list(nodes)  # replicas answer too
    if ports := _balanced_ports(service):
        if port not in ports:
            kind, port = TCP, ports[0]
        hosts = [balancers[port]] if balancers.get(port) else []
    if not port:
        return Probe(ADDRESS, (host,)) if host else Probe()
    urls = (f"{kind}://{each}:{port}{'' if kind == TCP else path}" for each in hosts)
    targets = tuple(url for url in urls if _parse(url))
    return Probe(kind, targets) if targets else Probe()


def to_kill(service: Service, cib: Element) -> Trusted:
    """Return the primitive that serves the clients, or else the last; "" if none can be killed."""
    checked = [name for name, _ in _checks(service)]
    candidates = checked or [each.get("id", "") for each in reversed(service.primitives)]
    known = (name for name in candidates if kill_request.find_processes(cib, name))
    return Trusted(next(known, NOTHING))


def _colocations(cib: Element) -> Iterator[tuple[str, str]]:
    """Yield the resources that must run with another one, and that one."""
    for each in cib.iterfind("configuration/constraints/rsc_colocation"):
        if each.get("score") not in _MANDATORY:
            continue
        if each.get("with-rsc-role") not in {"Unpromoted", "Slave"}:
            yield each.get("rsc", ""), each.get("with-rsc", "")
        members = [ref.get("id", "") for ref in each.iter("resource_ref")]
        yield from ((member, members[0]) for member in members[1:])


def _checks(service: Service) -> Iterator[tuple[str, Target]]:
    """Yield the primitives whose port is known, each with its check."""
    for each in service.primitives:
        agent, options, text = agent_of(each), pairs(each, "instance_attributes"), ""
        if agent in {SERVICE_AGENT, CHECK_AGENT}:
            text = options.get("health", "")
        elif agent in _POSTGRESQL_PORTS:
            port = options.get(_POSTGRESQL_PORTS[agent], postgresql_options.PORT)
            text = f"tcp://localhost:{port}"
        if check := _parse(text):
            yield pairs(each, "meta_attributes").get("container", each.get("id", "")), check


def _parse(text: str) -> Target | None:
    """Return a check that another node can run too."""
    with suppress(ValueError):
        check = Target(text)
        return None if check.kind == COMMAND else check
    return None


def _options(service: Service, agent: str, option: str) -> list[str]:
    chosen = (each for each in service.primitives if agent_of(each) == agent)
    return [pairs(each, "instance_attributes").get(option, "") for each in chosen]


def _host(service: Service) -> str:
    hosts = (host for agent, option in _HOSTS.items() for host in _options(service, agent, option))
    return next((host.removesuffix(".") for host in hosts if host and ":" not in host), "")


def _balanced_ports(service: Service) -> list[int]:
    return [int(port) for port in _options(service, _BALANCER, "port") if port.isdecimal()]
