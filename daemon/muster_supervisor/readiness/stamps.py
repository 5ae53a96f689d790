"""Tells cheaply whether a file has changed."""

import os
from pathlib import Path

Stamp = tuple[int, int, int] | None


def read_stamp(path: Path) -> Stamp:
    """Return what changes with the content or the mode of a file, or with a link."""
    try:
        found = os.lstat(path)
    except OSError:
        return None
    return found.st_ino, found.st_size, found.st_ctime_ns
