"""A member's part in the fence of a lost node's commits (ADR 94).

A refusal is a file beside the data. A standby's configuration includes that of its primary's term
in advance, so no job can undo it, and the next promotion needs no step to end it.
"""

import signal
from contextlib import suppress

from muster_agent.postgresql import processes, rules, scores
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import REFUSED, View
from muster_agent.postgresql.programs import StepError, log
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration
from muster_common import atomic_files
from muster_common.model.fence_exchange import Request, digest

_NO_PORT = "port=refused"  # libpq rejects it before it connects
_PATIENCE = 5.0  # seconds for the stream to end
_SHUTDOWN = 20.0  # seconds
_RECEIVERS = """SHOW primary_conninfo;
SELECT pid FROM pg_stat_activity WHERE backend_type = 'walreceiver'"""


def confirm(server: Server, request: Request) -> None:
    """Return once this node has seen the request's record, and helps the target in no term.

    Raises:
        StepError, OSError: there is no such proof.
    """
    view = server.pacemaker.read()
    record, present = view.record, view.read_majority(request.ring)
    if record is None or digest(view.record_text) != request.record:
        raise StepError("the record has changed")
    if not present or request.target in present:
        raise StepError("the membership has changed, or is no plain majority")
    if view.is_in_maintenance or not record.is_fenceable:
        raise StepError("the primary is unmanaged, or does not take part")
    if _may_be_electing(server, view, record, request.target):
        raise StepError("it has not declared that its promotion ends with a fence")
    if request.target != record.primary:
        return
    if rules.can_commit_without(record, present):
        raise StepError(f"{record.primary} does not need this partition's standbys")
    if server.is_closed:  # it cannot show that it has loaded the refusal, and its next start will
        _store(server, record)
        with suppress(OSError):  # Pacemaker would restart it only after the election that needs it
            server.markers.write_memo(Memo.INTERRUPTED, "true")
        server.stop(_PATIENCE)
    _refuse(server, record)


def adopt(server: Server, view: View, record: Record) -> bool:
    """Return True if a member refuses the recorded primary. This one then does so too."""
    refusing = server.pacemaker.list_refusing(view, record)
    if not refusing and not configuration.locate_refusal(server, record).exists():
        return False
    if server.node not in {*refusing, record.primary}:
        # Where a voter can miss a fence, one that cannot store it must publish no position.
        with suppress(StepError, *(() if record.voters.acks > 1 else (OSError,))):
            _refuse(server, record)
    return True


def end_if_deposed(server: Server, view: View) -> None:
    """Kill a primary that has returned after its fence, and raise StepError."""
    if (record := view.record) is None:
        return
    if record.primary == server.node:
        is_deposed = bool(server.pacemaker.list_refusing(view, record))
    else:
        is_deposed = record.timeline > server.state().replayed.timeline
    if is_deposed:
        server.kill()
        scores.rate_self(server.pacemaker, scores.Fitness.DOWN)
        raise StepError("killed the server, because the other members have fenced this primary")


def resign(server: Server, record: Record) -> None:
    """Without quorum, stop a primary whose voters have left: it may have a successor by now."""
    if not server.markers.read_mode().is_promoted or not server.is_running:
        return
    connected = server.standbys()
    gone = [name for name in record.voters.names if name[:63] not in connected]
    if record.is_fenceable and not rules.can_commit_without(record, gone):
        log(f"{server.resource}: stopping the primary, which has lost quorum and its standbys")
        server.stop(_SHUTDOWN)


def _may_be_electing(server: Server, view: View, record: Record, target: str) -> bool:
    """Return True if the target may be promoting itself with an agent that has no `Mandate`."""
    if server.pacemaker.is_ring_bound(view, target):
        return False
    is_stored = configuration.locate_refusal(server, record).exists()
    is_refused = is_stored or bool(server.pacemaker.list_refusing(view, record))
    return view.promoted != {record.primary} or (target != record.primary and is_refused)


def _refuse(server: Server, record: Record) -> None:
    _store(server, record)
    _end_stream(server, record.primary)
    server.pacemaker.publish(REFUSED, record.term)


def _store(server: Server, record: Record) -> None:
    if point := storage.unmounted(server):
        raise StepError(f"{point} is not mounted")
    path = configuration.locate_refusal(server, record)
    if not path.exists():
        path.parent.mkdir(exist_ok=True)
        path.parent.chmod(0o755)
        # The host stays, because it tells an election whose record this node has.
        setting = configuration.lines({"primary_conninfo": f"host={record.primary} {_NO_PORT}"})
        with suppress(FileExistsError):
            atomic_files.create(path, setting.encode(), 0o644)
        log(f"{server.resource}: refusing the primary {record.primary}, which is being fenced")
    for folder in (path.parent, server.directory):
        atomic_files.sync_folder(folder)
    if configuration.ignores_refusal(server, record):
        configuration.follow(server, record)


def _end_stream(server: Server, primary: str) -> None:
    server.reload()
    for _ in server.runtime.attempts(server.runtime.monotonic() + _PATIENCE, 0.02):
        if not server.is_running and not processes.find(server.resource, server.data):
            return
        [source], *receivers = server.query(_RECEIVERS, timeout=_PATIENCE)
        if source.endswith(_NO_PORT) or source == configuration.primary_conninfo(server):
            if not receivers:
                return
            # The reload ends a receiver too, but not while the replay waits for a reader.
            pids = (int(pid) for [pid] in receivers)
            processes.send([*filter(server.has_process, pids)], signal.SIGTERM)
    raise StepError(f"the server may still stream from {primary}")
