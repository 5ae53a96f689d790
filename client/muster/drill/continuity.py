"""Compares the files that a service uses before and after a step (ADR 62)."""

import re
from collections.abc import Sequence
from itertools import product
from pathlib import PurePosixPath
from typing import NamedTuple

from muster_common.messages import drill as messages
from muster_common.messages.message import Problem
from muster_common.pacemaker.data_request import Store
from muster_common.pacemaker.file_usage import FileUsage, FileUse

_ADDRESS_OR_INSTANCE = r"(?:[0-9]{1,3}\.){3}[0-9]{1,3}|i-[0-9a-f]{17}"


class Fork(NamedTuple):
    """Where a service's old files are, and where it keeps others instead."""

    old: PurePosixPath
    new: PurePosixPath


class Trail:
    """The looks at one service during a drill."""

    def __init__(self, service: str, stores: Sequence[Store]) -> None:
        self.directories = [store.directory for store in stores if store.directory]
        self._service, self._node = service, ""
        self._last: FileUsage | None = None  # that had files
        self._has_followed = False

    @property
    def paths(self) -> tuple[str, ...]:
        """The files to ask for in the next look."""
        return tuple(self._last.files) if self._last else ()

    @property
    def doubt(self) -> Problem | None:
        """Why the looks do not show that the service has taken its files to another node."""
        if self._has_followed:
            return None
        places = " and ".join(self.directories)
        if self._last:
            return messages.DRILL_NO_FILE_REOPENED(places=places)
        return messages.DRILL_NO_FILE_SEEN(places=places)

    def extend(self, node: str, usage: FileUsage) -> Problem | None:
        """Add a look; return the problem if the service has left its data for other data."""
        if self._last is not None:
            if fork := find_fork(self._last, usage, self.directories):
                return messages.DRILL_NEW_DATABASE(
                    service=self._service, old=fork.old, new=fork.new, before=self._node, after=node
                )
            self._has_followed |= node != self._node and is_continued(self._last, usage)
        if usage.files:
            self._node, self._last = node, usage
        return None


def is_continued(before: FileUsage, after: FileUsage) -> bool:
    """Return True if the service has opened one of its files again, and not only its name."""
    return any(
        after.earlier.get(path) is FileUse.OPEN and after.files.get(path, 0.0) < before.at
        for path in before.files
    )


def find_fork(before: FileUsage, after: FileUsage, directories: Sequence[str]) -> Fork | None:
    """Return where the service has left its files for others, in one of its directories."""
    for directory in directories:
        old, new = _list_below(before, directory), _list_below(after, directory)
        for pair in product(old, new):
            if _is_fork(*pair, directory, before, after):
                return _split(*pair)
    return None


def _is_fork(
    old: PurePosixPath, new: PurePosixPath, directory: str, before: FileUsage, after: FileUsage
) -> bool:
    if old.is_relative_to(new) or new.is_relative_to(old):
        return False
    fork = _split(old, new)
    are_directories = fork.old != old and fork.new != new
    if _mask_node(fork.old.name, before) == _mask_node(fork.new.name, after):
        # The new ones may be of any age: the service may have run on this node before.
        # A single file with the host's name, beside others that stay in use, is a log of changes.
        return _is_abandoned(str(fork.old) if are_directories else directory, before, after)
    # Segments and snapshots follow each other in one directory, or in numbered ones.
    return (
        are_directories
        and old.name == new.name
        and not _is_series(fork.old.name, fork.new.name)
        and _is_abandoned(directory, before, after)
        and all(after.files[str(path)] > before.at for path in _list_below(after, directory))
    )


def _is_abandoned(directory: str, before: FileUsage, after: FileUsage) -> bool:
    return all(
        after.earlier.get(str(path)) is FileUse.IDLE for path in _list_below(before, directory)
    )


def _list_below(usage: FileUsage, directory: str) -> list[PurePosixPath]:
    return [path for path in map(PurePosixPath, usage.files) if path.is_relative_to(directory)]


def _split(old: PurePosixPath, new: PurePosixPath) -> Fork:
    """Return both paths up to the first part in which they differ."""
    pairs = enumerate(zip(old.parts, new.parts, strict=False), start=1)
    length = next(count for count, (left, right) in pairs if left != right)
    return Fork(PurePosixPath(*old.parts[:length]), PurePosixPath(*new.parts[:length]))


def _mask_node(name: str, usage: FileUsage) -> str:
    identities = "|".join((*map(re.escape, usage.identities), _ADDRESS_OR_INSTANCE))
    return re.sub(rf"(?i)(?<![a-z0-9])(?:{identities})(?![a-z0-9])", "/", name)


def _is_series(old: str, new: str) -> bool:
    """Return True if two names differ only in numbers, or at the end, as hexadecimal ones do."""
    return re.split("[0-9]+", old) == re.split("[0-9]+", new) or old[:-2] == new[:-2]
