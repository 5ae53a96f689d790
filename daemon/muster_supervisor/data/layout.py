"""Which services are observed, and which of the node's mounts follow them. No I/O."""

from collections.abc import Iterator, Sequence
from pathlib import Path, PurePosixPath
from typing import NamedTuple
from xml.etree.ElementTree import Element

from muster_common import data_directories
from muster_common.host import mounts
from muster_common.host.mounts import Mount
from muster_common.model.reports.local_data import Cause
from muster_common.pacemaker import kill_request
from muster_common.pacemaker.cib_reader import pairs
from muster_common.postgresql import options as postgresql_options
from muster_common.records import data_ledger


class StoredDirectory(NamedTuple):
    """One entry of a resource's `data`; `device` is that of a shared disk.

    Attributes:
        mount: the id of the resource that binds it.
    """

    directory: str
    store: str
    path: str
    device: str
    mount: str


class ObservedService(NamedTuple):
    """A resource that runs on one node; without a `unit`, its agent starts its processes."""

    resource: str
    unit: str
    directories: tuple[StoredDirectory, ...]


class Layout(NamedTuple):
    """What a CIB says about the services' data.

    Attributes:
        services: by resource.
        mount_points: of every resource that mounts a file system.
        replicated: the directories of databases that keep a copy on each node.
        units: those of all resources.
    """

    services: dict[str, ObservedService]
    mount_points: frozenset[str]
    replicated: frozenset[str]
    units: frozenset[str] = frozenset()


def read_layout(cib: Element) -> Layout:
    """Return the layout. A resource that is no service unit is observed only if it has `data`."""
    directories, services = _read_directories(cib), {}
    points, replicated = set[str](), set[str]()
    for top in cib.iterfind("configuration/resources/*"):
        for primitive in top.iter("primitive") if top.tag != "bundle" else ():
            name, unit = primitive.get("id", ""), kill_request.unit_of(primitive)
            agent, options = (
                kill_request.agent_of(primitive),
                pairs(primitive, "instance_attributes"),
            )
            if agent == data_directories.MOUNT_AGENT:
                points.add(options.get("directory", "").rstrip("/"))
            elif agent == postgresql_options.AGENT:
                default = postgresql_options.default_directory(name)
                replicated.add(options.get("directory") or default)
            elif unit.endswith(".mount"):
                points.add("/" + unit[:-6].replace("-", "/").replace("\\x2d", "-"))
            elif top.tag in {"group", "primitive"} and (
                unit.endswith(".service") or name in directories
            ):
                services[name] = ObservedService(name, unit, directories.get(name, ()))
    units = frozenset(map(kill_request.unit_of, cib.iterfind("configuration/resources//primitive")))
    return Layout(services, frozenset(points - {""}), frozenset(replicated), units)


def _read_directories(cib: Element) -> dict[str, tuple[StoredDirectory, ...]]:
    """Return resource -> the directories that muster mounts for it, and is not about to delete."""
    primitives = cib.iterfind("configuration/resources/group/primitive[@type='Filesystem']")
    mounted = (pairs(each, "instance_attributes") for each in primitives)
    devices = {options.get("directory"): options.get("device", "") for options in mounted}
    given_up = {(x.store, x.directory) for x in data_ledger.read(cib).values() if x.is_given_up}
    directories: dict[str, tuple[StoredDirectory, ...]] = {}
    for name, binding in data_ledger.read_bindings(cib).items():
        device, mount = devices.get(binding.store, ""), name.removesuffix("-copy")
        entry = StoredDirectory(
            binding.directory,
            binding.store,
            binding.place,
            device if device.startswith("/dev/") else "",
            mount,
        )
        for user in binding.users if (binding.store, binding.directory) not in given_up else ():
            directories[user] = (*directories.get(user, ()), entry)
    return directories


class MountMap:
    """The node's mounts, and those of a process in terms of them."""

    def __init__(self, table: Sequence[Mount], mount_points: frozenset[str]) -> None:
        """`mount_points` are the cluster's, with their links resolved."""
        self.table, self.points = table, {str(mount.point): mount for mount in table}
        # A bind mount of the node's own disk follows nothing.
        own = {mount.device for point, mount in self.points.items() if point == "/"}
        moving = (mount for point, mount in self.points.items() if point in mount_points)
        self._moving = {mount.device for mount in moving} - own

    def follows(self, mount: Mount) -> bool:
        """Return True for a file system that the cluster mounts, or that all nodes can mount."""
        return mount.device in self._moving or mount.type in mounts.SHARED_TYPES

    def stays(self, mount: Mount) -> bool:
        """Return True for a file system on the node's own disks."""
        return mount.type in mounts.LOCAL_TYPES and not self.follows(mount)

    def holding(self, path: str) -> Mount | None:
        """Return the mount that holds a resolved path of the node."""
        while path and path not in self.points:
            path = path.rpartition("/")[0]
        return self.points.get(path or "/")

    def is_local(self, path: str) -> bool:
        """Return True if a resolved path leads to one of the node's own disks."""
        return (mount := self.holding(path)) is not None and self.stays(mount)

    def is_root(self, mount: Mount) -> bool:
        """Return True if a process's mount shows the same directory as the node's `/`."""
        root = self.points.get("/")
        return root is not None and (root.device, root.root) == (mount.device, mount.root)

    def locate(self, mount: Mount, path: str) -> tuple[Mount, str] | None:
        """Return the node's mount and path for a path below a mount of a process."""
        if not PurePosixPath(path).is_relative_to(mount.point):
            return None
        inner = mount.root / PurePosixPath(path).relative_to(mount.point)
        is_layer = str(mount.point) == "/" and mount.device != self.points.get("/", mount).device
        if is_layer and mount.upper.startswith("/"):
            holder = self.holding(mount.upper)  # a container's changes are kept there
            return (holder, f"{mount.upper}{inner}".rstrip("/")) if holder else None
        same = (each for each in self.table if each.device == mount.device)
        places = [
            (each, str(each.point / inner.relative_to(each.root)))
            for each in same
            if inner.is_relative_to(each.root)
        ]
        return min(places, key=lambda place: (place[1] != path, len(place[1])), default=None)

    def find_mismatches(self, entry: StoredDirectory, point: str) -> Iterator[tuple[Cause, str]]:
        """Yield how the mount at `point` differs from what a start would mount there."""
        store, mount = self.points.get(entry.store), self.points.get(point)
        if store is None or mount is None or mount.device != store.device:
            yield Cause.UNMOUNTED, point
        elif mount.root not in {store.root / entry.path.lstrip("/"), *_uninformative(store)}:
            inner = mount.root.relative_to(store.root if store.root in mount.root.parents else "/")
            yield Cause.RENAMED, str(Path(entry.store, inner))


def _uninformative(store: Mount) -> tuple[PurePosixPath, ...]:
    """Return the root that a network file system may show for each of its directories."""
    return (store.root,) if store.type in mounts.SHARED_TYPES else ()
