"""The restore points of an archive, and the way to each. Pure."""

import math
import time
from dataclasses import dataclass

from muster_agent.postgresql.archive.catalog import Backup, Catalog
from muster_agent.postgresql.timelines import History


@dataclass(frozen=True)
class Target:
    """A backup, and how far to replay from it.

    Attributes:
        backup: the last one before the target. The restore may begin with an earlier one.
        time: in seconds since 1970.
        point: its id; "" if the time was chosen freely. Replay then ends at that time.
        is_replaced: it is the end of a history that a restore has replaced. Replay ends there.
    """

    backup: Backup
    timeline: int
    time: float
    point: str = ""
    is_replaced: bool = False


def list_points(catalog: Catalog, current: History) -> list[Target]:
    """Return the backups, and the data that restores have replaced; the newest first."""
    backups = reversed(catalog.backups)
    points = [*map(of_backup, backups)]
    for timeline, moment in catalog.list_replacements(current):
        if backup := find_newest_backup(catalog, catalog.read_history(timeline)):
            name = time.strftime("before-%Y%m%d-%H%M%S", time.gmtime(moment))
            points.append(Target(backup, timeline, moment, name, is_replaced=True))
    return sorted(points, key=lambda point: point.time, reverse=True)


def find_moment(catalog: Catalog, current: History, moment: float) -> Target | None:
    """Return the way to what the database held at a time, even if a restore has replaced that."""
    history = current
    for replaced in catalog.list_replacements(current):
        if moment >= replaced.time:
            break
        history = catalog.read_history(replaced.timeline)
    backup = find_newest_backup(catalog, history, moment)
    return Target(backup, history.timeline, moment) if backup else None


def find_newest_backup(
    catalog: Catalog, history: History, before: float = math.inf
) -> Backup | None:
    """Return a history's last backup before a time, even if it is damaged."""
    return max(catalog.list_backups(history, before), key=lambda each: each.end, default=None)


def list_sources(catalog: Catalog, target: Target) -> list[Backup]:
    """Return the backups from which replay leads to a target, in the order to try them."""
    backups = catalog.list_backups(catalog.read_history(target.timeline))
    return [each for each in backups if each.end <= target.backup.end]


def find_earlier(
    catalog: Catalog, target: Target, last_commit: float | None, *, has_backup: bool
) -> Target | None:
    """Return the latest target within WAL that ends too soon.

    Args:
        catalog: the archive's.
        target: the one that was missed.
        last_commit: the time of the last commit in that WAL, if any.
        has_backup: it includes the end of the target's backup.
    """
    backup = target.backup
    if not has_backup or target.point == backup.label:
        return find_before(catalog, backup)
    if last_commit is not None and backup.time + 1 <= last_commit < target.time:
        return Target(backup, target.timeline, last_commit)
    return of_backup(backup)


def find_before(catalog: Catalog, backup: Backup) -> Target | None:
    """Return the last good backup before another one."""
    earlier = (each for each in list_sources(catalog, of_backup(backup)) if each.end < backup.end)
    return next((of_backup(each) for each in earlier if not each.is_damaged), None)


def of_backup(backup: Backup) -> Target:
    """Return the point at which a backup has ended."""
    return Target(backup, backup.end.timeline, backup.time, backup.label)
