"""Names the roles and databases whose commits do not wait for a standby by default."""

import json
from contextlib import suppress

from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import report
from muster_agent.postgresql.server import Server
from muster_common import atomic_files
from muster_common.messages.stores import postgresql_settings as messages

TOPIC = "asynchronous"
_MARK = "was-asynchronous"  # in the resource's directory, so that it outlasts a crash
# Each default's name, and the condition for the sessions that it applies to.
_DEFAULTS = r"""SELECT regexp_replace(coalesce(nullif(concat_ws(' IN ',
  'ROLE ' || quote_ident(rolname), 'DATABASE ' || quote_ident(datname)), ''), 'ROLE ALL'),
  '\s', ' ', 'g'), format('%s IN (0, usesysid) AND %s IN (0, datid)', setrole, setdatabase)
FROM pg_db_role_setting LEFT JOIN pg_roles ON pg_roles.oid = setrole
LEFT JOIN pg_database ON pg_database.oid = setdatabase, unnest(setconfig) AS line
WHERE line ~* '^synchronous_commit=(?!(on|true|yes|1|remote_apply)$)'"""
_OLD_SESSIONS = """SELECT 1 FROM pg_stat_activity WHERE {} AND backend_start < to_timestamp({})
AND backend_type = 'client backend' AND pid <> pg_backend_pid() LIMIT 1"""


def describe(server: Server) -> str | None:
    """Return the primary's report. Raises StepError or OSError.

    A session keeps the default that it began with, so one that was reset counts until those end.
    """
    known: dict[str, tuple[str, float | None]] = {}  # name -> its sessions, and when it was gone
    with suppress(ValueError):
        known = json.loads(server.markers.read_memo(Memo.ASYNCHRONOUS))
    found: dict[str, tuple[str, float | None]] = {
        name: (sessions, None) for name, sessions in server.query(_DEFAULTS)
    }
    for name in known.keys() - found.keys():
        sessions, until = known[name][0], known[name][1] or server.runtime.wall()
        if server.query(_OLD_SESSIONS.format(sessions, until)):
            found[name] = (sessions, until)
    server.markers.write_memo(Memo.ASYNCHRONOUS, json.dumps(found) if found else "")
    if not found:
        (server.directory / _MARK).unlink(missing_ok=True)
    elif not (server.directory / _MARK).exists():
        atomic_files.replace(server.directory / _MARK, b"", 0o600)
    names = (f"open sessions of {name}" if found[name][1] else name for name in sorted(found))
    return report("current", messages.COMMITS_ASYNCHRONOUS, ", ".join(names)) if found else None


def may_have_applied(server: Server, successor: str) -> bool:
    """Return True if a former primary may have had sessions with such a default. Raises StepError.

    The successor knows of a default that was set after this node's last report.
    """
    return (server.directory / _MARK).exists() or bool(server.query(_DEFAULTS, successor))
