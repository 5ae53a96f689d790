"""Builds a copy of a target from the best backup, and examines it. Every restore does (ADR 85)."""

import math
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import lru_cache, partial

from muster_agent.postgresql.archive.catalog import Backup, Catalog, number_segment
from muster_agent.postgresql.archive.pgbackrest import ArchiveError
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore import examination, points, recovery, search
from muster_agent.postgresql.restore.copies import RestoredCopy
from muster_agent.postgresql.restore.examination import DefectError, Findings, UnreadableError
from muster_agent.postgresql.restore.points import Target
from muster_agent.postgresql.restore.progress import Progress
from muster_agent.postgresql.restore.recovery import Route, ShortReplayError
from muster_agent.postgresql.restore.tail import Tail
from muster_agent.postgresql.timelines import History


@dataclass
class Preparation:
    """One restore into a copy.

    Attributes:
        taken: the highest timeline that the cluster has used or reserved.
        tail: what is known about the end of the target's WAL.
        accepts_defects: if no backup leads to a perfect copy, keep an imperfect one.
        rejected: the backups that have proved bad, each with the reason.
        route: of the last replay.
    """

    copy: RestoredCopy
    catalog: Catalog
    progress: Progress
    taken: int = 0
    tail: Tail = field(default_factory=Tail)
    accepts_defects: bool = False
    rejected: dict[Backup, str] = field(default_factory=dict)
    route: Route | None = None

    def build(self, target: Target) -> Findings:
        """Leave the copy shut down on a new timeline, or else delete it and raise."""
        try:
            return self._reach(target)
        except BaseException:
            with suppress(StepError, OSError):
                self.copy.discard()
            raise

    def _reach(self, target: Target) -> Findings:
        try:
            findings = self._try_backups(target)
        except ShortReplayError as short:
            earlier = points.find_earlier(
                self.catalog,
                replace(target, backup=short.backup),
                short.last_commit,
                has_backup=short.is_consistent,
            )
            if short.is_outage:
                raise UnreadableError([str(short)], earlier) from None
            if earlier is None:
                raise
            if not self.accepts_defects:
                raise DefectError([str(short)], earlier) from None
            self.progress.begin(str(short))
            self.rejected.pop(short.backup, None)
            findings = self._reach(earlier)
            findings.defects.insert(0, str(short))
        return findings

    def _try_backups(self, target: Target) -> Findings:
        imperfect: list[Findings] = []
        gap: ShortReplayError | None = None  # it ends the replay from earlier backups too
        has_outage = False
        for backup in points.list_sources(self.catalog, target):
            # After two failures, the fault is probably in the full backup that they share.
            is_similar = len(self.rejected) > 1 and not backup.is_full and backup != target.backup
            if is_similar or (gap and backup.end < gap.backup.end):
                continue
            try:
                findings = self._restore(backup, target)
            except DefectError:
                raise
            except ShortReplayError as short:
                if backup == target.backup or short.is_outage:
                    raise
                gap, self.rejected[backup] = short, str(short)
            except (StepError, ArchiveError) as failed:
                self.rejected[backup] = str(failed)
                has_outage |= isinstance(failed, ArchiveError) and failed.is_outage
            else:
                if not findings.is_damaged:
                    return self._conclude(findings, target)
                imperfect.append(findings)
                self.rejected[backup] = "; ".join(findings.defects)
            self.progress.begin(f"{backup.label} gives no good copy: {self.rejected[backup]}")
        reasons = [f"from {each.label}, {why}" for each, why in self.rejected.items()]
        if has_outage:  # that backup may give a perfect copy later
            raise UnreadableError(reasons)
        if not imperfect:
            raise gap or StepError("; ".join(reasons))
        if not self.accepts_defects:
            raise DefectError(reasons, points.find_before(self.catalog, imperfect[-1].backup))
        best = imperfect[-1]
        return best if best.backup == [*self.rejected][-1] else self._restore(best.backup, target)

    def _conclude(self, findings: Findings, target: Target) -> Findings:
        if findings.defects and not self.accepts_defects:
            earlier = points.find_earlier(self.catalog, target, None, has_backup=True)
            raise DefectError(findings.defects, earlier)
        if findings.backup != target.backup:
            why = self.rejected.get(target.backup, "it is damaged")
            findings.checks.append(f"{target.backup.label} was not used ({why})")
        return findings

    def _restore(self, backup: Backup, target: Target) -> Findings:
        copy, progress, findings = self.copy, self.progress, Findings(backup)
        progress.begin(f"unpacking the backup {backup.label}")
        copy.unpack(backup, progress)
        self.route = self._find_route(target, findings)
        is_complete = not findings.defects
        progress.begin("replaying WAL")
        inspect = lru_cache(partial(examination.open_databases, copy.server, findings, progress))
        taken = max(self.taken, self.catalog.highest)
        logged = recovery.replay(copy, self.route, taken, progress, inspect)
        inspect()  # it has run, unless somebody else has stopped the server
        findings.last_commit = findings.last_commit or logged
        if is_complete:
            findings.checks.insert(0, "the replay ended at its target")
        examination.verify_pages(copy, findings, progress)
        return findings

    def _find_route(self, target: Target, findings: Findings) -> Route:
        history, size = self.catalog.read_history(target.timeline), self.catalog.segment_size
        route = partial(Route, findings.backup, history, size)
        if target.point and not target.is_replaced:
            return route(target.backup.end.lsn)
        self.progress.begin("finding the last commit in the archive")
        numbers, gap = self._list_segments(history, target.backup)

        @lru_cache(3)
        def load(number: int) -> bytes:
            self.progress.check()
            return self.copy.download(history.name_segment(number, size))

        moment = math.inf if target.is_replaced else target.time
        found = search.find_stop(load, numbers, size, moment)
        findings.last_commit = found.last_commit
        if not found.has_passed:
            if defect := found.failure or gap or self.tail.defect:
                findings.defects.append(f"commits may be missing, because {defect}")
                earlier = points.find_earlier(
                    self.catalog, target, found.last_commit, has_backup=bool(numbers)
                )
                if found.failure and not recovery.is_corruption(found.failure):
                    raise UnreadableError(findings.defects, earlier)
                if not self.accepts_defects:
                    raise DefectError(findings.defects, earlier)
            elif self.tail.caveat:
                findings.checks.append(self.tail.caveat)
        if found.stop is None or found.stop.end <= target.backup.end.lsn:
            return route(target.backup.end.lsn)
        return route(found.stop.end, found.stop.start)

    def _list_segments(self, history: History, backup: Backup) -> tuple[range, str]:
        """Return the consecutive segments from a backup's end on, and the gap after them."""
        catalog, size = self.catalog, self.catalog.segment_size
        first, archived = (backup.end.lsn - 1) // size, catalog.find_last_segment(history.timeline)
        begun = max(history.ends.values(), default=0) // size
        end = max(archived // size + 1, begun)
        missing = [name for name in catalog.find_missing(history, backup.end) if "." not in name]
        if missing:
            end = number_segment(missing[0], size)
        known = number_segment(self.tail.segment, size) if self.tail.segment else 0
        lacks = missing or max(known, begun) >= end
        gap = f"the archive lacks the segment {history.name_segment(end, size)}" if lacks else ""
        return range(first, end), gap
