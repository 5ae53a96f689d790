"""`[[address]]` with `kind = "dns"`: a Route 53 record that points to the node.

It comes last in its group, because its agent waits 20 s or more for Route 53.
"""

from collections.abc import Iterator

from muster_common.model.config_diff import PcsCommand
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import DnsName
from muster_spec.spec.sections.resources import Resource
from muster_spec.spec.sections.values import Scalar
from muster_spec.tables.addresses.base import (
    NAME_AGENT,
    AddressTable,
    Operations,
    Planned,
    creating,
    role_options,
)
from muster_spec.tables.facts import Facts
from muster_spec.tables.resource_ids import address_resources

# Route 53 reports a change as propagated within a minute; the agent waits for that, in a monitor
# too. The monitor corrects the record itself. A name that cannot start does not move its group.
_NAME_OPERATIONS: Operations = {
    "start": {"timeout": "120s"},
    "stop": {"timeout": "60s"},
    "monitor": (
        {"interval": "60s", "timeout": "120s", "on-fail": "ignore"},
        {"interval": "0s", "timeout": "30s", "on-fail": "ignore"},
    ),
}
_AWS_AS_TEXT = "/usr/libexec/muster/muster-aws-text"  # the agent parses only text output


class DnsNames(AddressTable):
    """DNS names."""

    entry = DnsName

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        return (creating(*name_resource(each, facts)) for each in spec.dns_names)


def name_resource(name: DnsName, facts: Facts) -> Planned:
    """Return the resource of a DNS name.

    The record holds the node's own address. With another `ip` the agent would report that it runs
    on every node: it only compares that address with the record.
    """
    options: dict[str, Scalar] = {
        "awscli": _AWS_AS_TEXT,
        "hostedzoneid": name.hosted_zone,
        "fullname": f"{name.name}.",
        "ttl": name.ttl,
        **role_options(NAME_AGENT, facts),
    }
    [own], agent = address_resources(name), f"ocf:heartbeat:{NAME_AGENT}"
    why = f"{name.name} leads to the node that runs {name.group}"
    return Resource(own, agent, name.group, options, _NAME_OPERATIONS, {"critical": False}), why
