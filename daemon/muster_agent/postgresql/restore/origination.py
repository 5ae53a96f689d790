"""Gives a cluster its first database. A lost one waits for `muster data restore` (ADR 86)."""

import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from muster_agent.postgresql import rules
from muster_agent.postgresql.archive import succession
from muster_agent.postgresql.archive.pgbackrest import ArchiveError, Contents, ForeignArchiveError
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import promotion
from muster_agent.postgresql.pacemaker import HOLDING, OVERRIDE, REPLICA, View, report
from muster_agent.postgresql.programs import log
from muster_agent.postgresql.restore import tail
from muster_agent.postgresql.rules import Origin, Position, Record, Voters
from muster_agent.postgresql.server import Server, system_id
from muster_agent.postgresql.settings import configuration, secret, startup
from muster_common.messages.message import Message, abbreviate
from muster_common.messages.stores import postgresql as messages
from muster_common.postgresql.options import secret_name

COPYING = report("copying")
_PAUSE = 30.0  # seconds between two looks at the archive and EC2, while a person is awaited


def awaits_restore(server: Server, view: View) -> bool:
    """Return True if a member has found that only the archive can give the cluster a database."""
    reports = (server.pacemaker.attribute(view, name, REPLICA) or "" for name in view.online)
    return any(f";{messages.RESTORE_AWAITED.code};" in each for each in reports)


class Origination:
    """The standby job's steps while no member has the recorded database."""

    def __init__(self, server: Server) -> None:
        self._server, self._pacemaker = server, server.pacemaker
        self.installed = 0  # the number of databases that it has put in place
        self._is_configured = self._is_clone = False
        self._obstacle, self._retry_at = "", 0.0
        self._situation: tuple[Origin, bool] | None = None  # in which it has met that obstacle

    def step(self, view: View) -> str:
        """Import or create the database, if none is recorded or no member has it."""
        server, record = self._server, view.record
        is_forced = promotion.is_forced(self._pacemaker, view)
        held = {name: self._pacemaker.attribute(view, name, HOLDING) for name in view.members}
        origin = rules.origin(record, server.node, held)
        self._configure_archive()
        if self._situation == (origin, is_forced) and server.runtime.monotonic() < self._retry_at:
            return self._obstacle
        self._situation, self._retry_at = (origin, is_forced), 0.0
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
            return self._import(view, held, is_forced=is_forced)
        if storage.own_system_id(server) is not None:
            own = {server.node: held[server.node]}
            return self._import(view, own, is_forced=True) if is_forced else COPYING
        # The others wait for a node that has claimed the record, even if its data has not arrived.
        has_claimed = origin is Origin.ABSENT and record and record.primary == server.node
        if not is_forced and not has_claimed and started[:1] != [server.node]:
            return COPYING
        return self._create(view, is_lost=origin is Origin.LOST, is_forced=is_forced)

    def _import(self, view: View, held: dict[str, str | None], *, is_forced: bool) -> str:
        """Record the database that members have brought along; the election must hear them all."""
        server = self._server
        if (own := storage.own_system_id(server)) is None or view.record is not None:
            return COPYING
        if why := storage.describe_unknown_version(server.data):
            return self._postpone(messages.VERSION_UNKNOWN, why)
        if (contents := self._archived()) and contents.system_id != own:
            contents = None
        self._inherit(view, contents)
        # With older data, such as a snapshot's, the database would end where the archive does.
        if contents and contents.has_backup and not tail.has_reached(server, contents):
            if not is_forced:
                return self._await_restore(view, contents)
            self._pacemaker.publish(
                OVERRIDE, None
            )  # or the promotion would not wait for the replay
        names = tuple(sorted(name for name, each in held.items() if each == own))
        record = Record(own, promotion.new_generation(server), voters=Voters(names))
        self._pacemaker.claim(_continue_archive(record, contents), None)
        log(f"imported the database {own} from {', '.join(names)}")
        return COPYING

    def _create(self, view: View, *, is_lost: bool, is_forced: bool) -> str:
        server = self._server
        contents = self._archived()
        if contents is not None and contents.has_backup:
            self._inherit(view, contents)
            return self._await_restore(view, contents)
        name = secret_name(server.options.secret_id, view.cluster, server.resource)
        former = (secret.read(name) or {}).get("system_identifier") if name else None
        if (is_lost or former or contents) and not is_forced:
            evidence = f"the secret {name}" if former else "the archive" if contents else "the CIB"
            return report("waiting", messages.DATA_LOST, evidence)
        log("creating an empty database")
        staging = storage.stage(server, partial(storage.initialize, server))
        if why := storage.describe_unknown_version(staging):
            return self._postpone(messages.VERSION_UNKNOWN, why)
        startup.prepare_new_database(server, staging)
        install = partial(storage.install, server, staging)
        self._claim(view, self._draft(staging), install, is_forced=is_forced)
        return COPYING

    def _await_restore(self, view: View, contents: Contents) -> str:
        """No archive proves that it is complete: a primary that cannot reach it commits on."""
        volumes = "EC2 did not list the kept volumes"
        with suppress(ArchiveError, OSError):
            kept = succession.list_kept_volumes(self._server, view.cluster)
            volumes = f"kept volumes: {abbreviate(kept) or 'none'}"
        ended = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(contents.time))
        detail = f"the archive has nothing after {ended}; {volumes}"
        return self._postpone(messages.RESTORE_AWAITED, detail)

    def _postpone(self, message: Message, detail: str) -> str:
        self._obstacle = report("waiting", message, detail)
        self._retry_at = self._server.runtime.monotonic() + _PAUSE
        return self._obstacle

    def _configure_archive(self) -> None:
        """A restore may run on any member, and needs what only Pacemaker's environment tells."""
        if not self._is_configured and (archive := configuration.archive(self._server)):
            with suppress(OSError):
                archive.configure()
                self._is_configured = True

    def _draft(self, data: Path) -> Record:
        server = self._server
        return Record(system_id(data), promotion.new_generation(server), server.node, is_new=True)

    def _claim(
        self, view: View, record: Record, install: Callable[[Record], None], *, is_forced: bool
    ) -> None:
        """Record and install a database, unless a member has arrived with data meanwhile."""
        now = self._pacemaker.read()
        held = {name: self._pacemaker.attribute(now, name, HOLDING) for name in now.members}
        origin = rules.origin(now.record, self._server.node, held)
        if now.record == view.record and (is_forced or origin in {Origin.LOST, Origin.ABSENT}):
            self._pacemaker.claim(record, view.record)
            install(record)
            self._pacemaker.publish(OVERRIDE, None)
            self.installed += 1

    def _inherit(self, view: View, contents: Contents | None) -> None:
        if contents and (archive := configuration.archive(self._server)):
            with suppress(ForeignArchiveError):  # a malformed owner must not prevent a restore
                self._is_clone = succession.inherit(
                    self._server, view, archive, contents.highest, is_clone=self._is_clone
                )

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
