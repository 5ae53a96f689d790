"""The background job of an unpromoted instance. It ends once the node streams as a voter.

Each pass reads the cluster and takes one step, so the job can be killed and started at any time.
"""

from collections.abc import Callable, Collection
from contextlib import suppress

from muster_agent.postgresql import rules, scores, timelines
from muster_agent.postgresql.archive import succession
from muster_agent.postgresql.archive.pgbackrest import ArchiveError
from muster_agent.postgresql.directory import damage, storage, tablespaces
from muster_agent.postgresql.election import inquiry, promotion, readiness, refusal, replay, strays
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.pacemaker import (
    HOLDING,
    OVERRIDE,
    REPLICA,
    SCORE,
    UNUSABLE,
    View,
    report,
)
from muster_agent.postgresql.programs import NotRunError, StepError, log
from muster_agent.postgresql.replication import divergence, prefix, wal, wal_end
from muster_agent.postgresql.replication.rebuild import Rebuild, progress
from muster_agent.postgresql.restore import restoration
from muster_agent.postgresql.restore.origination import COPYING, Origination
from muster_agent.postgresql.rules import Position, Record
from muster_agent.postgresql.scores import Fitness
from muster_agent.postgresql.server import Server, State
from muster_agent.postgresql.settings import configuration, secret, startup
from muster_common.messages.stores import postgresql as messages
from muster_common.pacemaker.attributes import WAL_END

_BRISK = 20.0  # seconds for which the job polls quickly, and reports no obstacle
_RETRY = 60.0  # seconds between two starts of damaged data, which somebody may repair
_AWAITS_WAL = report("copying", messages.AWAITS_WAL)
_ASTRAY = "it waits for a timeline that was abandoned"
_SENDER = """SELECT application_name, state, coalesce(replay_lsn - '0/0', 0)
FROM pg_stat_replication WHERE state IN ('streaming', 'catchup') ORDER BY backend_start"""


class _EndedError(Exception):
    """The server is down or hangs; the monitor reports that to Pacemaker."""


class Standby:
    """Brings this node's data up to date, or makes it a candidate while no node is primary."""

    def __init__(self, server: Server) -> None:
        self._server, self._runtime = server, server.runtime
        self._pacemaker = server.pacemaker
        self._has_run = server.is_running
        self._began = self._runtime.monotonic()
        self._reported: str | None = None
        self._silence: StepError | None = None  # why the primary did not answer
        self._is_damaged = self._has_copied = False
        self._rebuild, self._catch_up = Rebuild(server, self._report), wal.CatchUp(server)
        self._origination = Origination(server)
        self._replay = wal_end.ReplayWatch(server)
        self._compared = ""  # the generation whose primary has been asked for this node's WAL
        self._is_opening = False  # since this job has started the server
        self._started_at = self._runtime.wall()
        self._damage, self._retry_at = (
            "",
            0.0,
        )  # the report of a start that failed without a primary

    def run(self) -> None:
        """Take steps until the node is a voter, or its server has failed."""
        self._server.markers.mark_joining()
        self._server.markers.write_memo(Memo.FAILURE, "")
        while (outcome := self.step()) is not None:
            is_early = self._is_early()
            # At a start or a failover the other nodes need a moment too.
            self._report(COPYING if is_early and outcome.startswith("waiting") else outcome)
            self._runtime.sleep(0.5 if is_early else 3.0)
        self._pacemaker.publish(OVERRIDE, None)
        self._pacemaker.publish(REPLICA, None)
        self._server.markers.mark_following()
        storage.clear_staging(self._server, tablespaces.of_directory(self._server.data))

    def step(self) -> str | None:
        """Take one step, and return what to report; None when the job is done."""
        try:
            return self._step(self._pacemaker.read())
        except _EndedError as ended:
            if self._server.markers.read_memo(Memo.INTERRUPTED):
                self._server.markers.write_memo(Memo.INTERRUPTED, "")
                self._is_opening = False
                return self._restart("it has to load a refusal")
            self._server.markers.write_memo(Memo.FAILURE, str(ended))
            raise
        except ArchiveError as failed:
            return report("waiting", messages.ARCHIVE_UNREADABLE, failed)
        except secret.SecretError as failed:
            return report("waiting", messages.SECRET_FAILED, failed)
        except storage.LocationError as failed:
            return report("waiting", messages.TABLESPACE_UNUSABLE, failed)
        except (StepError, OSError) as failed:
            return report("copying", messages.STEP_FAILED, failed)

    def _is_early(self) -> bool:
        return self._runtime.monotonic() < self._began + _BRISK

    def _report(self, value: str) -> None:
        if value != self._reported:
            with suppress(StepError):
                self._pacemaker.publish(REPLICA, value)
                self._reported = value
                log(f"{self._server.resource}: {value}")

    def _step(self, view: View) -> str | None:
        server, record = self._server, view.record
        if view.is_in_maintenance:
            return self._reported or COPYING
        if record is not None and restoration.complete(server, record):
            self._has_run, self._retry_at = server.is_running, 0.0
        self._publish_holding(view)
        if point := storage.unmounted(server):
            return report("waiting", messages.UNMOUNTED, point)
        own = storage.own_system_id(server)
        if own == "unreadable" or (record is not None and own not in {None, record.system_id}):
            return self._with_unknown_data(view, record)
        if record is None:
            return self._originate(view)
        primary = self._primary(view, record)
        is_forced = self._is_forced(view) and storage.generation(server) != storage.REWINDING
        is_usable = storage.is_usable(server, record) and not (self._is_damaged and primary)
        if own is None or not (is_usable or (is_forced and not primary)):
            self._stop_if_diverged(view)
            if primary is None:
                return self._await_data(view, record, own)
            is_adopted = own is not None and self._adopt(record)
            return COPYING if is_adopted else self._replace(self._rebuild.copy, record)
        if server.node in record.holders and not storage.is_diverged(server):
            storage.set_generation(server, record.generation)
        if primary is not None:
            inquiry.withdraw(self._pacemaker, view)
        if not server.is_running:
            return self._verify_history(view, record, primary) or self._start(record, primary)
        return self._with_running_server(view, record, primary)

    def _stop_if_diverged(self, view: View) -> None:
        """Complete an interrupted stop, or end a forced start that a primary has overtaken."""
        if storage.is_diverged(self._server):
            self._server.stop(60)
            self._has_run = False
            scores.rate_self(self._pacemaker, Fitness.DOWN, view)

    def _verify_history(self, view: View, record: Record, primary: State | None) -> str:
        """Return the report of a former primary that must not start yet, or ""."""
        server = self._server
        divergence.reserve_own_timeline(server, view, record)
        timeline = divergence.find_unverified_timeline(server, record)
        if not timeline or storage.is_diverged(server):
            return ""
        if primary is not None:
            has_clash = divergence.has_clash(server, record, primary, timeline)
            return self._replace(self._rebuild.invalidate, record) if has_clash else ""
        if timeline == record.timeline:  # the cluster has given that number to another node
            return self._replace(self._rebuild.invalidate, record)
        if timeline > record.timeline or self._is_forced(view):
            return ""
        # It is no holder, so no election needs it.
        return self._await_data(view, record, record.system_id)

    def _publish_holding(self, view: View) -> None:
        server, record = self._server, view.record
        held = storage.holding(server)
        is_unusable = record and held == record.system_id and not storage.is_usable(server, record)
        is_unusable = is_unusable or (self._is_damaged and not server.is_running)
        for name, value in ((UNUSABLE, "true" if is_unusable else None), (HOLDING, held)):
            if (self._pacemaker.attribute(view, server.node, name) or None) != value:
                self._pacemaker.publish(name, value)

    def _with_running_server(self, view: View, record: Record, primary: State | None) -> str | None:
        server = self._server
        if server.is_opening:
            if primary is not None:
                return self._follow_closed(record)
            return self._unreachable(view, record, "behind") or self._stand_closed(view, record)
        self._is_opening = False
        try:
            state = server.state()
        except StepError as silent:
            raise _EndedError(silent) from None
        if primary is None:
            return self._unreachable(view, record, "behind") or self._update_candidacy(view, record)
        return self._follow(record, state, primary)

    def _with_unknown_data(self, view: View, record: Record | None) -> str:
        """Leave data alone, unless it is this cluster's and has only lost its identifier."""
        server = self._server
        if record and storage.has_lost_control_file(server):
            if self._primary(view, record):
                return self._replace(self._rebuild.copy, record)
            return report("waiting", messages.DATA_DAMAGED, "pg_control is missing or corrupt")
        return report("waiting", messages.FOREIGN_DATA, server.data)

    def _primary(self, view: View, record: Record) -> State | None:
        """Return the state of the recorded primary, if it confirms that it is."""
        self._silence = None
        if refusal.adopt(self._server, view, record):
            return None
        if record.primary not in view.online or record.primary == self._server.node:
            return None
        try:
            state = self._server.state(record.primary)
        except StepError as silent:
            self._silence = silent
            return None
        return state if state.is_primary and state.system_id == record.system_id else None

    def _unreachable(self, view: View, record: Record, state: str) -> str:
        """Return the report of a node that is cut off from a primary that still serves, or ""."""
        is_serving = self._pacemaker.attribute(view, record.primary, SCORE) in scores.SERVING
        if self._silence is None or not is_serving or self._server.node in record.holders:
            return ""
        if self._is_early():
            return report(state)
        return report(state, messages.STEP_FAILED, self._silence)

    def _is_forced(self, view: View) -> bool:
        return promotion.is_forced(self._pacemaker, view)

    # --- with a primary ---

    def _adopt(self, record: Record) -> bool:
        """Take data of another generation into this one, if the primary has all of its WAL."""
        server = self._server
        is_spoilt = self._is_damaged or storage.generation(server) == storage.REWINDING
        if is_spoilt or storage.is_diverged(server) or self._compared == record.generation:
            return False
        server.stop(60)
        self._has_run = False
        if is_prefix := prefix.is_prefix(server, record.primary):
            log(f"{server.resource}: {record.primary} has all of its WAL, so it needs no copy")
            storage.set_generation(server, record.generation)
        self._compared = record.generation
        return is_prefix

    def _replace(self, attempt: Callable[[Record], str], record: Record) -> str:
        """Copy, rewind or invalidate the data. Each may stop the server."""
        completed = self._rebuild.completed
        try:
            outcome = attempt(record)
        finally:
            self._has_run = self._server.is_running
        if self._rebuild.completed > completed:
            self._began, self._catch_up = self._runtime.monotonic(), wal.CatchUp(self._server)
            self._has_copied |= attempt == self._rebuild.copy
            self._is_damaged = False
        return outcome

    def _start(self, record: Record, primary: State | None) -> str:
        server = self._server
        if primary is None and self._runtime.monotonic() < self._retry_at:
            return self._damage
        if self._has_run and self._is_opening:
            return self._after_failed_start("the server has ended", record, primary)
        if self._has_run:
            return self._fail("the server has ended", primary)
        if not server.program("postgres").exists():
            return report("waiting", messages.VERSION_MISSING, server.data)
        try:
            storage.free_port(server)
        except StepError as taken:
            return report("waiting", messages.PORT_TAKEN, taken)
        if primary is not None:  # the replay of CREATE TABLESPACE fails without the location
            storage.prepare_locations(server, tablespaces.of_member(server, record.primary))
            if not self._remove_strays(record, primary):
                return self._replace(self._rebuild.invalidate, record)
        if (archive := configuration.archive(server)) is not None:
            # Only a restore needs instance metadata now; the primary configures it again.
            with suppress(*((OSError,) if record.timeline else ())):
                archive.configure()
                succession.note_members(archive)
        if record.timeline == 0:  # a monitor may have seen the last failure before its job did
            self._supply_missing()
        if storage.is_diverged(server):
            configuration.write_replication(server)
        else:
            configuration.follow(server, record)
        self._started_at = self._runtime.wall()
        try:
            startup.start(server, reads_archive=record.timeline == 0)
        except StepError as failed:
            return self._after_failed_start(failed, record, primary)
        self._has_run, self._is_opening = True, server.is_opening
        self._replay = wal_end.ReplayWatch(server)
        return COPYING

    def _remove_strays(self, record: Record, primary: State) -> bool:
        try:
            source = wal.Source.read(self._server, record.primary, primary.replayed)
            return strays.remove(self._server, source)
        except NotRunError:  # unchecked, it might take the primary's WAL for its own
            raise
        except (StepError, OSError):  # then the start shows what is wrong
            return True

    def _after_failed_start(self, why: object, record: Record, primary: State | None) -> str:
        # It refuses to start once it has fetched the history of a timeline that it has left.
        timeline = int(self._server.control()["Latest checkpoint's TimeLineID"])
        history = self._server.data / f"pg_wal/{timeline + 1:08X}.history"
        with suppress(StepError, OSError):
            has_served = record.timeline or not record.is_new  # an imported record has no timeline
            is_stuck = primary is None and has_served and history.exists()
            if is_stuck and strays.remove_unreachable(self._server):
                self._has_run = self._is_opening = False
                return COPYING
        if primary is None or not history.exists() or self._rebuild.completed:
            return self._fail(why, primary)
        if damage.is_only_shortage(self._started_at):  # a failed rewind would spoil usable data
            raise _EndedError(why)
        return self._replace(self._rebuild.rewind, record)

    def _fail(self, why: object, primary: State | None) -> str:
        """End the job, unless a missing file, a copy or a restore would cure the failure."""
        if self._supply_missing():
            self._has_run = self._is_opening = False
            return COPYING
        # After a copy by this job, Pacemaker's pauses come before the next one.
        if self._has_copied or not (error := damage.recent(self._server)):
            raise _EndedError(why) from None
        log(f"{self._server.resource}: the data is damaged: {error}")
        if primary is None:  # a failed instance could neither say so, nor take restored data
            scores.rate_self(self._pacemaker, Fitness.DOWN)
            self._has_run = self._is_opening = False
            self._damage = report("waiting", messages.DATA_DAMAGED, error)
            self._retry_at = self._runtime.monotonic() + _RETRY
            return self._damage
        self._is_damaged = True
        return COPYING

    def _supply_missing(self) -> bool:
        # Without a primary, as in a restore, only the WAL knows of a new tablespace.
        if (location := damage.find_missing_location(self._server)) is not None:
            storage.prepare_locations(self._server, {"": location})
            return True
        segment = damage.find_missing_segment(self._server)
        return bool(segment) and timelines.supply_last_segment(self._server.data, segment)

    def _follow(self, record: Record, state: State, primary: State) -> str | None:
        server = self._server
        is_voter = server.node in record.voters.names
        usual = report("current") if is_voter else COPYING
        if configuration.follow(server, record) or state.position is None:
            return usual
        # Read after the standby's position, so that on one timeline the primary is never behind.
        primary = server.state(record.primary)
        if not primary.is_primary:
            return usual
        source = wal.Source.read(server, record.primary, primary.replayed)
        if repair := self._choose_repair(source, state.replayed):
            if server.state().replayed.timeline != state.replayed.timeline:
                return usual  # it changed its timeline between the two parts of its answer
            return self._replace(repair, record)
        if source.missing(state.position.lsn, state.position.lsn):
            return self._close_gap(record, source, state.position)
        # Only now: a receiver also counts as streaming just before the primary turns it away.
        is_streaming = server.query("SELECT 1 FROM pg_stat_wal_receiver WHERE status = 'streaming'")
        if is_streaming and is_voter:
            return None
        if not is_streaming and strays.find(server, source, state.replayed.timeline):
            return self._restart(_ASTRAY)
        if primary.replayed.timeline != state.replayed.timeline:
            replay.unblock(server)
        if self._is_early():
            return usual
        # While its replay is paused it does not connect, and so never gets a turn in a rollout.
        if not is_streaming and startup.is_below_limits(server):
            return self._restart(f"{record.primary} has higher limits")
        return report("behind")

    def _choose_repair(
        self, source: wal.Source, position: Position
    ) -> Callable[[Record], str] | None:
        """Return the remedy for WAL that the primary lacks; None if there is no such WAL."""
        if strays.has_namesake(self._server, source, position.timeline):
            return self._rebuild.invalidate  # pg_rewind goes by the numbers
        if not rules.has_diverged(position, source.end, source.history):
            return None
        has_same_number = position.timeline == source.end.timeline
        return self._rebuild.invalidate if has_same_number else self._rebuild.rewind

    def _restart(self, why: str) -> str:
        """Stop a server that does not stream; the next step starts it."""
        log(f"{self._server.resource}: restarting the server, because {why}")
        self._server.stop(60)
        self._has_run, self._began = False, self._runtime.monotonic()
        return COPYING

    def _follow_closed(self, record: Record) -> str:
        """Take the step of a server that admits no session. It streams and votes all the same."""
        server = self._server
        if configuration.follow(server, record) or not server.is_closed:
            return COPYING
        senders = {name: rest for name, *rest in server.query(_SENDER, record.primary)}
        if sender := senders.get(server.node[:63]):
            self._replay.observe()
            state, replayed = sender
            if state != "streaming" or not wal_end.is_consistent(server.control(), int(replayed)):
                return inquiry.REPLAYING
            is_voter = server.node in record.voters.names
            return report("current" if is_voter else "copying", messages.AWAITS_TRANSACTION)
        if (position := self._read_position()) is None:
            return inquiry.REPLAYING
        if not (primary := server.state(record.primary)).is_primary:
            return COPYING
        source = wal.Source.read(server, record.primary, primary.replayed)
        if repair := self._choose_repair(source, position):
            return self._replace(repair, record)
        if source.missing(position.lsn, position.lsn):
            return self._close_gap(record, source, position)
        if strays.find(server, source, position.timeline):
            return self._restart(_ASTRAY)
        return progress(f"it admits no session until it streams from {record.primary}", "behind")

    def _read_position(self) -> Position | None:
        if not self._server.is_opening:
            return self._server.state().position
        if (start := wal_end.find_missing_start(self._server)) is not None:
            return start
        end = self._replay.read_end()
        return end.position if end else None

    def _close_gap(self, record: Record, source: wal.Source, position: Position) -> str:
        """Take the step of a standby whose next WAL the primary has removed."""
        if self._server.options.archive and self._catch_up.step(source, position):
            self._began = self._runtime.monotonic()
            return progress("it reads WAL from the archive", "behind")
        if self._read_position() != position:
            return report("behind")
        return self._replace(self._rebuild.copy, record)

    # --- without a primary ---

    def _await_data(self, view: View, record: Record, own: str | None) -> str:
        """Take the step of a node whose own data, if any, cannot be used."""
        if unreachable := self._unreachable(view, record, "copying"):
            return unreachable
        if own is None:
            return self._originate(view)
        if storage.generation(self._server) == storage.REWINDING:
            return report("waiting", messages.DATA_INCOMPLETE)
        if storage.is_diverged(self._server):
            return report("waiting", messages.DATA_DIVERGED)
        return self._obstacle(view, record, record.holders)

    def _obstacle(self, view: View, record: Record, missing: Collection[str]) -> str:
        if self._is_early():  # a failover must not wait for more questions
            return COPYING
        return readiness.obstacle(self._server, self._pacemaker, view, record, missing)

    def _stand_closed(self, view: View, record: Record) -> str:
        """Take part in the election with the position in the server's files."""
        is_closed = self._server.is_closed
        # An imported database, which has no timeline yet, gets that WAL from the archive.
        is_stuck = is_closed and record.timeline and wal_end.find_missing_start(self._server)
        end = self._replay.read_end() if is_closed and not is_stuck else None
        if end is not None and end.is_consistent:
            return self._update_candidacy(view, record, end.position)
        inquiry.withdraw(self._pacemaker, view)
        if view.is_settled():
            scores.rate_self(self._pacemaker, Fitness.UNPROVEN, view)
        if is_stuck:
            return report("waiting", messages.DATA_DAMAGED, "pg_wal lacks the last checkpoint")
        return inquiry.REPLAYING if end is None else _AWAITS_WAL

    def _update_candidacy(self, view: View, record: Record, on_disk: Position | None = None) -> str:
        """Tell Pacemaker whether this node may be promoted. `on_disk` is for a closed server."""
        pacemaker, node = self._pacemaker, self._server.node
        if not view.is_settled():  # a fence is pending
            return self._reported or report("current")
        queried = promotion.positions(self._server, view, record)
        if queried is None:  # a promotion has just ended
            return self._reported or report("current")
        if storage.is_diverged(self._server):  # forced; its position compares with no other
            if on_disk or node in queried:
                scores.rate_self(pacemaker, Fitness.CANDIDATE, view)
            return report("behind")
        published = inquiry.read_positions(pacemaker, view, record)
        published |= {node: on_disk} if on_disk else {}
        known = promotion.combine(self._server, record, queried, published)
        missing = promotion.obstacles(pacemaker, view, record, known)
        ahead = missing & {*published, *queried} - known.keys()
        if not missing and node in queried:
            source = rules.most_advanced(record, node, queried)
            if promotion.is_out_of_reach(self._server, source, queried):
                missing = ahead = {source}
        # A member that does not admit this node may not be admitted by it either.
        is_cut_off = not missing.isdisjoint(view.online) and not self._is_early()
        is_public = on_disk or is_cut_off or pacemaker.attribute(view, node, WAL_END)
        if node in known and is_public:
            inquiry.publish(pacemaker, view, record, known[node])
        scores.rate_self(pacemaker, Fitness.UNPROVEN if missing else Fitness.CANDIDATE, view)
        if not missing:
            return report("current", messages.AWAITS_TRANSACTION if on_disk else None)
        if node not in known:
            return COPYING
        if names := ", ".join(sorted(ahead)):
            return progress(f"it waits for the promotion of {names}, which has more WAL", "behind")
        return self._obstacle(view, record, missing)

    def _originate(self, view: View) -> str:
        installed = self._origination.installed
        outcome = self._origination.step(view)
        if self._origination.installed > installed:
            self._began = self._runtime.monotonic()
        return outcome
