"""What a data directory holds. A position in the WAL is the number of records before it."""

import sys
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import NamedTuple

from muster_agent.postgresql.rules import Position, format_lsn, segment_suffix, timeline_ends
from muster_sim.postgresql.files import FOLDER

DIRECTORY = "/volume/db"
DATA, RUN = f"{DIRECTORY}/data", "/run/muster-postgresql/db"
SEGMENT = 8  # records
SIZE = 1000  # bytes of a database


class Entry(Enum):
    """The kinds of WAL records."""

    COMMIT = auto()
    CHECKPOINT = auto()
    OVERFLOWED_CHECKPOINT = auto()  # a transaction has more than 64 subtransactions
    SNAPSHOT = auto()  # a complete list of the running transactions
    END_OF_RECOVERY = auto()
    LIMIT = auto()  # the primary has another max_connections


CHECKPOINTS = (Entry.CHECKPOINT, Entry.OVERFLOWED_CHECKPOINT)


class WalRecord(NamedTuple):
    """No two have the same `serial`, so equal records have equal predecessors."""

    timeline: int
    serial: int
    entry: Entry
    limit: int = 0


@dataclass(eq=False)
class Database:
    """pg_control, the WAL, and the state of the pages."""

    system_id: int
    wal: list[WalRecord]
    checkpoint: int  # the end of its record
    state: str = "shut down"
    minimum: Position = field(default=Position(0, 0))  # consistent from here on
    oldest: int = 0  # pg_wal has nothing before
    limit: int = 100
    has_bad_page: bool = False  # only a copy notices
    is_damaged: bool = False  # replay notices
    is_torn: bool = False  # pg_rewind has not finished

    @property
    def end(self):
        return Position(self.wal[-1].timeline, len(self.wal))

    @property
    def checkpoint_timeline(self):
        return self.wal[self.checkpoint - 1].timeline

    @property
    def is_consistent(self):
        return not self.is_torn and len(self.wal) >= self.minimum.lsn

    @property
    def has_checkpoint(self):
        return self.checkpoint > self.oldest

    def has(self, lsn, record):
        return len(self.wal) >= lsn and self.wal[lsn - 1] == record

    def is_prefix_of(self, other):
        return other.has(len(self.wal), self.wal[-1])

    def find_checkpoint(self, lsn):
        """Return the last one up to a position."""
        return next(at for at in range(lsn, 0, -1) if self.wal[at - 1].entry in CHECKPOINTS)

    def hash_segment(self, name, length):
        """Return a text that stands for the first records of a segment; "" if that is removed."""
        first = int(name[16:], 16) * SEGMENT
        serials = (str(each.serial) for each in self.wal[first : first + length])
        return " ".join(serials) if first >= self.oldest else ""

    def format_control(self):
        """Return the output of pg_controldata."""
        segment = name_segment(self.checkpoint_timeline, self.checkpoint // SEGMENT)
        return f"""Database cluster state: {self.state}
Latest checkpoint location: {format_lsn(self.checkpoint)}
Latest checkpoint's TimeLineID: {self.checkpoint_timeline}
Latest checkpoint's REDO WAL file: {segment}
Minimum recovery ending location: {format_lsn(self.minimum.lsn)}
Min recovery ending loc's timeline: {self.minimum.timeline}
Backup start location: 0/0
Bytes per WAL segment: {SEGMENT}
max_connections setting: {self.limit}
max_locks_per_xact setting: 64
max_prepared_xacts setting: 0
max_wal_senders setting: 32
max_worker_processes setting: 8
"""

    def store(self, files, folder):
        """Put it into a directory, without any timeline history."""
        files.put(f"{folder}/base", self)
        files.put(f"{folder}/pg_wal", FOLDER)
        files.put(f"{folder}/pg_wal/{name_segment(1, 0)}", b"WAL")
        files.put(f"{folder}/PG_VERSION", b"15\n")
        files.put(f"{folder}/global/pg_control", self.system_id.to_bytes(8, sys.byteorder))


def name_segment(timeline, number):
    return f"{timeline:08X}{segment_suffix(number, SEGMENT)}"


def name_history(timeline, folder=DATA):
    return f"{folder}/pg_wal/{timeline:08X}.history"


def read_history(files, timeline):
    """Return where each ancestor of a timeline ends."""
    return timeline_ends(files.contents.get(name_history(timeline), b"").decode())


def find_newest_timeline(files, timeline):
    """Probe for history files as PostgreSQL does: up to the first that is missing."""
    while name_history(timeline + 1) in files.contents:
        timeline += 1
    return timeline


def is_on_path(position, timeline, ends):
    """Return True if recovery towards a timeline with these ancestors passes a position."""
    return position.timeline == timeline or position.lsn <= ends.get(position.timeline, -1)
