"""Checks of the network between nodes: ports, security groups, clocks."""

from collections.abc import Iterator
from ipaddress import IPv4Address, IPv4Network

from muster_common.messages import peers as messages
from muster_common.messages.message import Problem, Severity
from muster_common.messages.tables.efs import EFS_NAME_UNRESOLVED, EFS_REACHED, EFS_UNREACHABLE
from muster_common.model.cloud import Contact, GroupRule, Instance
from muster_common.model.security_groups import covers
from muster_spec.ports import REMOTE_PORT, TCP_PORTS, UDP_PORT
from musterd.preflight import workload_checks
from musterd.preflight.observations import (
    DEVICE_PORTS,
    Connectivity,
    Observations,
)

CLOCK_WARNING = 2.0  # seconds; the logs of two nodes can no longer be compared
CLOCK_ERROR = 240.0  # seconds; AWS rejects requests with a clock skew of 300 s


def ports(seen: Observations) -> Iterator[Problem]:
    """Yield the result of each port in both directions, as probed from the source node."""
    for peer in seen.connectivity:
        for port, service in TCP_PORTS.items():
            yield from _tcp(seen.own_name, peer.name, port, service, peer.there.get(port))
            if not peer.trouble:
                yield from _tcp(peer.name, seen.own_name, port, service, peer.back.get(port))
        if peer.trouble:
            yield messages.PORTS_NOT_TRIED(source=peer.name, target=seen.own_name, why=peer.trouble)
        yield _udp(seen.own_name, peer.name, peer.udp_there, peer)
        yield _udp(peer.name, seen.own_name, peer.udp_back, peer)
    device = seen.spec.quorum.device if seen.spec is not None else None
    if device is not None:
        for port, service in DEVICE_PORTS.items():
            yield from _tcp(seen.own_name, device.host, port, service, seen.device.get(port))


def mount_targets(seen: Observations) -> Iterator[Problem]:
    """Yield whether this node reaches each EFS file system in its own zone."""
    by_contact = {None: EFS_NAME_UNRESOLVED, Contact.OPEN: EFS_REACHED}
    for host, contact in seen.mount_targets.items():
        yield by_contact.get(contact, EFS_UNREACHABLE)(node=seen.own_name, host=host)


def _tcp(
    source: str, target: str, port: int, service: str, contact: Contact | None
) -> Iterator[Problem]:
    if contact is Contact.OPEN:
        yield messages.PORT_OPEN(source=source, protocol="TCP", port=port, target=target)
    elif contact is Contact.REFUSED:
        yield messages.PORT_NOT_SERVED(service=service, port=port, target=target)
    elif contact is Contact.SILENT:
        yield messages.PORT_BLOCKED(source=source, protocol="TCP", port=port, target=target)


def _udp(source: str, target: str, arrived: bool | None, peer: Connectivity) -> Problem:
    if arrived or (arrived is None and peer.online):
        return messages.PORT_OPEN(source=source, protocol="UDP", port=UDP_PORT, target=target)
    if peer.trouble:
        return messages.UDP_NOT_TRIED(port=UDP_PORT, source=source, target=target, peer=peer.name)
    if arrived is None:
        return messages.UDP_PORT_HELD(port=UDP_PORT, source=source, target=target, peer=peer.name)
    return messages.PORT_BLOCKED(source=source, protocol="UDP", port=UDP_PORT, target=target)


def security_groups(seen: Observations) -> Iterator[Problem]:
    """Yield which of the cluster's ports the rules close between any two founders."""
    if seen.groups is not None:
        yield seen.groups.having(Severity.UNPROVEN)
        return
    if not seen.rules:
        return
    links = seen.spec.corosync.links if seen.spec is not None else 1
    wanted = [("TCP", port) for port in TCP_PORTS]
    if seen.spec is not None and seen.spec.remote.max:
        wanted.append(("TCP", REMOTE_PORT))
    wanted += [("UDP", UDP_PORT + link) for link in range(links)]  # corosync.conf(5), mcastport
    wanted += [("TCP", port.number) for port in workload_checks.needed(seen.spec, seen.facts)]
    pairs = [(a, b) for a in seen.instances for b in seen.instances if a != b]
    closed = False
    for protocol, port in wanted:
        for egress, blocks in (
            (True, messages.GROUP_BLOCKS_OUT),
            (False, messages.GROUP_BLOCKS_IN),
        ):
            shut = ", ".join(
                f"{source.instance_id} to {target.instance_id}"
                for source, target in pairs
                if not _passes(seen, source, target, protocol.lower(), port, egress=egress)
            )
            if shut:
                closed = True
                found = blocks(protocol=protocol, port=port, pairs=shut)
                lists = ", ".join(_lists(seen, protocol.lower(), port, egress=egress))
                if lists:
                    found = found.because(f"muster does not read the addresses in {lists}")
                    found = found.having(Severity.UNPROVEN)
                yield found
    if not closed:
        yield messages.GROUPS_OPEN()


def _lists(seen: Observations, protocol: str, port: int, *, egress: bool) -> list[str]:
    """Return the prefix lists that the rules let through."""
    rules = (rule for each in seen.rules.values() for rule in each if rule.egress is egress)
    return sorted({name for rule in rules if covers(rule, protocol, port) for name in rule.lists})


def _passes(
    seen: Observations,
    source: Instance,
    target: Instance,
    protocol: str,
    port: int,
    *,
    egress: bool,
) -> bool:
    """Return True if the groups of the source (egress) or of the target let this through."""
    own, other = (source, target) if egress else (target, source)
    rules = (rule for group in own.groups for rule in seen.rules.get(group, ()))
    return any(rule.egress is egress and _lets(rule, other, protocol, port) for rule in rules)


def _lets(rule: GroupRule, other: Instance, protocol: str, port: int) -> bool:
    if not covers(rule, protocol, port):
        return False
    if set(rule.groups) & set(other.groups):
        return True
    return any(
        IPv4Address(other.address) in IPv4Network(block, strict=False)
        for block in rule.ranges
        if block and other.address
    )


def clock(seen: Observations) -> Iterator[Problem]:
    """Yield how far each peer's clock is from this node's."""
    for peer in seen.connectivity:
        if peer.offset is None:
            continue
        off = abs(peer.offset)
        if off <= CLOCK_WARNING:
            yield messages.CLOCK_AGREES(peer=peer.name, seconds=f"{off:.1f}")
            continue
        direction = "ahead of" if peer.offset > 0 else "behind"
        differs = messages.CLOCK_DIFFERS(peer=peer.name, seconds=f"{off:.1f}", direction=direction)
        yield differs.having(Severity.ERROR) if off > CLOCK_ERROR else differs
