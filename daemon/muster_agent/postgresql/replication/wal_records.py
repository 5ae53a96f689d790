"""Finds the commits in WAL segments. Pure.

pg_waldump is in a package that RHEL does not install with the server. Checksums are left to the
replay. Before you add a version to `_FORMATS`, compare each constant here with its headers.
"""

import struct
from collections.abc import Callable, Iterator
from itertools import count
from typing import NamedTuple

from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import format_lsn

Load = Callable[[int], bytes | None]  # a segment by its number; None after the last one

_PAGE = struct.Struct("=HH4xQI4x")  # magic, flags, own position, remaining bytes of a record
_FIRST_PAGE = struct.Struct("=36xI")  # the size of a page
_RECORD = struct.Struct("=IIQBB6x")  # length, transaction, previous record, operation, manager
_LENGTH, _TIME = struct.Struct("=I"), struct.Struct("=q")
_CONTINUES = 1  # a flag of a page
# By major version: XLOG_PAGE_MAGIC and XLP_FIRST_IS_OVERWRITE_CONTRECORD of xlog_internal.h.
_FORMATS = {
    13: (0xD106, 8),
    14: (0xD10D, 8),
    15: (0xD110, 8),
    16: (0xD113, 8),
    17: (0xD116, 8),
    18: (0xD118, 8),
    19: (0xD122, 4),
}
_OVERWRITES = dict(_FORMATS.values())
_KNOWN = f"muster reads the WAL of PostgreSQL {min(_FORMATS)} to {max(_FORMATS)}"
_XLOG, _TRANSACTION, _DATABASE = 0, 1, 4  # resource managers
_SWITCH, _COPY_DIRECTORY = 0x40, 0x00
_COMMIT, _PREPARE, _COMMIT_PREPARED, _ABORT_PREPARED = 0x00, 0x10, 0x30, 0x40
_TIME_OFFSETS = {_COMMIT: 0, _PREPARE: 16, _COMMIT_PREPARED: 0, _ABORT_PREPARED: 0}
_OPTIONAL_HEADERS, _DATA_HEADERS = {252: 5, 253: 3}, {254: 5, 255: 2}  # sizes, by first byte
_HEAD = 64  # bytes of a record that include its time
_EPOCH = 946_684_800_000_000  # PostgreSQL's, in microseconds since 1970


class InvalidWalError(Exception):
    """No valid record follows `lsn`. In a segment that is still being written, that is its end."""

    def __init__(self, lsn: int) -> None:
        super().__init__(f"the WAL is invalid at {format_lsn(lsn)}")
        self.lsn = lsn


class UnknownWalError(StepError):
    """The WAL may be intact, so no restore may take this for its end."""

    def __init__(self, magic: int) -> None:
        super().__init__(f"{_KNOWN}, and this has the format 0x{magic:04X}; upgrade muster")


class Boundary(NamedTuple):
    """A record after which replay can stop: a commit, or a step of a prepared transaction.

    Attributes:
        time: in seconds since 1970. It is None for the removal of the directory that ALTER
            DATABASE SET TABLESPACE has left, which follows that statement's commit.
    """

    start: int
    end: int
    time: float | None
    is_commit: bool = False


def describe_unreadable(version: str) -> str:
    """Return why the WAL of a major version cannot be read; "" if it can."""
    is_known = version in map(str, _FORMATS)
    return "" if is_known else f"{_KNOWN}, and this is version {version}"


def read_boundaries(load: Load, first: int, size: int) -> Iterator[Boundary]:
    """Yield those that begin in a segment or after it. Raises InvalidWalError."""
    reader = _Reader()
    for number in count(first):
        if (segment := load(number)) is None:
            return
        if len(segment) != size:
            raise InvalidWalError(number * size)
        yield from reader.read(segment, number * size)


class _Reader:
    """Follows the chain of records through consecutive segments."""

    def __init__(self) -> None:
        self._previous = self._magic = 0
        self._start, self._head, self._remaining = 0, b"", 0  # the record that is being read

    def read(self, segment: bytes, base: int) -> Iterator[Boundary]:
        for start, end, head in self._split(segment, base):
            _, transaction, previous, operation, manager = _RECORD.unpack_from(head)
            if previous != self._previous and self._previous:
                raise InvalidWalError(start)
            self._previous = start
            if manager == _TRANSACTION and (kind := operation & 0x70) in _TIME_OFFSETS:
                time = _parse_time(head, _TIME_OFFSETS[kind], start)
                yield Boundary(start, end, time, kind in {_COMMIT, _COMMIT_PREPARED})
            elif manager == _DATABASE and operation & 0xF0 != _COPY_DIRECTORY and not transaction:
                yield Boundary(start, end, None)
            elif manager == _XLOG and operation & 0xF0 == _SWITCH:
                return

    def _split(self, segment: bytes, base: int) -> Iterator[tuple[int, int, bytes]]:
        """Yield the start, the end and the first bytes of the records that may matter."""
        [page_size] = _FIRST_PAGE.unpack_from(segment)
        if page_size < 1024 or len(segment) % page_size:
            raise InvalidWalError(base)
        for page in range(0, len(segment), page_size):
            remaining = self._open_page(segment, base, page)
            at, limit = page + (_PAGE.size if page else _FIRST_PAGE.size), page + page_size
            taken = min(remaining, limit - at)
            rest, at = segment[at : at + min(taken, _HEAD)], (at + taken + 7) & -8
            if self._remaining:
                self._head, self._remaining = (self._head + rest)[:_HEAD], remaining - taken
                if not self._remaining:
                    yield self._start, base + at, self._head
            elif not page and 0 < remaining < _RECORD.size and not any(segment[at:limit]):
                return  # the end of a switch record
            while (at := self._skip_changes(segment, base, at, limit)) < limit:
                [length] = _LENGTH.unpack_from(segment, at)
                if length < _RECORD.size:
                    raise InvalidWalError(base + at)
                if at + length > limit:
                    self._start, self._head = base + at, segment[at:limit]
                    self._remaining = at + length - limit
                    break
                start, at = at, (at + length + 7) & -8
                yield base + start, base + at, segment[start : start + _HEAD]

    def _skip_changes(self, segment: bytes, base: int, at: int, limit: int) -> int:
        """Pass the valid records of tables and indexes in a page. This loop takes most time."""
        unpack, last, least = _RECORD.unpack_from, self._previous, _RECORD.size
        while at + least <= limit:
            length, _, previous, _, manager = unpack(segment, at)
            if manager <= _DATABASE or previous != last or not least <= length <= limit - at:
                break
            last, at = base + at, (at + length + 7) & -8
        self._previous = last
        return at

    def _open_page(self, segment: bytes, base: int, page: int) -> int:
        """Check a page's header, and return the remaining bytes of an earlier record."""
        magic, flags, position, stated = _PAGE.unpack_from(segment, page)
        self._magic = self._magic or magic
        if (magic, position) != (self._magic, base + page):
            raise InvalidWalError(base + page)
        if magic not in _OVERWRITES:
            raise UnknownWalError(magic)
        remaining: int = stated if flags & _CONTINUES else 0
        if flags & _OVERWRITES[magic]:  # a crash has cut that record short
            self._remaining = 0
        is_known = self._previous or self._remaining
        if is_known and remaining != self._remaining:
            raise InvalidWalError(base + page)
        return remaining


def _parse_time(head: bytes, offset: int, start: int) -> float:
    at = _RECORD.size
    try:
        while head[at] in _OPTIONAL_HEADERS:
            at += _OPTIONAL_HEADERS[head[at]]
        [microseconds] = _TIME.unpack_from(head, at + _DATA_HEADERS[head[at]] + offset)
    except (LookupError, struct.error):
        raise InvalidWalError(start) from None
    return float((microseconds + _EPOCH) / 1_000_000)
