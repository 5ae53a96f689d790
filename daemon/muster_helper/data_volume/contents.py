"""Whether a disk without a signature looks unwritten.

Unwritten blocks of an EBS volume read as zeros or as pseudorandom data (EBS user guide, "Data
protection in Amazon EBS"). Reading a whole volume would take hours, so this reads both ends and
samples the rest.
"""

import errno
import os
import zlib
from collections.abc import Iterator
from enum import Enum, auto
from pathlib import Path

_BLOCK = 4096
_WINDOW = 16 * _BLOCK
_END = 256 * _WINDOW  # 16 MiB
_SAMPLES = 1024


class Contents(Enum):
    """What was read."""

    ZEROS = auto()
    RANDOM = auto()
    DATA = auto()


def classify(disk: Path, size: int) -> Contents:
    """Return ZEROS or RANDOM only if every block that was read is of that kind.

    Args:
        disk: the block device.
        size: its size in bytes, according to EC2.

    Raises:
        OSError: it is in use, has another size, or a read failed.
    """
    descriptor = os.open(disk, os.O_RDONLY | os.O_EXCL | os.O_CLOEXEC)
    try:
        if (actual := os.lseek(descriptor, 0, os.SEEK_END)) != size:
            raise OSError(errno.EINVAL, f"{disk} has {actual} bytes instead of {size}")
        kinds = map(_kind, _blocks(descriptor, size))
        first = next(kinds)
        return first if all(kind is first for kind in kinds) else Contents.DATA
    finally:
        os.close(descriptor)


def begins_randomly(disk: Path) -> bool:
    """Return True if the first block is random. Raises OSError."""
    with disk.open("rb") as device:
        return _kind(device.read(_BLOCK)) is Contents.RANDOM


def _blocks(descriptor: int, size: int) -> Iterator[bytes]:
    step = size // _SAMPLES // _WINDOW * _WINDOW
    ends = (*range(0, _END, _WINDOW), *range(size - _END, size, _WINDOW))
    for offset in sorted({*ends, *range(0, size, step)}):
        window = os.pread(descriptor, _WINDOW, offset)
        if len(window) != _WINDOW:
            raise OSError(errno.EIO, f"short read at byte {offset}")
        yield from (window[start : start + _BLOCK] for start in range(0, _WINDOW, _BLOCK))


def _kind(block: bytes) -> Contents:
    if block == bytes(_BLOCK):
        return Contents.ZEROS
    return Contents.RANDOM if len(zlib.compress(block, 1)) >= _BLOCK else Contents.DATA
