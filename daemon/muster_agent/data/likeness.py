"""Recognizes a service's files by the names at the top of their directory. Raises OSError."""

import hashlib
import os
import zlib
from collections import deque
from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path

from muster_common.data_directories import list_entries

Names = frozenset[str]  # hashed: the CIB must not show the names of users' files
_SAMPLE = 24  # names that the cluster remembers
_FEW = 6  # a directory with fewer names must match as if it had that many
_LISTED = 10_000  # entries of one directory
_SEARCHED = 50_000  # entries of a store
_FOLDERS = 500
_SMALL = 2_000  # entries of a tree that gets a fingerprint


def read_names(folder: Path, limit: int = _LISTED) -> Names:
    """Return the first names in a directory."""
    return _hash_names(list_entries(folder, limit))


def _hash_names(entries: Collection[os.DirEntry[str]]) -> Names:
    return frozenset(f"{zlib.crc32(os.fsencode(each.name)):08x}" for each in entries)


def sample(names: Names) -> tuple[str, ...]:
    """Return the names to remember."""
    return tuple(sorted(names)[:_SAMPLE])


def score(names: Names, references: Collection[Names]) -> int:
    """Return how many names a directory shares with a reference; 0 if that could be chance."""
    shared = ((len(names & each), min(len(each), max(len(names), _FEW))) for each in references)
    return max((count for count, possible in shared if 2 * count >= possible), default=0)


def search(top: Path, skipped: Collection[Path] = ()) -> Iterator[tuple[Path, Names]]:
    """Yield the directories that have entries, the uppermost first, as far as the limits allow."""
    waiting, budget = deque([top]), _SEARCHED
    for _ in range(_FOLDERS):
        if not waiting or budget <= 0:
            return
        if (folder := waiting.popleft()) in skipped:
            continue
        with suppress(OSError):  # on NFS, a directory that another client removes becomes stale
            if entries := list_entries(folder, _LISTED):
                budget -= len(entries)
                yield folder, _hash_names(entries)
                waiting += sorted(Path(x.path) for x in entries if x.is_dir(follow_symlinks=False))


def fingerprint(top: Path) -> str:
    """Return a digest that any write to a tree changes; "" for a large tree, or a changing one."""
    try:
        return _digest(top)
    except OSError:  # a running service has removed an entry
        return ""


def _digest(top: Path) -> str:
    waiting, lines = [top], list[str]()
    while waiting:
        for entry in list_entries(waiting.pop(), _SMALL + 1):
            status = entry.stat(follow_symlinks=False)
            lines.append(f"{os.path.relpath(entry, top)!a} {status.st_size} {status.st_mtime_ns}")
            if entry.is_dir(follow_symlinks=False):
                waiting.append(Path(entry.path))
            if len(lines) > _SMALL:
                return ""
    return hashlib.sha256("\n".join(sorted(lines)).encode()).hexdigest()[:16]
