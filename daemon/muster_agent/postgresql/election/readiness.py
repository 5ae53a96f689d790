"""Tries the questions of an election ahead of time, and says why a member does not answer."""

from collections.abc import Collection, Mapping

from muster_agent.postgresql.election import inquiry
from muster_agent.postgresql.pacemaker import (
    HOLDING,
    PRIMARY,
    REPLICA,
    SCORE,
    VOTER,
    Pacemaker,
    View,
    report,
)
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.server import Server
from muster_common.messages.stores import postgresql as messages

_CONFIRM = 5.0  # seconds between two failures, so that a restart is not reported


def check(server: Server, pacemaker: Pacemaker, view: View) -> str | None:
    """Return the report of a voter that cannot query a member which should answer."""
    if not (failed := _errors(server, _serving(pacemaker, view))):
        return None
    server.runtime.sleep(_CONFIRM)
    failed = _errors(server, failed)
    view = pacemaker.read()
    failed = {name: why for name, why in failed.items() if name in _serving(pacemaker, view)}
    if not failed or view.record is None or not view.is_settled():
        return None
    voters = view.record.voters
    is_blocked = server.node in failed or len(failed.keys() & set(voters.names)) >= voters.acks
    state = "waiting" if is_blocked else "current"
    return report(state, messages.MEMBER_REFUSES, _described(failed, view.record))


def obstacle(
    server: Server, pacemaker: Pacemaker, view: View, record: Record, missing: Collection[str]
) -> str:
    """Return the report of a node that waits for these holders.

    It offers the override that loses data only if no running server has the data.
    """
    held = [
        name for name in missing if pacemaker.attribute(view, name, HOLDING) == record.system_id
    ]
    errors = _errors(server, [name for name in held if name != server.node])
    if failed := {name: why for name, why in errors.items() if "Connection refused" not in why}:
        return report("waiting", messages.MEMBER_REFUSES, _described(failed, record))
    return report("waiting", messages.MAY_BE_BEHIND, ", ".join(sorted(missing)))


def _serving(pacemaker: Pacemaker, view: View) -> list[str]:
    """Return the holders that count as ready, if this node is a voter."""
    record = view.record
    if record is None or pacemaker.node not in record.voters.names:
        return []
    return [
        name
        for name in sorted(record.holders)
        if pacemaker.attribute(view, name, SCORE) in {PRIMARY, VOTER}
        and not (pacemaker.attribute(view, name, REPLICA) or "").startswith("copying")
        and not inquiry.is_closed(pacemaker, view, name)
    ]


def _errors(server: Server, names: Collection[str]) -> dict[str, str]:
    def ask(name: str) -> str:
        try:
            server.state(name)
        except StepError as failed:
            return str(failed)
        return ""

    errors = zip(names, server.runtime.map(ask, names), strict=True)
    return {name: why for name, why in errors if why}


def _described(failed: Mapping[str, str], record: Record) -> str:
    """Name the members, with the server's own words from one; a standby's matter most."""
    first = min(failed, key=lambda name: (name == record.primary, name))
    return f"{', '.join(sorted(failed))}: {failed[first].split(' failed: ', 1)[-1]}"
