"""Reads the usage of the file systems on which Corosync, Pacemaker and muster write."""

import errno
import os
from collections.abc import Iterable
from pathlib import Path

from muster_common.host import mounts
from muster_common.model.disks import Filesystem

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
    directories: Iterable[Path] = DIRECTORIES, table: Path = mounts.TABLE
) -> tuple[Filesystem, ...]:
    """Return the file system of each directory that exists, each once."""
    known = mounts.parse(mounts.read(table))
    found: dict[str, Filesystem] = {}
    for directory in (each.resolve() for each in directories):
        mount = mounts.holding(known, directory)
        name = mounts.name(known, mount) if mount else str(directory)
        usage = _usage(directory, name, is_writable=mount is None or mount.is_writable)
        if usage is not None:
            found.setdefault(mount.device if mount else name, usage)
    return tuple(found.values())


def _usage(directory: Path, mount: str, *, is_writable: bool) -> Filesystem | None:
    try:
        return Filesystem.of(mount, os.statvfs(directory), is_writable=is_writable)
    except OSError as error:  # XFS fails every call once it has shut down
        return Filesystem(mount, is_writable=False) if error.errno == errno.EIO else None
