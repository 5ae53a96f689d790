"""A resource's entries in this node's journal, of all boots."""

import re
from collections.abc import Callable, Iterator, Sequence
from itertools import islice

from muster.client.journal import READ
from muster.logs import tail
from muster.logs.entries import LONGEST, MOST_BYTES, LogEntry
from muster_api.json_fields import Document, decode

POSTGRESQL = ("--identifier=postgresql", "--identifier=muster-postgresql")
_FIELDS = "--output-fields=MESSAGE,SYSLOG_IDENTIFIER,_COMM,_PID"
_SEARCHED = 30_000  # entries, for those of Pacemaker and the agents
_DAEMONS = re.compile(r"pacemaker-(execd|controld|remoted|fenced)|muster-(?!operate).*")
_ROUTINE = re.compile(r"notice: (Initiating|Requesting local|Result of notify .*: ok$)")


def read(matches: Sequence[str], count: int, since: int) -> Iterator[LogEntry]:
    """Yield the newest entries that match, newest first. Raises OSError."""
    return _limit(_search(matches, count, since, lambda _: True), count)


def read_agents(primitives: Sequence[str], count: int, since: int) -> Iterator[LogEntry]:
    """Yield what agents and Pacemaker's daemons have logged about these primitives, newest first.

    Agents log as `AGENT(RESOURCE)`. Pacemaker names an action `RESOURCE_TASK_INTERVAL`.
    """
    names = "|".join(map(re.escape, primitives))
    named = re.compile(rf"(?<![\w.-])({names})(:\d+)?(_[a-z_]+_\d+)?(?![\w-])")
    agent = re.compile(rf"\(({names})(:\d+)?\)")
    mentions = re.compile(names.encode())

    def concerns(entry: LogEntry) -> bool:
        if _DAEMONS.fullmatch(entry.writer.partition("[")[0]) is None:
            return agent.search(entry.writer) is not None
        return named.search(entry.text) is not None and not _ROUTINE.search(entry.text)

    entries = _search(("_TRANSPORT=syslog",), _SEARCHED, since, mentions.search)
    return _limit(filter(concerns, entries), count)


def _search(
    matches: Sequence[str], most: int, since: int, is_wanted: Callable[[bytes], object]
) -> Iterator[LogEntry]:
    # With --since and --lines, some releases of journalctl print the oldest entries instead.
    for line in islice(tail.read_lines((*READ, "--all", "--reverse", _FIELDS, *matches)), most):
        if is_wanted(line) and (entry := _parse(decode(line) or {})) is not None:
            if entry.moment < since:
                return
            yield entry


def _limit(entries: Iterator[LogEntry], count: int) -> Iterator[LogEntry]:
    size = 0
    for entry in islice(entries, count):
        yield entry
        size += min(len(entry.text), LONGEST)
        if size > MOST_BYTES:
            return


def _parse(fields: Document) -> LogEntry | None:
    stamp = _read_field(fields, "__REALTIME_TIMESTAMP")
    if not stamp.isdecimal():
        return None
    writer = _read_field(fields, "SYSLOG_IDENTIFIER") or _read_field(fields, "_COMM") or "unknown"
    if pid := _read_field(fields, "_PID"):
        writer += f"[{pid}]"
    return LogEntry(int(stamp) / 1e6, writer, _read_field(fields, "MESSAGE")[: LONGEST + 1])


def _read_field(fields: Document, name: str) -> str:
    """Return a field as text. A binary one is a list of numbers, a repeated one of texts."""
    match fields.get(name):
        case str(value) | [str(value), *_]:
            return value
        case [int(), *_] as numbers:
            content = bytes(each for each in numbers if isinstance(each, int))
            return content.decode(errors="backslashreplace")
    return ""
