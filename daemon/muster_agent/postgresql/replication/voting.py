"""What the primary's server says of its voters. `host` is the primary; errors are StepError."""

from collections.abc import Mapping

from muster_agent.postgresql import rules
from muster_agent.postgresql.pacemaker import View
from muster_agent.postgresql.rules import Record, Standby, Voters
from muster_agent.postgresql.server import Server

_OVERRIDDEN = """SELECT 1 FROM pg_settings
WHERE name = 'synchronous_standby_names' AND sourcefile LIKE '%postgresql.auto.conf'"""


def standbys(server: Server, view: View, host: str = "") -> Mapping[str, Standby]:
    """Return the online members that are connected as standbys."""
    found = server.standbys(host)  # PostgreSQL shortens application names
    return {name: found[name[:63]] for name in view.online if name[:63] in found}


def is_overridden(server: Server, host: str = "") -> bool:
    """Return True if ALTER SYSTEM names the synchronous standbys."""
    return bool(server.query(_OVERRIDDEN, host))


def is_in_effect(server: Server, voters: Voters, host: str = "") -> bool:
    """Return True if commits wait for these voters."""
    return server.query("SHOW synchronous_standby_names", host) == [[voters.setting]]


def has_returned(server: Server, view: View, record: Record, wanted: Voters) -> bool:
    """Return True if a voter that `wanted` drops should remain one by now."""
    if not (dropped := {*record.voters.names} - {*wanted.names}):
        return False
    now = rules.wanted_voters(record, standbys(server, view), server.options.min_copies)
    return not dropped.isdisjoint(now.names)


def is_changing(server: Server, view: View, record: Record) -> bool:
    """Return True if the primary has yet to adapt its record or its setting to its standbys."""
    host = record.primary
    if record.is_new:  # it gets no voters while its secret fails, and has no commit to pause
        return False
    if is_overridden(server, host):
        return bool(record.voters.acks)
    wanted = rules.wanted_voters(record, standbys(server, view, host), server.options.min_copies)
    return record.voters != wanted or not is_in_effect(server, wanted, host)
