"""Atomic file replacement, and appends to the hosts file."""

import os
from pathlib import Path


def replace(path: Path, content: bytes, mode: int, owner: tuple[int, int] | None = None) -> None:
    """Write `content` next to `path`, sync it, and rename it into place.

    A crash leaves the old file or the new one, and at most a `.muster-new` next to it.

    Args:
        path: the file; its directory must exist.
        content: the complete content.
        mode: the new file's mode, set at creation.
        owner: user and group ids; None for the defaults in that directory.

    Raises:
        OSError: the directory is missing, full or read-only. The file keeps its old content, unless
            only the final sync of the rename failed.
    """
    beside = path.with_name(f"{path.name}.muster-new")
    beside.unlink(missing_ok=True)
    flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC
    descriptor = os.open(beside, flags, mode & 0o700)
    with os.fdopen(descriptor, "wb") as file:
        file.write(content)
        file.flush()
        if owner is not None:
            os.fchown(descriptor, *owner)
        os.fchmod(descriptor, mode)  # after chown; exact whatever the umask
        os.fsync(descriptor)
    beside.rename(path)
    sync_folder(path.parent)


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


def sync_folder(folder: Path) -> None:
    """Make renames and removals in a directory durable."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
