"""Reads files that a user names, which may be far larger than meant, or a device."""

import errno
from collections.abc import Generator
from pathlib import Path

MIB = 1024 * 1024


def read_bounded(path: Path | str, limit: int) -> bytes:
    """Return a file's content. Raises OSError, also if it has more than `limit` bytes."""
    with open(path, "rb") as file:
        content = file.read(limit + 1)
    if len(content) > limit:
        raise OSError(errno.EFBIG, f"it is too large; the limit is {limit / MIB:g} MiB")
    return content


def read_chunks(path: Path) -> Generator[bytes, None, None]:
    """Yield a file's content, one MiB at a time. Raises OSError."""
    with path.open("rb") as file:
        while chunk := file.read(MIB):
            yield chunk
