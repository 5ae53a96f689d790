"""Copies or rewinds a standby's data, and makes room for that (ADR 69)."""

import errno
import re
import shutil
from collections import Counter
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path

from muster_agent.postgresql import scores, sessions, timelines
from muster_agent.postgresql.archive.pgbackrest import ArchiveError
from muster_agent.postgresql.directory import replaced, storage, tablespaces
from muster_agent.postgresql.directory.replaced import format_size
from muster_agent.postgresql.pacemaker import HOLDING, REPLICA, UNUSABLE, report
from muster_agent.postgresql.programs import StepError, log, output
from muster_agent.postgresql.replication import discarded, slots, wal
from muster_agent.postgresql.rules import NO_DATA, Record, has_diverged
from muster_agent.postgresql.server import Server, State, system_id
from muster_common.messages.stores import postgresql as messages

_FIRST_PAUSE, _LONGEST_PAUSE = 5.0, 300.0  # seconds
_RECHECK = 30.0  # seconds: the longest pause after a failure that cost the primary no checkpoint
_HEADROOM = 1.1
_RESERVE, _KEPT_FREE = 0.1, 0.2  # shares of a volume that stay free during a copy, and after it
_COPIED = "copying;progress;copied "
_CHECKING = "copying;progress;it checks that the primary's data can be read"
_REWINDING = "copying;progress;it is being rewound"
_REPLACING = (_COPIED, _REWINDING)
_WORKING = (*_REPLACING, _CHECKING)
_HAS_FILE = "SELECT 1 FROM pg_stat_file('{}', true) WHERE size IS NOT NULL"
_SIZES = "SELECT oid, pg_tablespace_size(oid) FROM pg_tablespace"
_PROGRESS = """SELECT backup_streamed, backup_total FROM pg_stat_progress_basebackup
JOIN pg_stat_activity USING (pid) WHERE application_name = '{}' AND backup_total > 0"""
_SESSION = """SELECT current_database(), backend_type, timeline_id,
current_setting('is_superuser') FROM pg_stat_activity, pg_control_checkpoint()
WHERE pid = pg_backend_pid()"""
# pg_rewind meets these errors before its first write.
_UNTOUCHED = re.compile(
    "connection to server (at|on) |could not connect to server|must be shut down cleanly"
    "|could not find (previous WAL record|common ancestor)"
)


class _NoRoomError(StepError):
    """A volume is too small for the copy."""


class _PostponedError(StepError):
    """Nothing has failed, but it is too early."""


def is_redundant(record: Record, node: str, generation: str, primary: State) -> bool:
    """Return True if the primary has every acknowledged commit of a node's data. Pure.

    Within a generation, each promotion had proof that it lost none.

    Args:
        record: read in a settled, quorate partition.
        node: where the data is.
        generation: the data's.
        primary: the answer of `record.primary`, just now.
    """
    return (
        record.primary not in {"", node}
        and generation == record.generation
        and primary.is_primary
        and primary.system_id == record.system_id
        and primary.replayed >= record.floor
        and primary.replayed.timeline >= record.timeline
    )


def is_last_standby(
    record: Record, node: str, holdings: Mapping[str, str | None], unusable: Collection[str] = ()
) -> bool:
    """Return True if a node must keep its data while no standby streams. Pure.

    That is the last by name of the standbys that have usable data, or else any data. An order needs
    no claim, which could be late or lost. `holdings` are those of the online standbys.
    """
    holders = [name for name, held in holdings.items() if held == record.system_id]
    return node == max(holders, key=lambda name: (name not in unusable, name), default=node)


def progress(text: str, state: str = "copying") -> str:
    """Return a report whose text status shows as the evidence of its general finding."""
    return f"{state};progress;{text}"


class Rebuild:
    """The attempts of one standby job. `copy` and `rewind` return what to report."""

    def __init__(self, server: Server, publish: Callable[[str], None]) -> None:
        self._server, self._publish = server, publish
        self._pacemaker = server.pacemaker
        self._source, self._attempts, self._due = ("", ""), 0, 0.0
        self._waits = 0  # for a volume; unlike attempts, they cost the primary no checkpoint
        self._outcome = report("copying")
        self._ran_out = False  # of space, in the middle of a copy
        self._was_working = False  # the server, before it was stopped to make room
        self.completed = 0  # copies and rewinds

    def copy(self, record: Record) -> str:
        """Replace the data with a copy of the primary's, unless a pause is still running."""
        return self._attempt(record, self._copy)

    def rewind(self, record: Record) -> str:
        """Discard the WAL that the primary lacks; nothing in it was acknowledged."""
        return self._attempt(record, self._rewind)

    def invalidate(self, record: Record) -> str:
        """Keep data that cannot be rewound from starting, until a copy has replaced it.

        If that copy failed, the server would replay the primary's WAL over its own changes.
        """
        log(f"{self._server.resource}: the data has diverged from {record.primary}'s")
        try:
            storage.mark_diverged(self._server)  # first: the evidence may not outlast a power cut
        finally:
            self._server.stop(60)
        return report("copying")

    def _stop_diverged(self, record: Record) -> None:
        self._server.stop(60)
        # After a restore or a forced promotion, this WAL may have acknowledged commits.
        if (now := self._pacemaker.read().record) is None or now.generation != record.generation:
            raise _PostponedError("the database has changed meanwhile")

    def _attempt(self, record: Record, work: Callable[[Record], None]) -> str:
        if (source := (record.primary, record.generation)) != self._source:
            self._source, self._attempts, self._due = source, 0, 0.0
            self._ran_out, self._waits = False, 0
        if self._server.runtime.monotonic() < self._due:
            return self._outcome
        # Successes count too: a copy that is outdated at once must not be repeated without a pause.
        pause = _back_off(self._attempts, _LONGEST_PAUSE)
        try:
            work(record)
            self._outcome, self.completed = report("copying"), self.completed + 1
        except _PostponedError as reason:
            self._outcome = progress(str(reason))
            return self._outcome
        except (_NoRoomError, storage.LocationError) as failed:
            is_full = isinstance(failed, _NoRoomError)
            message = messages.NO_ROOM if is_full else messages.TABLESPACE_UNUSABLE
            self._due = self._server.runtime.monotonic() + _back_off(self._waits, _RECHECK)
            self._outcome, self._waits = report("waiting", message, failed), self._waits + 1
            return self._outcome
        except (StepError, ArchiveError, OSError) as failed:
            detail = f"attempt {self._attempts + 1} failed, the next follows after {pause:.0f} s"
            is_full = "No space left" in str(failed) or getattr(failed, "errno", 0) == errno.ENOSPC
            self._ran_out |= is_full
            message = messages.NO_ROOM if is_full else messages.STEP_FAILED
            self._outcome = report("copying", message, f"{detail}: {failed}")
        self._attempts, self._due = self._attempts + 1, self._server.runtime.monotonic() + pause
        return self._outcome

    # --- the copy ---

    def _copy(self, record: Record) -> None:
        server = self._server
        locations = tablespaces.of_member(server, record.primary)
        try:
            staging = storage.stage(server, lambda to: self._fill(to, record, locations), locations)
        except (StepError, OSError):
            with suppress(StepError, OSError):
                storage.clear_staging(server, locations)
            raise
        storage.install(server, staging, record, locations)
        with suppress(StepError, OSError):
            folders = (server.data, *locations.values())
            wanted = {each: shutil.disk_usage(each).total * _KEPT_FREE for each in folders}
            self._delete_replaced(record, wanted)

    def _fill(self, target: Path, record: Record, locations: tablespaces.Locations) -> None:
        server = self._server
        self._make_room(record, self._sizes(record, locations))
        log(f"copying the database from {record.primary}")
        argv = [*self._base_backup(record), f"--pgdata={target}"]
        for oid, location in locations.items():
            paths = (location, tablespaces.workspace(server, oid, location))
            argv.append("-T" + "=".join(str(each).replace("=", r"\=") for each in paths))
        copy, observe = partial(sessions.run_client, argv), partial(self._publish_progress, record)
        output(server.runtime.watch(copy, 3, observe))
        if system_id(target) != record.system_id:
            raise StepError(f"{record.primary} sent another database")
        timelines.reserve_skipped(target)

    def _publish_progress(self, record: Record) -> None:
        query = _PROGRESS.format(slots.name(self._server.node))
        with suppress(StepError):
            for done, total in self._server.query(query, record.primary):
                percent = int(done) * 20 // int(total) * 5  # each change makes the scheduler run
                self._publish(f"{_COPIED}{percent} % of {format_size(int(total))}")

    def _base_backup(self, record: Record) -> list[str]:
        server = self._server
        source = f"{server.conninfo(record.primary)} application_name={slots.name(server.node)}"
        argv = [str(server.program("pg_basebackup")), f"--dbname={source}", "--checkpoint=fast"]
        # Otherwise no standby could copy a restore whose bad pages its owner has accepted.
        accepted = _HAS_FILE.format(storage.DAMAGE_ACCEPTED + record.generation)
        return argv + ["--no-verify-checksums"] * bool(server.query(accepted, record.primary))

    def _sizes(self, record: Record, locations: tablespaces.Locations) -> dict[Path, float]:
        """Return the bytes that the copy takes, by one folder of each volume."""
        server = self._server
        folders: dict[int, Path] = {}
        sizes: dict[Path, float] = {}
        for oid, size in server.query(_SIZES, record.primary, 600):
            folder = locations.get(oid, server.data)
            folder = server.directory if folder.is_relative_to(server.data) else folder
            folder = folders.setdefault(folder.stat().st_dev, folder)
            sizes[folder] = sizes.get(folder, 0) + int(size or 0) * _HEADROOM
        return sizes

    # --- room ---

    def _make_room(self, record: Record, sizes: Mapping[Path, float]) -> None:
        """Delete redundant data if the copy does not fit beside it: the node's own last."""
        server = self._server
        ample = {
            folder: size + min(size, shutil.disk_usage(folder).total * _RESERVE)
            for folder, size in sizes.items()
        }
        if self._ran_out:
            ample = {folder: shutil.disk_usage(folder).total for folder in sizes}
        if not _short(ample):
            return
        generations, has_data = replaced.generations(server), bool(storage.own_system_id(server))
        if has_data:
            generations[server.data] = storage.last_generation(server)
        redundant = [path for path, each in generations.items() if self._is_proven(record, each)]
        freed = sum(map(replaced.usage, redundant), Counter[int]())
        if short := _short({key: size - freed[key.stat().st_dev] for key, size in sizes.items()}):
            is_kept = has_data and server.data not in redundant
            raise _NoRoomError(
                f"it takes {format_size(sizes[short])} in {short},"
                f" and {format_size(shutil.disk_usage(short).free)} are free"
                + f"; {server.data} is kept, as it may have commits that the primary lacks"
                * is_kept
            )
        self._delete_replaced(record, ample)
        if server.data in redundant and _short(ample):
            self._discard(record)

    def _delete_replaced(self, record: Record, wanted: Mapping[Path, float]) -> None:
        for path, generation in replaced.generations(self._server).items():
            if _short(wanted) and self._is_proven(record, generation):
                replaced.delete(path)

    def _discard(self, record: Record) -> None:
        server = self._server
        self._was_working = self._has_working_copy(record, server.node)
        self._await_turn(record)
        self._read_primary(record)
        server.stop(60)
        # Each stops before it asks again, so two standbys cannot rely on each other.
        self._await_turn(record)
        if not self._is_proven(record, storage.last_generation(server)):
            raise StepError(f"{record.primary} is no longer the primary")
        scores.rate_self(self._pacemaker, scores.Fitness.DOWN)
        self._pacemaker.publish(HOLDING, NO_DATA)
        replaced.delete(storage.set_aside(server))

    def _await_turn(self, record: Record) -> None:
        """Return only if another standby streams, or is sure to keep its data."""
        server, pacemaker = self._server, self._pacemaker
        streaming = "SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'"
        voters = {name[:63] for name in record.voters.names if name != server.node}
        if voters.intersection(row[0] for row in server.query(streaming, record.primary)):
            return
        view = pacemaker.read()
        others = [name for name in view.online if name not in {server.node, record.primary}]
        holdings = {name: pacemaker.attribute(view, name, HOLDING) for name in others}
        holdings[server.node] = storage.own_system_id(server)
        reports = [pacemaker.attribute(view, name, REPLICA) or "" for name in others]
        unusable = [name for name in view.online if pacemaker.attribute(view, name, UNUSABLE)]
        if server.node not in unusable and holdings[server.node] == record.system_id:
            # A report may be late or wrong. Only a running server replaces usable data.
            for name in others:
                if name in unusable or not self._has_working_copy(record, name):
                    del holdings[name]
            unusable += [] if self._was_working else [server.node]
        is_last = is_last_standby(record, server.node, holdings, unusable)
        if not is_last and not any(each.startswith(_REPLACING) for each in reports):
            return
        if any(each == report("copying") or each.startswith(_WORKING) for each in reports):
            self._due = self._server.runtime.monotonic() + _FIRST_PAUSE
            raise _PostponedError("it keeps its data until another standby has finished its copy")
        raise _NoRoomError(
            f"it does not fit beside {server.data}, which is kept until another standby streams"
        )

    def _has_working_copy(self, record: Record, node: str) -> bool:
        """Return True if a standby has replayed its WAL, and that is in the primary's history."""
        server = self._server
        with suppress(StepError):
            state, end = server.state(node), server.state(record.primary).replayed
            if state.position and not state.is_primary and state.system_id == record.system_id:
                history = wal.Source.read(server, record.primary, end).history
                return not has_diverged(state.replayed, end, history)
        return False

    def _read_primary(self, record: Record) -> None:
        """Have the primary read all that a copy would, and verify its checksums."""
        command = self._base_backup(record)
        if "--target=" in output(sessions.run_client([command[0], "--help"], 30)):  # PostgreSQL 15
            self._publish(_CHECKING)
            # Without the WAL, it would wait for the archive.
            output(sessions.run_client([*command, "--target=blackhole", "--wal-method=fetch"]))
        elif tablespaces.of_member(self._server, record.primary):  # a stream holds only one
            raise _NoRoomError(
                f"it does not fit beside {self._server.data}, which may have the last good copy of"
                " a page: before PostgreSQL 15, only a copy verifies the primary's tablespaces"
            )
        else:
            self._publish(_CHECKING)
            command += ["--pgdata=-", "--format=tar", "--wal-method=fetch"]
            output(sessions.run_client(["/bin/sh", "-c", 'exec "$@" >/dev/null', "--", *command]))

    def _is_proven(self, record: Record, generation: str) -> bool:
        """Ask the cluster and the primary again. Raises StepError."""
        primary = self._server.state(record.primary)
        view = self._pacemaker.read()
        now = view.record
        if now is None or now.primary != record.primary or view.is_in_maintenance:
            return False
        return view.is_settled() and is_redundant(now, self._server.node, generation, primary)

    # --- the rewind ---

    def _rewind(self, record: Record) -> None:
        server = self._server
        [[database, kind, timeline, is_superuser]] = server.query(_SESSION, record.primary)
        if kind == "walsender":  # pg_rewind needs an ordinary connection, and pg_basebackup none
            if self._attempts < 2:
                raise StepError(f"{record.primary} has no free connection for pg_rewind")
            self._copy(record)
            return
        # Before PostgreSQL 16, pg_rewind takes the source's timeline from its last checkpoint.
        if int(timeline) != server.state(record.primary).replayed.timeline:
            raise _PostponedError(f"it waits for a checkpoint on {record.primary}")
        self._publish(_REWINDING)
        self._stop_diverged(record)
        aside = storage.keep_last_wal(server)
        log(f"rewinding to {record.primary}; keeping the former WAL in {aside}")
        discarded.note(server, record, aside)
        storage.invalidate(server)
        source = f"--source-server={server.conninfo(record.primary)} dbname={database}"
        source += f" options='{sessions.LOCAL_OPTIONS}'" if is_superuser == "on" else ""
        target = (f"--target-pgdata={server.data}", "--no-ensure-shutdown")
        ran = sessions.run_client([server.program("pg_rewind"), source, *target])
        if _UNTOUCHED.search(ran.stderr) if ran.returncode else "no rewind required" in ran.stderr:
            storage.mark_diverged(server)
        output(ran)
        end = server.state(record.primary).replayed
        wal.complete_rewind(server, wal.Source.read(server, record.primary, end))
        storage.set_generation(server, record.generation)


def _back_off(count: int, longest: float) -> float:
    return min(_FIRST_PAUSE * 2.0 ** min(count, 10), longest)


def _short(wanted: Mapping[Path, float]) -> Path | None:
    """Return a folder with fewer free bytes than are wanted."""
    return next((key for key, size in wanted.items() if shutil.disk_usage(key).free < size), None)
