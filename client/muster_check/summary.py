"""A short description of a valid spec, and the checks that are left to the nodes."""

from collections.abc import Iterator
from dataclasses import dataclass

from muster_common.postgresql import options as postgresql_options
from muster_spec.spec import service_mistakes
from muster_spec.spec.schema import DiscoverySource, Spec
from muster_spec.spec.sections.addresses import ALLOCATE, Address, AddressKind


@dataclass(frozen=True)
class Summary:
    """The cluster that a spec describes; the fields are keys of `muster check --json`."""

    cluster: str | None  # None: the name comes from the instance tag
    size: int
    discovery: str
    token: str
    fence_agents: tuple[str, ...]
    prove: str
    addresses: tuple[str, ...]
    resources: tuple[str, ...]
    constraints: int
    shared_disks: tuple[str, ...]


def summary(spec: Spec, *, named: bool) -> Summary:
    """Summarize a spec; without `named` its cluster name is a placeholder."""
    return Summary(
        cluster=spec.cluster.name if named else None,
        size=spec.cluster.size,
        discovery=spec.discovery.source.value,
        token=spec.secret.source.value,
        fence_agents=(spec.fencing.agent, *(each.agent for each in spec.stonith)),
        prove=spec.fencing.prove.value,
        addresses=(
            *map(_address, spec.floating_ips),
            *(each.label for each in spec.balancers),
            *(each.name for each in spec.dns_names),
        ),
        resources=tuple(each.id for each in spec.resource),
        constraints=len(spec.constraint),
        shared_disks=tuple(each.name or each.volume or "" for each in spec.shared_disk),
    )


def _address(address: Address) -> str:
    if address.elastic_ip is None:
        return f"{address.private_ip}{' (overlay)' if address.kind is AddressKind.OVERLAY else ''}"
    elastic = "a new Elastic IP" if address.elastic_ip == ALLOCATE else address.elastic_ip
    return f"{address.private_ip} (with {elastic})"


def unchecked(spec: Spec, *, built: bool, subnet_known: bool, why: str) -> Iterator[str]:
    """Yield what only a node can check for this spec; `why` is the reason for no build."""
    yield "the instance role (see `muster policy`), security groups and stop protection"
    if spec.discovery.source is DiscoverySource.STATIC:
        yield "the ids, addresses and host names of the peers"
    if not built:
        yield f"that the agents and pcs accept the options{f' ({why})' if why else ''}"
    elif spec.resource:
        yield "that the image has the agents of this machine, and that the services start"
    if any(map(service_mistakes.command_of, spec.resource)):
        yield "the programs and the shell syntax of the health checks"
    databases = (each for each in spec.resource if each.agent == postgresql_options.AGENT)
    if any(each.options.keys() & {"settings", "extensions"} for each in databases):
        yield "PostgreSQL's settings and extensions, which `muster plan` tries on a real server"
    yield from _of_infrastructure(spec, subnet_known=subnet_known)


def _of_infrastructure(spec: Spec, *, subnet_known: bool) -> Iterator[str]:
    kinds = {each.kind for each in spec.floating_ips}
    if AddressKind.SECONDARY_IP in kinds:
        yield f"that the addresses are free{'' if subnet_known else ' and in the subnet'}"
    if AddressKind.OVERLAY in kinds:
        yield "the routes of overlay addresses, and the source/destination check"
    if any(each.elastic_ip for each in spec.floating_ips):
        yield "the owner, tag and quota of Elastic IPs"
    if spec.balancers:
        yield "the load balancer and its target groups"
    if spec.dns_names:
        yield "the hosted zones"
    if spec.shared_disk:
        yield "the type, zone and attachments of the volumes"
    if spec.quorum.device is not None:
        yield "the quorum device"
    targets = (getattr(each, "node", None) for each in spec.constraint)
    if any(targets) or any(each.name for each in spec.node):
        yield "that the host names in the spec are those of the nodes"
