"""Checks data that last ran as a primary, before it starts as a standby (ADR 93).

A manual promotion can take the number and the fork of a timeline of the cluster. PostgreSQL would
replay the primary's WAL over that data, and its receiver would overwrite the only evidence.
"""

from contextlib import suppress
from dataclasses import replace

from muster_agent.postgresql import rules, timelines
from muster_agent.postgresql.archive.pgbackrest import ArchiveError
from muster_agent.postgresql.pacemaker import View
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.replication import prefix, wal, wal_end
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.server import Server, State
from muster_agent.postgresql.timelines import History

_STATES_OF_STANDBY = {"in archive recovery", "shut down in recovery"}


def reserve_own_timeline(server: Server, view: View, record: Record) -> None:
    """Record the number that a manual promotion of the recorded primary has taken.

    An election reserves none for that node, and once it has run as a standby, nothing shows that
    it wrote the timeline itself. Raises StepError.
    """
    if not record.timeline or record.primary != server.node:
        return
    if (timeline := timelines.read_newest(server.data).timeline) > record.last_timeline:
        if not view.is_settled():
            raise StepError("a member is missing and not yet fenced")
        server.pacemaker.swap(replace(record, archived=timeline), view)


def find_unverified_timeline(server: Server, record: Record) -> int:
    """Return the timeline that the stopped server wrote; 0 if none, or if the record covers it."""
    if not record.timeline or record.primary == server.node:
        return 0
    if (server.data / "backup_label").exists():  # a copy has its source's pg_control
        return 0
    try:
        control = server.control()
        checkpoint = int(control["Latest checkpoint's TimeLineID"])
        timeline = max(checkpoint, wal_end.parse_minimum(control).timeline)
    except (StepError, KeyError):  # with such a pg_control, it cannot start either
        return 0
    if control["Database cluster state"] in _STATES_OF_STANDBY:
        return 0
    is_predecessor = server.node in record.holders and timeline < record.timeline
    return 0 if is_predecessor else timeline


def has_clash(server: Server, record: Record, primary: State, timeline: int) -> bool:
    """Return True unless the primary's history lacks this timeline, or provably has the same.

    Raises:
        StepError, OSError: the comparison has failed.
    """
    source = wal.Source.read(server, record.primary, primary.replayed)
    end = rules.timeline_ends(source.history).get(timeline)
    if end is None and timeline != source.end.timeline:
        return False  # it cannot stream, and is rewound
    if end is not None and _has_same_end(server, record, source, rules.Position(timeline, end)):
        return False
    return not prefix.is_prefix(server, record.primary)


def _has_same_end(server: Server, record: Record, source: wal.Source, end: rules.Position) -> bool:
    """Compare the WAL just before the primary's history leaves a timeline. Its writer has that."""
    number, last = divmod(end.lsn - 1, source.size)
    own, theirs = History(end.timeline).name_segment(number, source.size), source.name(number)
    with suppress(FileNotFoundError, ArchiveError):
        digest = prefix.hash_segment(server, own, last + 1)
        if number in source.kept:
            return prefix.has_digest(server, record.primary, theirs, last + 1, digest)
        if own != theirs and wal.fetch(server, source, [number]):
            return prefix.hash_segment(server, theirs, last + 1) == digest
    return False
