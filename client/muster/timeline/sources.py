"""Reads events from musterd, from files, or from the journal after a restart of musterd."""

import os
from collections.abc import Iterable

from muster.client import journal
from muster.display.node_activity import History
from muster.errors import ClientError, NotAllowedError
from muster.timeline.lanes import tells_founding
from muster_api.json_fields import Document, decode
from muster_api.transport import Transport

NEW = 3600.0  # seconds of journal to read, from musterd's first entry


def of_musterd(client: Transport) -> History:
    """Return the events since musterd started."""
    return _history(client.recorded_events())


def of_file(path: str) -> History:
    """Return the events in a file (`muster events --json`). Raises ClientError."""
    try:
        with open(path, encoding="utf-8") as file:
            return _history(decode(line) for line in file)
    except (OSError, UnicodeDecodeError) as error:
        raise ClientError(
            f"cannot read {path}",
            why=str(error),
            fix="muster events --json > events.json, on the node whose events it should contain",
        ) from error


def of_journal() -> History:
    """Return the events of the founding from the journal of this boot, or of the first hour.

    Raises:
        NotAllowedError: this user cannot read them, or there are none.
    """
    try:
        runs = [*_runs(_first_entries()), *_runs(journal.entries("--boot", journal.MUSTERD))]
    except OSError as error:
        raise ClientError(
            "cannot read the journal",
            why=str(error),
            fix="muster timeline FILE, with the output of `muster events --json`",
        ) from error
    for events in reversed(runs):
        history = _history(events)
        if tells_founding(history):
            return history
    raise NotAllowedError(
        "no events of the founding are available",
        why="musterd has none, and this user cannot find any in the journal",
        fix="sudo muster timeline, or muster timeline FILE with saved events",
    )


def _first_entries() -> Iterable[journal.Entry]:
    """Yield musterd's earliest entries on this node; the founding may be many boots ago."""
    begins = journal.begins()
    if begins is None:
        return ()
    return journal.entries(f"--until=@{begins + NEW:.0f}", journal.MUSTERD)


def _runs(entries: Iterable[journal.Entry]) -> list[list[Document]]:
    """Return the events of each run of musterd, in order."""
    runs: dict[str, list[Document]] = {}
    starts: dict[str, float] = {}
    for entry in entries:
        start = starts.setdefault(entry.run, entry.moment)
        runs.setdefault(entry.run, []).append(_event(entry, entry.moment - start))
    return list(runs.values())


def _event(entry: journal.Entry, seconds: float) -> Document:
    """Return a journal entry as the event that it recorded."""
    from datetime import UTC, datetime

    return {
        "at": datetime.fromtimestamp(entry.moment, UTC).isoformat(),
        "seconds": round(seconds, 3),
        "kind": entry.kind,
        "phase": entry.phase,
        "message": entry.message,
        "fields": entry.fields,
    }


def _history(events: Iterable[Document | None]) -> History:
    history = History()
    for event in events:
        if event is not None:
            history.add(event)
    return history


def uptime_at(moment: float, wall: float) -> float | None:
    """Return the uptime of this node at a moment, None if the kernel does not report it.

    It counts from the start of process 1, which is right in containers too (proc(5)).

    Args:
        moment: seconds since 1970.
        wall: the current time, in seconds since 1970.
    """
    try:
        with open("/proc/uptime", encoding="ascii") as file:
            up = float(file.read().split()[0])
        with open("/proc/1/stat", encoding="ascii") as file:
            ticks = int(file.read().rpartition(")")[2].split()[19])
    except (OSError, ValueError, IndexError):
        return None
    return moment - (wall - up + ticks / os.sysconf("SC_CLK_TCK"))
