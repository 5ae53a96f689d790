"""Makes sure that the archive can restore the data that a restore is about to replace."""

from contextlib import suppress
from functools import partial

from muster_agent.postgresql.archive.catalog import Backup, Catalog, number_segment
from muster_agent.postgresql.archive.pgbackrest import Archive, ArchiveError
from muster_agent.postgresql.restore.preparation import Preparation
from muster_agent.postgresql.rules import Position
from muster_agent.postgresql.timelines import History


def secure(archive: Archive, prepared: Preparation, own: History, closed: str) -> str:
    """On the primary: take a backup, unless a good one and its WAL lead to the present.

    `closed` is a segment that the primary has archived. Return what `undo` can rely on.
    """
    prepared.progress.begin("checking the way back")
    is_complete = archive.fill_gaps(prepared.catalog, own)
    catalog = prepared.copy.archive.read_catalog() or prepared.catalog  # time has passed
    backup = _find_good_backup(catalog, prepared, own)
    # Every differential backup would depend on this one, also those of the restored data.
    base = next((each for each in reversed(catalog.backups) if each.is_full), None)
    has_bad_base = base is not None and _is_rejected(base, prepared)
    if not is_complete or backup is None or not _has_wal(catalog, prepared, own, backup, closed):
        prepared.progress.begin("backing up the present data, which the archive could not restore")
        backup = archive.take_backup("", "full" if prepared.rejected else "diff")
    elif has_bad_base:
        prepared.progress.begin("replacing the full backup that gave no good copy")
        with suppress(ArchiveError):  # `undo` can do without it
            new = archive.take_backup("", "full")
            backup = backup if new.is_damaged else new
    if backup.is_damaged:
        return "the present data is damaged, so `undo` can only return an imperfect copy"
    return f"the archive has {backup.label} and its WAL for `undo`"


def _find_good_backup(catalog: Catalog, prepared: Preparation, own: History) -> Backup | None:
    good = (each for each in catalog.list_backups(own) if not each.is_damaged)
    return next((each for each in good if not _is_rejected(each, prepared)), None)


def _is_rejected(backup: Backup, prepared: Preparation) -> bool:
    # A differential backup's label begins with that of its full backup.
    return any(backup.label.startswith(each.label) for each in prepared.rejected)


def _has_wal(
    catalog: Catalog, prepared: Preparation, own: History, backup: Backup, closed: str
) -> bool:
    """Download the segments since a backup, except those that the preparation has read."""
    size, route = catalog.segment_size, prepared.route
    first = (backup.start.lsn - 1) // size
    if route and route.backup == backup and own.contains(Position(route.timeline, route.end)):
        first = (route.end - 1) // size
    last = max(catalog.find_last_segment(own.timeline) // size, number_segment(closed, size))
    names = [own.name_segment(number, size) for number in range(first, last + 1)]
    try:
        for done, name in enumerate(names):
            prepared.progress.advance(partial(float, done / len(names)))
            if name not in prepared.copy.downloaded:
                prepared.copy.download(name)
    except ArchiveError:
        return False
    return True
