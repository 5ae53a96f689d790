"""Finds the position in the WAL at which a restore to a time ends. Pure.

PostgreSQL's own target for a time stops before the first later commit. By then it has replayed
whatever that transaction does at once, such as DROP DATABASE.
"""

from contextlib import suppress
from dataclasses import dataclass

from muster_agent.postgresql.archive.pgbackrest import ArchiveError
from muster_agent.postgresql.replication.wal_records import (
    Boundary,
    InvalidWalError,
    Load,
    read_boundaries,
)


@dataclass
class Found:
    """The result of a search.

    Attributes:
        stop: the last boundary up to the time.
        last_commit: the time of the last commit that was seen up to there.
        has_passed: the WAL reaches the time, so no missing segment can matter.
        failure: why the segments could not be read to their end.
    """

    stop: Boundary | None = None
    last_commit: float | None = None
    has_passed: bool = False
    failure: str = ""


def find_stop(load: Load, numbers: range, size: int, moment: float) -> Found:
    """Search consecutive segments, of which it loads a few. `load` may raise ArchiveError."""
    found, moment = Found(), round(moment, 6)
    first = _find_first_segment(load, numbers, size, moment)
    try:
        for boundary in read_boundaries(_limit(load, numbers.stop), first, size):
            if boundary.time is not None and boundary.time >= moment:
                found.has_passed = True
                if boundary.time > moment:
                    break
            found.stop = boundary
            if boundary.is_commit:
                found.last_commit = boundary.time
    except (ArchiveError, InvalidWalError) as failed:
        found.failure = str(failed)
    return found


def _find_first_segment(load: Load, numbers: range, size: int, moment: float) -> int:
    """Return the last segment known to have a commit up to a time, or else the first one."""
    low, high, stride = numbers.start, numbers.stop, 1
    while high - low > 1:
        probe, stride = max(high - stride, (low + high) // 2), stride * 2  # most times are recent
        commit = None
        with suppress(ArchiveError, InvalidWalError):  # it matters only if it precedes the time
            boundaries = read_boundaries(_limit(load, high), probe, size)
            commit = next((each for each in boundaries if each.is_commit), None)
        if commit is not None and commit.time is not None and commit.time <= moment:
            low = commit.start // size
        else:
            high = probe
    return low


def _limit(load: Load, end: int) -> Load:
    return lambda number: load(number) if number < end else None
