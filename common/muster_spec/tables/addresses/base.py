"""Code shared by all kinds of `[[address]]`."""

from collections.abc import Iterator

from muster_common.model.config_diff import Owner, PcsCommand
from muster_spec.cib.pcs import pairs
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import (
    AddressAgent,
    AddressKind,
    AnyAddress,
    Balancer,
    DnsName,
)
from muster_spec.spec.sections.constraints import Location
from muster_spec.spec.sections.resources import Resource
from muster_spec.spec.sections.values import Options, Scalar
from muster_spec.tables.facts import Facts
from muster_spec.tables.resource_ids import START_BAN, address_resources
from muster_spec.tables.resources.base import PrimitiveTable, operation_words
from muster_spec.tables.sides import Sides

NAME_AGENT = "aws-vpc-route53"
AWS_AGENTS = ("awsvip", "awseip", "aws-vpc-move-ip", NAME_AGENT)
Operations = dict[str, Options | tuple[Options, ...]]
Planned = tuple[Resource, str]  # a resource of an address, and why it exists
GUARD = "awscli"  # the option that names muster's wrapper of the AWS CLI
# A CIB may have the distribution's agents without it, and then with these operations.
UNGUARDED_OPERATIONS: dict[str, dict[str, str]] = {
    "start": {"timeout": "180s"},
    "stop": {"timeout": "180s"},
    "monitor": {"interval": "60s", "timeout": "60s"},
}


class AddressTable(PrimitiveTable):
    """The resources of one kind of `[[address]]`; `resources.primitives` reads them."""

    keys = ("address",)
    kinds = ("resource",)
    entry: type[AnyAddress]

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        for index, each in enumerate(spec.address):
            if isinstance(each, self.entry):
                yield from ((f"address.{index}", name) for name in address_resources(each))

    def owns(self, owner: Owner, sides: Sides) -> bool:
        return owner in sides.derived(address_owners)


def address_owners(sides: Sides) -> set[Owner]:
    """Return the resources of all addresses."""
    ids = (name for each in sides.spec.address for name in address_resources(each))
    return {Owner("resource", name) for name in ids}


def creating(resource: Resource, why: str) -> PcsCommand:
    """Return the command that creates one resource of an address at the end of its group."""
    group = resource.group or ""
    argv = (
        *("resource", "create", resource.id, resource.agent, *pairs(resource.options)),
        *operation_words(resource.actions),
        *(("meta", *pairs(resource.meta)) if resource.meta else ()),
        *("--group", group),
    )
    return PcsCommand(argv, why, Owner("resource", resource.id), refers=(group,))


def role_options(agent: str, facts: Facts) -> dict[str, Scalar]:
    """Return the options that make an AWS agent use the instance role, if it has them.

    Without them, newer agents expect keys in a profile.
    """
    supported = {"auth_type", "region"} <= (facts.parameters(agent) or frozenset())
    return {"auth_type": "role", "region": facts.region} if supported else {}


def aws_agents(spec: Spec) -> frozenset[str]:
    """Return the distribution's AWS agents that the wanted addresses need."""
    needed = {NAME_AGENT} if spec.dns_names else set()
    for address in spec.floating_ips:
        if address.agent is AddressAgent.MUSTER:
            continue
        if address.kind is AddressKind.OVERLAY:
            needed.add("aws-vpc-move-ip")
        else:
            needed |= {"awsvip"} | ({"awseip"} if address.elastic_ip is not None else set())
    return frozenset(needed)


def start_bans(spec: Spec) -> Iterator[Location]:
    """Yield the constraints that ban the distribution's AWS agents from nodes where they failed.

    Pacemaker does that automatically, but not while it ignores another failure of the resource.
    """
    for address in spec.address:
        if isinstance(address, Balancer):
            continue
        if isinstance(address, DnsName) or address.agent is AddressAgent.DISTRIBUTION:
            for name in address_resources(address):
                if not name.startswith("vip-"):
                    rule = f"defined fail-count-{name}#start_0"
                    own = f"{name}{START_BAN}"
                    yield Location("location", name, rule=rule, score="-INFINITY", id=own)
