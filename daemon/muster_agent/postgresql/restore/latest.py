"""Restores all that an archive has: after the loss of all nodes, and to prove the backup."""

import math
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from muster_agent.postgresql.archive.catalog import Catalog
from muster_agent.postgresql.archive.pgbackrest import ArchiveError
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore.copies import INCOMING, RestoredCopy
from muster_agent.postgresql.restore.examination import Findings, UnreadableError
from muster_agent.postgresql.restore.points import Target, find_newest_backup
from muster_agent.postgresql.restore.preparation import Preparation
from muster_agent.postgresql.restore.progress import Progress
from muster_agent.postgresql.restore.tail import Tail
from muster_agent.postgresql.rules import Position, Record
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.timelines import History, Replacement, name_history


@dataclass(frozen=True)
class Built:
    """An examined database that has shut down at `end`, on a new timeline."""

    copy: RestoredCopy
    end: Position
    findings: Findings

    @property
    def data(self) -> Path:
        """Its directory."""
        return self.copy.server.data

    def install(self, record: Record) -> None:
        """Make it the node's database."""
        with self.copy.lock():
            if self.findings.is_damaged:
                self.copy.accept_damage(record.generation)
            self.copy.install(record)
            self.copy.discard()

    def discard(self) -> None:
        """Delete it."""
        with self.copy.lock():
            self.copy.discard()


def build(server: Server, *, accepts_defects: bool, say: Callable[[str], object]) -> Built:
    """Restore the current history. Raises DefectError, StepError, ArchiveError or OSError."""
    copy = RestoredCopy(server, INCOMING)
    with copy.lock():
        if (catalog := copy.archive.read_catalog()) is None:
            raise StepError("the archive is empty")
        record, history = server.pacemaker.read().record, catalog.find_current()
        taken = record.last_timeline if record else 0
        tail = find_tail(catalog)
        prepared = Preparation(copy, catalog, Progress(say), taken, tail, accepts_defects)
        try:
            findings = prepared.build(find_target(catalog, history))
        except UnreadableError as failed:
            raise ArchiveError(str(failed)) from None
        # An imperfect copy may leave the newest backup behind, as a restore to a time does.
        note = Replacement(history.timeline, int(server.runtime.wall()) + 1)
        end = copy.read_end()
        copy.mark_for_archiver(end.timeline, note.format() if findings.defects else "")
        return Built(copy, end, findings)


def find_target(catalog: Catalog, history: History) -> Target:
    """Return the end of a history. Raises StepError."""
    if (backup := find_newest_backup(catalog, history)) is None:
        raise StepError("the archive has no backup")
    return Target(backup, history.timeline, math.inf)


def find_tail(catalog: Catalog) -> Tail:
    """Return what the archive itself reveals about a missing end."""
    if orphans := catalog.find_orphans():
        return Tail(defect=f"the archive lacks the file {name_history(orphans[0])}")
    return Tail()
