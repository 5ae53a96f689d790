"""Reads the usage of the file systems of Corosync, Pacemaker and muster, and of data volumes."""

import errno
import os
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from muster_common import data_directories
from muster_common.host import mounts
from muster_common.model.reports.disks import Filesystem

# Not `/` itself: on an image-based system that is always full and read-only.
DIRECTORIES = (
    Path("/var/lib/corosync"),  # the ring id: Corosync exits if it cannot store a new one
    Path("/var/lib/pacemaker"),
    Path("/var/lib/musterd"),
    Path("/var/log"),
    Path("/etc/corosync"),
    Path("/dev/shm"),  # noqa: S108 - the buffers of libqb's IPC
    Path("/run"),
)


def read(
    directories: Iterable[Path] = DIRECTORIES,
    table: Path = mounts.TABLE,
    fstab: Path = Path("/etc/fstab"),
) -> tuple[Filesystem, ...]:
    """Return the file system of each directory that exists and of each data volume, each once."""
    known = mounts.parse(mounts.read(table))
    found: dict[str, Filesystem] = {}
    for directory in (each.resolve() for each in directories):
        mount = mounts.holding(known, directory)
        name = mounts.name(known, mount) if mount else str(directory)
        usage = _usage(directory, name, is_writable=mount is None or mount.is_writable)
        if usage is not None:
            found.setdefault(mount.device if mount else name, usage)
    try:
        volumes = {*map(Path, data_directories.list_data_volumes(fstab))}
    except OSError:  # a hardened host may let only root read it
        volumes = set()
    for mount in (each for each in known if each.point in volumes):
        if usage := _usage(mount.point, mounts.name(known, mount), is_writable=True):
            found.setdefault(mount.device, replace(usage, is_data_volume=True))
    return tuple(found.values())


def _usage(directory: Path, mount: str, *, is_writable: bool) -> Filesystem | None:
    try:
        return Filesystem.of(mount, os.statvfs(directory), is_writable=is_writable)
    except OSError as error:  # XFS fails every call once it has shut down
        return Filesystem(mount, is_writable=False) if error.errno == errno.EIO else None
