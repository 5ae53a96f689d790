"""Queries on the EC2 resources that the spec requires, and on those still missing.

Elastic IPs and volumes are created once the founding is decided, by its conductor only; the other
nodes find them by their tags. A node attaches disks only to itself.
"""

from collections.abc import Collection, Mapping, Sequence

from muster_common.aws import owner_tags
from muster_common.messages import phases
from muster_common.messages.cloud.dns_names import RECORD_AWAITED
from muster_common.messages.message import Problems
from muster_common.model.cloud import Inherited, Instance, Node, Volume
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import ALLOCATE, Address
from muster_spec.tables import shared_disks
from musterd.state.node_state import FloatingIp, NodeState, Topic

_READERS = 3  # founders that read the EC2 data that is the same for all
_WATCHED = 5  # founders that all read each other's limits; with more, each reads its own


def unallocated(state: NodeState, spec: Spec) -> tuple[Address, ...]:
    """Return the addresses for which no elastic one is known to be allocated."""
    return tuple(
        address
        for address in spec.floating_ips
        if address.elastic_ip == ALLOCATE and not floating_ip(state, address).elastic_ip
    )


def floating_ip(state: NodeState, address: Address) -> FloatingIp:
    """Return the known state of an address of the spec."""
    return state.floating_ips.get(str(address.private_ip)) or FloatingIp.of(address)


def unrecorded(state: NodeState) -> tuple[str, ...]:
    """Return the DNS names that are not known to have a record."""
    return tuple(name for name, known in state.dns_names.items() if not known.record)


def unmade(state: NodeState) -> Problems:
    """Return the missing prerequisites for building the configuration; empty if there are none."""
    if state.settings is None:
        return ()
    spec = state.settings.spec
    for address in unallocated(state, spec):
        waiting = phases.ELASTIC_IP_AWAITED(address=address.private_ip)
        return (waiting, *_trouble(state, "elastics"))
    for name in unrecorded(state):
        return (RECORD_AWAITED(name=name), *_trouble(state, "names"))
    for disk in spec.shared_disk:
        if shared_disks.key(disk) not in state.disks.volumes:
            return (phases.VOLUME_AWAITED(disk=shared_disks.key(disk)), *_trouble(state, "disks"))
    return ()


def unseen(state: NodeState) -> Problems:
    """Return which online member has not detected a shared disk yet; empty if all have.

    The configuration is pushed only then: a resource that needs a disk would fail to start. A
    member that is not online in Pacemaker is waited for as long as any founder, and then no more.
    """
    if state.settings is None or not state.settings.spec.shared_disk:
        return ()
    online = state.cluster.online if state.cluster is not None else ()
    waits = (_unshown_by(state, member) for member in state.members if member.name in online)
    return next((wait for wait in waits if wait), ())


def find_unseen_volume(state: NodeState, spec: Spec) -> tuple[str, list[str]] | None:
    """Return a volume that a spec names and uses, and the online members that do not see it."""
    online = state.cluster.online if state.cluster is not None else ()
    members = [member for member in state.members if member.name in online]
    used = shared_disks.used(spec)
    for volume in (disk.volume for disk in spec.shared_disk if disk.volume and disk.name in used):
        if blind := [each.name for each in members if volume not in _list_visible(state, each)]:
            return volume, blind
    return None


def _list_visible(state: NodeState, node: Member | Node) -> tuple[str, ...]:
    if node.instance_id == state.own_id:
        return state.disks.visible
    heard = state.hellos.get(node.instance_id)
    return heard.hello.disks if heard is not None else ()


def unattached(state: NodeState) -> Problems:
    """Return which shared disk this node has not detected yet; empty if it has all.

    A node that joins starts Pacemaker only then: a clone would start at once, without its disk.
    """
    return _unshown_by(state, state.node) if state.node is not None else ()


def barred(state: NodeState) -> Problems:
    """Return why this node could not have the shared disks; empty when it could."""
    if state.settings is None or not state.settings.spec.shared_disk:
        return ()
    if not state.disks.read:
        return (phases.DISKS_AWAITED(), *_trouble(state, "disks"))
    return state.disks.faults[:1]


def watched(state: NodeState) -> tuple[str, ...]:
    """Return the founders whose limits this one reads.

    EC2 needs one call per instance, so 16 founders would make 256 calls. The decision needs every
    founder, and one that cannot be fenced does not take part.
    """
    roster = state.candidates.roster
    return roster if len(roster) <= _WATCHED else (state.own_id,)


def reads_for_all(state: NodeState) -> bool:
    """Return True if this founder makes the EC2 queries whose results are the same for all.

    The decision needs every founder, and one that knows of an obstacle does not take part.
    """
    return state.own_id in state.candidates.roster[:_READERS]


def limited(state: NodeState, instances: Collection[str]) -> Problems:
    """Return the EC2 limit that rules out these instances; empty if there is none."""
    if not state.limits.about.issuperset(instances):
        return (phases.LIMITS_AWAITED(), *_trouble(state, "limits"))
    return state.limits.errors[:1]


def _unshown_by(state: NodeState, node: Member | Node) -> Problems:
    """Return which shared disk a node's kernel has not detected; empty if it has all."""
    shown = _list_visible(state, node)
    for disk in state.settings.spec.shared_disk if state.settings is not None else ():
        volume = state.disks.volumes.get(shared_disks.key(disk))
        if volume is not None and volume.volume_id in shown:
            continue
        found: Problems = (phases.DISK_AWAITED(node=node.name, disk=shared_disks.key(disk)),)
        if volume is not None and node.instance_id in volume.attachments:
            serial = shared_disks.serial(volume.volume_id)
            hidden = phases.DISK_NOT_IN_KERNEL(
                volume=volume.volume_id, node=node.name, serial=serial
            )
            found = (*found, hidden)
        return (*found, *_trouble(state, "disks"))
    return ()


def _trouble(state: NodeState, kind: str) -> Problems:
    """Return the failure that may prevent the awaited result."""
    if state.disks.faults and kind == "disks":
        return state.disks.faults[:1]
    trouble = state.troubles.get(Topic(kind))
    return (trouble.problem,) if trouble is not None else ()


def find_inherited(nodes: Sequence[Instance], shared: Mapping[str, Volume]) -> Inherited:
    """Return what new resources take from the nodes, which show what their launch template has."""
    own = {each for node in nodes for each in node.volumes}
    own -= {volume.volume_id for volume in shared.values()}
    tags = owner_tags.find_common(*(node.tags for node in nodes))
    return Inherited(tuple(tags.items()), tuple(sorted(own)))
