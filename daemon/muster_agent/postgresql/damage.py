"""Tells from the log whether a standby's server has failed on its own files."""

import re

from muster_agent.postgresql import programs
from muster_agent.postgresql.server import Server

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


def in_log(text: str) -> str:
    """Return the first error that shows damaged files, or ""."""
    found = _DAMAGE.search(text)
    return found[1] if found else ""


def recent(server: Server) -> str:
    """Return such an error of the last minutes, unless the data is newer; else ""."""
    since = max(server.runtime.wall() - _RECENT, (server.data / "PG_VERSION").stat().st_ctime)
    query = ("--identifier=postgresql", f"--since=@{since:.0f}", "--output=cat", "--lines=1000")
    return in_log(programs.run(["journalctl", *query], 10).stdout)
