"""The steps of `muster data` that list and delete this node's replaced data."""

from contextlib import suppress
from pathlib import Path
from typing import Any

from muster_agent.postgresql.archive.catalog import Catalog
from muster_agent.postgresql.archive.pgbackrest import ArchiveError
from muster_agent.postgresql.directory import replaced
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore import points
from muster_agent.postgresql.restore.copies import INCOMING, RestoredCopy
from muster_agent.postgresql.rules import parse_lsn
from muster_agent.postgresql.server import Server, system_id

_FIRST_RECORD = 40  # its offset in a WAL segment
_AFTER_CHECKPOINT = 160  # where the next one begins, if that is a checkpoint


def list_replaced(server: Server) -> dict[str, Any]:
    """Return the `replaced` directories, each with the `point` that has all of its commits."""
    directories, catalog = replaced.list_directories(server), None
    if directories:
        with suppress(StepError, ArchiveError):  # then no other copy is known
            catalog = RestoredCopy(server, INCOMING).open_archive().read_catalog()
    return {"replaced": [_describe(server, each, catalog) for each in directories]}


def delete_replaced(server: Server, name: str) -> dict[str, Any]:
    """Delete one of them."""
    aside = next((x for x in replaced.list_directories(server) if x.name == name), None)
    if aside is None:
        raise StepError(f"{server.directory} has no replaced data {name!r}")
    if obstacle := replaced.find_use(server, aside):
        raise StepError(obstacle)
    replaced.delete(aside, "on request")
    return {}


def _describe(server: Server, aside: Path, catalog: Catalog | None) -> dict[str, Any]:
    point = ""
    with suppress(StepError, ArchiveError, OSError, KeyError):  # it need not be a database
        point = _find_point(server, aside, catalog) if catalog else ""
    return {
        "name": aside.name,
        "time": replaced.read_time(aside),
        "size": replaced.usage(aside).total(),
        "point": point,
        "obstacle": replaced.find_use(server, aside),
    }


def _find_point(server: Server, aside: Path, catalog: Catalog) -> str:
    control = server.control(aside)
    # A standby may have fetched the history file of the restored timeline.
    timeline = int(control["Latest checkpoint's TimeLineID"])
    targets = points.list_points(catalog, catalog.find_current())
    target = next((x for x in targets if x.is_replaced and x.timeline == timeline), None)
    if target is None or system_id(aside) != catalog.system_id:
        return ""
    good = [each.end for each in points.list_sources(catalog, target) if not each.is_damaged]
    if not good or catalog.find_missing(catalog.read_history(timeline), max(good)):
        return ""
    end = catalog.find_last_segment(timeline) + catalog.segment_size
    return target.point if _has_ended_at(control, end) else ""


def _has_ended_at(control: dict[str, str], end: int) -> bool:
    """A primary that shuts down archives its last segment, and then writes only a checkpoint."""
    return (
        control["Database cluster state"] in {"shut down", "shut down in recovery"}
        and parse_lsn(control["Latest checkpoint location"]) == end + _FIRST_RECORD
        and parse_lsn(control["Minimum recovery ending location"]) <= end + _AFTER_CHECKPOINT
    )
