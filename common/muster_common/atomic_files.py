"""Atomic and durable writes of whole files, and appends to the hosts file.

A crash leaves the old file or the new one, and at most a `.muster-new` next to it. After an error
the file keeps its old content, unless only the final sync of the directory failed.
"""

import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

Owner = tuple[int, int]  # user and group ids
Content = bytes | Iterator[bytes]


def replace(path: Path, content: bytes, mode: int, owner: Owner | None = None) -> None:
    """Create or replace a file that has one writer at a time.

    The temporary name is fixed, so that the next write removes what a crash has left.

    Args:
        path: the file; its directory must exist.
        content: the complete content.
        mode: the new file's mode, set at creation.
        owner: None for the defaults in that directory.

    Raises:
        OSError: the directory is missing, full or read-only.
    """
    with _staged(path.with_name(f"{path.name}.muster-new"), content, mode, owner) as temporary:
        temporary.rename(path)


def overwrite(path: Path, content: bytes, mode: int) -> None:
    """Create or replace a file, like `replace`; writers may overlap. Raises OSError."""
    with _staged(_per_process(path), content, mode, None) as temporary:
        temporary.rename(path)


def rewrite(path: Path, content: bytes) -> None:
    """Replace an existing file, keeping its owner and mode; writers may overlap. Raises OSError."""
    old = path.stat()
    mode, owner = stat.S_IMODE(old.st_mode), (old.st_uid, old.st_gid)
    with _staged(_per_process(path), content, mode, owner) as temporary:
        temporary.rename(path)


def create(path: Path, content: Content, mode: int, owner: Owner | None = None) -> None:
    """Create a file; writers may overlap. Raises OSError, also if the file exists."""
    with _staged(_per_process(path), content, mode, owner) as temporary:
        os.link(temporary, path)
        temporary.unlink()


def _per_process(path: Path) -> Path:
    return path.with_name(f"{path.name}.{os.getpid()}.muster-new")


@contextmanager
def _staged(temporary: Path, content: Content, mode: int, owner: Owner | None) -> Iterator[Path]:
    """Yield a complete, synced temporary file; then sync its directory, or remove it on error."""
    temporary.unlink(missing_ok=True)
    flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC
    descriptor = os.open(temporary, flags, mode & 0o700)
    try:
        with os.fdopen(descriptor, "wb") as file:
            file.writelines(content if isinstance(content, Iterator) else [content])
            file.flush()
            if owner is not None:
                os.fchown(descriptor, *owner)
            os.fchmod(descriptor, mode)  # after chown; exact whatever the umask
            os.fsync(descriptor)
        yield temporary
    except BaseException:
        with suppress(OSError):
            temporary.unlink()
        raise
    sync_folder(temporary.parent)


def append(path: Path, lines: tuple[str, ...]) -> None:
    """Append whole lines to a text file in one write, creating it if needed.

    The hosts file may be a separate mount in the sandbox, so a rename cannot replace it. An
    unterminated last line, left by any writer's torn write, is terminated first.
    """
    old = path.read_bytes() if path.exists() else b""
    start = b"\n" if old and not old.endswith(b"\n") else b""
    descriptor = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC, 0o644)
    try:
        os.write(descriptor, start + "".join(f"{line}\n" for line in lines).encode())
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def remove(path: Path) -> bool:
    """Remove a file durably; return True if it existed."""
    try:
        path.unlink()
    except FileNotFoundError:
        return False
    sync_folder(path.parent)
    return True


def sync_file(path: Path) -> None:
    """Flush a regular file that another program has written, if it exists."""
    if not path.is_symlink() and path.is_file():  # a link may lead to a data volume
        with suppress(FileNotFoundError), path.open("rb") as file:
            os.fsync(file.fileno())


def sync_folder(folder: Path) -> None:
    """Make renames and removals in a directory durable."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
