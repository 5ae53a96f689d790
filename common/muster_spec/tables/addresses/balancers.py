"""`[[address]]` with `kind = "balancer"`: the port at which a load balancer reaches one node.

It comes after the resources of its group, so clients arrive last and leave first.
"""

from collections.abc import Iterator

from muster_common.messages.cloud import balancers as messages
from muster_common.messages.message import Problem
from muster_common.model.config_diff import PcsCommand
from muster_spec import ports
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import Balancer
from muster_spec.spec.sections.resources import Resource
from muster_spec.spec.sections.values import Options
from muster_spec.tables.addresses.base import AddressTable, Operations, Planned, creating
from muster_spec.tables.checks import at
from muster_spec.tables.facts import Facts
from muster_spec.tables.resource_ids import address_resources

AGENT = "ocf:muster:balancer"
# The monitor restores flushed rules before the balancer's second failed check.
_OPERATIONS: Operations = {
    "start": {"timeout": "30s"},
    "stop": {"timeout": "60s"},
    "monitor": {"interval": "5s", "timeout": "30s"},
}
_SSH = 22


class Balancers(AddressTable):
    """The targets of Network Load Balancers."""

    entry = Balancer

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        taken = [each for each in ports.between_nodes(spec) if each.protocol == "tcp"]
        users = {_SSH: "SSH"} | {each.port: "the service" for each in spec.balancers}
        groups = set()
        for index, each in enumerate(spec.address):
            if not isinstance(each, Balancer):
                continue
            port, group = each.redirected_port, each.target_group_name(spec.cluster.name)
            known = (one.description for one in taken if one.first <= port <= one.last)
            if user := users.get(port) or next(known, ""):
                problem = messages.TARGET_PORT_TAKEN(port=port, address=each.label, user=user)
                yield from at(f"address.{index}.target_port", problem)
            if group in groups:
                problem = messages.TARGET_GROUP_SHARED(group=group)
                yield from at(f"address.{index}.target_group", problem)
            users[port] = each.label
            groups.add(group)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        return (creating(*balancer_resource(each)) for each in spec.balancers)


def balancer_resource(balancer: Balancer) -> Planned:
    """Return the resource of a balancer's port."""
    options: Options = {"port": balancer.port, "target_port": balancer.redirected_port}
    if balancer.target_group is not None:
        options["target_group"] = balancer.target_group
    [own] = address_resources(balancer)
    why = f"the load balancer reaches port {balancer.port} of the node that runs {balancer.group}"
    return Resource(own, AGENT, balancer.group, options, _OPERATIONS), why
