"""Finds the clients that TLS would shut out, while the spec does not say whether it is required.

A query sees only the open sessions, so the server logs its connections meanwhile.
"""

import json
import re
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from muster_agent.postgresql import programs
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import report
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration
from muster_common import atomic_files
from muster_common.messages.stores import postgresql_settings as messages

TOPIC = "tls"
FILE = "clients-without-tls.json"  # in the resource's directory
_OVERLAP = 60.0  # seconds that a login may take
_STEP = 600  # seconds to which times are rounded: each change of a report makes the scheduler run
_ROOM = 200  # characters of a report for the clients
_OPEN = """SELECT DISTINCT usename, host(client_addr) FROM pg_stat_activity
JOIN pg_stat_ssl USING (pid) WHERE NOT ssl AND client_addr IS NOT NULL AND usename IS NOT NULL"""
_LOGGED = re.compile(
    r"(?m)^[^[\n]*\[(?P<pid>\d+)\].*?LOG:  (?:\w{5}: )?connection (?:received: host=(?P<host>\S+)"
    r"|authorized: user=(?P<role>.*?) database=.*?(?P<tls> SSL enabled \(.*)?$)"
)


def describe(server: Server, *, is_primary: bool) -> str | None:
    """Return the report on this node's clients. Raises StepError or OSError."""
    path, now = server.directory / FILE, server.runtime.wall()
    if not configuration.is_tls_undecided(server):
        path.unlink(missing_ok=True)
        return None
    seen = [(role, address) for role, address in server.query(_OPEN)]
    since = float(server.markers.read_memo(Memo.LOG_READ) or now) - _OVERLAP
    logins = [*list_logins(_read_log(since))]
    seen += [(role, host) for role, host, has_tls in logins if not has_tls and host != "[local]"]
    stored = path.read_text("utf-8") if path.exists() else ""
    known: dict[str, Any] = {"since": _format_time(now), "clients": {}}
    with suppress(ValueError):
        known = json.loads(stored)
    clients = known["clients"]  # role -> address -> when it was last seen
    for role, address in seen:
        clients.setdefault(role, {})[address] = _format_time(now - now % _STEP)
    if (text := json.dumps(known, indent=1)) != stored:
        atomic_files.replace(path, text.encode(), 0o600)
    server.markers.write_memo(Memo.LOG_READ, str(now))
    if not clients and not is_primary:
        return None
    detail = _list(clients) or f"none has connected since {known['since']}"
    if len(detail) > _ROOM:
        detail = f"{detail[:_ROOM].rpartition(' ')[0]} ...; {path} has all"
    if not logins:  # not even the agent's own
        detail += "; the journal shows no logins, so short sessions go unnoticed"
    return report("current", messages.TLS_OPTIONAL, detail)


def list_logins(log: str) -> Iterator[tuple[str, str, bool]]:
    """Yield the role and the address of each login in a server's log, and whether it had TLS."""
    hosts = {}
    for line in _LOGGED.finditer(log):
        if line["host"]:
            hosts[line["pid"]] = line["host"]
        elif line["pid"] in hosts:
            yield line["role"], hosts.pop(line["pid"]), bool(line["tls"])


def _read_log(since: float) -> str:
    query = ["journalctl", "--identifier=postgresql", "--output=cat", f"--since=@{since:.0f}"]
    return programs.run(query, 60).stdout


def _list(clients: Mapping[str, Mapping[str, str]]) -> str:
    """Return the clients by role, the most recent first."""
    newest = sorted(((max(each.values()), role) for role, each in clients.items()), reverse=True)
    return "; ".join(
        f"{role} from {', '.join(sorted(clients[role]))}, last at about {last}"
        for last, role in newest
    )


def _format_time(seconds: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%MZ", time.gmtime(seconds))
