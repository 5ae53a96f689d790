"""Checks of the spec's workloads: their ports between the nodes, and their safety prerequisites."""

from collections.abc import Iterator

from muster_common.messages import workloads as messages
from muster_common.messages.message import Problem, abbreviate
from muster_common.messages.peers import PORT_OPEN
from muster_common.messages.services import HEALTH_CHECKED, HEALTH_UNCHECKED
from muster_common.model.cloud import Contact
from muster_spec import left_behind, workloads
from muster_spec.protocol.node_facts import NodeFacts
from muster_spec.spec import service_mistakes
from muster_spec.spec.schema import Spec
from muster_spec.tables import efs
from muster_spec.tables.resources import services
from muster_spec.workloads import Port
from musterd.preflight.observations import Observations


def needed(spec: Spec | None, facts: NodeFacts | None) -> tuple[Port, ...]:
    """Return the workloads' ports: from the spec, and from DRBD's configuration on this node."""
    if spec is None:
        return ()
    drbd = facts.drbd_ports if facts is not None else ()
    return (*workloads.ports(spec), *(Port(number, workloads.DRBD.service) for number in drbd))


def ports(seen: Observations) -> Iterator[Problem]:
    """Yield the result of each port in both directions.

    A refused connection passes: the host responded, and the service may not have started yet.
    """
    for port in needed(seen.spec, seen.facts) if seen.connectivity else ():
        contacts = [
            (source, target, tried[port.number])
            for peer in seen.connectivity
            for source, target, tried in (
                (seen.own_name, peer.name, peer.there),
                (peer.name, seen.own_name, peer.back),
            )
            if port.number in tried  # a peer skips fragile ports, and may have another spec
        ]
        if not contacts:
            yield messages.PORT_NOT_PROBED(port=port.number, service=port.service)
        for source, target, contact in contacts:
            if contact is Contact.SILENT:
                yield messages.WORKLOAD_PORT_BLOCKED(
                    port=port.number, source=source, target=target, service=port.service
                )
            else:
                yield PORT_OPEN(source=source, protocol="TCP", port=port.number, target=target)


def prerequisites(seen: Observations) -> Iterator[Problem]:
    """Yield the unsafe settings in the spec, and in the workloads' configuration on this node."""
    if seen.spec is None:
        return
    found = (*workloads.warnings(seen.spec), *(seen.facts.workloads if seen.facts else ()))
    yield from found
    yield from left_behind.warnings(seen.spec)
    yield from efs.warnings(seen.spec)
    names = [
        resource.id
        for workload, resource in workloads.used(seen.spec)
        if workload.rules or workload.configuration
    ]
    if names and seen.facts is not None and not found:
        yield messages.PREREQUISITES_MET(resources=", ".join(names))


def health(seen: Observations) -> Iterator[Problem]:
    """Yield the services without a health check, those with one, and the faults of their units."""
    yield from seen.units
    if seen.spec is None:
        return
    yield from service_mistakes.warnings(seen.spec)
    unchecked = [each.id for _, each in services.unchecked(seen.spec)]
    checked = [each.id for each in seen.spec.resource if each.health_check is not None]
    for message, names in ((HEALTH_UNCHECKED, unchecked), (HEALTH_CHECKED, checked)):
        if names:
            yield message(resources=abbreviate(names))
