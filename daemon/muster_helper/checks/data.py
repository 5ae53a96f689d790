"""Checks that a resource's `data` can be mounted without hiding the service's files."""

from collections.abc import Iterator
from xml.etree.ElementTree import Element

from muster_common import data_directories, nvme
from muster_common.messages.message import Problem
from muster_common.messages.stores.data import DIRECTORY_IS_FILE, DIRECTORY_IS_MOUNTED
from muster_common.messages.stores.restore_points import NEW_VOLUME_UNSEEN
from muster_common.messages.tables.data import DATA_MOVES, DEVICE_TAKEN, DISK_NOT_ATTACHED
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.kill_request import agent_of
from muster_common.records import volume_switches
from muster_helper.system.node import Host
from muster_spec.spec.schema import Spec
from muster_spec.tables import shared_disks
from muster_spec.tables.data import stores


def obstacles(host: Host, spec: Spec) -> Iterator[Problem]:
    """Yield the directories that are files on this node, or in which it mounts something."""
    for each in _directories(spec):
        directory = each.data.directory
        if file := data_directories.find_file(host.paths.below(directory)):
            yield DIRECTORY_IS_FILE(directory=directory, file=file)
        for point in data_directories.in_fstab(host.paths.below("/etc/fstab"), directory):
            yield DIRECTORY_IS_MOUNTED(directory=directory, point=point)


def moved(spec: Spec, live: Element) -> Iterator[Problem]:
    """Yield the directories that another resource of the running cluster mounts."""
    for mount in live.iterfind("configuration/resources//primitive[@type='Filesystem']"):
        point, name = (
            cib_reader.pairs(mount, "instance_attributes").get("directory"),
            mount.get("id"),
        )
        for each in _directories(spec) if point else ():
            if name != each.id and data_directories.overlap(point or "", each.data.directory):
                users = " ".join(each.users)
                yield DATA_MOVES(directory=each.data.directory, resource=name, users=users)


def unattached(host: Host, spec: Spec, live: Element) -> Iterator[Problem]:
    """Yield the new stores whose disk this node lacks: their services would stop for nothing."""
    groups = {each.get("id") for each in live.iterfind("configuration/resources/group")}
    new = {each.name for each in stores.of(spec) if each.group not in groups}
    for disk in (each for each in spec.shared_disk if each.name in new):
        volumes, tags = [disk.volume] if disk.volume else [], shared_disks.tags(spec, disk)
        if not volumes:
            owned = host.owned(host.region(), addresses=False, volumes=True)
            volumes = [each.id for each in owned if tags.items() <= each.tags.items()]
        if nvme.disks(host.paths.below(nvme.SYSFS)).keys().isdisjoint(map(nvme.serial, volumes)):
            yield DISK_NOT_ATTACHED(disk=disk.name)


def find_missing_volumes(host: Host, wanted: Element, live: Element) -> Iterator[Problem]:
    """Yield the volumes to which a store is to change, and which this node does not see."""
    present, visible = volume_switches.read_volumes(live), nvme.disks(host.paths.below(nvme.SYSFS))
    for disk, volume in volume_switches.read_volumes(wanted).items():
        if present.get(disk, volume) != volume and nvme.serial(volume) not in visible:
            yield NEW_VOLUME_UNSEEN(nodes=host.name, volume=volume, why="it is not attached")


def mounted_twice(wanted: Element, live: Element) -> Iterator[Problem]:
    """Yield the resources that would share a store's device, because a plan deletes nothing."""
    tops = [top for cib in (live, wanted) for top in cib.iterfind("configuration/resources/*")]
    for store in tops:
        disks = (
            each for each in store.iter("primitive") if agent_of(each) == data_directories.AGENT
        )
        for device in filter(None, map(_device, disks)):
            for other in (top for top in tops if top.get("id") != store.get("id")):
                if device in map(_device, other.iter("primitive")):
                    old, new = (each.get("id") for each in sorted((store, other), key=tops.index))
                    yield DEVICE_TAKEN(resource=new, device=device, other=old)


def _device(primitive: Element) -> str:
    return cib_reader.pairs(primitive, "instance_attributes").get("device", "")


def _directories(spec: Spec) -> Iterator[stores.Directory]:
    return (each for store in stores.of(spec) for each in store.directories)
