"""Timeline histories, and the reservation of timeline numbers.

A server takes the first number after its own for which pg_wal has no history file. An empty file
makes it skip a number, and no standby follows that: it names no parent.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property
from itertools import takewhile
from pathlib import Path
from typing import NamedTuple

from muster_agent.postgresql import rules
from muster_agent.postgresql.programs import as_postgres, output
from muster_agent.postgresql.rules import Position

HISTORY_FILE = re.compile(r"[0-9A-F]{8}\.history")
_NOTE = re.compile(r"(?m)^# muster: replaced timeline (\d+) at (\d+)$")


class Replacement(NamedTuple):
    """A restore: the timeline that served before it, and until when, in seconds since 1970."""

    timeline: int
    time: int

    def format(self) -> str:
        """Return the comment for a history file. PostgreSQL copies it to later timelines."""
        return f"\n# muster: replaced timeline {self.timeline} at {self.time}\n"


@dataclass(frozen=True)
class History:
    """A timeline, and the text of its history file."""

    timeline: int
    text: str = ""

    @cached_property
    def ends(self) -> dict[int, int]:
        """Where it has left each of its ancestors, oldest first."""
        return rules.timeline_ends(self.text)

    @property
    def replacement(self) -> Replacement | None:
        """The last restore on the way to this timeline."""
        notes = _NOTE.findall(self.text)
        return Replacement(*map(int, notes[-1])) if notes else None

    def contains(self, position: Position) -> bool:
        """Return True if replay from there can lead to this timeline."""
        is_ancestor = position.lsn <= self.ends.get(position.timeline, -1)
        return is_ancestor or position.timeline == self.timeline

    def name_segment(self, number: int, size: int) -> str:
        """Return a segment's file name: that of the newest timeline that it has a part of."""
        later = (timeline for timeline, end in self.ends.items() if end // size > number)
        return f"{next(later, self.timeline):08X}{rules.segment_suffix(number, size)}"


def parse_timeline(name: str) -> int:
    """Return the timeline of a WAL file."""
    return int(name[:8], 16)


def name_history(timeline: int) -> str:
    """Return the name of a timeline's history file."""
    return f"{timeline:08X}.history"


def read_newest(data: Path) -> History:
    """Return the newest history in a data directory. A primary is on that timeline."""
    written = [path for path in _list_histories(data) if path.stat().st_size]
    if not written:
        return History(1)
    return History(parse_timeline(written[-1].name), written[-1].read_text("utf-8", "replace"))


def reserve(data: Path, numbers: Iterable[int]) -> None:
    """Have the server skip these timelines. Raises StepError."""
    if paths := [data / "pg_wal" / name_history(number) for number in numbers]:
        output(as_postgres(["touch", "--", *paths], 30))


def reserve_skipped(data: Path) -> None:
    """Add the reservations that a copy lacks: its standbys ask for them. Raises StepError."""
    history = read_newest(data)
    reserve(data, (each for each in range(2, history.timeline) if each not in history.ends))


def list_skipped(data: Path, timeline: int) -> list[Path]:
    """Return the reservations just below a timeline, the lowest first."""
    paths = (data / "pg_wal" / name_history(number) for number in range(timeline - 1, 1, -1))
    return sorted(takewhile(lambda path: path.exists() and not path.stat().st_size, paths))


def release(data: Path) -> None:
    """Remove what a failed promotion has reserved, or the server refuses to start."""
    newest = read_newest(data).timeline
    if unused := [path for path in _list_histories(data) if parse_timeline(path.name) > newest]:
        output(as_postgres(["rm", "-f", "--", *unused], 30))


def supply_last_segment(data: Path, name: str) -> bool:
    """Copy a timeline's last segment from its successor, which begins with the same records.

    Replay from an archive fetches only the successor's. But at the checkpoint that follows a
    restore, PostgreSQL reads the open prepared transactions under the former name.

    Returns:
        False if the segment exists, or no timeline of the history continues it.
    """
    history, wal, timeline = read_newest(data), data / "pg_wal", parse_timeline(name)
    later = (each for each in (*history.ends, history.timeline) if each > timeline)
    sources = [path for each in later if (path := wal / f"{each:08X}{name[8:]}").exists()]
    if (wal / name).exists() or timeline not in history.ends or not sources:
        return False
    incoming, done = wal / "muster-incoming", wal / f"archive_status/{name}.done"
    output(as_postgres(["touch", "--", done], 30))  # the archive has another file of this name
    output(as_postgres(["cp", "--", sources[0], incoming]))
    output(as_postgres(["sync", "--", incoming, done.parent]))
    output(as_postgres(["mv", "--", incoming, wal / name], 30))
    return True


def _list_histories(data: Path) -> list[Path]:
    paths = data.glob("pg_wal/*.history")
    return sorted(path for path in paths if HISTORY_FILE.fullmatch(path.name))
