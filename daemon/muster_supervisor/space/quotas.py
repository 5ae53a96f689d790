"""Bounds the diagnostics that Pacemaker, Corosync and pcsd write.

Their own limits allow gigabytes: Pacemaker keeps 99 logs, 9,000 scheduler inputs, and every input
with an error, core dump and black box. Only files with the names that they and logrotate give are
touched. hacluster owns some of the directories, so no link is followed.
"""

import os
import re
import stat
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from typing import NamedTuple

from muster_common.host.paths import Paths

LEAST = 32 * 1024**2  # bytes of a quota, however small the file system
LONGEST_TAIL = 16 * 1024**2  # bytes that remain of a log that is cut
_ROTATED = r"(-\d{8}(\d\d)?|\.\d+)(\.(gz|xz|bz2|zst))?"


class Quota(NamedTuple):
    """The files of one kind, and their share of the file system.

    A `log` that is being written may take the share, and its rotated copies as much again.
    """

    folder: str
    pattern: str
    percent: float
    log: str = ""


def _of_log(folder: str, name: str, percent: float) -> Quota:
    return Quota(folder, re.escape(name) + _ROTATED, percent, name)


QUOTAS = (
    _of_log("/var/log/pacemaker", "pacemaker.log", 1.5),
    _of_log("/var/log/corosync", "corosync.log", 0.5),  # Debian's
    _of_log("/var/log/cluster", "corosync.log", 0.5),  # Red Hat's
    _of_log("/var/log/pcsd", "pcsd.log", 0.5),
    Quota("/var/lib/pacemaker/pengine", r"pe-(input|warn|error|core)-[0-9a-f-]+\.bz2", 1.0),
    Quota("/var/lib/pacemaker/cores", r"core(\.\d+)?", 1.0),
    Quota("/var/lib/pacemaker/blackbox", r"pacemaker[\w-]*-\d+\.\d+", 0.5),
    Quota("/var/lib/corosync", r"fdata-[\dT:-]+|core(\.\d+)?", 0.5),
)
MOST_FILES = 10_000  # of one kind


def enforce(paths: Paths) -> Iterator[str]:
    """Delete the oldest files and lines beyond each quota; yield a log line for each change."""
    for quota in QUOTAS:
        with suppress(OSError), ExitStack() as stack:  # not every system has every directory
            flags = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW
            folder = os.open(paths.below(quota.folder), flags)
            stack.callback(os.close, folder)
            limit = _compute_limit(os.fstatvfs(folder), quota.percent)
            if count := _delete_oldest(folder, quota.pattern, limit):
                yield f"deleted the {count} oldest diagnostic files in {quota.folder}"
            if quota.log and _cut_log(folder, quota.log, limit):
                yield f"dropped the older lines of {quota.folder}/{quota.log}"


def _compute_limit(usage: os.statvfs_result, percent: float) -> int:
    return max(LEAST, int(usage.f_blocks * usage.f_frsize * percent / 100))


def _delete_oldest(folder: int, pattern: str, limit: int) -> int:
    """The newest file always stays: it may be the core dump that somebody needs."""
    files, matches = [], re.compile(pattern).fullmatch
    for name in filter(matches, os.listdir(folder)):
        with suppress(FileNotFoundError):
            status = os.stat(name, dir_fd=folder, follow_symlinks=False)
            if stat.S_ISREG(status.st_mode):
                files.append((status.st_mtime_ns, name, status.st_blocks * 512))
    total = deleted = 0
    for rank, (_, name, size) in enumerate(sorted(files, reverse=True)):
        total += size
        if rank and (total > limit or rank >= MOST_FILES):
            os.unlink(name, dir_fd=folder)
            deleted += 1
    return deleted


def _cut_log(folder: int, name: str, limit: int) -> bool:
    """Keep the end of a log, in the same file: its writers append, and never reopen it."""
    flags = os.O_RDWR | os.O_APPEND | os.O_NOFOLLOW | os.O_NONBLOCK
    status = os.stat(name, dir_fd=folder, follow_symlinks=False)
    if status.st_blocks * 512 <= limit:
        return False
    with open(os.open(name, flags, dir_fd=folder), "r+b", buffering=0) as log:
        if not os.path.samestat(status, os.fstat(log.fileno())) or status.st_nlink != 1:
            return False
        log.seek(max(0, status.st_size - min(LONGEST_TAIL, limit // 2)))
        tail = log.readall().partition(b"\n")[2]
        log.truncate(0)
        log.write(tail)
    return True
