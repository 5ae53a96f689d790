"""Reads the end of a standby's WAL from its files, for a server that is down or admits no session.

A standby opens once its data is consistent and it knows all running transactions. If one of them
has more than 64 subtransactions, that takes WAL which only a primary can write.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryDirectory

from muster_agent.postgresql import rules
from muster_agent.postgresql.programs import NOT_RUN, NotRunError, StepError, as_postgres, output
from muster_agent.postgresql.rules import Position, format_lsn, parse_lsn
from muster_agent.postgresql.server import Server

_CHECKPOINT, _MINIMUM = "Latest checkpoint location", "Minimum recovery ending location"
_PAGE_HEADER, _SEGMENT_HEADER, _ALIGNMENT = 24, 40, 8  # bytes
_RECORD = re.compile(r"(?m)^rmgr: (\S+) +len \(rec/tot\): *\d+/ *(\d+),.*? desc: (\S*)")
_TIMEOUT = 300.0  # seconds
_STILL = 4.0  # seconds in one segment after which replay may have ended


@dataclass(frozen=True)
class WalEnd:
    """The end of the last complete record. A promotion needs consistent data."""

    position: Position
    is_consistent: bool
    segment: str = field(default="", compare=False)  # the file that has its last byte


class ReplayWatch:
    """Tells a job when a closed server has replayed all the WAL that it can get."""

    def __init__(self, server: Server) -> None:
        self._server = server
        self._segment: str | None = None
        self._since = 0.0

    def observe(self) -> None:
        """Note whether replay has reached another segment."""
        segment = self._server.read_replay_segment()
        if self._segment is None or segment > self._segment:
            self._segment, self._since = segment, self._server.runtime.monotonic()

    def read_end(self) -> WalEnd | None:
        """Return the end, or None while replay advances. Raises StepError or OSError."""
        self.observe()
        return (
            read(self._server) if self._server.runtime.monotonic() >= self._since + _STILL else None
        )


def read(server: Server) -> WalEnd | None:
    """Return the end, or None if the server has much to replay. Raises StepError or OSError."""
    before = server.control()
    if server.is_running and before["Database cluster state"] != "in archive recovery":
        return None
    size, timelines = int(before["Bytes per WAL segment"]), _read_timelines(server, before)
    checkpoint = parse_lsn(before[_CHECKPOINT])
    segments = _choose_segments(server, timelines, checkpoint // size, size)
    last, end = _find_last_record(server, segments, checkpoint, before)
    after = server.control()
    if after[_CHECKPOINT] != before[_CHECKPOINT]:  # a restartpoint removes segments
        return None
    if "" < server.read_replay_segment() < rules.segment_suffix(last // size, size):
        return None
    newest = segments[last // size]
    timeline = max(each for each, begin in timelines.items() if begin <= last and each <= newest)
    number = (end - 1) // size
    name = _name(segments[number], number, size)
    return WalEnd(Position(timeline, end), is_consistent(after, end), name)


def find_missing_start(server: Server) -> Position | None:
    """Return where replay must begin, if pg_wal lacks that. A standby waits for it, closed."""
    if (server.data / "backup_label").exists():  # it names the checkpoint instead
        return None
    control = server.control()
    name = control["Latest checkpoint's REDO WAL file"]
    if any((server.data / "pg_wal").glob(f"{'?' * 8}{name[8:]}")):
        return None
    return Position(int(name[:8], 16), parse_lsn(control["Latest checkpoint's REDO location"]))


def is_consistent(control: Mapping[str, str], lsn: int) -> bool:
    """Return True if data with this pg_control is consistent once replay has come that far."""
    return control["Backup start location"] == "0/0" and lsn >= parse_lsn(control[_MINIMUM])


def parse_minimum(control: Mapping[str, str]) -> Position:
    """Return the minimum recovery point; its timeline is 0 in a primary's pg_control."""
    return Position(
        int(control["Min recovery ending loc's timeline"]), parse_lsn(control[_MINIMUM])
    )


def end_of_record(start: int, length: int, page: int, segment: int) -> int:
    """Return where a record ends; the header of each further page interrupts it. Pure."""
    while length > (room := page - start % page):
        start, length = start + room, length - room
        start += _PAGE_HEADER if start % segment else _SEGMENT_HEADER
    return _round_up(start + length, _ALIGNMENT)


def _read_timelines(server: Server, control: Mapping[str, str]) -> dict[int, int]:
    """Return the timelines that recovery follows, with the position at which each begins."""
    first = int(control["Latest checkpoint's TimeLineID"])
    reached = max(first, parse_minimum(control).timeline)
    timelines, number = {first: 0}, first + 1
    while (history := server.data / f"pg_wal/{number:08X}.history").exists():
        ends = rules.timeline_ends(history.read_text("utf-8", "replace"))
        if reached in {*ends, number}:
            timelines = dict(zip([*ends, number], [0, *ends.values()], strict=True))
        number += 1
    if not {first, reached} <= timelines.keys():
        raise StepError(f"pg_wal lacks the history of timeline {reached}")
    return timelines


def _choose_segments(
    server: Server, timelines: Mapping[int, int], number: int, size: int
) -> dict[int, int]:
    """Return the consecutive segments from `number` on, with the timeline that recovery reads."""
    segments: dict[int, int] = {}
    while present := [
        timeline
        for timeline, begin in timelines.items()
        if begin // size <= number
        and timeline >= segments.get(number - 1, 0)
        and (server.data / "pg_wal" / _name(timeline, number, size)).exists()
    ]:
        segments[number] = max(present)
        number += 1
    if not segments:
        raise StepError("pg_wal lacks the last checkpoint")
    return segments


def _find_last_record(
    server: Server, segments: Mapping[int, int], checkpoint: int, control: Mapping[str, str]
) -> tuple[int, int]:
    """Return the start and the end of the last valid record in an unbroken chain."""
    size, page = int(control["Bytes per WAL segment"]), int(control["WAL block size"])
    # pg_waldump reads one timeline, so it gets links with the names of one.
    with TemporaryDirectory(dir=server.run) as folder:
        Path(folder).chmod(0o755)
        for number, timeline in segments.items():
            target = server.data / "pg_wal" / _name(timeline, number, size)
            Path(folder, _name(1, number, size)).symlink_to(target)
        # With an empty last segment it always ends at an invalid record, and names the one before.
        empty = Path(folder, _name(1, max(segments) + 1, size))
        with empty.open("wb") as file:
            file.truncate(size)
        empty.chmod(0o644)

        def command(start: int, option: str) -> list[str | Path]:
            bounds = (Path(folder, _name(1, start // size, size)), empty)
            return [server.program("pg_waldump"), option, f"--start={format_lsn(start)}", *bounds]

        scan = as_postgres(command(checkpoint, "--quiet"), _TIMEOUT)
        if scan.returncode == NOT_RUN:
            raise NotRunError(f"cannot run pg_waldump: {scan.stderr.strip()}")
        if not (named := re.search(r"error in WAL record at (\w+/\w+):", scan.stderr)):
            raise StepError(f"pg_waldump did not reach the end: {' '.join(scan.stderr.split())}")
        last = parse_lsn(named[1])
        record = _RECORD.search(output(as_postgres(command(last, "--limit=1"), _TIMEOUT)))
    if record is None:
        raise StepError(f"pg_waldump did not show the record at {named[1]}")
    end = end_of_record(last, int(record[2]), page, size)
    return last, _round_up(end, size) if (record[1], record[3]) == ("XLOG", "SWITCH") else end


def _name(timeline: int, number: int, size: int) -> str:
    return f"{timeline:08X}{rules.segment_suffix(number, size)}"


def _round_up(value: int, unit: int) -> int:
    return -(-value // unit) * unit
