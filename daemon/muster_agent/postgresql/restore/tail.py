"""Evidence of where a timeline's WAL ends. An archive without its last segments looks complete."""

import math
import re
from contextlib import suppress
from dataclasses import dataclass

from muster_agent.postgresql.archive.catalog import Catalog
from muster_agent.postgresql.archive.pgbackrest import Contents
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.replication.wal_records import InvalidWalError, read_boundaries
from muster_agent.postgresql.restore.copies import read_segment
from muster_agent.postgresql.restore.progress import Progress
from muster_agent.postgresql.rules import Position, Record, parse_lsn
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.timelines import History, name_history, parse_timeline

_NOTE = "# muster: the replaced WAL ends with {}\n"
_CLOSE_SEGMENT = "SELECT txid_current(); SELECT pg_walfile_name(pg_switch_wal())"
_CHECKPOINT, _TIMELINE = "Latest checkpoint location", "Latest checkpoint's TimeLineID"
_ARCHIVING = 120.0  # seconds


@dataclass(frozen=True)
class Tail:
    """What counts if the archive has no commit after the wanted time.

    Attributes:
        segment: the WAL includes this one.
        defect: why the archive may lack commits all the same.
        caveat: what could not be looked at.
    """

    segment: str = ""
    defect: str = ""
    caveat: str = ""


def archive_commits(server: Server, primary: str, progress: Progress) -> str:
    """Wait until the archive has the primary's commits up to now, and return their last segment."""
    *_, [segment] = server.query(_CLOSE_SEGMENT, primary)
    for _ in server.runtime.attempts(server.runtime.monotonic() + _ARCHIVING, 0.5):
        progress.check()
        done = f"SELECT size FROM pg_stat_file('pg_wal/archive_status/{segment}.done', true)"  # noqa: S608 - the server's own name
        if server.query(done, primary) == [["0"]]:
            return segment
    raise StepError(f"{primary} has not archived its last commits")


def of_primary(segment: str, history: History) -> Tail:
    """Return the tail of a primary that has just archived this segment."""
    if (timeline := parse_timeline(segment)) > history.timeline:
        return Tail(defect=f"the archive lacks the file {name_history(timeline)}")
    return Tail(segment)


def format_note(segment: str) -> str:
    """Return the comment in a history file that `of_replaced` reads."""
    return _NOTE.format(segment) if segment else ""


def of_replaced(catalog: Catalog, current: History, timeline: int) -> Tail:
    """Return the tail of a timeline that a restore has replaced."""
    earlier = (catalog.read_history(each.timeline) for each in catalog.list_replacements(current))
    for history in (current, *earlier):
        if noted := re.search(_NOTE.format(f"({timeline:08X}[0-9A-F]{{16}})"), history.text):
            return Tail(noted[1])
    return Tail(caveat="the last restore has not recorded where the replaced WAL ends")


def without_primary(
    server: Server, record: Record, catalog: Catalog, history: History, moment: float
) -> Tail:
    """Compare the archive with this node's own WAL, and that with the other members'."""
    if record.timeline > history.timeline:
        return Tail(defect=f"the archive lacks timeline {record.timeline}")
    first, end = read_unarchived(server, catalog, history)
    caveat = f"the archive has every commit of {server.node}, but {record.primary} was not asked"
    caveat = "" if record.primary == server.node else caveat
    if end is None and moment == math.inf:  # whoever asks for the archive's end expects that
        end = catalog.find_last_segment(history.timeline) + catalog.segment_size
        caveat = "nothing shows whether later commits were never archived"
    if first is not None:
        defect = f"{server.node} has commits that were never archived"
        return Tail(defect=defect if first <= moment else "")
    if end is None:
        return Tail(defect=f"there is no primary, and {server.node} lacks the newest WAL")
    for name in (each for each in server.pacemaker.read().online if each != server.node):
        with suppress(StepError):
            if server.state(name).replayed > Position(history.timeline, end):
                return Tail(defect=f"{name} has WAL that was never archived")
    return Tail(caveat=caveat)


def has_reached(server: Server, contents: Contents) -> bool:
    """Return True if a stopped server's data includes the archive's last segment."""
    control = server.control()
    timeline, size = (int(control[x]) for x in (_TIMELINE, "Bytes per WAL segment"))
    if (timeline, parse_lsn(control[_CHECKPOINT])) >= (contents.timeline, contents.lsn + size):
        return True
    last = contents.lsn // size
    _, end = _read_after(server, History(contents.timeline), last, size)
    return end is not None


def read_unarchived(
    server: Server, catalog: Catalog, history: History
) -> tuple[float | None, int | None]:
    """Return the time of the first commit that only pg_wal has, and how far that was read.

    The position is None if pg_wal does not reach the end of the archive.
    """
    size = catalog.segment_size
    return _read_after(server, history, catalog.find_last_segment(history.timeline) // size, size)


def _read_after(
    server: Server, history: History, last: int, size: int
) -> tuple[float | None, int | None]:
    wal, archived, end = server.data / "pg_wal", (last + 1) * size, 0

    def load(number: int) -> bytes | None:
        nonlocal end
        end = number * size
        with suppress(OSError):
            return read_segment(wal / history.name_segment(number, size))
        return None

    first = last if (wal / history.name_segment(last, size)).exists() else last + 1
    try:
        for boundary in read_boundaries(load, first, size):
            if boundary.end > archived and boundary.time is not None:
                return boundary.time, boundary.end
    except InvalidWalError as invalid:
        end = invalid.lsn
    return None, end if end >= archived and end > first * size else None
