"""Whether a service's files follow it to the next node, as far as the spec shows."""

import re
from collections.abc import Iterator
from functools import cache, partial
from itertools import product
from pathlib import PurePosixPath

from muster_common.data_directories import overlap
from muster_common.messages.check import SERVING_LOCAL_DATA
from muster_common.messages.message import Problem, Problems
from muster_common.messages.stores import storage as messages
from muster_common.nvme import LINK_PREFIX
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.constraints import Location
from muster_spec.spec.sections.resources import Resource, is_unit
from muster_spec.spec.stores import holds_data, usual_directories
from muster_spec.tables.checks import at
from muster_spec.tables.constraints import relations
from muster_spec.tables.constraints.layout import Layout
from muster_spec.tables.data import stores

AGENTS = re.compile(r"Filesystem|LVM(-activate)?|drbd|ZFS|.+\.mount")
_NETWORK_TYPES = frozenset({"ceph", "cifs", "efs", "glusterfs", "lustre", "nfs", "nfs4", "smb3"})
_NETWORK_SOURCE = re.compile(r"[^/{]+:/.*|//.+")
_BLOCK_DEVICE = re.compile(r"/dev/(?!drbd|rbd|nbd).+|(PART)?(UUID|LABEL)=.+|(-[LU]|--\w+)[ =]?.+")
# With these agents, a volume group or a label can be on a device that several nodes see.
_DEVICE_AGENTS = frozenset({"drbd", "iscsi", "rbd"})


def warnings(spec: Spec) -> Problems:
    """Return why a failover would leave data behind; `params["key"]` locates each."""
    return tuple(
        located
        for resource, key, problem in _problems(spec)
        for located in at(f"resource.{spec.resource.index(resource)}{key}", problem)
    )


def network_mounts(spec: Spec) -> list[Resource]:
    """Return the resources that mount a network file system."""
    return [
        each
        for each in spec.resource
        if _kind(each) == "Filesystem"
        and (
            each.options.get("fstype") in _NETWORK_TYPES or _NETWORK_SOURCE.fullmatch(_device(each))
        )
    ]


def uses_one_volume(spec: Spec) -> bool:
    """Return True if all nodes use the same EBS volume."""
    return bool(spec.shared_disk) or any(LINK_PREFIX in _device(each) for each in _mounts(spec))


def units_without_mount(spec: Spec) -> list[Resource]:
    """Return the units that move without a directory, and of whose data nothing is known."""
    return [
        each for each in _without_storage(spec, Layout(spec)) if usual_directories(each) is None
    ]


def moving_with_files(spec: Spec) -> Iterator[tuple[Resource, tuple[str, ...]]]:
    """Yield each service that moves with some directories, and all that are mounted beside it."""
    layout = Layout(spec)
    mounted = [(each.id, data.directory) for each in spec.resource for data in each.directories]
    mounted += [(each.id, point) for each in _mounts(spec) if (point := _directory(each))]
    for service in filter(_is_service, spec.resource):
        beside = tuple(
            directory
            for name, directory in mounted
            if layout.place(name) == layout.place(service.id) or name in layout.cloned
        )
        if beside and service.data is not False and service.id not in layout.cloned:
            yield service, beside


def scheduled_apart(spec: Spec) -> Problems:
    """Return a warning for each timer or path unit that no constraint keeps with any files."""
    layout = Layout(spec)
    users = [each for each in spec.resource if each.directories]
    holders = users + [each for each in _mounts(spec) if each.id not in layout.cloned]
    return tuple(
        located
        for index, each in enumerate(spec.resource)
        if holders and _kind(each).endswith((".timer", ".path")) and each.data is None
        if each.id not in layout.cloned and layout.place(each.id) not in layout.places(holders)
        for located in at(
            f"resource.{index}.agent", messages.TIMER_APART(resource=each.id, holder=holders[0].id)
        )
    )


def _usual_directories_left(
    spec: Spec, reported: set[str]
) -> Iterator[tuple[Resource, str, Problem]]:
    for service, beside in moving_with_files(spec):
        usual = None if service.id in reported else usual_directories(service)
        declared = (*beside, *service.local_directories)
        if usual and not any(holds_data(*pair) for pair in product(declared, usual)):
            problem = messages.USUAL_DIRECTORY_STAYS(
                resource=service.id, usual=" or ".join(usual), directory=usual[0]
            )
            yield service, ".data" if service.directories else ".agent", problem


def _problems(spec: Spec) -> Iterator[tuple[Resource, str, Problem]]:
    layout = Layout(spec)
    moving = [each for each in spec.resource if each.id not in layout.cloned]
    for mount in _mounts(spec):
        if mount in moving and mount.data is not False and _is_on_own_disk(spec, mount):
            problem = messages.DISK_NOT_SHARED(resource=mount.id, device=_device(mount))
            yield mount, ".options.device", problem
    unformatted = {each.name for each in spec.shared_disk if each.create and not each.create.format}
    for each in spec.resource:
        for name in sorted(unformatted & {data.on for data in each.directories}, key=str):
            yield each, ".data", messages.DISK_UNFORMATTED(resource=each.id, disk=name)
    alone = _without_storage(spec, layout)
    for each in alone:
        if (usual := usual_directories(each)) is not None:
            directory = usual[0] if len(usual) == 1 else "DIRECTORY"
            yield each, ".agent", SERVING_LOCAL_DATA(resource=each.id, directory=directory)
    yield from _usual_directories_left(spec, {each.id for each in alone})
    if any(not isinstance(each, Location) and each.sets for each in spec.constraint):
        return  # `relations` does not follow sets
    before = cache(partial(_reachable, relations.started_before(spec)))
    # A mount that precedes a service may well follow another one, such as a VPN client.
    used = {name for each in moving if not _is_storage(each) for name in before(each.id)}
    valued = (each for each in _mounts(spec) if each.data is not False)
    for mount, service in product(valued, filter(_is_service, moving)):
        is_beside = mount.id in layout.cloned or layout.place(mount.id) == layout.place(service.id)
        usual, point = usual_directories(service) or (), _directory(mount)
        is_needed = bool(point) and any(overlap(point, each) for each in usual)
        is_last = service.id in before(mount.id) and mount.id not in used
        if is_beside and mount.id not in before(service.id) and (is_needed or is_last):
            yield mount, "", messages.MOUNT_LATE(resource=service.id, mount=mount.id)


def _without_storage(spec: Spec, layout: Layout) -> list[Resource]:
    """Return the services that move alone. Any storage counts, because it may be configured."""
    storage = [*filter(_is_storage, spec.resource)]
    is_everywhere = any(each.id in layout.cloned - layout.promotable for each in storage)
    mounted = {each.name for each in stores.of(spec)}
    has_raw_device = not storage and any(each.name not in mounted for each in spec.shared_disk)
    if is_everywhere:
        return []
    stored = layout.places(storage)
    return [
        each
        for each in filter(_is_service, spec.resource)
        if each.data in {None, ()} and each.id not in layout.cloned
        if layout.place(each.id) not in stored
        if usual_directories(each) or not has_raw_device
    ]


def _kind(resource: Resource) -> str:
    return resource.agent.rpartition(":")[2]


def _device(mount: Resource) -> str:
    return str(mount.options.get("device", ""))


def _mounts(spec: Spec) -> list[Resource]:
    return [
        each
        for each in spec.resource
        if _kind(each) in {"Filesystem", "ZFS"} or _kind(each).endswith(".mount")
    ]


def _directory(mount: Resource) -> str:
    if (unit := _kind(mount)).endswith(".mount"):
        return "/" + unit.removesuffix(".mount").replace("-", "/")
    return str(mount.options.get("directory", ""))


def _is_storage(resource: Resource) -> bool:
    return AGENTS.fullmatch(_kind(resource)) is not None


def _is_service(resource: Resource) -> bool:
    has_process = not _kind(resource).endswith((".mount", ".path", ".socket", ".timer"))
    return (is_unit(resource.agent) and has_process) or usual_directories(resource) is not None


def _is_on_own_disk(spec: Spec, mount: Resource) -> bool:
    device = _device(mount)
    if "bind" in re.split(r"[, ]", str(mount.options.get("options", "")).replace("rbind", "bind")):
        others = (_directory(each) for each in _mounts(spec) if each is not mount)
        return not any(other and PurePosixPath(device).is_relative_to(other) for other in others)
    if re.fullmatch(r"/dev/(nvme\d|xvd|sd).*", device) and not spec.shared_disk:
        return not any(_kind(each) == "iscsi" for each in spec.resource)
    may_be_shared = uses_one_volume(spec) or _DEVICE_AGENTS & set(map(_kind, spec.resource))
    return bool(_BLOCK_DEVICE.fullmatch(device)) and not may_be_shared


def _reachable(edges: dict[str, frozenset[str]], start: str) -> set[str]:
    found: set[str] = set()
    waiting = [start]
    while waiting:
        new = edges.get(waiting.pop(), frozenset()) - found
        found |= new
        waiting += new
    return found
