"""The primary's periodic check of its archive, and what status learns from it."""

from contextlib import suppress
from functools import partial

from muster_agent.postgresql.archive import succession
from muster_agent.postgresql.archive.catalog import Catalog
from muster_agent.postgresql.archive.pgbackrest import Archive, ArchiveError, ForeignArchiveError
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import REPLICA, View, report
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration
from muster_common.messages.stores import postgresql as messages
from muster_common.postgresql.options import BACKUP_CODE, BACKUP_TOPIC, DAMAGE_TOPIC
from muster_common.replicas.model import TOPIC

# It leaves nothing behind. A session that waits for a standby outlives its client.
_COMMIT = """SELECT pg_terminate_backend(pid) FROM pg_stat_activity
WHERE application_name = 'muster-backup'; SET application_name = 'muster-backup';
SET synchronous_commit = on; SELECT lo_unlink(lo_create(0))"""
_PATIENCE = 60.0  # seconds


def maintain(server: Server, view: View) -> str:
    """Take the backup that is due. Return the report of a failure, or ""."""
    try:
        if (archive := configuration.archive(server)) is not None:
            _check(server, view, archive)
            if why := storage.describe_unknown_version(server.data):
                return report("current", messages.VERSION_UNKNOWN, why)
    except ForeignArchiveError as refused:
        return report("current", messages.ARCHIVE_FOREIGN, refused)
    except (ArchiveError, StepError, OSError) as failed:
        return report("current", messages.ARCHIVE_FAILED, failed)
    return ""


def _check(server: Server, view: View, archive: Archive) -> None:
    verify = partial(_require_commit, server, view)
    back_up = partial(archive.maintain, partial(_observe, server, view), verify)
    archive.configure()
    succession.note_members(archive)
    try:
        succession.renew(server, view, archive)
    except (ArchiveError, StepError, OSError):
        with suppress(ForeignArchiveError):  # a failure to update the owner prevents no backup
            back_up()
        raise
    back_up()


def _require_commit(server: Server, view: View) -> None:
    """Restores follow the newest backup, so a primary that has outlived its fence takes none."""
    try:
        # Without voters, as after a restore, it can have no successor.
        if view.record and view.record.voters.names:
            server.query(_COMMIT, timeout=_PATIENCE)
    except StepError as failed:
        raise StepError(f"a backup waits until a standby acknowledges a commit: {failed}") from None


def _observe(server: Server, view: View, catalog: Catalog | None) -> None:
    if catalog is not None:
        server.markers.write_memo(Memo.ARCHIVED, str(catalog.highest))
    backups = catalog.backups if catalog else ()
    good = next((each for each in reversed(backups) if not each.is_damaged), None)
    damage = None
    if backups and (newest := backups[-1]).is_damaged:
        fallback = f"the last good backup is {good.label}" if good else "there is no good backup"
        detail = f"{newest.label} has wrong checksums; {fallback}"
        damage = report("current", messages.BACKUP_DAMAGED, detail)
    with suppress(StepError):
        server.pacemaker.note(None, DAMAGE_TOPIC, damage)
        age = f"{good.time} {good.label}" if good else _find_first_attempt(server, view)
        server.pacemaker.note(None, BACKUP_TOPIC, f"current;{BACKUP_CODE};{age}")


def _find_first_attempt(server: Server, view: View) -> str:
    """Return since when this node has awaited a good backup. One that hangs reports no failure."""
    name = f"{REPLICA}{server.resource}{TOPIC}{BACKUP_TOPIC}"
    reported = (view.members[server.node].attributes.get(name) or "").rpartition(";")[2]
    return reported if reported.isdecimal() else str(int(server.runtime.wall()))
