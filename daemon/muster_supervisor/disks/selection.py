"""Which file systems are checked: those of the cluster stack, and those that resources use."""

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from enum import Enum, auto
from pathlib import Path
from typing import NamedTuple
from xml.etree.ElementTree import Element

from muster_common.host import mounts
from muster_common.host.mounts import Mount
from muster_common.host.unit_state import State
from muster_common.pacemaker import kill_request
from muster_common.pacemaker.cib_reader import pairs
from muster_common.postgresql import options as postgresql_options

ANY_RESOURCE = "*"
_PREFIXES = {"StateDirectory": "/var/lib", "LogsDirectory": "/var/log", "ReadWritePaths": "/"}
_READ_PATHS = ("WorkingDirectory", "RequiresMountsFor")
UNIT_PROPERTIES = ("Id", *_PREFIXES, *_READ_PATHS)
_PROTECTED = ("/boot", "/etc", "/usr")  # by ProtectSystem=
_FILESYSTEM = "ocf:heartbeat:Filesystem"
# Agent -> its options that name a directory with data.
_DIRECTORIES = {
    "ocf:heartbeat:galera": ("datadir",),
    "ocf:heartbeat:mariadb": ("datadir",),
    "ocf:heartbeat:mysql": ("datadir",),
    "ocf:heartbeat:pgsql": ("pgdata",),
    "ocf:heartbeat:pgsqlms": ("pgdata", "datadir"),
}


class Need(Enum):
    """What a user needs of a path."""

    WRITE = auto()
    MOUNT = auto()  # as WRITE, but only while it is a mount point
    READ = auto()  # it may be read-only by design
    DATABASE = auto()  # as WRITE, with the links of a PostgreSQL data directory


class Use(NamedTuple):
    """A directory that a resource uses; `user` is "" for Corosync and Pacemaker."""

    path: Path
    user: str = ""
    need: Need = Need.WRITE


# Not `/` itself: on an image-based system that is always read-only.
ALWAYS = (
    *(Use(Path(each)) for each in ("/var/lib/corosync", "/var/lib/pacemaker", "/var/log")),
    Use(Path(postgresql_options.DATA_ROOT), ANY_RESOURCE, Need.MOUNT),
)


@dataclass(frozen=True)
class Disk:
    """A file system to check; `name` is its mount point on the host."""

    name: str
    mount: Mount
    users: frozenset[str] = frozenset()
    may_be_read_only: bool = False

    @property
    def is_system(self) -> bool:
        """Whether Corosync or Pacemaker writes to it."""
        return "" in self.users


def units(cib: Element) -> dict[str, str]:
    """Return resource -> its systemd unit."""
    return {name: unit for name, each in _primitives(cib) if (unit := kill_request.unit_of(each))}


def of_agents(cib: Element) -> Iterator[Use]:
    """Yield the directories that the resources' options name."""
    for name, primitive in _primitives(cib):
        agent, options = kill_request.agent_of(primitive), pairs(primitive, "instance_attributes")
        if agent == postgresql_options.AGENT:
            directory = options.get("directory") or postgresql_options.default_directory(name)
            yield Use(Path(directory, "data"), name, Need.DATABASE)
        elif agent == _FILESYSTEM and "ro" not in options.get("options", "").split(","):
            yield Use(Path(options.get("directory", "")), name, Need.MOUNT)
        for option in _DIRECTORIES.get(agent, ()):
            if options.get(option):
                need = Need.DATABASE if "pgsql" in agent else Need.WRITE
                yield Use(Path(options[option]), name, need)


def of_units(states: Mapping[str, State]) -> Iterator[Use]:
    """Yield the directories of each resource's unit."""
    for name, state in states.items():
        for key in (*_PREFIXES, *_READ_PATHS):
            for word in state.words(key):
                path = Path(_PREFIXES.get(key, "/"), word.lstrip("-+!").partition(":")[0])
                yield Use(path, name, Need.READ if key in _READ_PATHS else Need.WRITE)


def resolve(uses: Iterable[Use]) -> Iterator[Use]:
    """Follow links, also those to PostgreSQL's WAL and tablespaces. This reads the disks."""
    for use in uses:
        paths = [use.path]
        if use.need is Need.DATABASE:
            paths.append(use.path / "pg_wal")
            with suppress(OSError):
                paths.extend((use.path / "pg_tblspc").iterdir())
        yield from (use._replace(path=Path(os.path.realpath(path))) for path in paths)


def disks(uses: Iterable[Use], table: Sequence[Mount]) -> dict[str, Disk]:
    """Return device -> the disk, for resolved paths."""
    found: dict[str, Disk] = {}
    holders: dict[Path, Mount | None] = {}
    for use in uses:
        if use.path not in holders:
            holders[use.path] = mounts.holding(table, use.path)
        mount = holders[use.path]
        # A network or cluster file system stalls on all nodes at once, and during every recovery.
        if mount is None or mount.type not in mounts.LOCAL_TYPES:
            continue
        is_sandboxed = any(map(mount.point.is_relative_to, _PROTECTED))
        if mount.is_read_only_mount and (is_sandboxed or use.need is Need.READ):
            continue
        name = mounts.name(table, mount)
        if use.need is Need.MOUNT and (mount.point != use.path or name == "/"):
            continue
        disk = found.get(mount.device) or Disk(name, mount, may_be_read_only=True)
        found[mount.device] = replace(
            disk,
            users=disk.users | {use.user},
            may_be_read_only=disk.may_be_read_only and use.need is Need.READ,
        )
    return found


def _primitives(cib: Element) -> Iterator[tuple[str, Element]]:
    for top in cib.iterfind("configuration/resources/*"):
        if top.tag != "bundle":  # its paths are those of a container
            yield from ((each.get("id", ""), each) for each in top.iter("primitive"))
