"""The steps of `muster data` for a database. Root's client runs them through the agent."""

import os
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from muster_agent.postgresql.archive.pgbackrest import Archive, ArchiveError, ForeignArchiveError
from muster_agent.postgresql.jobs import Task
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import REPLICA
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore import (
    copies,
    latest,
    points,
    replaced_steps,
    restoration,
    room,
    way_back,
)
from muster_agent.postgresql.restore.copies import BESIDE, INCOMING, PROOF, RestoredCopy
from muster_agent.postgresql.restore.examination import DefectError, Findings, UnreadableError
from muster_agent.postgresql.restore.origination import awaits_restore
from muster_agent.postgresql.restore.points import Target
from muster_agent.postgresql.restore.preparation import Preparation
from muster_agent.postgresql.restore.progress import Progress
from muster_agent.postgresql.restore.source import Request, Source, find_history, read_record
from muster_agent.postgresql.restore.tail import archive_commits, read_unarchived
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration
from muster_common.postgresql.options import COPIES_TOPIC
from muster_common.replicas.model import TOPIC

Document = dict[str, Any]
_PICKUP, _SWITCH = 90.0, 600.0  # seconds
# Only a transaction that writes WAL waits for a standby. This one leaves nothing behind.
_COMMIT = """SELECT pg_terminate_backend(pid) FROM pg_stat_activity
WHERE application_name = 'muster-restore'; SET application_name = 'muster-restore';
SET synchronous_commit = on; SELECT lo_unlink(lo_create(0))"""
_SILENT = Progress()


def perform(server: Server, step: str, arguments: Mapping[str, Any]) -> Document:
    """Return a step's result, or the reason why it has failed as `error`.

    A long step appends lines to `progress_file`, and ends once `cancel_file` exists.
    """
    os.umask(0o022)
    given = dict(arguments)
    if path := given.pop("progress_file", ""):
        given["progress"] = Progress(partial(_append, Path(path)), given.pop("cancel_file", ""))
    if step in {"prepare", "beside"}:
        given = {"progress": given.pop("progress", _SILENT), "request": Request(**given)}
    try:
        return _STEPS[step](server, **given)
    except DefectError as failed:
        other = _describe(failed.alternative) if failed.alternative else None
        cause = "unreadable" if isinstance(failed, UnreadableError) else "defect"
        return {"error": str(failed), "cause": cause, "alternative": other}
    except room.NoStandbyError as failed:
        return {"error": str(failed), "cause": "standby"}
    except copies.NoRoomError as failed:
        return {"error": str(failed), "cause": "room"}
    except (StepError, ArchiveError, OSError) as failed:
        return {"error": str(failed)}


def locate(server: Server) -> Document:
    """Return the `primary`, if one answers, and the nodes that have restored `copies`.

    The database `is_lost` if only a restore can bring it back.
    """
    view, name = server.pacemaker.read(), f"{REPLICA}{server.resource}{TOPIC}{COPIES_TOPIC}"
    nodes = [node for node in view.online if view.members[node].attributes.get(name)]
    primary, is_lost = restoration.find_primary(server, view), awaits_restore(server, view)
    return {"primary": primary, "copies": nodes, "examines": True, "is_lost": is_lost}


def list_points(server: Server, time: float | None = None) -> Document:
    """Return the restore `points`, the newest first, and whether a restore `reaches` a time.

    `end` is when the archive got its last WAL.
    """
    archive = RestoredCopy(server, INCOMING).open_archive()
    if (catalog := archive.read_catalog()) is None:
        return {"points": [], "reaches": False}
    current = find_history(server, catalog)
    return {
        "points": [*map(_describe, points.list_points(catalog, current))],
        "reaches": time is not None and points.find_moment(catalog, current, time) is not None,
        "end": archive.find_last_time(catalog, current),
    }


def take_point(server: Server, label: str) -> Document:
    """Take a backup on the primary."""
    archive = _open_live_archive(server)
    # Until its first commit it can be discarded, and the archive would then refuse its successor.
    if archive.read_catalog() is None and read_record(server).is_new:
        raise StepError("the database is new, and gets its first backup once a standby has joined")
    _await_first_check(server, archive)
    archive.create()
    backup = archive.take_backup(label)
    server.markers.write_stamp(Task.BACK_UP, "", 0)  # it reports the newest backup
    return _describe(points.of_backup(backup))


def forecast(server: Server, size: float) -> Document:
    """Return whether `undo_fits` after the restore of so many bytes; None if nobody can tell."""
    return {"undo_fits": room.fits_undo(server, _find_primary(server), size)}


def prepare(server: Server, request: Request, progress: Progress = _SILENT) -> Document:
    """Build the copy that is to replace the database. Return its `generation`, and the findings."""
    copy = RestoredCopy(server, INCOMING)
    with copy.lock():
        _require_uncommitted(server)
        had_primary = _find_primary(server) is not None
        source = Source.read(server, copy, progress, needs_last_commits=True)
        prepared, findings = source.build(request)
        try:
            room.examine_standbys(server, copy.measure(), findings)
            if findings.defects and not request.accepts_defects:
                raise room.NoStandbyError(findings.defects[-1])
            own, last = source.find_served_history(), source.find_last_segment()
            if had_primary and _find_primary(server) is not None:
                archive = _open_live_archive(server)
                findings.checks.append(way_back.secure(archive, prepared, own, last))
            progress.check()
        except (StepError, ArchiveError, OSError):
            copy.discard()
            raise
        is_all = request.time is None and not request.point and not findings.defects
        planned = restoration.store_plan(
            server,
            source.record,
            0 if source.is_lost and is_all else own.timeline,
            had_primary=had_primary,
            last_segment=last,
            former_owner=source.owner.identity if source.is_lost and source.owner else "",
        )
        if findings.is_damaged:
            copy.accept_damage(planned.generation)
    with suppress(StepError):
        restoration.publish_copies(server, None)
    return {"generation": planned.generation, **_describe_findings(findings)}


def switch(server: Server, generation: str) -> Document:
    """Commit the prepared copy. An error means that it was not, or says that this is unknown."""
    copy, runtime = RestoredCopy(server, INCOMING), server.runtime
    _require_plan(server, generation)
    try:
        if server.markers.read_mode().is_promoted:
            _hand_to_job(server, generation)
        else:
            with copy.lock():
                _require_plan(server, generation)
                restoration.switch_without_primary(server)
    except (StepError, OSError):
        record = restoration.read_outcome(server).record
        if record is None or record.generation != generation:
            with suppress(StepError, OSError):
                _discard(server, copy)
            raise
    return {"time": runtime.wall()}


def await_service(
    server: Server, generation: str, seconds: float, progress: Progress = _SILENT
) -> Document:
    """Wait until a restore `is_archived` and a commit has succeeded (`is_committing`).

    It gives up after so many seconds in which no standby has reported progress.
    """
    runtime, is_archived, is_committing = server.runtime, False, False
    deadline, seen = runtime.monotonic() + seconds, set[str]()
    is_clone = _is_clone(server)
    while True:
        record = read_record(server)
        if record.generation != generation:
            raise StepError("the database has changed again")
        if _find_primary(server) is not None:
            with suppress(StepError):
                if not is_archived and not is_clone:
                    is_archived = bool(archive_commits(server, record.primary, progress))
            if not is_committing and (record.voters.names or not record.voters.acks):
                with suppress(StepError):
                    server.query(_COMMIT, record.primary)
                    is_committing = True
        for line in sorted(_read_standbys_progress(server) - seen):
            progress.begin(line)
            seen.add(line)
            deadline = runtime.monotonic() + seconds
        if (is_committing and (is_archived or is_clone)) or not runtime.pause(1.0, deadline):
            return {"is_archived": is_archived, "is_committing": is_committing}


def serve_beside(server: Server, request: Request, progress: Progress = _SILENT) -> Document:
    """Build a copy for reading. Return the `port` and `socket` of its server, and the findings."""
    copy = RestoredCopy(server, BESIDE)
    with copy.lock():
        source = Source.read(server, copy, progress, needs_last_commits=request.time is not None)
        _, findings = source.build(request)
        restoration.publish_copies(server, None)
        served = {"port": copy.serve(), "socket": str(copy.server.data)}
    with suppress(OSError):
        server.markers.write_stamp(Task.KEEP_WAL, "", 0)  # that job watches the volume from now on
    return {**served, **_describe_findings(findings)}


def prove(server: Server, progress: Progress = _SILENT) -> Document:
    """Restore all that is archived, and delete it. Return the findings and the `lost_seconds`."""
    copy = RestoredCopy(server, PROOF)
    with copy.lock():
        began = server.runtime.wall()
        source = Source.read(server, copy, progress, needs_last_commits=False)
        catalog, history = source.catalog, source.current
        first, end = read_unarchived(server, catalog, history)
        lost = None if end is None else max(0.0, began - (first or began))
        target = latest.find_target(catalog, history)
        tail = latest.find_tail(catalog, history, source.owner)
        prepared = Preparation(copy, catalog, progress, 0, tail)
        try:
            findings = prepared.build(target)
        except StepError as failed:
            findings = Findings(target.backup, defects=[str(failed)])
        else:
            findings.defects += (f"from {x.label}, {why}" for x, why in prepared.rejected.items())
            copy.discard()
    restoration.publish_copies(server, None)
    return {"lost_seconds": lost, **_describe_findings(findings)}


def clean_up(server: Server, names: Collection[str] = copies.NAMES) -> Document:
    """Delete this node's restored copies. None is the database."""
    for name in (each for each in copies.NAMES if each in names):
        _discard(server, RestoredCopy(server, name))
    return {}


def _await_first_check(server: Server, archive: Archive) -> None:
    """Only the primary's job can record a new archive's owner: it has Pacemaker's environment."""
    if archive.writer and archive.read_owner() is None:
        server.markers.write_stamp(Task.BACK_UP, "", 0)
        for _ in server.runtime.attempts(server.runtime.monotonic() + _PICKUP, 2.0):
            if archive.read_owner() is not None:
                return


def _is_clone(server: Server) -> bool:
    try:
        if archive := configuration.archive(server):
            archive.require_own()
    except ArchiveError as failed:
        return isinstance(failed, ForeignArchiveError)
    return False


def _require_plan(server: Server, generation: str) -> None:
    with suppress(FileNotFoundError):
        if restoration.Plan(server).record.generation == generation:
            return
    raise StepError("the prepared copy was deleted or replaced meanwhile")


def _read_standbys_progress(server: Server) -> set[str]:
    view = server.pacemaker.read()
    reports = {name: server.pacemaker.attribute(view, name, REPLICA) or "" for name in view.online}
    texts = {name: each.partition(";progress;")[2] for name, each in reports.items()}
    return {f"{name}: {text}" for name, text in texts.items() if text}


def _append(path: Path, line: str) -> None:
    with suppress(OSError), path.open("a", encoding="utf-8", errors="replace") as file:
        print(line, file=file)


def _discard(server: Server, copy: RestoredCopy) -> None:
    with copy.lock():
        _require_uncommitted(server)
        copy.discard()
    restoration.publish_copies(server, None)


def _require_uncommitted(server: Server) -> None:
    view = restoration.read_outcome(server)
    if restoration.is_committed(server, view.record):
        raise StepError("a restore has taken effect, and this node has yet to install its data")
    if not view.is_settled():
        raise StepError("a member is missing and not yet fenced")


def _hand_to_job(server: Server, generation: str) -> None:
    """Have the monitor start the switch as a job, which a demotion or a stop ends."""
    markers, runtime = server.markers, server.runtime
    server.query("CHECKPOINT", timeout=_SWITCH)  # it shortens the shutdown
    markers.write_memo(Memo.RESTORE_FAILURE, "")
    until = runtime.monotonic() + _PICKUP
    markers.write_memo(Memo.RESTORE, f"{generation} {until}")
    quiet = 0
    for _ in runtime.attempts(until + _SWITCH, 0.2):
        is_waiting = markers.read_memo(Memo.RESTORE) and runtime.monotonic() < until
        is_active = is_waiting or markers.job(Task.APPLY_SETTINGS).is_running
        if (quiet := 0 if is_active else quiet + 1) > 5:
            break
    if read_record(server).generation != generation:
        raise StepError(markers.read_memo(Memo.RESTORE_FAILURE) or "the switch was interrupted")


def _find_primary(server: Server) -> str | None:
    return restoration.find_primary(server, server.pacemaker.read())


def _open_live_archive(server: Server) -> Archive:
    archive = configuration.archive(server)
    if archive is None or not server.markers.read_mode().is_serving:
        raise StepError(f"{server.node} is not the primary")
    with suppress(StepError):  # a restore may need no backup, and a backup reports its own failure
        server.checkpoint_promotion()
    return archive


def _describe_findings(findings: Findings) -> Document:
    return {
        "backup": _describe(points.of_backup(findings.backup)),
        "last_commit": findings.last_commit,
        "checks": findings.checks,
        "defects": findings.defects,
    }


def _describe(target: Target) -> Document:
    label = "" if target.is_replaced else target.backup.note
    return {
        "id": target.point,
        "time": target.time,
        "label": label,
        "is_replaced": target.is_replaced,
        "is_damaged": target.backup.is_damaged and not target.is_replaced,
        "size": target.backup.size,
    }


_STEPS: Mapping[str, Callable[..., Document]] = {
    "locate": locate,
    "list": list_points,
    "snapshot": take_point,
    "forecast": forecast,
    "prove": prove,
    "prepare": prepare,
    "switch": switch,
    "await": await_service,
    "beside": serve_beside,
    "cleanup": clean_up,
    "list-replaced": replaced_steps.list_replaced,
    "delete-replaced": replaced_steps.delete_replaced,
}
