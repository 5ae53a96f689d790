"""Keeps Corosync's ring number in /run while its disk is nearly full.

Corosync truncates and rewrites `ringid_N` for every new membership, and exits if that fails
(exec/main.c). Free space is no remedy while another program takes every block at once. So the file
changes places with a symbolic link that was made beforehand, which needs neither block nor inode.

The parked file stays ahead of the number in use, and corosync.service copies it to /run before each
start. The number thus never falls, and after a boot it proves nothing about the last ring (ADR 42).
"""

import ctypes
import os
import sys
from contextlib import suppress
from pathlib import Path

from muster_common.host.paths import Paths

IN_MEMORY = "/run/muster-ringid"
SPARE = "ringid_spare"  # the link, or the parked file; whatever deletes ring ids takes it along
LEAD = 1 << 16
_SIZE = 8  # bytes, in the machine's order
_AT_FDCWD, _RENAME_EXCHANGE = -100, 2


class RingId:
    """The methods raise OSError."""

    def __init__(self, paths: Paths) -> None:
        self._folder, self._in_memory = paths.corosync_state, paths.below(IN_MEMORY)
        self._spare = self._folder / SPARE

    def is_diverted(self) -> bool:
        """Return True if Corosync writes to /run."""
        return any(file.is_symlink() for file in self._list_files())

    def prepare(self) -> None:
        """Create the link, once Corosync has a file."""
        if self._list_files() and not self._spare.is_symlink() and not self.is_diverted():
            self._spare.unlink(missing_ok=True)
            self._spare.symlink_to(self._in_memory)

    def divert(self) -> None:
        """Let Corosync write to /run. Repeat the call while that lasts."""
        if not self.is_diverted() and (files := self._list_files()):
            self.prepare()
            _exchange(max(files, key=lambda file: file.stat().st_mtime_ns), self._spare)
            self._raise_parked(_read_number(self._spare))
        self._keep_lead()

    def restore(self) -> None:
        """Let Corosync write to its disk again."""
        for file in self._list_files():
            if file.is_symlink() and self._spare.is_file() and not self._spare.is_symlink():
                self._keep_lead()  # a start of Corosync has used it up
                _exchange(file, self._spare)

    def _keep_lead(self) -> None:
        if (used := _read_number(self._in_memory)) + LEAD // 2 > _read_number(self._spare):
            self._raise_parked(used)

    def _list_files(self) -> list[Path]:
        return list(self._folder.glob("ringid_[0-9]*"))

    def _raise_parked(self, number: int) -> None:
        # In place. A file that Corosync has already emptied has no block to overwrite.
        with suppress(OSError), self._spare.open("r+b", buffering=0) as file:
            file.write((number + LEAD).to_bytes(_SIZE, sys.byteorder))
            os.fsync(file)


def _read_number(file: Path) -> int:
    try:
        return int.from_bytes(file.read_bytes()[:_SIZE], sys.byteorder)
    except FileNotFoundError:
        return 0


def _exchange(first: Path, second: Path) -> None:
    rename = ctypes.CDLL(None, use_errno=True).renameat2
    if rename(_AT_FDCWD, bytes(first), _AT_FDCWD, bytes(second), _RENAME_EXCHANGE) != 0:
        error = ctypes.get_errno()
        raise OSError(error, os.strerror(error), str(first))
