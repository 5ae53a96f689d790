"""The mount table (proc_pid_mountinfo(5)), as a sandboxed service sees it."""

import re
from collections.abc import Sequence
from functools import lru_cache
from pathlib import Path, PurePosixPath
from typing import NamedTuple

from muster_common.data_directories import MOUNTS

TABLE = Path("/proc/self/mountinfo")
LOCAL_TYPES = frozenset({"btrfs", "ext2", "ext3", "ext4", "f2fs", "overlay", "xfs", "zfs"})
SHARED_TYPES = frozenset(
    {"ceph", "cifs", "fuse.glusterfs", "gfs2", "lustre", "nfs", "nfs4", "ocfs2", "smb3"}
)
_READ_ONLY = {"ro", "emergency_ro", "shutdown"}  # ext4 shows the last two after an error
_ESCAPE = re.compile(r"\\([0-7]{3})")


class Mount(NamedTuple):
    """One mount; `device` is `MAJOR:MINOR`."""

    point: Path
    device: str
    type: str
    is_writable: bool  # by its superblock, which a sandbox does not change
    is_read_only_mount: bool
    id: int = 0
    root: PurePosixPath = PurePosixPath("/")  # the directory of its file system that it shows
    upper: str = ""  # where an overlay keeps its changes


def read(table: Path = TABLE) -> str:
    """Return the table's text, "" if it cannot be read."""
    try:
        return table.read_text(encoding="utf-8", errors="surrogateescape")
    except OSError:
        return ""


@lru_cache(maxsize=1)  # the table seldom changes
def parse(text: str) -> tuple[Mount, ...]:
    """Return the mounts, in the order in which they were made."""
    return tuple(_parse_row(line.split(" ")) for line in text.split("\n") if line)


def _parse_row(row: list[str]) -> Mount:
    kind, source = row[row.index("-", 6) + 1 :][:2]
    options = row[-1].split(",")
    # NFS shows `/` as the root of every mount, and the directory in its source.
    root = "/" + source.rpartition(":/")[2].lstrip("/") if kind in {"nfs", "nfs4"} else row[3]
    upper = next((each[9:] for each in options if each.startswith("upperdir=")), "")
    return Mount(
        Path(_unescape(row[4])),
        row[2],
        kind,
        _READ_ONLY.isdisjoint(options),
        "ro" in row[5].split(","),
        int(row[0]),
        PurePosixPath(_unescape(root)),
        _unescape(upper),
    )


def _unescape(text: str) -> str:
    return _ESCAPE.sub(lambda match: chr(int(match[1], 8)), text)


def holding(mounts: Sequence[Mount], path: Path) -> Mount | None:
    """Return the mount that holds a resolved path; a later mount hides an earlier one."""
    parts = path.parts  # `is_relative_to` takes twenty times as long
    above = (x for x in reversed(mounts) if parts[: len(x.point.parts)] == x.point.parts)
    return max(above, key=lambda each: len(each.point.parts), default=None)


def of_stores(mounts: Sequence[Mount]) -> list[Mount]:
    """Return the mounts of the stores of `data`, and their bind mounts."""
    folder = Path(MOUNTS).resolve()
    devices = {each.device for each in mounts if each.point.parent == folder}
    return [each for each in mounts if each.device in devices]


def name(mounts: Sequence[Mount], mount: Mount) -> str:
    """Return the outermost mount point of the same device, because a sandbox adds bind mounts."""
    same = (each.point for each in mounts if each.device == mount.device)
    return str(min(point for point in same if mount.point.is_relative_to(point)))
