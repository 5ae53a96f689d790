"""Takes and frees the space of a disk. Allocated blocks take no space in its sparse image."""

import contextlib
import os
from pathlib import Path

BLOCK = 4096


def take(file: Path, size: int) -> None:
    """Grow a file by `size` bytes, or by as many as fit."""
    with contextlib.suppress(OSError), file.open("ab", buffering=0) as opened:
        step = size
        while (step := min(step, size)) >= BLOCK:
            try:
                os.posix_fallocate(opened.fileno(), file.stat().st_size, step)
                size -= step
            except OSError:
                step //= 2
        # Only a write makes XFS give up the blocks that it has set aside for growing files.
        with contextlib.suppress(OSError):
            while size >= BLOCK:
                size -= opened.write(bytes(BLOCK))
        os.fsync(opened)


def fill(file: Path, leave: int) -> None:
    """Grow a file until its disk has `leave` bytes left."""
    for _ in range(3):  # a sync frees the reservations of pending writes
        take(file, _measure_free(file) - leave + (0 if leave else 2**28))
    # XFS preallocates after a write, and on Linux 7.3 each of its last blocks counts twice.
    while (excess := leave - _measure_free(file)) > 0 and file.exists() and file.stat().st_size:
        os.truncate(file, max(0, file.stat().st_size - max(BLOCK, min(excess // 2, 2**20))))


def _measure_free(file: Path) -> int:
    disk = os.statvfs(file.parent)
    return disk.f_bfree * disk.f_frsize


def free(file: Path) -> None:
    """Delete a file, if it exists, and free its blocks at once; XFS would do so only later."""
    if file.exists():
        os.truncate(file, 0)
        file.unlink()
