"""Names and rules that the spec, the agent and the supervisor share for a resource's `data`."""

import os
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path, PurePosixPath

AGENT, AGENT_FILE = "ocf:muster:data", "/usr/lib/ocf/resource.d/muster/data"
COPY_SUFFIX = "-copy"  # after the id of a directory's bind mount, that of this agent's primitive
MOUNT_AGENT = "ocf:heartbeat:Filesystem"
MOUNTS = "/mnt/muster"  # each shared disk or EFS file system is mounted below it, by its name
OWN_PREFIX = ".muster-"  # of muster's own files on a store
RESTORES = "aws-backup-restore_*"  # AWS Backup restores an EFS file system below such a name
FILE_SYSTEMS = ("ext4", "xfs")  # of a shared disk
VOLUME_MARK = "x-muster.data-volume"  # the option in a data volume's entry of /etc/fstab

_HIDDEN = 100  # entries; more of them are data
_SYSTEM = (
    *("/bin", "/boot", "/dev", "/lib", "/lib64", "/proc", "/run", "/sbin", "/sys", "/tmp"),  # noqa: S108
    *("/usr/bin", "/usr/lib", "/usr/lib64", "/usr/libexec", "/usr/sbin", "/var/run", "/var/tmp"),  # noqa: S108
    *("/etc/corosync", "/etc/muster", "/etc/pacemaker", "/etc/systemd", "/root/.aws", MOUNTS),
    *("/var/lib/corosync", "/var/lib/pacemaker", "/var/lib/pcsd", "/var/lib/systemd"),
    *("/var/log/journal", "/var/log/pacemaker"),
)


def overlap(one: str, other: str) -> bool:
    """Return True if two paths are the same, or one is below the other."""
    first, second = PurePosixPath(one), PurePosixPath(other)
    # This runs for each pair of a spec's directories, and `is_relative_to` is slow since 3.12.
    pairs = zip(first.parts, second.parts, strict=False)
    return first.root == second.root and all(mine == theirs for mine, theirs in pairs)


def belongs_to_node(directory: str) -> bool:
    """Return True if the system or the cluster needs the node's own copy of a directory."""
    return directory.startswith("/var/lib/muster") or any(overlap(directory, x) for x in _SYSTEM)


def list_entries(folder: Path, limit: int) -> list[os.DirEntry[str]]:
    """Return a directory's first entries without muster's own; none if it is no directory."""
    with suppress(FileNotFoundError, NotADirectoryError), os.scandir(folder) as entries:
        others = (
            x for x in entries if x.name != "lost+found" and not x.name.startswith(OWN_PREFIX)
        )
        return list(islice(others, limit))
    return []


def has_visible_entry(folder: Path) -> bool:
    """Return True if a directory has more than `rm -rf *` would leave."""
    entries = list_entries(folder, _HIDDEN + 1)
    return len(entries) > _HIDDEN or any(not each.name.startswith(".") for each in entries)


def record_file(store: Path, place: str) -> Path:
    """Return the file in which a store records one of its directories."""
    import hashlib  # lazy import: most users of this module are agents that do not need OpenSSL

    return store / f"{OWN_PREFIX}{hashlib.sha256(place.encode()).hexdigest()[:16]}.json"


def find_file(directory: Path) -> Path | None:
    """Return the path or its parent that exists and is not a directory, None if there is none."""
    paths = (directory, *directory.parents)
    return next((each for each in paths if each.exists() and not each.is_dir()), None)


def in_fstab(fstab: Path, directory: str) -> Iterator[str]:
    """Yield the mount points of fstab(5) at or below a directory.

    The Filesystem agent would take such a mount for its own, and unmount it.
    """
    return (row[1] for row in _read_fstab(fstab) if Path(row[1]).is_relative_to(directory))


def list_data_volumes(fstab: Path) -> list[str]:
    """Return the mount points of the node's data volumes."""
    return [row[1] for row in _read_fstab(fstab) if len(row) > 3 and VOLUME_MARK in row[3]]


def _read_fstab(fstab: Path) -> Iterator[list[str]]:
    text = os.fsdecode(fstab.read_bytes()) if fstab.exists() else ""
    return (row for row in map(str.split, text.splitlines()) if len(row) > 1 and row[0][0] != "#")
