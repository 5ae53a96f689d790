"""What an archive holds, and which of its histories is the database's. Pure."""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass

from muster_agent.postgresql.rules import Position
from muster_agent.postgresql.timelines import History, Replacement, name_history


@dataclass(frozen=True)
class Backup:
    """A complete backup.

    Attributes:
        label: pgBackRest's name for it.
        time: when it ended, in whole seconds since 1970.
        end: the position from which it is consistent.
        size: of the database, in bytes.
        note: the user's name for it.
        has_bad_pages: pgBackRest has found wrong checksums in its files.
        is_damaged: that is true of it, or of the full backup that it depends on.
        wal_size: the bytes of WAL that were written meanwhile. It is useless without them.
    """

    label: str
    is_full: bool
    time: int
    end: Position
    size: int = 0
    note: str = ""
    has_bad_pages: bool = False
    is_damaged: bool = False
    wal_size: int = 0

    @property
    def start(self) -> Position:
        """Where its replay begins."""
        return Position(self.end.timeline, self.end.lsn - self.wal_size)


@dataclass(frozen=True)
class Catalog:
    """One read of an archive.

    Attributes:
        backups: oldest first.
        timelines: those that have a WAL segment.
        histories: the timelines that have a history file, if only an empty one.
        read_history: returns the history of a timeline.
        list_segments: returns the names of a timeline's segments from a number on, or without
            a number at least its last one.
    """

    system_id: str
    backups: Sequence[Backup]
    timelines: Collection[int]
    histories: Collection[int]
    segment_size: int
    read_history: Callable[[int], History]
    list_segments: Callable[[int, int | None], Collection[str]]

    @property
    def highest(self) -> int:
        """The highest number of a timeline that any server has used here."""
        return max((0, *self.timelines, *self.histories))

    @property
    def is_empty(self) -> bool:
        """Whether it has neither a backup nor WAL."""
        return not self.backups and not self.highest

    def find_current(self) -> History:
        """Return the history that the recorded primary has written last.

        Only that primary takes backups. So it is the highest timeline that continues the newest
        backup, or that a restore has begun since. Any other one is abandoned.
        """
        if not self.backups:
            return self.read_history(max(self.timelines, default=0))
        base = self.backups[-1].end
        later = (timeline for timeline in self.timelines if timeline > base.timeline)
        for history in map(self.read_history, sorted(later, reverse=True)):
            replaced = history.replacement
            if history.contains(base) or (replaced and replaced.timeline >= base.timeline):
                return history
        return self.read_history(base.timeline)

    def find_orphans(self) -> list[int]:
        """Return the later timelines that may continue the current one, but lack their history."""
        current = self.find_current().timeline
        later = (each for each in sorted(self.timelines) if each > current)
        return [each for each in later if not self.read_history(each).ends]

    def list_backups(self, history: History, before: float = float("inf")) -> list[Backup]:
        """Return those from which replay leads to a timeline and a time: good, then new, first."""
        usable = [each for each in self.backups if history.contains(each.end)]
        earlier = (each for each in reversed(usable) if each.time + 1 <= before)
        return sorted(earlier, key=lambda each: each.is_damaged)

    def find_backup(self, history: History, before: float = float("inf")) -> Backup | None:
        """Return the first of those. It is damaged only if all of them are."""
        return next(iter(self.list_backups(history, before)), None)

    def count_retained(self, retention: int) -> int:
        """Return how many of the newest full backups include `retention` good ones."""
        retained = retention
        for newer, backup in enumerate(each for each in reversed(self.backups) if each.is_full):
            if backup.is_damaged and newer < retained:
                retained += 1
        return retained

    def find_last_segment(self, timeline: int) -> int:
        """Return where a timeline's newest segment begins; 0 if it has none."""
        names = self.list_segments(timeline, None)
        return number_segment(max(names), self.segment_size) * self.segment_size if names else 0

    def list_replacements(self, history: History) -> Iterator[Replacement]:
        """Yield the restores before a timeline, the last one first."""
        while (replaced := history.replacement) and replaced.timeline < history.timeline:
            yield replaced
            history = self.read_history(replaced.timeline)

    def find_missing(self, history: History, start: Position) -> list[str]:
        """Return the files that replay lacks between a position and the end of the archived WAL."""
        size, first = self.segment_size, (start.lsn - 1) // self.segment_size
        path = [each for each in (*history.ends, history.timeline) if each >= start.timeline]
        archived = {name for each in path for name in self.list_segments(each, first)}
        numbers = {name: number_segment(name, size) for name in archived}
        own = [at for name, at in numbers.items() if name == history.name_segment(at, size)]
        last = max([first, *own, *(end // size - 1 for end in history.ends.values())])
        needed = [history.name_segment(at, size) for at in range(first, last + 1)]
        unknown = [name_history(each) for each in path[1:] if each not in self.histories]
        return [*unknown, *(name for name in needed if name not in archived)]


def number_segment(name: str, size: int) -> int:
    """Return the number of a segment: its position divided by its size."""
    return int(name[8:16], 16) * (2**32 // size) + int(name[16:24] or "0", 16)
