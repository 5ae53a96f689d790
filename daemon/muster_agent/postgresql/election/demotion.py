"""Shuts the primary down for a switchover, and waits for nothing that its successor does not need.

After its last checkpoint, a server still waits for the archive and for every receiver of its WAL.
It accepts no connection and writes no WAL by then, so a standby may be promoted meanwhile.
"""

import signal
from collections.abc import Collection
from contextlib import suppress

from muster_agent.postgresql import processes
from muster_agent.postgresql.programs import StepError, log
from muster_agent.postgresql.server import ROLE, Server

# A candidate that was refused owes nobody its WAL, and a sender to one that is ahead never ends.
_SENDERS = f"""SELECT pid, CASE WHEN usename = '{ROLE}' AND NOT pg_is_in_recovery() THEN state END
FROM pg_stat_replication"""  # noqa: S608 - a constant
# All in seconds.
_LINGERING = 0.1  # an idle server has ended by then
_GRACE = 1.0  # for the slower receivers
_DISPENSABLE = 15.0  # for the whole shutdown, if two standbys can go on without this server
_YIELD = 3.0  # for the promotion; well below the time for which an election waits for a member
_ADDRESS = 0.5  # for the address and the first logins afterwards


def shut_down(server: Server, patience: float) -> bool:
    """Return once the server can write no more. Raises StepError if it does not react.

    Returns:
        True if it has shut down in order while two standbys streamed, so that neither the
        promotion nor the first commits should need it.
    """
    senders = _senders(server)
    standbys = [pid for pid, state in senders.items() if state in {"streaming", "catchup"}]
    others = senders.keys() - standbys
    if is_dispensable := [*senders.values()].count("streaming") > 1:
        patience = min(patience, _DISPENSABLE)
    if not server.begin_shutdown():
        raise StepError("the server does not react")
    began, written = server.runtime.monotonic(), None
    while server.is_running:
        waited = server.runtime.monotonic() - began
        if waited > patience:
            log(f"{server.resource}: killing the server, which has not shut down in {waited:.0f} s")
            is_dispensable = False
            break
        if waited > _GRACE:  # a logical receiver that confirms nothing prevents the checkpoint
            _terminate(server, others)
        if written is None and waited > _LINGERING and server.is_shut_down():
            written = waited
        if written is not None:
            # A sender ends when its standby has flushed the last record.
            left = [pid for pid in standbys if server.has_process(pid)]
            is_delivered = len(left) < len(standbys) or not standbys
            if (standbys and not left) or (is_delivered and waited > written + _GRACE):
                _terminate(server, [*left, *others])
                return is_dispensable and not left
        server.runtime.sleep(0.01 if waited < _LINGERING else 0.05)
    server.kill()
    return is_dispensable


def await_successor(server: Server) -> None:
    """Keep this node's restart, and its writes to the CIB, out of the pause between commits."""
    for _ in server.runtime.attempts(server.runtime.monotonic() + _YIELD, 0.05):
        if not server.markers.is_yielding:
            server.runtime.sleep(_ADDRESS)
            return


def _senders(server: Server) -> dict[int, str]:
    """Return the pids of the WAL senders, with the state of those that serve a member."""
    with suppress(StepError):  # a server that is too busy to answer may still shut down
        return {int(pid): state for pid, state in server.query(_SENDERS, timeout=2)}
    return {}


def _terminate(server: Server, pids: Collection[int]) -> None:
    # After one signal, a sender with a full socket hangs while it reports its end to the receiver.
    for _ in server.runtime.attempts(server.runtime.monotonic() + _GRACE, 0.05):
        if not (pids := [*filter(server.has_process, pids)]):
            return
        processes.send(pids, signal.SIGTERM)
