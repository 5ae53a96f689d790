"""Writes a node's files out after 30 s, as Linux does by default.

The host's `vm.dirty_expire_centisecs` may be much longer, and a power cut would then lose more
than one on EC2. That setting belongs to the host, so the lab leaves it alone.
"""

import contextlib
import os
import time
from collections.abc import Iterator
from pathlib import Path

EXPIRY, INTERVAL = 30.0, 5.0  # seconds
_SHARE = 0.02  # of a processor, for the periodic scans of one file system


class Writeback:
    """Tracks how long the files of one file system have had unwritten changes."""

    def __init__(self, clean_at: float) -> None:
        self._looked = clean_at
        self._dirty_since: dict[int, float] = {}  # by inode
        self._pause = 0.0

    def is_due(self, now: float) -> bool:
        """Return False while a large file system rests. A power cut must scan regardless."""
        return now >= self._looked + self._pause

    def run(self, root: Path, now: float) -> None:
        """Write out each file whose first unwritten change is older than `EXPIRY`."""
        dirty, began = {}, time.thread_time()
        for path, status in _files(str(root)):
            since = self._dirty_since.get(status.st_ino)
            if since is None and status.st_ctime >= self._looked:
                since = status.st_ctime
            if since is None:
                continue
            if now - since < EXPIRY:
                dirty[status.st_ino] = since
                continue
            with contextlib.suppress(OSError), Path(path).open("rb") as file:
                os.fsync(file)
        # File times come from a coarse clock, which lags by up to a tick.
        self._looked, self._dirty_since = now - 0.02, dirty
        self._pause = min((time.thread_time() - began) / _SHARE, EXPIRY)


def _files(folder: str) -> Iterator[tuple[str, os.stat_result]]:
    with contextlib.suppress(OSError), os.scandir(folder) as entries:
        for entry in entries:
            with contextlib.suppress(OSError):  # the node has deleted it
                if entry.is_dir(follow_symlinks=False):
                    yield from _files(entry.path)
                elif entry.is_file(follow_symlinks=False):
                    yield entry.path, entry.stat(follow_symlinks=False)
