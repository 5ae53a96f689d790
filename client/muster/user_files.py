"""Reads files that a user names, which may be far larger than meant, or a device."""

import errno
from pathlib import Path

MIB = 1024 * 1024


def read_bounded(path: Path | str, limit: int) -> bytes:
    """Return a file's content. Raises OSError, also if it has more than `limit` bytes."""
    with open(path, "rb") as file:
        content = file.read(limit + 1)
    if len(content) > limit:
        raise OSError(errno.EFBIG, f"it is too large; the limit is {limit / MIB:g} MiB")
    return content
