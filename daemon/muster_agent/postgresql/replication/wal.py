"""Which WAL the primary still has, and the archive as the source of the rest.

The agent puts archived segments into pg_wal. With a restore_command, a promotion would wait for S3.
"""

import re
import shutil
from collections.abc import Iterable
from dataclasses import dataclass

from muster_agent.postgresql.archive.pgbackrest import ArchiveError
from muster_agent.postgresql.programs import StepError, log
from muster_agent.postgresql.replication import wal_end
from muster_agent.postgresql.rules import Position, has_diverged, parse_lsn
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration
from muster_agent.postgresql.timelines import History

_SOURCE = """SELECT setting FROM pg_settings WHERE name = 'wal_segment_size';
SELECT string_agg(substr(name, 9), ' ') FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{{24}}$';
SELECT convert_from(pg_read_binary_file('pg_wal/{:08X}.history', 0, 1000000, true), 'UTF8')"""
_AHEAD = 16  # segments that are fetched ahead of the replay
_PATIENCE = 90.0  # seconds without progress after which the archive is given up


@dataclass(frozen=True)
class Source:
    """The primary's WAL. A segment's number is its position divided by `size`."""

    end: Position
    size: int
    kept: frozenset[int]
    history: str

    @classmethod
    def read(cls, server: Server, host: str, end: Position) -> "Source":
        """Ask the primary, whose WAL ends there. Raises StepError."""
        [text], [names], *lines = server.query(_SOURCE.format(end.timeline), host)
        size = int(text)
        kept = (int(each[:8], 16) * (2**32 // size) + int(each[8:], 16) for each in names.split())
        return cls(end, size, frozenset(kept), "\n".join(map(" ".join, lines)))

    def missing(self, first: int, last: int) -> list[int]:
        """Return the segments between two positions that the primary has removed."""
        numbers = range(first // self.size, min(last // self.size + 1, self.end.lsn // self.size))
        return [each for each in numbers if each not in self.kept]

    def name(self, number: int) -> str:
        """Return a segment's file name."""
        return History(self.end.timeline, self.history).name_segment(number, self.size)


def fetch(server: Server, source: Source, numbers: Iterable[int]) -> bool:
    """Put segments into pg_wal. Return False if the archive lacks one. Raises ArchiveError."""
    archive = configuration.archive(server)
    for number in numbers:
        if archive is None or not archive.fetch(source.name(number)):
            return False
    return True


def complete_rewind(server: Server, source: Source) -> None:
    """Provide the WAL without which rewound data never starts. Raises StepError or ArchiveError."""
    label = server.data / "backup_label"
    start = re.search(rb"START WAL LOCATION: (\S+)", label.read_bytes()) if label.exists() else None
    if start is None:  # pg_rewind found nothing to do
        # Before PostgreSQL 16, it overlooks a timeline that has no checkpoint yet.
        reached = wal_end.parse_minimum(server.control())
        if reached.timeline and has_diverged(reached, source.end, source.history):
            raise StepError(f"pg_rewind did not discard the WAL of timeline {reached.timeline}")
        return
    removed = source.missing(parse_lsn(start[1].decode()), source.end.lsn)
    folder = server.data / "pg_wal"
    needed = [each for each in removed if not (folder / source.name(each)).exists()]
    fits = len(needed) * source.size <= shutil.disk_usage(folder).free // 2
    if not fits or not fetch(server, source, needed):
        raise StepError("the primary no longer has the WAL since the failover")


class CatchUp:
    """Feeds a running standby from the archive, until it reaches what the primary has."""

    def __init__(self, server: Server) -> None:
        self._server = server
        self._fetched: set[int] = set()
        self._position: Position | None = None
        self._progressed = 0.0

    def step(self, source: Source, position: Position) -> bool:
        """Fetch the next segments. Return False if the archive cannot close the gap."""
        if position != self._position:
            self._position, self._progressed = position, self._server.runtime.monotonic()
        ahead = source.missing(position.lsn, position.lsn + _AHEAD * source.size)
        for number in (each for each in ahead if each not in self._fetched):
            try:
                if not fetch(self._server, source, [number]):
                    return False
            except ArchiveError as failed:
                log(f"{self._server.resource}: cannot read the archive: {failed}")
                break
            if not self._fetched:
                log(f"{self._server.resource}: reading WAL from the archive")
            self._fetched.add(number)
            self._progressed = self._server.runtime.monotonic()
        return self._server.runtime.monotonic() < self._progressed + _PATIENCE
