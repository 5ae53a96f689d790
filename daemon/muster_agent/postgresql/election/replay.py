"""Keeps a standby's replay going during a failover.

A standby is promoted, or connects to another server, only after it has replayed all its WAL. So a
reader that holds up replay on any standby can hold up every commit of the next primary.
"""

from muster_agent.postgresql.programs import log
from muster_agent.postgresql.server import Server

# PostgreSQL does not show which reader replay waits for. The age spares the agent's own queries.
_UNBLOCK = """SELECT 'resumed paused replay', pg_wal_replay_resume()
WHERE CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() END;
SELECT 'ended the transaction of ' || usename || ', because replay waits for readers',
  pg_terminate_backend(pid)
FROM pg_stat_activity
WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()
AND pid IN (SELECT pid FROM pg_locks) AND (xact_start > now() - interval '0.2 s') IS NOT TRUE
AND EXISTS (
  SELECT FROM pg_stat_activity WHERE backend_type = 'startup'
  AND (wait_event_type IN ('Lock', 'BufferPin') OR wait_event LIKE 'RecoveryConflict%'));
"""


def unblock(server: Server) -> None:
    """Resume paused replay, and end the readers if it waits for one. Raises StepError."""
    for what, *_ in server.query(_UNBLOCK):
        log(f"{server.resource}: {what}")
