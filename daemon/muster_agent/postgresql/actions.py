"""The agent's actions. Each returns an OCF status, or raises AgentError."""

import os
import pwd
import shutil
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path

from muster_agent import ocf
from muster_agent.postgresql import programs
from muster_agent.postgresql.programs import Job, StepError
from muster_agent.postgresql.rules import LAG_STEPS, MAX_LAG
from muster_agent.postgresql.server import SOCKETS, Server
from muster_common import polling
from muster_common.errors import AgentError
from muster_common.messages import postgresql as messages
from muster_common.postgresql_options import OptionError

# The role, and a text that changes when a job has something to do.
_MONITOR = f"""SELECT pg_is_in_recovery(), CASE WHEN pg_is_in_recovery()
THEN (SELECT status FROM pg_stat_wal_receiver)
ELSE (SELECT string_agg(concat(application_name, state, width_bucket(
        coalesce(extract(epoch FROM replay_lag), 0)::float8, ARRAY{[*LAG_STEPS, MAX_LAG]}::float8[]
      )), '' ORDER BY application_name) FROM pg_stat_replication WHERE state <> 'startup') END"""  # noqa: S608 - a constant
_REBALANCE, _MAINTAIN, _RETRY = 30.0, 300.0, 20.0  # seconds
_RESTART, _LAST_SEGMENTS = 30.0, 15.0  # seconds for a demoted server to return, and to archive
_HEAD_START = 2.0  # seconds after a promotion in which no job starts
_IN_PLACE = 300.0  # seconds for which a primary may be silent while it restarts for its settings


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
        self._tune = Job(server.run / "tune.lock")
        self._server, self._timeout, self._began = server, timeout, time.monotonic()
        self._standby = Job(server.run / "standby.lock")
        self._repoint = Job(server.run / "repoint.lock")
        self._balance = Job(server.run / "balance.lock")
        self._maintain = Job(server.run / "maintain.lock")
        self._upkeep = Job(server.run / "upkeep.lock")
        self._promoted = server.run / "promoted"
        self._unresponsive = server.run / "unresponsive"

    def start(self) -> int:
        """Begin the standby's job. The server follows in the background, however long it takes."""
        from muster_agent.postgresql import configuration, pacemaker

        server = self._server
        self._require_software()
        if server.run.exists() and (self._standby.is_running or server.is_running):
            return ocf.SUCCESS
        cluster = pacemaker.Pacemaker(server.resource, server.node)
        cluster.set_score(server.node, pacemaker.NEVER)
        for each in (server.run.parent, server.run):
            each.mkdir(exist_ok=True)
            each.chmod(0o755)
        if not SOCKETS.exists():
            SOCKETS.mkdir()
            os.chown(SOCKETS, *pwd.getpwnam(programs.USER)[2:4])
            SOCKETS.chmod(0o2775)
        configuration.write_certificates(server)
        cluster.publish(pacemaker.REPLICA, pacemaker.report("copying"))
        self._standby.start(self._follow)
        return ocf.SUCCESS

    def stop(self) -> int:
        """End the jobs and the server, whatever their state: a failed stop gets the node fenced."""
        from muster_agent.postgresql import pacemaker

        server = self._server
        self._stop_jobs()
        server.stop(0 if self._unresponsive.exists() else self._timeout * 0.7)
        if server.run.exists():
            from muster_agent.postgresql import inquiry, tuning

            shutil.rmtree(server.run)
            cluster = pacemaker.Pacemaker(server.resource, server.node)
            with suppress(StepError):
                cluster.publish(pacemaker.REPLICA, None)
                tuning.withdraw(server)
                if (view := cluster.read()).is_settled():
                    cluster.set_score(server.node, pacemaker.NEVER, view)
                inquiry.withdraw(cluster, view)
        return ocf.SUCCESS

    def monitor(self) -> int:
        """Ask the server for its role, and start the jobs that are due."""
        server, is_probe = self._server, not ocf.seconds("interval", 0)
        if is_probe:
            self._probe()
        if not server.run.exists() and not server.is_running:
            return ocf.NOT_RUNNING
        if not is_probe:
            self._follow_port()
        if (answer := self._ask_role()) is None:
            if not is_probe and server.run.exists() and self._is_closed_standby():
                self._standby.start(self._follow)
            return ocf.RUNNING_PROMOTED if self._promoted.exists() else ocf.SUCCESS
        in_recovery, summary = answer
        self._unresponsive.unlink(missing_ok=True)
        if in_recovery == "f" and self._is_just_promoted():  # the address needs the CPU first
            return ocf.RUNNING_PROMOTED
        if not is_probe and server.run.exists():
            with suppress(OSError):
                self._start_tuning()
                self._start_upkeep(in_recovery)
        if in_recovery == "t":
            is_following = summary == "streaming" and (server.run / "following").exists()
            if not is_following and not is_probe and server.run.exists():
                self._standby.start(self._follow)
            return ocf.SUCCESS
        if self._promoted.exists() and not is_probe:
            with suppress(OSError):  # a full /run is no failure of the database
                self._start_primary_jobs(summary)
        return ocf.RUNNING_PROMOTED

    def promote(self) -> int:
        """Become the primary, if no acknowledged commit is lost by that."""
        from muster_agent.postgresql import election, pacemaker

        server = self._server
        cluster = pacemaker.Pacemaker(server.resource, server.node)
        try:
            if self._promoted.exists() and server.state().is_primary:
                return ocf.SUCCESS
            self._follow_port()
            until = time.monotonic() + _RESTART  # it may have been demoted a moment ago
            while self._is_starting() and polling.pause(0.1, until):
                pass
            self._stop_jobs()
            election.promote(server, self._began + self._timeout * 0.9)
        except StepError as refused:
            cluster.set_score(server.node, pacemaker.NEVER)
            problem = messages.NOT_PROMOTED(resource=server.resource, why=refused)
            raise AgentError(problem, ocf.ERR_GENERIC) from None
        self._promoted.touch()
        with suppress(StepError):
            cluster.publish(pacemaker.REPLICA, None)
        return ocf.SUCCESS

    def demote(self) -> int:
        """Shut down, and restart as a standby in the background. A failed server is killed."""
        from muster_agent.postgresql import demotion

        server = self._server

        def restart() -> None:
            server.stop(_LAST_SEGMENTS)
            self._follow()

        self._stop_jobs()
        if self._promoted.exists():  # it still archives its last segments
            with suppress(OSError):
                server.elected.touch()
        for name in ("promoted", "balanced", "maintained", "problem", "blocked", "login", "tuned"):
            (server.run / name).unlink(missing_ok=True)
        with suppress(StepError, OSError):
            if not self._unresponsive.exists():
                demotion.shut_down(server, self._left(0.7))
                self._standby.start(restart)
                return ocf.SUCCESS
        server.kill()
        with suppress(StepError):  # so that Pacemaker promotes a standby, not this one again
            from muster_agent.postgresql import pacemaker

            cluster = pacemaker.Pacemaker(server.resource, server.node)
            cluster.set_score(server.node, pacemaker.NEVER)
        return ocf.SUCCESS

    def notify(self) -> int:
        """Follow a new primary at once: its commits wait for a standby.

        packaging/ocf/postgresql runs this in the background, as the job `repoint`. It begins
        before the promotion: a voter that streams from the candidate follows its new timeline.
        """
        from muster_agent.postgresql import configuration, pacemaker, replay, storage

        server = self._server
        (server.run / "following").unlink(missing_ok=True)
        candidate, former = ocf.parameter("CRM_meta_notify_promote_uname").strip(), None
        for _ in polling.attempts(time.monotonic() + _RESTART, 0.25):
            record = pacemaker.Pacemaker(server.resource, server.node).read().record
            if record is None or not (server.is_running and storage.is_usable(server, record)):
                break
            former = former or record
            if candidate not in {"", record.primary} and record.timeline == former.timeline:
                if record.timeline and server.node in record.voters.names:
                    configuration.write_replication(server, candidate)
                time.sleep(0.5)
                continue
            configuration.write_replication(server, record.primary)
            time.sleep(0.5)
            if server.state().replayed.timeline >= record.timeline:
                break
            replay.unblock(server)
        return ocf.SUCCESS

    def _ask_role(self) -> list[str] | None:
        """Return the row of `_MONITOR`; None while the server starts, or a job restarts it."""
        server = self._server
        while not self._is_changing():
            is_busy = self._standby.is_running
            try:
                return server.query(_MONITOR, timeout=2.0 if is_busy else self._left(0.5))[0]
            except StepError as silent:
                if is_busy or self._is_changing():  # the job ends if the server fails
                    break
                if self._is_closed_standby():
                    break
                # A server restarts by itself after the crash of one backend.
                if not server.is_running or self._left(0.5) < 1:
                    raise self._failure(silent) from None
                time.sleep(0.5)
        return None

    def _start_tuning(self) -> None:
        def tune() -> float:
            from muster_agent.postgresql.tuning import Tuning

            return Tuning(self._server, self._given, self._invalid).run()

        self._when_due("tuned", self._tune, ascii(self._given), tune)

    def _start_upkeep(self, in_recovery: str) -> None:
        def work() -> float:
            from muster_agent.postgresql import upkeep

            return upkeep.run(self._server, is_primary=in_recovery == "f")

        self._when_due("upkept", self._upkeep, in_recovery, work)

    def _is_changing(self) -> bool:
        """Return True while the job `tune` restarts the server, or hands over its role."""
        with suppress(FileNotFoundError, ValueError):
            since = float((self._server.run / "changing").read_bytes())
            is_late = self._promoted.exists() and time.monotonic() > since + _IN_PLACE
            return self._tune.is_running and not is_late
        return False

    def _is_just_promoted(self) -> bool:
        with suppress(OSError):
            return 0 <= time.time() - self._promoted.stat().st_mtime < _HEAD_START
        return False

    def _is_starting(self) -> bool:
        server = self._server
        is_due = self._standby.is_running and not server.is_ready and not server.is_closed
        return self._is_changing() or is_due

    def _is_closed_standby(self) -> bool:
        return not self._promoted.exists() and not self._is_changing() and self._server.is_closed

    def _follow_port(self) -> None:
        """Restart a standby on another port: Pacemaker omits one that it has last demoted."""
        server = self._server
        if server.running_port not in {None, server.options.port} and not self._promoted.exists():
            self._stop_jobs()
            server.stop(self._left(0.3))
            self._standby.start(self._follow)

    def _follow(self) -> None:
        from muster_agent.postgresql.standby import Standby

        (self._server.run / "following").unlink(missing_ok=True)
        Standby(self._server).run()

    def _start_primary_jobs(self, summary: str) -> None:
        server = self._server

        def balance() -> float:
            from muster_agent.postgresql import primary

            return _REBALANCE if primary.balance(server) else 0

        def maintain() -> float:
            from muster_agent.postgresql import primary

            return _MAINTAIN if primary.maintain(server) else _RETRY

        self._when_due("balanced", self._balance, summary, balance)
        self._when_due("maintained", self._maintain, "", maintain)

    def _when_due(self, name: str, job: Job, state: str, work: Callable[[], float]) -> None:
        """Run a job when the state changes, or after the seconds that it returned."""
        stamp = self._server.run / name

        def run() -> None:
            pause = work()
            stamp.write_text(f"{time.monotonic() + pause} {state}", "utf-8")

        until, _, former = stamp.read_text("utf-8").partition(" ") if stamp.exists() else "0  "
        if former != state or float(until or 0) <= time.monotonic():
            job.start(run)

    def _probe(self) -> None:
        """Tell the other nodes what this one holds. A score from before a reboot is void."""
        from muster_agent.postgresql import pacemaker, storage

        server = self._server
        cluster = pacemaker.Pacemaker(server.resource, server.node)
        with suppress(StepError, OSError):
            if not server.is_running:
                cluster.set_score(server.node, pacemaker.NEVER)
            cluster.publish(pacemaker.HOLDING, storage.holding(server))

    def _stop_jobs(self) -> None:
        of_primary = (self._balance, self._maintain)
        for job in (self._tune, self._upkeep, self._standby, self._repoint, *of_primary):
            job.stop()

    def _left(self, share: float) -> float:
        """Return the seconds until this share of the action's timeout is used."""
        return max(0.1, self._began + self._timeout * share - time.monotonic())

    def _failure(self, silent: StepError) -> AgentError:
        note = self._server.run / "failure"
        why = note.read_text("utf-8") if note.exists() else silent
        with suppress(OSError):
            self._unresponsive.touch()
        status = ocf.FAILED_PROMOTED if self._promoted.exists() else ocf.ERR_GENERIC
        return AgentError(messages.UNRESPONSIVE(resource=self._server.resource, why=why), status)

    def _require_software(self) -> None:
        needed = [Path("/usr/bin/openssl")]
        needed += [Path("/usr/bin/pgbackrest")] if self._server.options.archive else []
        missing = [str(each) for each in needed if not each.exists()]
        if not self._server.data.exists() and not self._server.program("initdb").exists():
            missing.append("PostgreSQL's server")
        if missing:
            raise AgentError(messages.NOT_INSTALLED(missing=", ".join(missing)), ocf.ERR_INSTALLED)
