"""The agent's actions. Each returns an OCF status, or raises AgentError."""

import os
import pwd
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path

from muster_agent import ocf
from muster_agent.postgresql import jobs, programs
from muster_agent.postgresql.jobs import Task, Vitals
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.modes import Mode
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import LAG_STEPS, MAX_LAG
from muster_agent.postgresql.server import SOCKETS, Server, read_key_version
from muster_common.errors import AgentError
from muster_common.messages.stores import postgresql as messages
from muster_common.postgresql.options import OptionError, digest

# The role, and a text that changes when a job has something to do.
_MONITOR = f"""SELECT pg_is_in_recovery(), CASE WHEN pg_is_in_recovery()
THEN (SELECT status FROM pg_stat_wal_receiver)
ELSE (SELECT string_agg(concat(application_name, state, width_bucket(
        coalesce(extract(epoch FROM replay_lag), 0)::float8, ARRAY{[*LAG_STEPS, MAX_LAG]}::float8[]
      )), '' ORDER BY application_name) FROM pg_stat_replication WHERE state <> 'startup') END"""  # noqa: S608 - a constant
_VOTERS, _BACKUP, _RETRY = 30.0, 300.0, 20.0  # seconds between the runs of the primary's jobs
_RESTART, _LAST_SEGMENTS = 30.0, 15.0  # seconds for a demoted server to return, and to archive


class Instance:
    """This node's instance. Modules that a routine monitor does not need are loaded on demand."""

    def __init__(
        self,
        server: Server,
        timeout: float,
        given: Mapping[str, str] | None = None,
        invalid: OptionError | None = None,
    ) -> None:
        """`given` are the options as text, and `invalid` is the error of one of them."""
        self._given, self._invalid = given or {}, invalid
        self._server, self._runtime, self._markers = server, server.runtime, server.markers
        self._timeout, self._began = timeout, server.runtime.monotonic()
        self._joining = self._markers.job(Task.JOIN)

    def start(self) -> int:
        """Begin the standby's job. The server follows in the background, however long it takes."""
        from muster_agent.postgresql import pacemaker, scores
        from muster_agent.postgresql.settings import configuration

        server, cluster = self._server, self._server.pacemaker
        self._require_software()
        if self._mode is not Mode.STOPPED and (self._joining.is_running or server.is_running):
            return ocf.SUCCESS
        scores.rate_self(cluster, scores.Fitness.DOWN)
        self._markers.mark_started()
        if not SOCKETS.exists():
            SOCKETS.mkdir()
            os.chown(SOCKETS, *pwd.getpwnam(programs.USER)[2:4])
            SOCKETS.chmod(0o2775)
        key_version = read_key_version()
        configuration.write_certificates(server)
        self._markers.write_stamp(Task.FOLLOW_KEY, key_version, float("inf"))
        cluster.publish(pacemaker.REPLICA, pacemaker.report("copying"))
        self._joining.start(self._join)
        return ocf.SUCCESS

    def stop(self) -> int:
        """End the jobs and the server, whatever their state: a failed stop gets the node fenced."""
        server = self._server
        self._stop_jobs()
        server.stop(0 if self._mode.has_failed else self._timeout * 0.7)
        if self._mode is not Mode.STOPPED:
            from muster_agent.postgresql import pacemaker, scores
            from muster_agent.postgresql.election import inquiry
            from muster_agent.postgresql.settings import tuning

            self._markers.mark_stopped()
            cluster = server.pacemaker
            with suppress(StepError):
                cluster.publish(pacemaker.REPLICA, None)
                tuning.withdraw(server)
                if (view := cluster.read()).is_settled():
                    scores.rate_self(cluster, scores.Fitness.DOWN, view)
                inquiry.withdraw(cluster, view)
        return ocf.SUCCESS

    def monitor(self, *, is_probe: bool = False) -> int:
        """Ask the server for its role, and start the jobs that are due."""
        if is_probe:
            self._probe()
        is_started = self._mode is not Mode.STOPPED
        if not is_started and not self._server.is_running:
            return ocf.NOT_RUNNING
        if not is_probe:
            self._follow_port()
        if not is_probe and is_started:  # a server that is closed, or still copying, needs it too
            self._follow_key()
            self._remove_overrides()
        if (vitals := self._ask_role()) is None:
            if not is_probe and is_started and self._is_closed_standby():
                self._joining.start(self._join)
            return ocf.RUNNING_PROMOTED if self._mode.is_promoted else ocf.SUCCESS
        self._markers.clear_failure()
        if not is_probe:
            self._start_due_jobs(vitals)
        return ocf.SUCCESS if vitals.is_in_recovery else ocf.RUNNING_PROMOTED

    def promote(self) -> int:
        """Become the primary, if no acknowledged commit is lost by that."""
        from muster_agent.postgresql import pacemaker, scores
        from muster_agent.postgresql.election import promotion

        server, cluster = self._server, self._server.pacemaker
        try:
            if self._mode.is_promoted and server.state().is_primary:
                return ocf.SUCCESS
            self._follow_port()
            until = self._runtime.monotonic() + _RESTART  # it may have been demoted a moment ago
            if self._is_starting():
                promotion.require_holder(cluster)
            while self._is_starting() and self._runtime.pause(0.1, until):
                pass
            self._stop_jobs()
            promotion.promote(server, self._began + self._timeout * 0.9)
        except StepError as refused:
            scores.rate_self(cluster, scores.Fitness.REFUSED)
            problem = messages.NOT_PROMOTED(resource=server.resource, why=refused)
            raise AgentError(problem, ocf.ERR_GENERIC) from None
        self._markers.mark_promoted()
        with suppress(StepError):
            cluster.publish(pacemaker.REPLICA, None)
        return ocf.SUCCESS

    def demote(self, candidate: str = "") -> int:
        """Shut down, and restart as a standby in the background. A failed server is killed."""
        from muster_agent.postgresql.election import demotion

        server = self._server

        def restart(*, yields: bool) -> None:
            if yields:
                demotion.await_successor(server)
            server.stop(_LAST_SEGMENTS)
            self._join()

        self._stop_jobs()
        self._markers.mark_demoted()
        with suppress(StepError, OSError):
            if not self._mode.has_failed:
                is_dispensable = demotion.shut_down(server, self._left(0.7))
                if yields := is_dispensable and candidate not in {"", server.node}:
                    with suppress(OSError):
                        self._markers.mark_yielding()
                self._joining.start(partial(restart, yields=yields))
                return ocf.SUCCESS
        server.kill()
        with suppress(StepError):  # so that Pacemaker promotes a standby, not this one again
            from muster_agent.postgresql import scores

            scores.rate_self(server.pacemaker, scores.Fitness.DOWN)
        return ocf.SUCCESS

    def notify(self, candidate: str = "") -> int:
        """Follow a new primary at once: its commits wait for a standby.

        packaging/ocf/postgresql runs this in the background, as `Task.REPOINT`. It begins
        before the promotion, but a standby may stream only from a primary whose record it keeps.
        """
        from muster_agent.postgresql.directory import storage
        from muster_agent.postgresql.election import replay
        from muster_agent.postgresql.settings import configuration

        server, former = self._server, None
        self._markers.mark_joining()
        for _ in self._runtime.attempts(self._runtime.monotonic() + _RESTART, 0):
            mark = server.pacemaker.read_change_mark()
            record = server.pacemaker.read().record
            if record is None or not (server.is_running and storage.is_usable(server, record)):
                break
            former = former or record
            if candidate not in {"", record.primary} and record.timeline == former.timeline:
                self._await_change(mark)
                continue
            configuration.follow(server, record)
            self._runtime.sleep(0.5)
            if server.state().replayed.timeline >= record.timeline:
                break
            replay.unblock(server)
            self._runtime.sleep(0.25)
        return ocf.SUCCESS

    def _await_change(self, mark: object) -> None:
        pacemaker, until = self._server.pacemaker, self._runtime.monotonic() + 0.75
        while self._runtime.pause(0.01, until) and pacemaker.read_change_mark() in {mark, None}:
            pass

    @property
    def _mode(self) -> Mode:
        return self._markers.read_mode()

    def _ask_role(self) -> Vitals | None:
        """Return the server's answer; None while the server starts, or a job restarts it."""
        server = self._server
        while not self._mode.is_restarting:
            is_busy = self._joining.is_running
            try:
                row = server.query(_MONITOR, timeout=2.0 if is_busy else self._left(0.5))[0]
            except StepError as silent:
                if is_busy or self._mode.is_restarting:  # the job ends if the server fails
                    break
                if self._is_closed_standby():
                    break
                # A server restarts by itself after the crash of one backend.
                if not server.is_running or self._left(0.5) < 1:
                    raise self._failure(silent) from None
                self._runtime.sleep(0.5)
            else:
                return Vitals(row[0] == "t", row[1])
        return None

    def _start_due_jobs(self, vitals: Vitals) -> None:
        if self._mode.is_serving and (request := self._markers.read_memo(Memo.RESTORE)):
            self._start_restore(request)
            return
        stamps, now = self._markers.read_stamps(), self._runtime.monotonic()
        stops = self._markers.read_pending_stops()
        due = jobs.find_due(self._mode, vitals, ascii(self._given), stamps, now, stops)
        for task, subject in due.items():
            if task is Task.JOIN:
                # An unmarked one waits for good behind the history of a failed promotion.
                is_copying = (self._server.directory / "staging").exists()
                if self._markers.has_unmarked_joiner and not vitals.replication and not is_copying:
                    self._joining.stop()
                self._joining.start(self._join)
                continue
            with suppress(OSError):  # a full /run is no failure of the database
                self._markers.job(task).start(partial(self._run_periodic, task, subject, vitals))

    def _start_restore(self, request: str) -> None:
        """Switch to a restored copy, as the one job that may restart the server."""

        def switch() -> None:
            from muster_agent.postgresql.restore import restoration

            restoration.switch_primary(self._server, request)

        self._stop_jobs()
        self._markers.write_memo(Memo.RESTORE, "")
        self._markers.job(Task.APPLY_SETTINGS).start(switch)

    def _run_periodic(self, task: Task, subject: str, vitals: Vitals) -> None:
        server = self._server
        if task is Task.APPLY_SETTINGS:
            from muster_agent.postgresql.settings.tuning import Tuning
            from muster_common.pacemaker.attributes import OPTIONS_READ

            pause = Tuning(server, self._given, self._invalid).run()
            server.pacemaker.publish(OPTIONS_READ, digest(self._given))
        elif task is Task.KEEP_WAL:
            from muster_agent.postgresql import upkeep

            pause = upkeep.run(server, is_primary=not vitals.is_in_recovery)
        elif task is Task.UPDATE_VOTERS:
            from muster_agent.postgresql import primary

            pause = _VOTERS if primary.update_voters(server) else 0
        else:
            from muster_agent.postgresql import primary

            pause = _BACKUP if primary.back_up(server) else _RETRY
        self._markers.write_stamp(task, subject, pause)

    def _is_starting(self) -> bool:
        server = self._server
        is_due = self._joining.is_running and not server.is_ready and not server.is_closed
        return self._mode.is_restarting or is_due

    def _is_closed_standby(self) -> bool:
        mode = self._mode
        return not mode.is_promoted and not mode.is_restarting and self._server.is_closed

    def _follow_port(self) -> None:
        """Restart a standby on another port: Pacemaker omits one that it has last demoted."""
        server = self._server
        if server.running_port not in {None, server.options.port} and not self._mode.is_promoted:
            self._stop_jobs()
            server.stop(self._left(0.3))
            self._joining.start(self._join)

    def _follow_key(self) -> None:
        """Start the job that renews the certificates, if Pacemaker's key may have changed."""

        def renew() -> None:
            from muster_agent.postgresql.settings import authority

            self._markers.write_stamp(Task.FOLLOW_KEY, key_version, authority.run(self._server))

        key_version, stamp = read_key_version(), self._markers.read_stamps().get(Task.FOLLOW_KEY)
        if key_version and jobs.is_due(stamp, key_version, self._runtime.monotonic()):
            with suppress(OSError):
                self._markers.job(Task.FOLLOW_KEY).start(renew)

    def _remove_overrides(self) -> None:
        """Start the job that guards the settings, if ALTER SYSTEM's files may have changed."""
        server, task = self._server, Task.REMOVE_OVERRIDES

        def remove() -> None:
            from muster_agent.postgresql.settings import overrides, startup

            applied = startup.Memory.load(server.directory).good or {}
            self._markers.write_stamp(task, version, overrides.run(server, applied))

        version, stamp = server.read_overrides_version(), self._markers.read_stamps().get(task)
        if jobs.is_due(stamp, version, self._runtime.monotonic()) and server.is_running:
            with suppress(OSError):
                self._markers.job(task).start(remove)

    def _join(self) -> None:
        from muster_agent.postgresql.standby import Standby

        with suppress(OSError):
            self._markers.mark_joiner()
        Standby(self._server).run()

    def _probe(self) -> None:
        """Tell the other nodes what this one holds. A score from before a reboot is void."""
        from muster_agent.postgresql import pacemaker, scores
        from muster_agent.postgresql.directory import storage
        from muster_agent.postgresql.election import refusal

        server, cluster = self._server, self._server.pacemaker
        with suppress(StepError, OSError):
            if not server.is_running:
                scores.rate_self(cluster, scores.Fitness.DOWN)
            if storage.generation(server) == storage.REWINDING:
                cluster.publish(pacemaker.UNUSABLE, "true")
            cluster.announce()
            cluster.publish(pacemaker.HOLDING, storage.holding(server))
            if self._mode.is_promoted and server.is_running:
                refusal.end_if_deposed(server, cluster.read())
            if self._mode.is_promoted or not server.is_running:
                return
            view = cluster.read()
            # The promotion would be refused, and Pacemaker would restart this standby for that.
            if view.record and view.may_still_run(view.record.primary):
                scores.rate_self(cluster, scores.Fitness.UNPROVEN, view)

    def _stop_jobs(self) -> None:
        for task in Task:
            self._markers.job(task).stop()

    def _left(self, share: float) -> float:
        """Return the seconds until this share of the action's timeout is used."""
        return max(0.1, self._began + self._timeout * share - self._runtime.monotonic())

    def _failure(self, silent: StepError) -> AgentError:
        why = self._markers.read_memo(Memo.FAILURE) or silent
        with suppress(OSError):
            self._markers.mark_failed()
        status = ocf.FAILED_PROMOTED if self._mode.is_promoted else ocf.ERR_GENERIC
        return AgentError(messages.UNRESPONSIVE(resource=self._server.resource, why=why), status)

    def _require_software(self) -> None:
        needed = [Path("/usr/bin/openssl")]
        needed += [Path("/usr/bin/pgbackrest")] if self._server.options.archive else []
        missing = [str(each) for each in needed if not each.exists()]
        if not self._server.data.exists() and not self._server.program("initdb").exists():
            missing.append("PostgreSQL's server")
        if missing:
            raise AgentError(messages.NOT_INSTALLED(missing=", ".join(missing)), ocf.ERR_INSTALLED)
