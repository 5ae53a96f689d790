"""Entries of a log as lines that are safe for a terminal, and bounded in size."""

from collections.abc import Iterable
from datetime import UTC, datetime
from typing import NamedTuple

MOST_BYTES = 512 * 1024  # of all lines together; it also bounds a message between members
LONGEST = 8192  # characters of one entry


class LogEntry(NamedTuple):
    """`moment` is in seconds since 1970; `writer` is a program and its pid, or a container."""

    moment: float
    writer: str
    text: str


def escape(text: str) -> str:
    r"""Return one line with its control characters spelled out, such as `\x1b`."""
    return "".join(
        each if each.isprintable() else each.encode("unicode_escape").decode()
        for each in text.expandtabs()
    )


def format_entry(entry: LogEntry) -> list[str]:
    """Return an entry's lines. Further ones are indented, so that none can pose as an entry."""
    message = entry.text.rstrip("\r\n")
    if len(message) > LONGEST:
        message = f"{message[:LONGEST]} [cut]"
    first, *further = map(escape, message.split("\n"))
    stamp = datetime.fromtimestamp(entry.moment, UTC).strftime("%Y-%m-%d %H:%M:%S.%f")[:-3]
    return [f"{stamp}Z {escape(entry.writer[:100])}: {first}", *(f"    {one}" for one in further)]


def format_newest(entries: Iterable[LogEntry], count: int) -> tuple[list[str], bool]:
    """Return the lines of the newest entries, oldest first, and whether `MOST_BYTES` cut them."""
    blocks: list[list[str]] = []
    size = 0
    for entry in reversed(sorted(entries, key=lambda each: each.moment)[-count:]):
        block = format_entry(entry)
        size += sum(len(line.encode()) + 1 for line in block)
        if size > MOST_BYTES:
            break
        blocks.append(block)
    return [line for block in reversed(blocks) for line in block], size > MOST_BYTES
