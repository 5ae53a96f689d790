"""Reads what processes have open, and which files have changed. It opens no regular file.

No directory stays open between two calls, because that would keep it from being unmounted.
"""

import os
import re
import signal
import stat
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from itertools import islice
from typing import NamedTuple

from muster_common.host import mounts
from muster_common.host.mounts import Mount

NODE = "/proc/1/root"  # the node's own view; a sandbox hides /home and /root
DELETED = " (deleted)"
_STANDARD_STREAMS = {"0", "1", "2"}
_ENTRIES = 500  # of one directory
_WAITING = 20_000  # directories
_IN_PLACE = 1.0  # seconds between a file's last write and the last change of its inode
_SLOW = 0.25  # seconds after which a walk pauses, as on a network file system


class OpenFile(NamedTuple):
    """A descriptor that is open for writing; `path` is the process's own."""

    link: str
    path: str
    mount_id: int
    flags: int

    @property
    def is_updated_in_place(self) -> bool:
        """Whether it is read and written at any offset, as the file of a database is."""
        return self.flags & (os.O_ACCMODE | os.O_APPEND) == os.O_RDWR

    @property
    def is_synchronous(self) -> bool:
        """Whether each write waits for the disk. O_SYNC includes this flag."""
        return bool(self.flags & os.O_DSYNC)


class Entry(NamedTuple):
    """A regular file that is not empty."""

    path: str
    owner: int
    modified: float
    changed: float  # its inode; a copy that keeps `modified` sets this one
    accessed: float = 0.0
    size: int = 0

    @property
    def is_original(self) -> bool:
        """Whether it was written where it is, and is no copy."""
        return self.changed - self.modified < _IN_PLACE


def list_open_files(pid: int, limit: int) -> tuple[list[OpenFile], int]:
    """Return what a process has open for writing, and how many descriptors were examined."""
    opened, links = [], []
    with suppress(OSError), os.scandir(f"/proc/{pid}/fd") as entries:
        links = [*islice(entries, limit)]
    for link in links:
        with suppress(OSError):  # it was closed
            if link.name in _STANDARD_STREAMS or not (path := os.readlink(link)).startswith("/"):
                continue
            fields = dict(
                re.findall(r"(flags|mnt_id):\s*(\d+)", _read(f"{pid}/fdinfo/{link.name}"))
            )
            if len(fields) == 2 and (flags := int(fields["flags"], 8)) & os.O_ACCMODE:
                opened.append(OpenFile(link.path, path, int(fields["mnt_id"]), flags))
    return opened, len(links)


def read_mounts(pid: int) -> tuple[Mount, ...]:
    """Return the mounts that a process sees; none if it has ended."""
    return mounts.parse(_read(f"{pid}/mountinfo"))


def read_link(pid: int, name: str) -> str:
    """Return a link of a process, such as `cwd`; "" if it has ended."""
    try:
        return os.readlink(f"/proc/{pid}/{name}")
    except OSError:
        return ""


def read_account(pid: int) -> int | None:
    """Return the effective user id of a process."""
    try:
        return os.stat(f"/proc/{pid}").st_uid
    except OSError:
        return None


def count_childrens_writes(pid: int) -> int:
    """Return the bytes that the ended children of a process have written; 0 if it has threads."""
    if "\nThreads:\t1\n" not in _read(f"{pid}/status"):
        return 0
    counters = _read(f"{pid}/io") + _read(f"{pid}/task/{pid}/io")
    counts = re.findall(r"(?m)^write_bytes: (\d+)", counters)
    return int(counts[0]) - int(counts[1]) if len(counts) == 2 else 0


def ignores_children(pid: int) -> bool:
    """Return True if a process ignores SIGCHLD, so that its children's writes are not counted."""
    masks = re.findall(r"(?m)^SigIgn:\s*(\w+)", _read(f"{pid}/status"))
    return any(int(mask, 16) >> (signal.SIGCHLD - 1) & 1 for mask in masks)


def list_named_paths(pid: int) -> list[str]:
    """Return the absolute paths in the command line and the environment of a process."""
    return find_paths(_read(f"{pid}/cmdline") + _read(f"{pid}/environ"))


def find_paths(text: str) -> list[str]:
    """Return the absolute paths among words."""
    return re.findall(r"(?:^|[\0 =])(/[^\0 :=,]+)(?=[\0 ,]|$)", text)


def describe(path: str, *, by: str = "") -> Entry | None:
    """Return a file of the node, reached `by` a descriptor's link if given; None for any other."""
    try:
        return _as_entry(path, os.stat(by) if by else os.lstat(NODE + path))
    except OSError:
        return None


def describe_any_file(folder: str) -> Entry | None:
    """Return a directory's owner and times, as those of a file `*` in it."""
    try:
        status = os.lstat(NODE + folder)
    except OSError:
        return None
    return Entry(f"{folder}/*", status.st_uid, status.st_mtime, status.st_ctime)


def read_first_boot() -> float:
    """Return when this instance first booted, or 0. Older files have come with its image."""
    entry = describe("/etc/machine-id")
    return entry.modified if entry else 0.0


def describe_folder(folder: str) -> tuple[float, frozenset[str]]:
    """Return the time of a directory's last change, or 0, and its first names."""
    try:
        with os.scandir(NODE + folder) as entries:
            listed = frozenset(each.name for each in islice(entries, _ENTRIES))
        return os.stat(NODE + folder).st_mtime, listed
    except OSError:
        return 0, frozenset()


def list_links(folder: str) -> list[str]:
    """Return where the symbolic links among the first entries of a directory lead."""
    try:
        with os.scandir(NODE + folder) as entries:
            links = [os.readlink(each) for each in islice(entries, _ENTRIES) if each.is_symlink()]
    except OSError:
        return []
    return [os.path.normpath(os.path.join(folder, link)) for link in links]


def is_folder(path: str) -> bool:
    """Return True for a directory of the node."""
    return os.path.isdir(NODE + path)


def is_missing(path: str) -> bool:
    """Return True with proof that the node has no such file; an unreadable disk gives none."""
    try:
        os.lstat(NODE + path)
    except OSError as error:
        return isinstance(error, FileNotFoundError | NotADirectoryError) and is_folder("/")
    return False


class Walk:
    """A breadth-first walk that is taken in steps. It follows no link.

    Attributes:
        has_skipped: a directory was too large or unreadable, so a file may have been missed.
        empty: the directories in which the last step has found nothing.
    """

    def __init__(self, tops: Iterable[str]) -> None:
        self._tops = dict.fromkeys(tops)
        self._waiting = deque(self._tops)
        self.has_skipped = False
        self.empty: list[str] = []

    @property
    def is_finished(self) -> bool:
        """Whether no directory is left."""
        return not self._waiting

    def advance(self, entries: int, admits: Callable[[str], bool]) -> Iterator[Entry]:
        """Yield the files among about so many entries, in the directories that are admitted."""
        deadline, self.empty = None, []
        while self._waiting and entries > 0:
            folder = self._waiting.popleft()
            if not admits(folder):
                continue
            listing = self._list(folder)
            entries -= len(listing) + 1
            self.empty += [] if listing else [folder]
            for name, status in listing:
                path = f"{folder.rstrip('/')}/{name}"
                if entry := status and _as_entry(path, status):
                    yield entry
                elif status is None and path not in self._tops:
                    self.has_skipped |= len(self._waiting) >= _WAITING
                    self._waiting += [path] if len(self._waiting) < _WAITING else []
            deadline = deadline or time.monotonic() + _SLOW
            if time.monotonic() > deadline:
                return

    def _list(self, folder: str) -> list[tuple[str, os.stat_result | None]]:
        """Return the files with their status, and the directories without: one may be a mount."""
        listing: list[tuple[str, os.stat_result | None]] = []
        try:
            opened = os.open(NODE + folder, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
            try:
                with os.scandir(opened) as entries:
                    for entry in islice(entries, _ENTRIES):
                        with suppress(FileNotFoundError):
                            is_branch = entry.is_dir(follow_symlinks=False)
                            status = None if is_branch else entry.stat(follow_symlinks=False)
                            listing.append((entry.name, status))
                    self.has_skipped |= next(entries, None) is not None
            finally:
                os.close(opened)
        except OSError:
            self.has_skipped |= not is_missing(folder)
        return listing


def _as_entry(path: str, status: os.stat_result) -> Entry | None:
    if not stat.S_ISREG(status.st_mode) or not status.st_size:
        return None
    times = status.st_mtime, status.st_ctime, status.st_atime
    return Entry(path, status.st_uid, *times, status.st_size)


def _read(name: str) -> str:
    try:
        with open(f"/proc/{name}", "rb", buffering=0) as file:
            return os.fsdecode(file.readall())
    except OSError:
        return ""
