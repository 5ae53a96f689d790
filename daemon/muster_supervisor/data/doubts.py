"""Tests what a name suggests, such as "cache" or "log", against what the service does (ADR 75)."""

import os
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from muster_supervisor.data import contents, files, names
from muster_supervisor.data.files import Entry
from muster_supervisor.data.names import Guess
from muster_supervisor.data.rules import Stray, Weight

_SERIES = 100
_READS = 10  # files in each look
_LASTING = 3  # looks that must see a temporary file
_LOCK = 16 * 1024  # bytes, at most
_WRITEBACK = 25.0  # seconds; Linux leaves a changed page in memory for 30, unless it is synced
_SYNC = 2.0  # seconds within which a service syncs what it has written
_PROOF = 3  # a score; one version on the disk may be the kernel's own work


class Doubt(NamedTuple):
    """A changed file of the service that is named as if it could be lost.

    Attributes:
        stray: what it would be under another name.
        seen_as: its path for the service.
        is_synchronous: it is open with O_SYNC or O_DSYNC.
    """

    stray: Stray
    seen_as: str
    guess: Guess
    is_synchronous: bool = False


@dataclass
class _Series:
    """Files whose names differ only in a number, such as the segments of a journal."""

    newest: Doubt
    looks: int = 0  # that have seen `newest`
    probed: Entry | None = None
    flushed_at: float = 0.0  # when it was last seen to be on the disk
    score: int = 0
    is_buffered: bool = False
    is_binary: bool | None = None


class Doubts:
    """For one run of a service."""

    def __init__(self) -> None:
        self._series: dict[tuple[str, str], _Series] = {}

    def add(self, doubt: Doubt) -> None:
        """Take a file that a look has found."""
        key = doubt.stray.directory, names.to_series(doubt.seen_as)
        series = self._series.pop(key, None) or _Series(doubt)
        self._series[key], old = series, series.newest
        if doubt.stray.path == old.stray.path:
            series.newest = max(old, doubt, key=lambda x: (x.is_synchronous, x.stray.weight))
        elif not series.looks or (
            doubt.guess is not Guess.TEMPORARY and doubt.stray.modified > old.stray.modified
        ):
            series.newest, series.looks = doubt, 0
        if len(self._series) > _SERIES:
            del self._series[next(iter(self._series))]

    def judge(self, is_local: Callable[[str], bool], *, has_stopped: bool) -> Iterator[Stray]:
        """Yield the files that are not what their names say, or of which nobody can tell."""
        reads = _READS
        for series in self._series.values():
            stray = series.newest.stray
            if not (entry := files.describe(stray.path) if is_local(stray.path) else None):
                series.looks = 0
                continue
            series.looks += _LASTING if has_stopped else 1
            if reads:
                reads -= _examine(series, entry)
            if (weight := _weigh(series, entry)) is not None:
                yield stray._replace(weight=weight, modified=entry.modified)


def _examine(series: _Series, entry: Entry) -> bool:
    """Read what the file shows about its series; return False if that was not necessary."""
    doubt, before, now = series.newest, series.probed, time.time()
    is_unread = doubt.guess is Guess.LOG and series.is_binary is None
    if is_unread:
        series.is_binary = not names.is_packed(entry.path) and contents.is_binary(entry.path)
    is_same = before is not None and before.modified == entry.modified
    if is_same and series.flushed_at:
        series.flushed_at = now
    is_settled = series.is_buffered or series.score >= _PROOF or names.is_plain_log(doubt.seen_as)
    if is_settled or is_same or now - entry.modified > _WRITEBACK:
        return is_unread
    is_flushed = contents.is_flushed(entry.path)
    # ext4 and XFS flush a file by themselves if it has replaced another, or was truncated.
    is_rewritten = before is not None and before.path == entry.path and before.size >= entry.size
    if not is_flushed:
        series.score = 0
        series.is_buffered = is_flushed is False and now - entry.modified > _SYNC
    elif not is_rewritten:
        series.score += 2 if now - series.flushed_at < _WRITEBACK else 1
    series.probed, series.flushed_at = entry, now if is_flushed else 0.0
    return True


def _weigh(series: _Series, entry: Entry) -> Weight | None:
    doubt, is_lasting = series.newest, series.looks >= _LASTING
    if doubt.is_synchronous or series.score >= _PROOF:
        # Some programs sync a log or a cache too, so its own name still counts.
        is_unnamed = names.guess(os.path.basename(doubt.seen_as)) is None
        is_state = is_unnamed and doubt.guess in {Guess.CACHE, Guess.TEMPORARY}
        return doubt.stray.weight if is_state else Weight.DOUBTED
    is_asked = {
        Guess.CACHE: True,
        Guess.ENTRY: False,
        Guess.LOCK: entry.size > _LOCK and is_lasting,
        Guess.LOG: series.is_binary,
        Guess.TEMPORARY: is_lasting,
    }
    return Weight.DOUBTED if is_asked[doubt.guess] else None
