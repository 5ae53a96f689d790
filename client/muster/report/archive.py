"""The archive: a tar file that only its owner can read."""

import errno
import io
import os
import tarfile
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from muster.errors import ClientError
from muster_common import atomic_files

MODE = 0o600


def write(path: Path, folder: str, files: Mapping[str, str], moment: float) -> None:
    """Write a new archive.

    Args:
        path: the archive, which must not exist.
        folder: the directory in it that contains everything.
        files: file contents by name.
        moment: the time of the files, in seconds since 1970.

    Raises:
        ClientError: it exists, or cannot be written. No partial archive remains.
    """
    save(path, pack(folder, files, moment))


def save(path: Path, content: bytes, mode: int = MODE) -> None:
    """Write a packed archive, or another new file; see `write`."""
    begun = False
    try:
        flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC
        with os.fdopen(os.open(path, flags, mode), "wb") as file:
            begun = True
            file.write(content)
            file.flush()
            _sync(file.fileno(), path.parent)
    except OSError as error:
        if begun:
            path.unlink(missing_ok=True)
        raise ClientError(
            f"cannot write {path}",
            why=error.strerror or str(error),
            fix="run this command again with --output ANOTHER-FILE",
        ) from error


def _sync(descriptor: int, folder: Path) -> None:
    """The user chooses the file system: it may have no sync, and no links for `atomic_files`."""
    try:
        os.fsync(descriptor)
        with suppress(PermissionError):  # a directory may be writable but not readable
            atomic_files.sync_folder(folder)
    except OSError as error:
        if error.errno not in {errno.EINVAL, errno.ENOTSUP}:
            raise


def pack(folder: str, files: Mapping[str, str], moment: float) -> bytes:
    """Return the content of an archive; see `write`."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        for name, text in files.items():
            content = text.encode("utf-8", "replace")
            entry = tarfile.TarInfo(f"{folder}/{name}")
            entry.size, entry.mode, entry.mtime = len(content), MODE, int(moment)
            archive.addfile(entry, io.BytesIO(content))
    return packed.getvalue()
