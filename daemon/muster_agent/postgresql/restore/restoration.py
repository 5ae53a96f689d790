"""Puts a restored copy in the place of the database (docs/postgresql.md).

One write of the record commits it: a new generation, whose only holder is this node. Before that,
the present data is untouched. After it, `complete` finishes the work, as often as it is cut short.
The other nodes set their data aside and copy this one's, as after any change of generation.
"""

import json
from contextlib import suppress
from dataclasses import replace

from muster_agent.postgresql.archive.pgbackrest import ArchiveError
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import demotion, promotion
from muster_agent.postgresql.jobs import Task
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import NEVER, SCORE, View
from muster_agent.postgresql.programs import StepError, log
from muster_agent.postgresql.restore import latest, tail
from muster_agent.postgresql.restore.copies import EXPECTED, INCOMING, NAMES, RestoredCopy
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.scores import SERVING
from muster_agent.postgresql.server import Server, system_id
from muster_agent.postgresql.settings import configuration, startup
from muster_agent.postgresql.timelines import Replacement
from muster_common import atomic_files
from muster_common.postgresql.options import COPIES_TOPIC

_PLAN = "plan.json"  # in the copy's folder, once that is complete
_SHUTDOWN = 120.0  # seconds


class Plan:
    """A complete copy, and the record that would make it the database."""

    def __init__(self, server: Server) -> None:
        """Raise FileNotFoundError if there is none."""
        self.copy = RestoredCopy(server, INCOMING)
        stored = json.loads((self.copy.folder / _PLAN).read_bytes())
        self.former, self.record = Record.loads(stored["former"]), Record.loads(stored["record"])
        self.replaced_timeline = int(stored["replaced_timeline"])
        self.had_primary = bool(stored.get("had_primary"))
        self.last_segment = str(stored.get("last_segment", ""))  # of the replaced timeline
        self.former_owner = str(stored.get("former_owner", ""))  # of a lost database's archive


def store_plan(
    server: Server,
    former: Record,
    replaced_timeline: int,
    *,
    had_primary: bool = False,
    last_segment: str = "",
    former_owner: str = "",
) -> Record:
    """Declare the copy complete, and return its record. `former` is from before it was built.

    `replaced_timeline` is 0 if the copy has all of a lost database, which leaves nothing to undo.
    """
    copy = RestoredCopy(server, INCOMING)
    end = copy.read_end()
    generation = promotion.new_generation(server)
    record = Record(system_id(copy.server.data), generation, server.node, floor=end)
    record = replace(record, timeline=end.timeline)
    plan = {"former": former.dumps(), "record": record.dumps(), "had_primary": had_primary}
    plan |= {"last_segment": last_segment, "former_owner": former_owner}
    text = json.dumps({**plan, "replaced_timeline": replaced_timeline})
    atomic_files.sync_folder(server.directory)
    atomic_files.replace(copy.folder / _PLAN, text.encode(), 0o644)
    return record


def switch_primary(server: Server, request: str) -> None:
    """As the job that may restart the promoted server: stop it, commit, and start it again.

    Args:
        server: the promoted instance.
        request: the plan's generation, and until when its command waits for this job.
    """
    generation, until = request.split()
    try:
        with server.markers.restarting(), RestoredCopy(server, INCOMING).lock():
            _switch(server, generation, float(until))
    except (StepError, ArchiveError, OSError) as failed:
        log(f"{server.resource}: the restore has failed: {failed}")
        server.markers.write_memo(Memo.RESTORE_FAILURE, str(failed))


def _switch(server: Server, generation: str, until: float) -> None:
    plan = Plan(server)
    if plan.record.generation != generation or server.runtime.monotonic() > until:
        raise StepError("the request has expired")
    _stop_other_jobs(server)
    # If a power cut reverts the commit, no promotion may take this timeline.
    view, record = _require_unchanged(server, plan)
    server.pacemaker.swap(
        replace(record, archived=max(record.archived, plan.record.timeline)), view
    )
    try:
        _retire(server)
        _commit(server, plan)
    finally:
        _resume(server)


def switch_without_primary(server: Server) -> None:
    """Commit while no node is promoted. This node's job completes that, and wins the election."""
    plan = Plan(server)
    if plan.former_owner:  # this cluster may have inherited commits that the copy lacks
        owner = latest.read_owner(plan.copy.archive)
        if owner is None or owner.identity != plan.former_owner:
            raise StepError("the archive's owner has changed meanwhile, and may have added commits")
    if plan.former.is_vacant and server.pacemaker.read().record is None:
        server.pacemaker.claim(plan.former, None)  # `read_outcome` needs a record to change
    view, record = _require_unchanged(server, plan)
    if plan.had_primary:  # only a primary can archive the last commits, which `undo` was to have
        raise StepError("the primary has stopped meanwhile")
    if find_primary(server, view) or promotion.positions(server, view, record) is None:
        raise StepError("a node has become the primary meanwhile")
    try:
        _commit(server, plan)
    finally:  # a standby that still streams from a demoted primary has no job
        with suppress(OSError):
            server.markers.mark_joining()


def find_primary(server: Server, view: View) -> str | None:
    """Return the node that serves. If it cannot be asked from here, its score tells."""
    if (record := view.record) is None or record.primary not in view.online:
        return None
    try:
        return record.primary if server.state(record.primary).is_primary else None
    except StepError:
        is_leading = server.pacemaker.attribute(view, record.primary, SCORE) in SERVING
        return record.primary if is_leading else None


def complete(server: Server, record: Record) -> bool:
    """Install the copy if the record has committed it. Return True if there was such a copy."""
    if not is_committed(server, record):
        return False
    plan = Plan(server)
    if plan.copy.server.data.exists():
        storage.mark_superseded(server, plan.former.generation)
        plan.copy.install(record)
        log(f"{server.resource}: the restored data is in place")
    plan.copy.discard()
    return True


def is_committed(server: Server, record: Record | None) -> bool:
    """Return True if the record names a copy that this node has not finished installing."""
    with suppress(FileNotFoundError):
        return record is not None and Plan(server).record.generation == record.generation
    return False


def read_outcome(server: Server) -> View:
    """Return the state, once this node's commit has arrived or can no longer take effect.

    A write that has timed out, or whose process was killed, may still be on its way. Any other
    change of the record makes it fail. Raises StepError if that change does not arrive either.
    """
    view, sent = server.pacemaker.read(), RestoredCopy(server, INCOMING).folder / EXPECTED
    if sent.exists() and view.record == (expected := Record.loads(sent.read_text("utf-8"))):
        with suppress(StepError):
            server.pacemaker.swap(replace(expected, archived=expected.last_timeline + 1), view)
        if (view := server.pacemaker.read()).record == expected:
            raise StepError("the CIB takes no change, so the restore may still take effect")
    return view


def publish_copies(server: Server, view: View | None) -> None:
    """Tell status and `muster data` which restored copies take up space here."""
    names = [name for name in NAMES if (server.directory / name).exists()]
    note = f"current;;a restored copy in {' and '.join(names)}" if names else None
    server.pacemaker.note(view, COPIES_TOPIC, note)


def _require_unchanged(server: Server, plan: Plan) -> tuple[View, Record]:
    view = server.pacemaker.read()
    record, former = view.record, plan.former
    if view.is_in_maintenance or not view.is_settled():
        raise StepError("the resource is unmanaged, or a member is missing and not yet fenced")
    if record is None or (record.generation, record.primary, record.timeline) != (
        (former.generation, former.primary, former.timeline)
    ):
        raise StepError("the primary has changed meanwhile")
    return view, record


def _stop_other_jobs(server: Server) -> None:
    for task in Task:
        if task is not Task.APPLY_SETTINGS:
            server.markers.job(task).stop()


def _retire(server: Server) -> None:
    """Shut down, and return once the archive has every commit: that is the way back."""
    demotion.shut_down(server, _SHUTDOWN)
    server.stop(_SHUTDOWN)
    _stop_other_jobs(server)  # a monitor may have started one a moment ago
    if not server.is_shut_down():
        raise StepError("the server has not shut down cleanly")
    if (archive := configuration.archive(server)) is None:
        raise StepError("the archive was removed")
    archive.push_waiting()


def _commit(server: Server, plan: Plan) -> None:
    timeline, segments = plan.record.timeline, [plan.last_segment]
    note = Replacement(plan.replaced_timeline, int(server.runtime.wall()) + 1)
    if plan.had_primary:  # it has just archived these
        marks = server.data.glob(f"pg_wal/archive_status/{note.timeline:08X}*")
        segments += (mark.stem for mark in marks if "." not in mark.stem)
    text = note.format() + tail.format_note(max(segments))
    plan.copy.mark_for_archiver(timeline, text if note.timeline else "")
    view, record = _require_unchanged(server, plan)
    atomic_files.replace(plan.copy.folder / EXPECTED, record.dumps().encode(), 0o644)
    log(f"{server.resource}: replacing timeline {note.timeline} by the restored {timeline}")
    server.pacemaker.swap(plan.record, view)
    with suppress(StepError):  # their promotion would be refused anyway
        for name in sorted(view.members.keys() - {server.node}):
            server.pacemaker.set_score(name, NEVER, view)


def _resume(server: Server) -> None:
    """Start the data that the record names. If that fails, Pacemaker recovers the instance."""
    view, pacemaker = read_outcome(server), server.pacemaker
    record, revision = view.record, view.copies.get(pacemaker.record_name)
    if is_committed(server, record) and revision.is_numbered:
        pacemaker.keeper.store(revision)  # a read stores nothing once quorum is lost
    if record is not None and complete(server, record):
        configuration.write_replication(server, voters=record.voters)
        server.markers.forget_database()
    startup.start(server, reads_archive=False, as_primary=True)
