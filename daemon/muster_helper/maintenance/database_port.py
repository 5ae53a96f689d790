"""Refuses a new port of PostgreSQL that the members or the clients could not reach.

Pacemaker restarts all servers at once for a port, so a closed one is an outage.
"""

from collections.abc import Iterator, Sequence

from muster_common import tcp_probe
from muster_common.messages.message import Problem
from muster_common.messages.stores import postgresql_settings as messages
from muster_common.model.cloud import Contact
from muster_common.model.security_groups import find_shut_out
from muster_common.pacemaker import cib_reader
from muster_helper.checks.snapshot import Snapshot
from muster_helper.maintenance import export_cluster
from muster_helper.system.node import Host
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import BALANCER, Balancer

_PROBE = 3.0  # seconds


def find_obstacles(
    found: Snapshot, spec: Spec, resource: str, old: int, new: int
) -> Iterator[Problem]:
    """Yield what would keep somebody from the new port; what needs no call to AWS comes first.

    Raises:
        HelperError: AWS did not respond.
    """
    host, members = found.host, export_cluster.read(found).members
    balancers = {each.port: each for each in spec.balancers}
    if old in balancers and new not in balancers:
        yield messages.PLAN_BALANCER_KEEPS_PORT(resource=resource, old=old, port=new)
    yield from _probe_members(host, members, resource, old, new)
    moves = [(old, new)]
    if (wanted := balancers.get(new)) is not None:
        former = _read_balancer(found, old)
        if former is not None:
            moves.append((former.redirected_port, wanted.redirected_port))
        name = wanted.target_group_name(spec.cluster.name)
        if not host.is_forwarded_to(name, host.region()):
            yield messages.PLAN_NO_TARGET_GROUP(resource=resource, port=new, group=name)
    instance_ids = [each.instance_id for each in members if each.instance_id]
    groups = host.group_rules(instance_ids, host.region()) if instance_ids else {}
    for instance, rules in sorted(groups.items()):
        for before, after in moves:
            if sources := ", ".join(sorted({*find_shut_out(rules, before, after)})):
                yield messages.PLAN_GROUP_SHUTS_OUT(
                    resource=resource, instance=instance, sources=sources, old=before, port=after
                )


def _probe_members(
    host: Host, members: Sequence[Member], resource: str, old: int, new: int
) -> Iterator[Problem]:
    """Try the port itself, which also shows a node's own firewall and a network ACL."""
    addresses = {each.name: host.resolve(each.address) for each in members}
    targets = [(address, port) for address in addresses.values() for port in (old, new)]
    contacts = tcp_probe.probe_all(targets, _PROBE)
    for name, address in sorted(addresses.items()):
        is_up = contacts.get((address, old)) in {Contact.OPEN, Contact.REFUSED}
        if contacts.get((address, new)) is Contact.OPEN:
            yield messages.PLAN_PORT_IN_USE(resource=resource, port=new, node=name)
        elif is_up and contacts.get((address, new)) is Contact.SILENT:
            yield messages.PLAN_PORT_BLOCKED(
                resource=resource, port=new, source=host.name, node=name
            )


def _read_balancer(found: Snapshot, port: int) -> Balancer | None:
    path = f"configuration/resources//primitive[@id='balancer-{port}']/instance_attributes"
    target = cib_reader.pairs(found.cib, path).get("target_port", "")
    return Balancer(BALANCER, port, int(target)) if target.isdecimal() else None
