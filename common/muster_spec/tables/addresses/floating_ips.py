"""`[[address]]` with a floating IP address.

An address comes first in its group, in the order that Red Hat documents: awsvip assigns it to the
instance's interface, IPaddr2 to the kernel, and awseip associates an Elastic IP with it. An overlay
address, from outside the VPC, needs only aws-vpc-move-ip, which changes the routes and assigns it
to the kernel. With `agent = "muster"` one resource does all of that.
"""

from collections.abc import Iterator

from muster_common.messages.message import Problem
from muster_common.model.config_diff import PcsCommand
from muster_spec.cib.tracked import Fragment
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import Address, AddressAgent, AddressKind
from muster_spec.spec.sections.resources import Resource
from muster_spec.spec.sections.values import Scalar
from muster_spec.tables.addresses.base import (
    AWS_AGENTS,
    GUARD,
    AddressTable,
    Operations,
    Planned,
    creating,
    role_options,
)
from muster_spec.tables.addresses.export import addresses_in
from muster_spec.tables.addresses.floating_ip_checks import validate_overlay, validate_secondary
from muster_spec.tables.checks import at
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.resource_ids import address_resources

# Seconds the agents pause after a change, by default 3: part of every start and every failover.
_SHORT_PAUSE: dict[str, Scalar] = {"api_delay": 1}
# A monitor of our own agent costs 20 ms of CPU and no API quota, so it can run often.
_MUSTER_OPERATIONS: Operations = {
    "start": {"timeout": "120s"},
    "stop": {"timeout": "60s"},
    "monitor": {"interval": "10s", "timeout": "30s"},
}
# The distribution's agents call the AWS CLI several times, so their default 30 s is too short, and
# their 20 s monitor uses API quota on each node. They fail in every action when the API or instance
# metadata does, so only their start counts (ADR 26).
_AWS_OPERATIONS: Operations = {
    "start": {"timeout": "90s"},
    "stop": {"timeout": "60s", "on-fail": "ignore"},
    "monitor": (
        {"interval": "60s", "timeout": "60s", "on-fail": "ignore"},
        {"interval": "0s", "timeout": "30s", "on-fail": "ignore"},
    ),
}
# This wrapper has a deadline, and reports an address that is really lost.
_GUARDED: dict[str, Scalar] = {GUARD: "/usr/libexec/muster/muster-aws"}
_KERNEL_OPERATIONS: Operations = {
    "monitor": {"interval": "60s", "timeout": "30s"},
}


class FloatingIps(AddressTable):
    """Secondary, Elastic and overlay IP addresses."""

    entry = Address

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        blocks = (*facts.vpc, *filter(None, (facts.subnet,)))
        for index, each in enumerate(spec.address):
            if isinstance(each, Address) and each.kind is AddressKind.OVERLAY:
                yield from at(f"address.{index}", *validate_overlay(each, blocks))
            elif isinstance(each, Address):
                yield from at(f"address.{index}", *validate_secondary(each, facts.subnet))

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        for each in spec.floating_ips:
            yield from (creating(*one) for one in _resources(each, facts))

    def export(self, source: Source) -> Fragment:
        """Return the DNS names too, which keeps the addresses of a group together."""
        groups = source.find("resources/group")
        return {"address": [one for g in groups for one in addresses_in(source, g, _resources)]}


def _resources(address: Address, facts: Facts) -> Iterator[Planned]:
    if address.agent is AddressAgent.MUSTER:
        yield _with_own_agent(address, facts)
    elif address.kind is AddressKind.OVERLAY:
        yield _overlay(address, facts)
    else:
        yield from _secondary(address, facts)


def _with_own_agent(address: Address, facts: Facts) -> Planned:
    private = str(address.private_ip)
    options: dict[str, Scalar] = {"ip": private}
    if address.elastic_ip is not None:
        elastic, allocation = facts.elastics[address.private_ip]
        options |= {"elastic_ip": elastic, "allocation_id": allocation}
    if address.route_tables:
        options["route_tables"] = ",".join(address.route_tables)
    [name] = address_resources(address)
    why = f"{private} moves to the node that runs {address.group}"
    return Resource(name, "ocf:muster:awsaddress", address.group, options, _MUSTER_OPERATIONS), why


def _overlay(address: Address, facts: Facts) -> Planned:
    agent, (name,) = "aws-vpc-move-ip", address_resources(address)
    options: dict[str, Scalar] = {
        "ip": str(address.private_ip),
        "routing_table": ",".join(address.route_tables),
        "interface": facts.interface,
    }
    if address.route_table_role is not None:
        # The route tables of a shared VPC name interfaces, not instances of other accounts.
        options |= {
            "routing_table_role": address.route_table_role,
            "lookup_type": "NetworkInterfaceId",
        }
    options |= role_options(agent, facts)
    options |= _GUARDED | {"monapi": True}  # or its monitor would not call the command
    why = f"the routes to {address.private_ip} lead to the node that runs {address.group}"
    return Resource(name, f"ocf:heartbeat:{agent}", address.group, options, _AWS_OPERATIONS), why


def _secondary(address: Address, facts: Facts) -> Iterator[Planned]:
    private, ids = str(address.private_ip), address_resources(address)
    if facts.subnet is None:
        raise ValueError("IPaddr2 needs the subnet's prefix length")

    def create(name: str, agent: str, options: dict[str, Scalar], why: str) -> Planned:
        operations = _KERNEL_OPERATIONS
        if agent in AWS_AGENTS:
            options |= role_options(agent, facts) | _GUARDED
            operations = _AWS_OPERATIONS
        return Resource(name, f"ocf:heartbeat:{agent}", address.group, options, operations), why

    # With an Elastic IP awsvip keeps its pause, in which IMDS learns the private address that
    # awseip then looks up there.
    pause = _SHORT_PAUSE if address.elastic_ip is None else {}
    why = f"{private} moves to the interface of the node that runs {address.group}"
    yield create(ids[0], "awsvip", {"secondary_private_ip": private, **pause}, why)
    why = f"the node's kernel answers on {private}"
    yield create(ids[1], "IPaddr2", {"ip": private, "cidr_netmask": facts.subnet.prefixlen}, why)
    if address.elastic_ip is not None:
        elastic, allocation = facts.elastics[address.private_ip]
        options: dict[str, Scalar] = {"elastic_ip": elastic, "allocation_id": allocation}
        options |= {"private_ip_address": private, **_SHORT_PAUSE}
        yield create(ids[2], "awseip", options, f"{elastic} leads from outside to {private}")
