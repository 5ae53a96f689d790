"""Follows a change of Pacemaker's key: new certificates, and an end to the old ones' sessions.

The members get the key one after the other. A standby that still has the old one could not connect
again, and commits would wait for it. So its stream stays until it has the new key.
"""

from muster_agent.postgresql.jobs import Task
from muster_agent.postgresql.programs import StepError, log
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration
from muster_common import atomic_files

# Empty until the server has read the new authority; then the time of that, by the server's clock.
_MARK = "revoking"
_SOON, _AFTER_FAILURE = 3.0, 15.0  # seconds
_NOW = "SELECT extract(epoch FROM now())"
# No view shows a session that is still logging in. Handshake and login each have this limit.
_LOGINS_ARE_OVER = """SELECT now() > to_timestamp({since}) + 2 * setting::int * interval '1 s'
FROM pg_settings WHERE name = 'authentication_timeout'"""
_OLD_SESSIONS = """FROM pg_stat_activity AS session JOIN pg_stat_ssl USING (pid)
LEFT JOIN pg_stat_replication AS sender USING (pid)
WHERE client_dn IS NOT NULL AND session.backend_start < to_timestamp({since})"""
_STREAMS = "coalesce(sender.state IN ('streaming', 'catchup'), false)"


def run(server: Server) -> float:
    """Do the job's work, and return the seconds until it is due again."""
    try:
        return float("inf") if renew(server) else _SOON
    except (StepError, OSError) as failed:
        log(f"{server.resource}: cannot follow Pacemaker's key: {failed}")
        return _AFTER_FAILURE


def renew(server: Server) -> bool:
    """Take the next steps. Return True if nothing is left to do. Raises StepError or OSError."""
    mark = server.run / _MARK
    if not configuration.has_current_authority(server):
        log(f"{server.resource}: Pacemaker's key has changed; issuing new certificates")
        atomic_files.replace(mark, b"", 0o600)
        configuration.write_certificates(server)
        (server.run / Task.BACK_UP.stamp).unlink(missing_ok=True)  # it publishes the authority
    if not mark.exists():
        return True
    if not mark.read_bytes():
        server.reload()  # the postmaster acts on that before it accepts another connection
        if not server.is_ready:
            return False
        atomic_files.replace(mark, server.query(_NOW)[0][0].encode(), 0o600)
    since = float(mark.read_bytes())
    is_last = server.query(_LOGINS_ARE_OVER.format(since=since)) == [["t"]]
    if _end_sessions(server, since) or not is_last:
        return False
    mark.unlink()
    log(f"{server.resource}: the former key opens no session any more")
    return True


def _end_sessions(server: Server, since: float) -> bool:
    """End the certificates' sessions from before a time. Return True if there was one."""
    old = _OLD_SESSIONS.format(since=since)
    if server.query(f"SELECT count(*) {old}") == [["0"]]:
        return False
    online = server.pacemaker.read().online
    waiting = [name for name in online if name != server.node and _has_other_key(server, name)]
    names = ", ".join("'{}'".format(name[:63].replace("'", "''")) for name in waiting)
    spared = f"{_STREAMS} AND sender.application_name = ANY(ARRAY[{names}]::text[])"
    server.query(f"SELECT pg_terminate_backend(pid) {old} AND NOT ({spared})")
    return True


def _has_other_key(server: Server, member: str) -> bool:
    """Return True unless a member's server has passed the handshake, or is proven to be down."""
    try:
        server.query("SELECT 1", member, timeout=5)
    except StepError as refused:
        return not any(text in str(refused) for text in ("FATAL:", "Connection refused"))
    return False
