"""The archive as a cluster's restore finds it, and the target that a point or a time names."""

from contextlib import suppress
from dataclasses import dataclass

from muster_agent.postgresql import timelines
from muster_agent.postgresql.archive.catalog import Catalog
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore import points, restoration, tail
from muster_agent.postgresql.restore.copies import RestoredCopy
from muster_agent.postgresql.restore.examination import Findings
from muster_agent.postgresql.restore.points import Target
from muster_agent.postgresql.restore.preparation import Preparation
from muster_agent.postgresql.restore.progress import Progress
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration
from muster_agent.postgresql.timelines import History


@dataclass(frozen=True)
class Request:
    """What to restore: the data of a time, or without one a point."""

    point: str = ""
    time: float | None = None
    accepts_defects: bool = False


@dataclass(frozen=True)
class Source:
    """One read of the archive, for a locked copy.

    Attributes:
        current: the history of the present data.
        closed: the segment that the primary has archived just before; "" if none was asked to.
    """

    server: Server
    copy: RestoredCopy
    progress: Progress
    record: Record
    catalog: Catalog
    current: History
    closed: str

    @classmethod
    def read(
        cls, server: Server, copy: RestoredCopy, progress: Progress, *, needs_last_commits: bool
    ) -> "Source":
        """Raise StepError or ArchiveError if nothing can be restored here."""
        if mount_point := storage.unmounted(server):
            raise StepError(f"{mount_point} is not mounted")
        record, closed = read_record(server), ""
        primary = restoration.find_primary(server, server.pacemaker.read())
        if primary is not None and needs_last_commits:
            if primary == server.node and (live := configuration.archive(server)):
                live.require_own()  # a clone would wait for its archiver in vain
            closed = tail.archive_commits(server, primary, progress)
        if (catalog := copy.archive.read_catalog()) is None:
            raise StepError("the archive is empty")
        if catalog.system_id != record.system_id:
            raise StepError("the archive holds another database")
        return cls(server, copy, progress, record, catalog, find_history(server, catalog), closed)

    def build(self, request: Request) -> tuple[Preparation, Findings]:
        """Fill the copy with a point, or with the data of a time."""
        catalog, current = self.catalog, self.current
        point, time = request.point, request.time
        if time is None:
            target = next(
                (x for x in points.list_points(catalog, current) if x.point == point), None
            )
        else:
            target = points.find_moment(catalog, current, time)
        if target is None:
            raise StepError("the archive has no backup from before that")
        # The live server has reserved, or used, the numbers in its pg_wal.
        own = timelines.read_newest(self.server.data).timeline
        taken, end = max(self.record.last_timeline, own), self._find_tail(target)
        prepared = Preparation(
            self.copy, catalog, self.progress, taken, end, request.accepts_defects
        )
        return prepared, prepared.build(target)

    def find_served_history(self) -> History:
        """Return the present data's history, even if the archive has lost its file."""
        is_lost = self.closed and timelines.parse_timeline(self.closed) > self.current.timeline
        return timelines.read_newest(self.server.data) if is_lost else self.current

    def find_last_segment(self) -> str:
        """Return the last segment of the present data that is known to be archived."""
        return self.closed or max(
            self.catalog.list_segments(self.current.timeline, None), default=""
        )

    def _find_tail(self, target: Target) -> tail.Tail:
        catalog, current = self.catalog, self.current
        if target.point and not target.is_replaced:
            return tail.Tail()
        if target.is_replaced and self.record.timeline > current.timeline:
            # That history may name a later restore, which `undo` is meant for.
            return tail.Tail(defect=f"the archive lacks timeline {self.record.timeline}")
        if target.timeline != current.timeline:
            return tail.of_replaced(catalog, current, target.timeline)
        if self.closed:
            return tail.of_primary(self.closed, current)
        return tail.without_primary(self.server, self.record, catalog, current, target.time)


def find_history(server: Server, catalog: Catalog) -> History:
    """Return the primary's history; without one, the last that a primary has archived."""
    with suppress(StepError):
        state = server.state(read_record(server).primary)
        if state.is_primary and state.replayed.timeline in {1, *catalog.histories}:
            return catalog.read_history(state.replayed.timeline)
    return catalog.find_current()


def read_record(server: Server) -> Record:
    """Return the cluster's record. Raises StepError if there is none."""
    if (record := server.pacemaker.read().record) is None:
        raise StepError("the cluster has no database yet")
    return record
