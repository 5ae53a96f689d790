"""History files of timelines that led nowhere, as after a promotion that failed halfway.

A standby aims at the newest timeline that it has a history of, and then follows no sibling of it.
"""

import re
from pathlib import Path

from muster_agent.postgresql import rules, timelines
from muster_agent.postgresql.programs import as_postgres, log, output
from muster_agent.postgresql.replication import wal, wal_end
from muster_agent.postgresql.server import Server


def find(server: Server, source: wal.Source, reached: int = 0) -> dict[int, Path]:
    """Return the histories above timeline `reached` that are not on the way to the primary's."""
    ends, strays = rules.timeline_ends(source.history), {}
    for path in (server.data / "pg_wal").glob("*.history"):
        number = int(path.name[:8], 16) if re.match(r"[0-9A-F]{8}\.", path.name) else 0
        if number > reached and (own := rules.timeline_ends(path.read_text("utf-8", "replace"))):
            is_on_path = number in {*ends, source.end.timeline}
            if not is_on_path or own != {each: end for each, end in ends.items() if each < number}:
                strays[number] = path
    return strays


def has_namesake(server: Server, source: wal.Source, timeline: int) -> bool:
    """Return True if the primary's history has another timeline with the number of this one's."""
    numbers = {*rules.timeline_ends(source.history), source.end.timeline}
    return timeline in numbers and timeline in find(server, source)


def remove(server: Server, source: wal.Source) -> bool:
    """Delete those that the stopped server has no record of. Raises StepError or OSError.

    Return False if it must not start, because it would take the primary's WAL for its own.
    """
    if not find(server, source) or (end := wal_end.read(server)) is None:
        return True
    for number, path in find(server, source, end.position.timeline).items():
        _delete(server, number, path)
    return not has_namesake(server, source, end.position.timeline)


def remove_unreachable(server: Server) -> bool:
    """Delete the newest history if it forks before what the stopped server has replayed.

    The server refuses to start with it, and without a primary nothing can rewind or copy the data.
    Return True if there was one. Raises StepError or OSError.
    """
    newest, control = timelines.read_newest(server.data), server.control()
    checkpoint = rules.Position(
        int(control["Latest checkpoint's TimeLineID"]),
        rules.parse_lsn(control["Latest checkpoint location"]) + 1,
    )
    timeline, lsn = max(checkpoint, wal_end.parse_minimum(control))
    if newest.timeline <= timeline or lsn <= newest.ends.get(timeline, -1):
        return False
    path = server.data / "pg_wal" / timelines.name_history(newest.timeline)
    _delete(server, newest.timeline, path)
    return True


def _delete(server: Server, number: int, path: Path) -> None:
    log(f"{server.resource}: removing the history of the abandoned timeline {number}")
    # The server's search would end at a number that only this timeline has skipped.
    skipped = timelines.list_skipped(server.data, number)
    output(as_postgres(["rm", "-f", "--", *skipped, path], 30))
