"""Gives a cluster its database: at the founding, and after the loss of all nodes."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

from muster_agent.postgresql import rules
from muster_agent.postgresql.archive import succession
from muster_agent.postgresql.archive.pgbackrest import ArchiveError, Contents
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import promotion
from muster_agent.postgresql.pacemaker import (
    HOLDING,
    OVERRIDE,
    REPLICA,
    View,
    report,
)
from muster_agent.postgresql.programs import StepError, log
from muster_agent.postgresql.replication.rebuild import progress
from muster_agent.postgresql.restore import latest
from muster_agent.postgresql.restore.examination import DefectError
from muster_agent.postgresql.rules import Origin, Position, Record, Voters
from muster_agent.postgresql.server import Server, system_id
from muster_agent.postgresql.settings import configuration, secret, startup
from muster_common.messages.message import Message
from muster_common.messages.stores import postgresql as messages
from muster_common.postgresql.options import secret_name

COPYING = report("copying")
_FIRST_PAUSE, _LAST_PAUSE = 5.0, 3600.0  # seconds after a failed restore: each reads the archive


class Origination:
    """The standby job's steps while no member has the recorded database."""

    def __init__(self, server: Server, publish: Callable[[str], None]) -> None:
        self._server, self._pacemaker, self._report = server, server.pacemaker, publish
        self.installed = 0  # the number of databases that it has put in place
        self._failure, self._was_forced = "", False  # of the last restore
        self._pause, self._retry_at = _FIRST_PAUSE, 0.0

    def step(self, view: View) -> str:
        """Import, restore or create the database, if none is recorded or no member has it."""
        server, record = self._server, view.record
        is_forced = promotion.is_forced(self._pacemaker, view)
        held = {name: self._pacemaker.attribute(view, name, HOLDING) for name in view.members}
        origin = rules.origin(record, server.node, held)
        if origin is Origin.HELD:
            return COPYING
        if origin is Origin.UNKNOWN:
            silent = ", ".join(sorted(name for name, each in held.items() if each is None))
            return report("waiting", messages.MEMBER_UNHEARD, silent)
        if origin is Origin.CONFLICT and not is_forced:
            named = (name for name, each in sorted(held.items()) if each != rules.NO_DATA)
            return report("waiting", messages.DATA_CONFLICT, ", ".join(named))
        started = [name for name in view.online if self._pacemaker.attribute(view, name, REPLICA)]
        if origin is Origin.IMPORT:
            return self._import(view, held)
        if storage.own_system_id(server) is not None:
            return self._import(view, {server.node: held[server.node]}) if is_forced else COPYING
        # The others wait for a node that has claimed the record, even if its data has not arrived.
        has_claimed = origin is Origin.ABSENT and record and record.primary == server.node
        if not is_forced and not has_claimed and started[:1] != [server.node]:
            return COPYING
        return self._create(view, is_lost=origin is Origin.LOST, is_forced=is_forced)

    def _import(self, view: View, held: dict[str, str | None]) -> str:
        """Record the database that members have brought along; the election must hear them all."""
        own = storage.own_system_id(self._server)
        if own is not None and view.record is None:
            names = tuple(sorted(name for name, each in held.items() if each == own))
            contents = self._archived()
            is_archived = contents is not None and contents.system_id == own
            record = Record(own, promotion.new_generation(self._server), voters=Voters(names))
            record = _continue_archive(record, contents if is_archived else None)
            self._inherit(view, contents if is_archived else None)
            self._pacemaker.claim(record, None)
            log(f"imported the database {own} from {', '.join(names)}")
        return COPYING

    def _create(self, view: View, *, is_lost: bool, is_forced: bool) -> str:
        server = self._server
        if is_forced != self._was_forced:
            self._was_forced, self._pause, self._retry_at = is_forced, _FIRST_PAUSE, 0.0
        if server.runtime.monotonic() < self._retry_at:
            return self._failure
        contents = self._archived()
        if contents is not None and contents.has_backup:
            self._inherit(view, contents)
            return self._restore(view, is_forced=is_forced)
        name = secret_name(server.options.secret_id, view.cluster, server.resource)
        former = (secret.read(name) or {}).get("system_identifier") if name else None
        if (is_lost or former or contents) and not is_forced:
            evidence = f"the secret {name}" if former else "the archive" if contents else "the CIB"
            return report("waiting", messages.DATA_LOST, evidence)
        log("creating an empty database")
        staging = storage.stage(server, partial(storage.initialize, server))
        startup.lower_initial_limits(server, staging)
        install = partial(storage.install, server, staging)
        self._claim(view, self._draft(staging), install, is_forced=is_forced)
        return COPYING

    def _restore(self, view: View, *, is_forced: bool) -> str:
        """Restore all that the archive has. Only the override accepts less."""
        server = self._server
        log(f"restoring the database from {server.options.archive}")
        storage.stage(server, Path.rmdir)  # creates the directory, and deletes a partial copy
        try:
            built = latest.build(
                server, accepts_defects=is_forced, say=lambda text: self._report(progress(text))
            )
        except DefectError as failed:
            return self._postpone(messages.RESTORE_IMPERFECT, failed)
        except storage.LocationError:
            raise
        except (ArchiveError, StepError, OSError) as failed:
            return self._postpone(messages.RESTORE_FAILED, failed)
        findings = built.findings
        log("; ".join((f"restored {findings.backup.label}", *findings.defects, *findings.checks)))
        record = replace(self._draft(built.data), floor=built.end, timeline=built.end.timeline)
        if not self._claim(view, record, built.install, is_forced=is_forced):
            built.discard()
        return COPYING

    def _postpone(self, message: Message, why: Exception) -> str:
        self._failure = report("waiting", message, why)
        self._retry_at = self._server.runtime.monotonic() + self._pause
        self._pause = min(2 * self._pause, _LAST_PAUSE)
        return self._failure

    def _draft(self, data: Path) -> Record:
        server = self._server
        return Record(system_id(data), promotion.new_generation(server), server.node, is_new=True)

    def _claim(
        self, view: View, record: Record, install: Callable[[Record], None], *, is_forced: bool
    ) -> bool:
        """Record and install a database, unless a member has arrived with data meanwhile."""
        now = self._pacemaker.read()
        held = {name: self._pacemaker.attribute(now, name, HOLDING) for name in now.members}
        origin = rules.origin(now.record, self._server.node, held)
        if now.record == view.record and (is_forced or origin in {Origin.LOST, Origin.ABSENT}):
            self._pacemaker.claim(record, view.record)
            install(record)
            self._pacemaker.publish(OVERRIDE, None)
            self.installed += 1
            return True
        return False

    def _inherit(self, view: View, contents: Contents | None) -> None:
        if contents and (archive := configuration.archive(self._server)):
            succession.inherit(self._server, view, archive, contents.highest)

    def _archived(self) -> Contents | None:
        if (archive := configuration.archive(self._server)) is None:
            return None
        archive.configure()
        return archive.inspect()


def _continue_archive(record: Record, contents: Contents | None) -> Record:
    """Require the replay of the archive's last segment: a failed download looks like its end."""
    if contents is None:
        return record
    floor = Position(contents.timeline, contents.lsn + 1)
    return replace(record, floor=floor, archived=contents.highest)
