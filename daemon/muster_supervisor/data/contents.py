"""Reads a little of a file on the node's own disk. Nothing of it is ever published."""

import mmap
import os
import re
import stat
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from muster_supervisor.data import files

_HEAD = 512  # bytes
_CONTROL = re.compile(rb"[\x00-\x06\x0e-\x1a\x1c-\x1f]")  # none that a terminal's output has
_HOLE = re.compile(rb"\x00{32,}")  # in a log after a power cut, or after logrotate's copytruncate
_ODD = 0.03  # of the bytes of a text


def read_head(path: str, size: int) -> bytes:
    """Return the first bytes of a regular file; none if it cannot be read."""
    try:
        with _opened(path) as descriptor:
            return os.read(descriptor, size)
    except OSError:
        return b""


def is_binary(path: str) -> bool:
    """Return True for a file that is no text. A client can put a few odd bytes into a log."""
    head = _HOLE.sub(b"", read_head(path, _HEAD))
    return len(_CONTROL.findall(head)) > len(head) * _ODD


def is_flushed(path: str) -> bool | None:
    """Return whether the last page of a file is on the disk; None if that is unknown.

    smaps counts a mapped page as dirty whoever has changed it (proc_pid_smaps(5)). cachestat(2)
    would be simpler, but needs Linux 6.5.
    """
    flags = mmap.MAP_SHARED | mmap.MAP_POPULATE  # to touch it could raise SIGBUS
    try:
        with _opened(path) as descriptor:
            status = os.fstat(descriptor)
            offset = max(status.st_size - 1, 0) // mmap.PAGESIZE * mmap.PAGESIZE
            if not any(os.pread(descriptor, mmap.PAGESIZE, offset)):
                return None  # space that was reserved is clean without a sync
            with mmap.mmap(descriptor, 1, flags, mmap.PROT_READ, offset=offset):
                table = Path("/proc/self/smaps").read_bytes()
    except (OSError, ValueError):  # it has become shorter
        return None
    name = re.escape(os.fsencode(os.path.basename(path)))
    found = re.search(rb" r--s %08x .*/%b\n((?:\w+: .*\n)+)" % (offset, name), table)
    used = set(re.findall(rb"(\w+): +[1-9]", found[1])) if found else set()
    return used.isdisjoint({b"Shared_Dirty", b"Private_Dirty"}) if b"Rss" in used else None


@contextmanager
def _opened(path: str) -> Iterator[int]:
    """The service controls the path, so it may lead to a device or a pipe by now."""
    handle = os.open(files.NODE + path, os.O_PATH | os.O_NOFOLLOW)
    try:
        if not stat.S_ISREG(os.fstat(handle).st_mode):
            raise OSError(f"{path!a} is no regular file")
        descriptor = os.open(f"/proc/self/fd/{handle}", os.O_RDONLY | os.O_NONBLOCK)
    finally:
        os.close(handle)
    try:
        yield descriptor
    finally:
        os.close(descriptor)
