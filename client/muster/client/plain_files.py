"""Reads regular files from directories that less trusted users can write to.

musterd can write to the directory of the status file, and an image can come from anywhere. A FIFO
there would block root indefinitely, a device may never reach end of file, and a link may point to
any file.
"""

import os
from stat import S_ISREG

from muster_api.json_fields import decode

LIMIT = 8 * 1024 * 1024  # bytes; the files read here are a few KiB


def document(path: str) -> dict[str, object] | None:
    """Return the JSON object in a regular file, None if it cannot be read or is anything else."""
    try:
        return decode(read(path))
    except OSError:
        return None


def read(path: str, *, folder: int | None = None) -> str:
    """Return the text of a regular file; bytes that are not UTF-8 become surrogates.

    Args:
        path: the file; its last part must not be a link.
        folder: descriptor of the directory that `path` is relative to; None: the working directory.

    Raises:
        OSError: it is missing, not a regular file, or larger than `LIMIT`.
    """
    # O_NONBLOCK: opening a FIFO does not wait for its writer.
    flags = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_NOCTTY | os.O_CLOEXEC
    descriptor = os.open(path, flags, dir_fd=folder)
    try:
        if not S_ISREG(os.fstat(descriptor).st_mode):
            raise OSError(f"{path} is not a regular file")
        with open(descriptor, "rb", closefd=False) as file:
            content = file.read(LIMIT + 1)
    finally:
        os.close(descriptor)
    if len(content) > LIMIT:
        raise OSError(f"{path} is larger than {LIMIT} bytes")
    return content.decode("utf-8", "surrogateescape")
