"""The restore points of an archive, and the way to each. Pure."""

import time
from dataclasses import dataclass

from muster_agent.postgresql.catalog import Backup, Catalog
from muster_agent.postgresql.timelines import History


@dataclass(frozen=True)
class Target:
    """A backup, and how far to replay from it.

    Attributes:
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
    points = [Target(each, each.end.timeline, each.time, each.label) for each in backups]
    for timeline, moment in catalog.list_replacements(current):
        if backup := catalog.find_backup(catalog.read_history(timeline)):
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
    backup = catalog.find_backup(history, moment)
    return Target(backup, history.timeline, moment) if backup else None
