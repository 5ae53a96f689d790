"""The end of an archive, as the target of a restore without a primary, and of a backup's proof."""

import math
from contextlib import suppress

from muster_agent.postgresql.archive.catalog import Catalog
from muster_agent.postgresql.archive.ownership import Owner
from muster_agent.postgresql.archive.pgbackrest import Archive, ForeignArchiveError
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore.points import Target, find_newest_backup
from muster_agent.postgresql.restore.tail import Tail
from muster_agent.postgresql.timelines import History, name_history, parse_timeline


def read_owner(archive: Archive) -> Owner | None:
    """Return the owner. A malformed one must not prevent a restore. Raises ArchiveError."""
    with suppress(ForeignArchiveError):
        return archive.read_owner()
    return None


def find_target(catalog: Catalog, history: History) -> Target:
    """Return the end of a history. Raises StepError."""
    if (backup := find_newest_backup(catalog, history)) is None:
        raise StepError("the archive has no backup")
    return Target(backup, history.timeline, math.inf)


def find_tail(catalog: Catalog, history: History, owner: Owner | None) -> Tail:
    """Return what the archive itself, and its owner's last check, reveal about a missing end."""
    if orphans := catalog.find_orphans():
        return Tail(defect=f"the archive lacks the file {name_history(orphans[0])}")
    if owner is None or not owner.end:
        return Tail()
    timeline = parse_timeline(owner.end)
    if timeline > history.timeline and timeline not in catalog.timelines:
        return Tail(defect=f"the archive lacks timeline {timeline}")
    return Tail(owner.end if timeline == history.timeline else "")
