"""Writes a folder's files, and never replaces one."""

import filecmp
import os
from collections.abc import Collection, Mapping
from pathlib import Path

from muster.errors import ClientError
from muster.user_files import read_chunks
from muster_common import atomic_files
from muster_common.messages.message import abbreviate


def write(folder: Path, files: Mapping[str, bytes | Path], private: Collection[str] = ()) -> None:
    """Create the missing files, unless any of the others has different content.

    A path stands for its content. Only the owner can read those that are `private`.

    Raises:
        ClientError: something is in the way, or the folder cannot be written.
    """
    try:
        if taken := [name for name, content in files.items() if _is_taken(folder, name, content)]:
            raise ClientError(
                f"{folder} already has {abbreviate(taken, 3)}; nothing was written",
                why="muster init never replaces a file",
                fix="name a new folder, and compare the two with diff -r",
            )
        for name, content in files.items():
            path = folder / name
            if not path.exists():
                path.parent.mkdir(parents=True, exist_ok=True)
                chunks = read_chunks(content) if isinstance(content, Path) else content
                atomic_files.create(path, chunks, 0o600 if name in private else 0o644)
    except OSError as error:
        raise ClientError(
            f"cannot write into {folder}",
            why=str(error),
            fix="correct that, or name another folder; the same command continues",
        ) from None


def _is_taken(folder: Path, name: str, content: bytes | Path) -> bool:
    path = folder / name
    if os.path.lexists(path):
        return not (path.is_file() and _has_content(path, content))
    parents = (folder / each for each in Path(name).parents[:-1])
    return any(os.path.lexists(each) and not each.is_dir() for each in parents)


def _has_content(path: Path, content: bytes | Path) -> bool:
    if isinstance(content, Path):
        return filecmp.cmp(path, content, shallow=False)
    return path.stat().st_size == len(content) and path.read_bytes() == content
