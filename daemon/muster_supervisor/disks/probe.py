"""Writes one block to a file system, in threads that a stalled disk may keep for good."""

import ctypes
import errno
import os
import select
import threading
import time
from contextlib import suppress
from pathlib import Path
from queue import SimpleQueue

from muster_common.host import mounts
from muster_common.model.reports.disks import Filesystem
from muster_supervisor.disks.health import Outcome, Reading, Result
from muster_supervisor.disks.selection import Disk

MOST_THREADS = 8
_BLOCKED = 1.0  # seconds after which a thread no longer counts as available
_BLOCK = b"muster's disk check\n".ljust(4096)
_NAME = ".muster-disk-check"  # only where files cannot be nameless
_CLONE_FILES = 0x400
_OUTCOMES = {
    errno.EROFS: Outcome.READ_ONLY,
    **dict.fromkeys((errno.ENOSPC, errno.EDQUOT), Outcome.FULL),
    # EUCLEAN and EBADMSG are how ext4 and XFS report corruption.
    **dict.fromkeys(
        (errno.EIO, errno.EUCLEAN, errno.EBADMSG, errno.ENXIO, errno.ENODEV), Outcome.FAILED
    ),
}


class Prober:
    """Runs one probe at a time for each device. No method waits for a disk."""

    def __init__(self) -> None:
        self._libc = ctypes.CDLL(None)
        self._queue: SimpleQueue[Disk] = SimpleQueue()
        self._lock = threading.Lock()
        self._pending: dict[str, float | None] = {}  # device -> the start, None while it is queued
        self._results: dict[str, Result] = {}
        self._threads = 0
        self._mount_changes, self._table = select.poll(), ""
        self._mount_changes.register(os.open(mounts.TABLE, os.O_RDONLY), select.POLLPRI)

    def mount_table(self) -> str:
        """Return the text of the mount table. Reading it costs more than a probe."""
        table = self._table
        if self._mount_changes.poll(0) or not table:
            table = self._table = mounts.read()
        return table

    def start(self, disk: Disk) -> None:
        """Begin a probe, unless the device has one pending."""
        with self._lock:
            if disk.mount.device not in self._pending:
                self._pending[disk.mount.device] = None
                self._queue.put(disk)
        self._add_thread()

    def read(self, device: str) -> Reading:
        """Return the state of a device's probe. Each result is returned once."""
        with self._lock:
            result, began = self._results.pop(device, None), self._pending.get(device)
        if began is None:
            return Reading(result)
        return Reading(result, began, _completed_writes(device))

    def _add_thread(self) -> None:
        """Start another thread if probes are queued while all threads are blocked."""
        with self._lock:
            starts = list(self._pending.values())
        limit = time.monotonic() - _BLOCKED
        blocked = sum(began is not None and began < limit for began in starts)
        if None in starts and self._threads <= blocked < MOST_THREADS:
            with suppress(RuntimeError):  # the unit's limit of tasks
                threading.Thread(target=self._work, daemon=True).start()
                self._threads += 1

    def _work(self) -> None:
        self._hide_descriptors()
        while True:
            disk = self._queue.get()
            with self._lock:
                began = self._pending[disk.mount.device] = time.monotonic()
            try:
                outcome, usage = write(disk)
            except Exception:  # noqa: BLE001 - a probe that stayed pending would get the node fenced
                outcome, usage = Outcome.UNKNOWN, None
            if outcome is Outcome.READ_ONLY:
                self._table = ""  # a remount outside the sandbox is not signalled
            with self._lock:
                self._results[disk.mount.device] = Result(outcome, began, time.monotonic(), usage)
                del self._pending[disk.mount.device]

    def _hide_descriptors(self) -> None:
        """Give this thread its own table of descriptors, which fuser(1) does not read.

        When an unmount fails, the Filesystem agent kills whatever fuser finds on the file system.
        """
        if self._libc.unshare(_CLONE_FILES) == 0:
            with suppress(OSError):  # the copies would keep other threads' pipes and sockets open
                listed = Path("/proc/thread-self/fd").iterdir()
                os.closerange(3, max(int(each.name) for each in listed) + 1)


def write(disk: Disk) -> tuple[Outcome, Filesystem | None]:
    """Write a block durably to a file without a name; also return the file system's usage."""
    mount, usage = disk.mount, None
    try:
        folder = os.open(mount.point, os.O_RDONLY | os.O_DIRECTORY)
        try:
            number = os.fstat(folder).st_dev
            # Each subvolume of Btrfs has a device number of its own.
            if f"{os.major(number)}:{os.minor(number)}" != mount.device and mount.type != "btrfs":
                return Outcome.UNKNOWN, None  # it was unmounted a moment ago
            usage = Filesystem.of(disk.name, os.fstatvfs(folder))
            if mount.is_read_only_mount and mount.is_writable:
                return Outcome.UNKNOWN, usage  # the sandbox's copy of a mount is not remounted
            _write_block(folder)
        finally:
            os.close(folder)
    except OSError as error:
        return _OUTCOMES.get(error.errno or 0, Outcome.UNKNOWN), usage
    return Outcome.WRITTEN, usage


def _write_block(folder: int) -> None:
    try:
        file = os.open(".", os.O_WRONLY | os.O_TMPFILE, 0o600, dir_fd=folder)
    except OSError as error:
        if error.errno != errno.EOPNOTSUPP:
            raise
        name = f"{_NAME}-{os.urandom(8).hex()}"
        file = os.open(name, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600, dir_fd=folder)
        with suppress(OSError):
            os.unlink(name, dir_fd=folder)
    try:
        os.write(file, _BLOCK)
        os.fdatasync(file)
    finally:
        os.close(file)


def _completed_writes(device: str) -> int | None:
    """Return a block device's completed writes and discards (Documentation/block/stat.rst).

    Discards count because fstrim can hold up a file system's writes.
    """
    try:
        fields = Path(f"/sys/dev/block/{device}/stat").read_bytes().split()
        return int(fields[4]) + sum(map(int, fields[11:12]))
    except (OSError, ValueError, IndexError):
        return None
