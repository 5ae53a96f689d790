"""Counts the commits that a rewind discards, and reports those that clients may have relied on.

Any crash under load leaves commits that were still waiting for a standby, and the WAL does not tell
them from others. So a report needs a sign that some did not wait. It lasts while their WAL is kept.
"""

import json
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from muster_agent.postgresql import timelines
from muster_agent.postgresql.pacemaker import report
from muster_agent.postgresql.programs import StepError, log
from muster_agent.postgresql.replication import wal, wal_end, wal_records
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import asynchronous, overrides
from muster_agent.postgresql.timelines import History
from muster_common import atomic_files
from muster_common.messages.stores import postgresql_settings as messages

TOPIC = "discarded"
_FILE = "discarded.json"  # in the resource's directory: the name of the kept WAL -> its commits
_MOST = 256 << 20  # bytes of WAL for which a rewind waits


def note(server: Server, record: Record, aside: Path) -> None:
    """Remember the stopped server's commits that the primary lacks. A failure stops no rewind."""
    try:
        if times := [*_list_commits(server, record)]:
            first, last = (
                time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(each(times))) for each in (min, max)
            )
            text = f"at least {len(times)}, from {first} to {last}; {aside} has the last WAL"
            log(f"{server.resource}: the rewind discards commits: {text}")
            if _may_be_acknowledged(server, record, len(times)):
                noted = json.dumps(_read(server) | {aside.name: text})
                atomic_files.replace(server.directory / _FILE, noted.encode(), 0o600)
    except (StepError, OSError, KeyError, ValueError) as failed:
        log(f"{server.resource}: cannot count the commits that the rewind discards: {failed}")


def describe(server: Server) -> str | None:
    """Return the report, the latest rewind first."""
    texts = [text for _, text in sorted(_read(server).items(), reverse=True)]
    return (
        report("current", messages.COMMITS_DISCARDED, ". Before: ".join(texts)) if texts else None
    )


def _may_be_acknowledged(server: Server, record: Record, commits: int) -> bool:
    with suppress(StepError):
        return (
            commits > int(server.control()["max_connections setting"])  # each would hold a session
            or overrides.may_have_passed_commits(server)
            or asynchronous.may_have_applied(server, record.primary)
        )
    return True


def _read(server: Server) -> dict[str, str]:
    with suppress(FileNotFoundError, ValueError):
        noted = json.loads((server.directory / _FILE).read_bytes())
        return {name: text for name, text in noted.items() if (server.directory / name).exists()}
    return {}


def _list_commits(server: Server, record: Record) -> Iterator[float]:
    """Yield the time of each commit after the fork."""
    source = wal.Source.read(server, record.primary, server.state(record.primary).replayed)
    own = _read_history(server)
    fork = _find_fork(own, History(source.end.timeline, source.history))
    first = fork // source.size

    def load(number: int) -> bytes | None:
        path = server.data / "pg_wal" / own.name_segment(number, source.size)
        is_wanted = (number - first) * source.size <= _MOST
        return path.read_bytes() if is_wanted and path.exists() else None

    with suppress(wal_records.InvalidWalError):  # its end
        for each in wal_records.read_boundaries(load, first, source.size):
            if each.is_commit and each.time is not None and each.end > fork:
                yield each.time


def _read_history(server: Server) -> History:
    """Return that of the data. The newest file may be one that it has fetched from the primary."""
    control = server.control()
    checkpoint = int(control["Latest checkpoint's TimeLineID"])
    timeline = max(checkpoint, wal_end.parse_minimum(control).timeline)
    path = server.data / "pg_wal" / timelines.name_history(timeline)
    return History(timeline, path.read_text("utf-8", "replace") if path.exists() else "")


def _find_fork(own: History, theirs: History) -> int:
    """Return the position up to which two histories are the same. Raises ValueError."""
    common = max({*own.ends, own.timeline} & {*theirs.ends, theirs.timeline})
    return min(each.ends[common] for each in (own, theirs) if common in each.ends)
