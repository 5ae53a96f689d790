"""Replays the archive's WAL in a restored copy, and verifies where that has ended."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

from muster_agent.postgresql import timelines
from muster_agent.postgresql.archive.catalog import Backup, number_segment
from muster_agent.postgresql.directory import tablespaces
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore.copies import RestoredCopy
from muster_agent.postgresql.restore.progress import Progress
from muster_agent.postgresql.rules import Position, format_lsn
from muster_agent.postgresql.timelines import History
from muster_common.process import Result, describe_failure

_UNBOUND = re.compile(
    r'FATAL: +(?:directory "(/.*)" does not exist|could not set permissions on directory "(/.*)":)'
)
_SHORT = "recovery ended before configured recovery target was reached"
_DOWNLOAD_ERROR = re.compile(r"ERROR: (\[\d+\]: .*)")  # pgBackRest's
_LAST_COMMIT = re.compile(r"last completed transaction was at log time (\S+ [\d:]+)(\.\d+)?")
_DOWNLOAD_ATTEMPTS = 3


@dataclass(frozen=True)
class Route:
    """The WAL from a backup to a target.

    Attributes:
        history: names its segments.
        size: of a segment.
        end: where its last record ends.
        last_record: where that begins; None for the end of a backup.
    """

    backup: Backup
    history: History
    size: int
    end: int
    last_record: int | None = None

    @property
    def timeline(self) -> int:
        """That of the last record. PostgreSQL names its target as the new timeline's parent."""
        ancestors = (each for each, left in self.history.ends.items() if self.end <= left)
        return next(ancestors, self.history.timeline)


class ShortReplayError(StepError):
    """The readable WAL has ended before the target."""

    def __init__(self, backup: Backup, log: str) -> None:
        causes = _DOWNLOAD_ERROR.findall(log) or ["a segment is missing or corrupt"]
        super().__init__(f"the replay ended before its target: {causes[-1].rstrip(':')}")
        self.is_outage = bool(_DOWNLOAD_ERROR.search(log)) and not is_corruption(log)
        self.backup, self.last_commit = backup, _parse_last_commit(log)
        self.is_consistent = "consistent recovery state reached" in log


def is_corruption(error: str) -> bool:
    """Return True if a download has failed because of the file's content."""
    return bool(re.search(r"FormatError|zst error|checksum|SHA-1|WAL is invalid", error))


def replay(
    copy: RestoredCopy, route: Route, taken: int, progress: Progress, inspect: Callable[[], object]
) -> float | None:
    """Leave the copy shut down at the route's end. Return the last transaction's time, if logged.

    Args:
        copy: has the route's backup.
        route: what to replay.
        taken: the copy's timeline will be above this one.
        progress: the command's.
        inspect: is called while the promoted server runs.
    """
    server, signal = copy.server, copy.server.data / "recovery.signal"
    timelines.reserve(server.data, range(route.timeline + 1, taken + 1))
    settings = _build_settings(route, copy.archive.settings()["restore_command"])

    def observe() -> None:
        progress.advance(lambda: _measure(route, server.read_replay_segment()))
        if server.is_ready:
            inspect()
            server.begin_shutdown()

    tablespaces.run("touch", signal)
    attempts, last_commit = 1, None
    while signal.exists() or not server.is_shut_down():
        sandbox = copy.open_sandbox()
        ran = copy.guard(partial(sandbox.run, copy.build_command(settings)), observe)
        last_commit = _parse_last_commit(ran.stderr) or last_commit
        unbound = _UNBOUND.search(ran.stderr)
        location = Path(unbound[1] or unbound[2]) if unbound else None
        has_failed = ran.returncode or signal.exists()
        if location and location not in sandbox.locations:
            copy.bind(location)  # a tablespace that was created after the backup
        elif has_failed and _DOWNLOAD_ERROR.search(ran.stderr) and attempts < _DOWNLOAD_ATTEMPTS:
            attempts += 1
            progress.begin(f"a download has failed; replaying WAL, attempt {attempts}")
        elif _SHORT in ran.stderr:
            raise ShortReplayError(route.backup, ran.stderr)
        elif has_failed:
            raise StepError(f"the replay failed: {_describe(ran)}")
    _verify_end(route, timelines.read_newest(server.data))
    timelines.reserve_skipped(server.data)
    return last_commit


def _build_settings(route: Route, fetch: str) -> dict[str, str]:
    prefetch = {}
    if (left := route.history.ends.get(route.timeline)) is not None:
        # After a failover, only the successor archives the segment that both have a part of.
        asked = History(route.timeline).name_segment(left // route.size, route.size)
        kept = route.history.name_segment(left // route.size, route.size)
        fetch = f"({fetch}) || (test %f = {asked} && {fetch.replace('%f', kept)})"
        # Reading ahead into its pages would end the replay early ("unexpected timeline ID").
        # Unlike recovery_prefetch, this setting also exists in versions that never read ahead.
        prefetch = {"maintenance_io_concurrency": "0"}
    if route.end == route.backup.end.lsn:
        goal = {"recovery_target": "immediate"}
    else:
        goal = {
            "recovery_target_lsn": format_lsn(route.last_record or route.end),
            "recovery_target_inclusive": "on" if route.last_record else "off",
        }
    # A number needs a history file, which an archive lacks for the timeline that it began on.
    is_current = 1 < route.timeline == route.backup.start.timeline
    return {
        "listen_addresses": "",
        "log_timezone": "UTC",
        "timezone": "UTC",
        "shared_preload_libraries": "",
        "recovery_min_apply_delay": "0",
        "restore_command": fetch,
        "recovery_target_timeline": "current" if is_current else str(route.timeline),
        "recovery_target_action": "promote",
        **prefetch,
        **goal,
    }


def _verify_end(route: Route, written: History) -> None:
    """Compare the target with the position that the server has recorded for its new timeline."""
    reached = Position(*max(written.ends.items(), default=(0, 0)))
    if reached != (route.timeline, route.end):
        raise StepError(
            f"the replay ended at {format_lsn(reached.lsn)} of timeline {reached.timeline},"
            f" instead of {format_lsn(route.end)} of timeline {route.timeline}"
        )


def _measure(route: Route, suffix: str) -> float | None:
    if not suffix:
        return None
    first, position = route.backup.end.lsn, number_segment("0" * 8 + suffix, route.size)
    return (position * route.size - first) / max(route.end - first, 1)


def _parse_last_commit(log: str) -> float | None:
    if not (logged := _LAST_COMMIT.search(log)):
        return None
    seconds = datetime.fromisoformat(logged[1]).replace(tzinfo=UTC).timestamp()
    return round(seconds + float(logged[2] or 0), 6)


def _describe(ran: Result) -> str:
    errors = _DOWNLOAD_ERROR.findall(ran.stderr) or re.findall(
        r"(?:FATAL|PANIC): +(.*)", ran.stderr
    )
    return str(errors[0]) if errors else describe_failure(ran).splitlines()[-1]
