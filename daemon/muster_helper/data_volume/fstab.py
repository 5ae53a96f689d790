"""The data volume's entry in /etc/fstab.

It is written before the volume is known, because agents wait for the mount points in this file.
Once it names a volume, that volume has had a file system, and is never formatted again.
"""

import os.path
from pathlib import Path

from muster_common import atomic_files, nvme
from muster_common.data_directories import VOLUME_MARK

PENDING = "pending"  # in place of a serial number
# The order also unmounts the volume only after Pacemaker has stopped its resources.
_OPTIONS = (
    "nofail",
    "x-systemd.device-timeout=30s",
    "x-systemd.before=pacemaker.service",
    "x-systemd.before=pacemaker_remote.service",
    VOLUME_MARK,
)


def _lines(file: Path) -> list[str]:
    return os.fsdecode(file.read_bytes()).splitlines() if file.exists() else []


def _is_entry(line: str, path: str) -> bool:
    fields = line.split()
    return len(fields) > 1 and fields[0][0] != "#" and os.path.normpath(fields[1]) == path


def has_other_entry(file: Path, path: str) -> bool:
    """Return True if somebody else's entry has this mount point."""
    return any(_is_entry(line, path) and VOLUME_MARK not in line for line in _lines(file))


def serial(file: Path, path: str) -> str | None:
    """Return the serial number in the mount point's entry, None if there is no entry."""
    sources = (line.split()[0] for line in _lines(file) if _is_entry(line, path))
    return next((each.removeprefix(nvme.LINK_PREFIX) for each in sources), None)


def write(file: Path, path: str, number: str) -> None:
    """Add or replace the mount point's entry, and keep all other lines."""
    lines = [line for line in _lines(file) if not _is_entry(line, path)]
    lines.append(f"{nvme.LINK_PREFIX}{number} {path} auto {','.join(_OPTIONS)} 0 0\n")
    atomic_files.replace(file, os.fsencode("\n".join(lines)), 0o644)
