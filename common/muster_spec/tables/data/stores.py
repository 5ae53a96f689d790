"""The primitives that mount a spec's `data`.

A store is a shared disk or an EFS file system with at least one directory on it. It becomes a
group that mounts it once, and then copies and bind-mounts each directory.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from muster_common.data_directories import AGENT, COPY_SUFFIX, MOUNT_AGENT, MOUNTS
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.efs import Efs
from muster_spec.spec.sections.resources import Data, Resource
from muster_spec.spec.sections.values import Options
from muster_spec.tables import efs
from muster_spec.tables.facts import NO_FACTS, Facts

GROUP_SUFFIX = "-store"
_DISK: dict[str, Options] = {"start": {"timeout": "1200s"}, "stop": {"timeout": "60s"}}
# Only a copy or a change of owners may take that long; the agent limits the rest itself.
_COPY: dict[str, Options] = {"start": {"timeout": "21600s"}, "stop": {"timeout": "60s"}}


@dataclass(frozen=True)
class Directory:
    """One directory, with the ids of the resources that name it."""

    data: Data
    users: tuple[str, ...]

    @property
    def id(self) -> str:
        """The id of its bind mount."""
        return self.data.on + re.sub(r"[/@+]", "-", self.data.directory)

    @property
    def copy_id(self) -> str:
        """The id of the primitive that fills it before its first mount."""
        return f"{self.id}{COPY_SUFFIX}"


@dataclass(frozen=True)
class Store:
    """One store; `efs` is None for a shared disk."""

    name: str
    efs: Efs | None
    directories: tuple[Directory, ...]

    @property
    def group(self) -> str:
        """The id of its group."""
        return f"{self.name}{GROUP_SUFFIX}"

    @property
    def first(self) -> str:
        """The id of its group's first member."""
        return f"{self.name}-{'mount' if self.efs else 'disk'}"

    @property
    def mount_point(self) -> str:
        """Where its root is mounted."""
        return f"{MOUNTS}/{self.name}"


def normalized(data: Data) -> Data:
    """Return what the cluster gets of an entry, without slashes at the ends of its paths."""
    path = data.path and (data.path.rstrip("/") or "/")
    return replace(data, directory=data.directory.rstrip("/"), path=path, verified=False)


def of(spec: Spec) -> tuple[Store, ...]:
    """Return the stores in the order of their first use, without undefined ones."""
    users: dict[str, dict[Data, dict[str, None]]] = {}
    for resource in spec.resource:
        for data in resource.directories:
            users.setdefault(data.on, {}).setdefault(normalized(data), {})[resource.id] = None
    disks = {each.name for each in spec.shared_disk}
    return tuple(
        Store(name, entry, tuple(Directory(data, (*ids,)) for data, ids in held.items()))
        for name, held in users.items()
        if (entry := efs.named(spec, name)) is not None or name in disks
    )


def to_mount_id(mount_point: str) -> str:
    """Return the id of the primitive that mounts a store."""
    return f"{mount_point.rpartition('/')[2]}-mount"


def list_needed_ids(mount_point: str, copy_id: str) -> tuple[str, ...]:
    """Return the ids of everything that a directory's mount consists of."""
    name = mount_point.rpartition("/")[2]
    store = (f"{name}{GROUP_SUFFIX}", f"{name}-disk", to_mount_id(mount_point))
    return (*store, copy_id, copy_id.removesuffix(COPY_SUFFIX))


def sort_directories(members: Sequence[str], like: Sequence[str]) -> list[str]:
    """Return the ids of a store's members, with its directories in the order of other members.

    That order has no meaning, and the agent changes it when a directory fails (ADR 83).
    """
    first = len(members)
    while first >= 2 and members[first - 2] == members[first - 1] + COPY_SUFFIX:
        first -= 2
    ranks = {name: rank for rank, name in enumerate(like)}
    mounts = sorted(members[first + 1 :: 2], key=lambda name: ranks.get(name, len(like)))
    return [*members[:first], *(each for name in mounts for each in (name + COPY_SUFFIX, name))]


def read_requests(spec: Spec) -> dict[str, str]:
    """Return the label of each request for a fresh start, by directory."""
    requests = (pair for each in spec.resource for pair in each.fresh_start.items())
    return {directory.rstrip("/"): label for directory, label in requests}


def primitives(spec: Spec, facts: Facts = NO_FACTS) -> tuple[Resource, ...]:
    """Return the members of all stores' groups, in their order."""
    return tuple(
        replace(each, group=store.group)
        for store in of(spec)
        for each in (*_mounting(store, spec, facts), *_binding(store, spec))
    )


def _mounting(store: Store, spec: Spec, facts: Facts) -> Iterator[Resource]:
    name, directory = f"{store.name}-mount", {"directory": store.mount_point}
    if store.efs is not None:
        options = {**efs.options(spec, store.efs, facts.region), **directory}
        yield Resource(name, MOUNT_AGENT, options=options, operations={**efs.OPERATIONS})
        return
    device = facts.disks.get(store.name, "")
    yield _own(store.first, {"device": device}, _DISK)
    # With "none", mount(8) detects the type. That of an existing volume is not in the spec.
    yield Resource(name, MOUNT_AGENT, options={"device": device, "fstype": "none", **directory})


def _binding(store: Store, spec: Spec) -> Iterator[Resource]:
    for each in store.directories:
        directory, path = each.data.directory, each.data.path
        copy: Options = {"store": store.mount_point, "directory": directory}
        copy |= {"path": path} if path else {}
        copy |= {"users": " ".join(each.users)}
        copy |= {"cluster": spec.cluster.name} if store.efs else {}  # others can mount it too
        copy |= {"may_be_empty": "true"} if each.data.may_be_empty else {}
        copy |= {"fresh_start": label} if (label := read_requests(spec).get(directory)) else {}
        yield _own(each.copy_id, copy, _COPY)
        bind: Options = {
            "device": (store.mount_point + (path or directory)).rstrip("/"),
            "directory": directory,
            "fstype": "none",
            "options": "bind",
            "force_unmount": "safe",  # fuser would find the users of the store's other directories
            "fast_stop": "no",
        }
        operations = efs.OPERATIONS if store.efs else {}
        yield Resource(each.id, MOUNT_AGENT, options=bind, operations={**operations})


def _own(name: str, options: Options, operations: dict[str, Options]) -> Resource:
    """Return a primitive of muster's agent. It has nothing to monitor."""
    return Resource(
        name, AGENT, options=options, operations={**operations}, default_operations=False
    )
