"""Tells from the log whether a standby's server has failed on its own files."""

import os
import re
from pathlib import Path

from muster_agent.postgresql import programs
from muster_agent.postgresql.server import Server
from muster_common.host import journal

_LINES = 1000
_RECENT = 600.0  # seconds
# A new copy cures these, and no others: not a lack of memory or space, a setting, or a bad disk.
_DAMAGE = re.compile(
    r"(?:FATAL|PANIC):  (.*(?:"
    r"could not locate (?:a valid|required) checkpoint record"
    r"|incorrect checksum in control file"
    r"|invalid page in block"
    r"|WAL contains references to invalid pages"
    r"|WAL ends before"
    r"|required WAL directory .* does not exist"
    r"|requested timeline \d+ (?:is not a child|does not contain)"
    r'|could not (?:open|read) (?:file|directory) "(?:base|global|pg_[a-z]+)\b.*No such file'
    r"|could not access status of transaction"
    r").*)"
)
_SHORTAGE = re.compile(
    "(?:FATAL|PANIC):  .*(?:No space left|quota exceeded|out of memory|Cannot allocate memory"
    "|Too many open files|could not create any TCP/IP sockets)"
)
_NO_LOCATION = re.compile(r'FATAL:  directory "(/.*)" does not exist')
_NO_SEGMENT = re.compile(r"FATAL:  requested WAL segment pg_wal/([0-9A-F]{24}) has already been")


def in_log(text: str) -> str:
    """Return the first error that shows damaged files, or ""."""
    found = _DAMAGE.search(text)
    return found[1] if found else ""


def recent(server: Server) -> str:
    """Return such an error of the last minutes, unless the data is newer; else ""."""
    return in_log(_read_log(server))


def is_only_shortage(since: float) -> bool:
    """Return True if the server has since failed for lack of a resource, and not on its files."""
    text = read_log_since(since)
    return bool(_SHORTAGE.search(text)) and not in_log(text)


def find_missing_location(server: Server) -> Path | None:
    """Return the location of a new tablespace for whose lack the replay has just failed."""
    locations = map(Path, _NO_LOCATION.findall(_read_log(server)))
    return next((each for each in locations if not os.path.lexists(each)), None)


def find_missing_segment(server: Server) -> str:
    """Return the segment in which replay has last looked in vain for a prepared transaction."""
    names: list[str] = _NO_SEGMENT.findall(_read_log(server))
    return names[-1] if names else ""


def read_log_since(since: float) -> str:
    """Return the server's last lines since a time, oldest first."""
    query = ("journalctl", "--identifier=postgresql", "--output=cat")
    return journal.read_newest(lambda *x: programs.run([*query, *x], 10).stdout, since, _LINES)


def _read_log(server: Server) -> str:
    since = max(server.runtime.wall() - _RECENT, (server.data / "PG_VERSION").stat().st_ctime)
    return read_log_since(since)
