"""`[[shared_disk]]`: the conditions for attaching one Multi-Attach volume to every node.

Uncoordinated writes from two nodes destroy a disk's data. So a volume is attached only if every
condition for its safe use holds, in the spec and in EC2.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping

from muster_common import nvme
from muster_common.messages.message import Problem
from muster_common.messages.tables import shared_disks as messages
from muster_common.model.cloud import Instance, InstanceType, Volume
from muster_spec.cib.pcs import scalar
from muster_spec.cib.tracked import Fragment, Read
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.fencing import Proof
from muster_spec.spec.sections.resources import Resource
from muster_spec.spec.sections.shared_disks import SharedDisk
from muster_spec.tables import resource_ids
from muster_spec.tables.checks import at, validate_each
from muster_spec.tables.constraints import relations
from muster_spec.tables.data import stores
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.resources.base import DISK
from muster_spec.tables.table import Table

# Only these volume types support Multi-Attach, to at most 16 Nitro instances in one zone (EC2 API
# reference, CreateVolume); a cluster has 16 nodes at most.
MULTI_ATTACH = ("io1", "io2", "io2a")
# Maximum IOPS per GiB and per volume (EBS user guide, "Provisioned IOPS SSD volumes"). The ratio of
# io2a is left to EC2.
_IOPS = {"io1": (50, 64_000), "io2": (1_000, 256_000)}
# File systems that only one node may mount at a time; gfs2 and ocfs2 are made for several.
LOCAL = frozenset({"btrfs", "ext2", "ext3", "ext4", "f2fs", "jfs", "vfat", "xfs"})
DLM = "ocf:pacemaker:controld"
TAG = "muster:disk"  # its value is the disk's name in the spec
GONE = frozenset({"deleting", "deleted"})  # states of a deleted volume
_SOUND = {"creating", "available", "in-use"}
# Names that EC2 recommends for data volumes (EC2 user guide, "Device names for volumes").
_LETTERS = "fghijklmnop"
_VOLUME = re.compile(r"/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vol([0-9a-f]{8,17})\b")


class SharedDisks(Table):
    """Volumes that musterd attaches; the CIB has only their device paths."""

    keys = ("shared_disk",)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        disks = spec.shared_disk
        names = {disk.name for disk in disks if disk.name}
        for index, resource in enumerate(spec.resource):
            for option, value in resource.options.items():
                for name in sorted(set(DISK.findall(scalar(value))) - names):
                    problem = messages.DISK_UNKNOWN(resource=resource.id, disk=name)
                    yield from at(f"resource.{index}.options.{option}", problem)
        if not disks:
            return
        if spec.fencing.prove is Proof.NONE:
            yield from at("fencing.prove", messages.DISK_WITHOUT_FENCING())
        if len(disks) > len(_LETTERS):
            problem = messages.DISKS_TOO_MANY(count=len(disks), most=len(_LETTERS))
            yield from at("shared_disk", problem)
        yield from validate_each("shared_disk", disks, _validate)
        counts = Counter(each for disk in disks for each in (disk.name, disk.volume) if each)
        for what, count in counts.items():
            if count > 1:
                yield from at("shared_disk", messages.DISK_TWICE(disk=what, count=count))
        indexes = {each.id: index for index, each in enumerate(spec.resource)}
        for problem in (*_on_two_nodes(spec), *_without_locks(spec)):
            found = indexes.get(problem.params.get("resource", ""))
            yield from at("resource" if found is None else f"resource.{found}", problem)

    def export(self, source: Source) -> Fragment:
        """Return the volumes whose udev links the resources use."""
        values = (scalar(v) for each in source.spec.resource for v in each.options.values())
        volumes = dict.fromkeys(found for text in values for found in _VOLUME.findall(text))
        return {"shared_disk": [Read({"volume": f"vol-{each}"}, source.root) for each in volumes]}


def key(disk: SharedDisk) -> str:
    """Return the name of a disk in messages and in options of resources."""
    return disk.name or disk.volume or "without a name"


def serial(volume_id: str) -> str:
    """Return the serial number that the volume's NVMe disk has on every instance."""
    return nvme.serial(volume_id)


def path(volume_id: str) -> str:
    """Return the link that udev makes for the volume on every instance."""
    return nvme.to_link(volume_id)


def device(index: int) -> str:
    """Return the device name for attaching the spec's disk with this index."""
    return f"/dev/sd{_LETTERS[index]}"


def tags(spec: Spec, disk: SharedDisk) -> dict[str, str]:
    """Return the tags by which muster finds a volume that it created."""
    return {spec.discovery.tag: spec.cluster.name, TAG: key(disk)}


def used(spec: Spec) -> frozenset[str]:
    """Return the names of the disks that resources use."""
    values = (scalar(value) for one in spec.resource for value in one.options.values())
    named = (name for value in values for name in DISK.findall(value))
    return frozenset((*named, *(each.name for each in stores.of(spec) if each.efs is None)))


def _validate(disk: SharedDisk) -> Iterator[Problem]:
    """Yield why an entry describes no volume.

    CreateVolume would refuse it too, but is called only once the cluster is decided.
    """
    wanted = disk.create
    if (disk.volume is None) == (wanted is None):
        yield messages.DISK_SOURCE_UNCLEAR(disk=key(disk))
    elif wanted is not None and disk.name is None:
        yield messages.DISK_WITHOUT_NAME()
    if wanted is None or wanted.kind not in _IOPS:
        return
    for_each, at_all = _IOPS[wanted.kind]
    most = min(for_each * wanted.size, at_all)
    if wanted.iops > most:
        yield messages.IOPS_TOO_MANY(
            disk=key(disk), size=wanted.size, iops=wanted.iops, most=most, kind=wanted.kind
        )


def _without_locks(spec: Spec) -> Iterator[Problem]:
    """Refuse GFS2 unless DLM starts before it on every node (dlm_controld(8))."""
    everywhere = resource_ids.clones(spec).keys()
    locking = {
        each.id
        for each in spec.resource
        if each.agent == DLM and everywhere & {each.id, each.group}
    }
    before = relations.started_before(spec)
    for resource in spec.resource:
        if resource.mounts_gfs2 and not (
            everywhere & {resource.id, resource.group} and locking & before[resource.id]
        ):
            yield messages.GFS2_WITHOUT_DLM(resource=resource.id, agent=DLM)


def _on_two_nodes(spec: Spec) -> Iterator[Problem]:
    """Refuse to mount a local file system of a shared disk on two nodes."""
    cloned = {group.id for group in spec.group if group.clone is not False}
    paths = {disk.name: path(disk.volume) for disk in spec.shared_disk if disk.volume}
    mounts: dict[str, list[Resource]] = {}
    for resource in spec.resource:
        place, kind = (scalar(resource.options.get(name, "")) for name in ("device", "fstype"))
        local = resource.agent.rpartition(":")[2] == "Filesystem" and kind in LOCAL
        if not local or not _is_shared(place, spec.shared_disk):
            continue
        # Its name and its path are the same disk.
        at = DISK.sub(lambda named: paths.get(named[1], named[0]), place)
        mounts.setdefault(at, []).append(resource)
        if resource.clone is not False or resource.group in cloned:
            yield messages.LOCAL_FILESYSTEM_CLONED(resource=resource.id, kind=kind)
    for place, several in mounts.items():
        if len(several) > 1 and len({each.group or each.id for each in several}) > 1:
            names = " and ".join(each.id for each in several)
            yield messages.LOCAL_FILESYSTEM_TWICE(resources=names, device=place)


def _is_shared(place: str, disks: Collection[SharedDisk]) -> bool:
    marks = {serial(disk.volume) for disk in disks if disk.volume}
    return bool(DISK.search(place)) or any(mark in place for mark in marks)


def hindrances(
    spec: Spec,
    volumes: Mapping[str, Volume],
    members: Collection[Instance],
    types: Mapping[str, InstanceType],
) -> tuple[Problem, ...]:
    """Return why the disks must not be attached to every member, given the current state of EC2.

    Args:
        spec: the wanted cluster.
        volumes: `key` of a disk -> its volume, for those that EC2 has.
        members: as EC2 describes them.
        types: instance type -> what its instances can have, as far as known.
    """
    found: list[Problem] = []
    for disk in spec.shared_disk:
        volume = volumes.get(key(disk))
        if volume is not None:
            found.extend(_unfit(disk, volume, members))
        elif disk.volume is not None:
            found.append(messages.VOLUME_UNKNOWN(disk=key(disk), volume=disk.volume))
        elif len({one.zone for one in members}) > 1:
            places = _places(members)
            found.append(messages.DISK_IN_SEVERAL_ZONES(disk=key(disk), places=places))
    known = [(one, types.get(one.kind, InstanceType())) for one in members]
    old = [f"{one.instance_id} ({one.kind})" for one, kind in known if not kind.nitro]
    if spec.shared_disk and old:
        found.append(messages.INSTANCE_NOT_NITRO(instances=", ".join(old)))
    wanted = {volume.volume_id for volume in volumes.values()}
    for one, kind in known:
        # Those that are still to be created have no id yet.
        other = len(set(one.volumes) - wanted)
        if kind.volumes and other + len(spec.shared_disk) > kind.volumes:
            found.append(
                messages.VOLUMES_TOO_MANY(
                    instance=one.instance_id,
                    kind=one.kind,
                    most=kind.volumes,
                    other=other,
                    count=len(spec.shared_disk),
                )
            )
    return tuple(found)


def _unfit(disk: SharedDisk, volume: Volume, members: Collection[Instance]) -> Iterator[Problem]:
    name, volume_id = key(disk), volume.volume_id
    if volume.kind not in MULTI_ATTACH:
        yield messages.VOLUME_OF_OTHER_KIND(disk=name, volume=volume_id, kind=volume.kind)
    elif not volume.multi_attach:
        yield messages.VOLUME_WITHOUT_MULTI_ATTACH(disk=name, volume=volume_id)
    if volume.state not in _SOUND:
        yield messages.VOLUME_NOT_READY(disk=name, volume=volume_id, state=volume.state)
    away = [one for one in members if one.zone != volume.zone]
    if away:
        yield messages.VOLUME_IN_OTHER_ZONE(
            disk=name, volume=volume_id, zone=volume.zone, places=_places(away)
        )
    for stranger in sorted(volume.attachments.keys() - {one.instance_id for one in members}):
        yield messages.VOLUME_ATTACHED_ELSEWHERE(disk=name, volume=volume_id, instance=stranger)


def _places(members: Collection[Instance]) -> str:
    return ", ".join(f"{one.instance_id} in {one.zone}" for one in members)
