"""The periodic job of every instance: slots, the failover check, and reports for status."""

import os
from collections.abc import Callable
from contextlib import suppress

from muster_agent.postgresql.directory import replaced
from muster_agent.postgresql.election import readiness
from muster_agent.postgresql.pacemaker import REPLICA, Pacemaker, View, report
from muster_agent.postgresql.programs import StepError, log
from muster_agent.postgresql.replication import discarded, slots
from muster_agent.postgresql.restore import copies, restoration
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import asynchronous, passwords, plain_clients
from muster_common.messages.stores import postgresql as messages
from muster_common.postgresql.options import BACKUP_TOPIC, DAMAGE_TOPIC

_IDLE, _BUSY = 20.0, 3.0  # seconds until the next run
_BUSY_BYTES = 16 << 20  # of WAL since the last run


def run(server: Server, *, is_primary: bool) -> float:
    """Do the work, and return the seconds until it is due again."""
    os.nice(5)  # the first run coincides with the end of a failover
    has_copy = copies.protect_live_server(server)
    pacemaker = server.pacemaker
    view = pacemaker.read()
    try:
        local, note = keep_slots(server, pacemaker, view, is_primary=is_primary)
        is_busy = _has_written(server, local) or not local.is_bounded
    except (StepError, OSError) as failed:
        note = report("current", messages.SLOTS_FAILED, failed) if _fails_again(server) else None
        is_busy = True
    else:
        (server.run / "slots-failed").unlink(missing_ok=True)
    pacemaker.note(view, "slots", note)
    pacemaker.note(view, "replaced", replaced.describe(server))
    restoration.publish_copies(server, view)
    if not server.options.archive:
        pacemaker.note(view, BACKUP_TOPIC, None)
    if not (is_primary and server.options.archive):
        pacemaker.note(view, DAMAGE_TOPIC, None)
    refusal = None if is_primary else readiness.check(server, pacemaker, view)
    pacemaker.note(view, "failover", refusal)
    report_risks(server, view, is_primary=is_primary)
    pacemaker.declare_ring_bound(view)
    return _BUSY if is_busy or has_copy or refusal else _IDLE


def report_risks(server: Server, view: View, *, is_primary: bool) -> None:
    """Publish what loses commits or leaks data. A report that cannot be renewed stays."""
    reports: dict[str, Callable[[], str | None]] = {
        asynchronous.TOPIC: lambda: asynchronous.describe(server) if is_primary else None,
        discarded.TOPIC: lambda: discarded.describe(server),
        passwords.TOPIC: lambda: passwords.describe_exposed(server),
        plain_clients.TOPIC: lambda: plain_clients.describe(server, is_primary=is_primary),
    }
    for topic, describe in reports.items():
        try:
            server.pacemaker.note(view, topic, describe())
        except (StepError, OSError) as failed:
            log(f"{server.resource}: cannot renew the report {topic}: {failed}")


def keep_slots(
    server: Server, pacemaker: Pacemaker, view: View, *, is_primary: bool
) -> tuple[slots.Local, str | None]:
    """Bring the slots up to date. Return the state before, and the report on users' slots."""
    local = slots.read(server)
    slots.bound(server, local)
    if not local.is_bounded:
        local = slots.read(server)
    record, was_primary = view.record, server.directory / "was-primary"
    if record is None or view.is_in_maintenance:
        return local, None
    others = view.members.keys() - {server.node}
    needed = {}
    if is_primary:
        with suppress(OSError):  # a full volume needs the slots to move
            was_primary.touch()
        needed = slots.positions(server, server.node, others)
    elif record.primary in others.intersection(view.online):
        with suppress(StepError):  # the slots stay where they are
            needed = slots.positions(server, record.primary, others)
            # After a failover, pg_rewind takes the former primary back to a common checkpoint.
            needed[record.primary] = local.redo
        if needed and was_primary.exists() and server.state(record.primary).is_primary:
            slots.drop_left_over(server, local)
            was_primary.unlink()
            local = slots.read(server)
    present = [
        name
        for name in view.online
        if name in needed
        or name in record.holders
        or (pacemaker.attribute(view, name, REPLICA) or "").startswith(("copying", "behind"))
    ]
    slots.apply(server, [*slots.changes(local, others, present, needed)])
    stale = slots.stale(local)
    return local, report("current", messages.SLOT_STALE, stale) if stale else None


def _has_written(server: Server, local: slots.Local) -> bool:
    path = server.run / "wal-end"
    former = int(path.read_text("ascii") or 0) if path.exists() else 0
    path.write_text(str(local.end), "ascii")
    return local.end - former > _BUSY_BYTES


def _fails_again(server: Server) -> bool:
    """Return True from the second failure in a row on; the first may be a restart."""
    path = server.run / "slots-failed"
    has_failed = path.exists()
    path.touch()
    return has_failed and server.is_running
