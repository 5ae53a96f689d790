"""The archive as a cluster's restore finds it, and the target that a point or a time names."""

from contextlib import suppress
from dataclasses import dataclass

from muster_agent.postgresql import timelines
from muster_agent.postgresql.archive.catalog import Catalog
from muster_agent.postgresql.archive.ownership import Owner
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import promotion
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore import latest, origination, points, restoration, tail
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
    """What to restore: the data of a time, a point, or without either all of the archive."""

    point: str = ""
    time: float | None = None
    accepts_defects: bool = False


@dataclass(frozen=True)
class Source:
    """One read of the archive, for a locked copy.

    Attributes:
        record: the cluster's; a vacant one if it has none.
        current: the history of the present data.
        closed: the segment that the primary has archived just before; "" if none was asked to.
        owner: the archive's, just before.
        is_lost: no member has the database.
    """

    server: Server
    copy: RestoredCopy
    progress: Progress
    record: Record
    catalog: Catalog
    current: History
    closed: str
    owner: Owner | None
    is_lost: bool

    @classmethod
    def read(
        cls, server: Server, copy: RestoredCopy, progress: Progress, *, needs_last_commits: bool
    ) -> "Source":
        """Raise StepError or ArchiveError if nothing can be restored here."""
        if mount_point := storage.unmounted(server):
            raise StepError(f"{mount_point} is not mounted")
        view, closed = server.pacemaker.read(), ""
        is_lost = origination.awaits_restore(server, view)
        record = view.record if is_lost else read_record(server)
        primary = restoration.find_primary(server, view)
        if primary is not None and needs_last_commits:
            if primary == server.node and (live := configuration.archive(server)):
                live.require_own()  # a clone would wait for its archiver in vain
            closed = tail.archive_commits(server, primary, progress)
        owner = latest.read_owner(copy.archive)
        if (catalog := copy.archive.read_catalog()) is None:
            raise StepError("the archive is empty")
        record = record or Record(catalog.system_id, promotion.new_generation(server), is_new=True)
        if catalog.system_id != record.system_id and not is_lost:
            raise StepError("the archive holds another database")
        current = find_history(server, catalog)
        return cls(server, copy, progress, record, catalog, current, closed, owner, is_lost)

    def build(self, request: Request) -> tuple[Preparation, Findings]:
        """Fill the copy."""
        catalog, current = self.catalog, self.current
        point, time = request.point, request.time
        target: Target | None
        if time is None and not point:
            target = latest.find_target(catalog, current)
        elif time is None:
            target = next(
                (x for x in points.list_points(catalog, current) if x.point == point), None
            )
        else:
            target = points.find_moment(catalog, current, time)
        if target is None:
            raise StepError("the archive has no backup from before that")
        # The live server has reserved, or used, the numbers in its pg_wal.
        own = timelines.read_newest(self.server.data).timeline
        taken = max(self.record.last_timeline, own, self.owner.timeline if self.owner else 0)
        end = self._find_tail(target)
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
        seen = tail.without_primary(self.server, self.record, catalog, current, target.time)
        noted = latest.find_tail(catalog, current, self.owner)
        return tail.Tail(noted.segment, seen.defect or noted.defect, seen.caveat)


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
        raise StepError(
            "the cluster has no database yet, and `muster status` shows what it waits for"
        )
    return record
