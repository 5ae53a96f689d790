"""The local PostgreSQL server: its files, its processes, and queries to it and to its peers."""

import re
import signal
import sys
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

from muster_agent.postgresql import processes, sessions
from muster_agent.postgresql.markers import Markers
from muster_agent.postgresql.programs import StepError, as_postgres, output
from muster_agent.postgresql.rules import Position, Standby, parse_lsn
from muster_agent.postgresql.runtime import Runtime
from muster_common.host import agent_programs
from muster_common.postgresql import options as postgresql_options
from muster_common.postgresql.options import Options

if TYPE_CHECKING:
    from muster_agent.postgresql.pacemaker import Pacemaker

RUN_ROOT, SOCKETS = Path(postgresql_options.RUN_ROOT), Path(postgresql_options.SOCKETS)
ROLE = postgresql_options.ROLE
AUTHKEY = Path("/etc/pacemaker/authkey")  # the certificates derive from it
PROGRAM_ROOT = Path("/")
OVERRIDES, OVERRIDES_DRAFT = "postgresql.auto.conf", "postgresql.auto.conf.tmp"  # ALTER SYSTEM's
_REACTION = 2.0  # seconds for the postmaster to act on a signal
_OPENING = 5  # seconds after which a standby that admits no session counts as closed
_STATE = """IDENTIFY_SYSTEM;
SELECT pg_is_in_recovery(), pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn(),
substring(current_setting('primary_conninfo') FROM '^host=([^ /]*)');"""
_STANDBYS = """SELECT application_name, state, coalesce(flush_lsn, '0/0'),
coalesce(extract(epoch FROM replay_lag), 0) FROM pg_stat_replication
WHERE state <> 'startup' ORDER BY backend_start"""


@dataclass(frozen=True)
class State:
    """A server's answer. A standby has no `position` until it has replayed its own WAL."""

    system_id: str
    is_primary: bool
    position: Position | None
    replayed: Position
    source: str = ""  # the node from which a standby is set to stream


def _connect(resource: str, node: str) -> "Pacemaker":
    from muster_agent.postgresql.pacemaker import Pacemaker  # a routine monitor needs none

    return Pacemaker(resource, node)


@dataclass(frozen=True)
class Server:
    """One instance of the resource. Actions and jobs get the clock and the cluster from it."""

    resource: str
    node: str
    options: Options
    runtime: Runtime = field(default_factory=Runtime, compare=False)
    connect: Callable[[str, str], "Pacemaker"] = field(default=_connect, compare=False)

    @property
    def pacemaker(self) -> "Pacemaker":
        """This instance's access to the cluster."""
        return self.connect(self.resource, self.node)

    @property
    def directory(self) -> Path:
        """Root's directory around the data."""
        return Path(self.options.directory)

    @property
    def data(self) -> Path:
        """PostgreSQL's data directory."""
        return self.directory / "data"

    @property
    def run(self) -> Path:
        """Root's directory for the configuration and the state since the resource's start."""
        return RUN_ROOT / self.resource

    @property
    def markers(self) -> Markers:
        """The instance's state and its jobs."""
        return Markers(self.run, self.runtime)

    def program(self, name: str) -> Path:
        """Return a program of the data's major version; without data, of the newest one."""
        version = str(read_major(self.data) or "*")
        return agent_programs.list_servers(PROGRAM_ROOT, version)[-1] / name

    def control(self, data: Path | None = None) -> dict[str, str]:
        """Return the values of pg_controldata. Raises StepError."""
        text = output(as_postgres([self.program("pg_controldata"), data or self.data], 30))
        return {name: value.strip() for name, value in re.findall(r"(?m)^([^:\n]+):(.*)", text)}

    def read_overrides_version(self) -> str:
        """Return a text that changes with the files of ALTER SYSTEM."""
        return ",".join(_read_version(self.data / name) for name in (OVERRIDES, OVERRIDES_DRAFT))

    # --- queries ---

    def conninfo(self, host: str) -> str:
        """Return how to reach a member's server as the replication role."""
        files = (
            f"sslrootcert={self.run}/ca.crt sslcert={self.run}/tls.crt sslkey={self.run}/tls.key"
        )
        return (
            f"host={host} port={self.options.port} user={ROLE} sslmode=verify-ca {files}"
            " connect_timeout=3 keepalives_idle=10 keepalives_interval=5 keepalives_count=3"
        )

    def query(
        self, sql: str, host: str = "", timeout: float | None = 10, *, walsender: bool = False
    ) -> list[list[str]]:
        """Return the rows from a member's server, by default this one. Raises StepError."""
        is_local = host in {"", self.node}
        if is_local and not self.is_running:  # another server may have the port
            raise StepError("the server is not running")
        logins = [self.conninfo(host or self.node)]
        if is_local:  # the replication role remains if the role postgres may not log in
            options = f"options='{sessions.LOCAL_OPTIONS}'"
            logins.insert(0, f"host={SOCKETS} port={self.options.port} {options}")
        return sessions.query(self.program("psql"), logins, sql, timeout, walsender=walsender)

    def state(self, host: str = "") -> State:
        """Return the state of a member's server. Raises StepError."""
        rows = self.query(_STATE, host, 5, walsender=True)
        (system_id, timeline, flushed, *_), (in_recovery, received, replayed, *source) = rows
        if in_recovery == "f":
            position = Position(int(timeline), parse_lsn(flushed))
            return State(system_id, True, position, position)
        applied = Position(int(timeline), parse_lsn(replayed))
        # The first request to stream sets `received`, rounded down to the start of a segment.
        end = max(applied, Position(applied.timeline, parse_lsn(received))) if received else None
        return State(system_id, False, end, applied, *source)

    def standbys(self, host: str = "") -> dict[str, Standby]:
        """Return a member's connected standbys by their application name. Raises StepError."""
        rows = self.query(_STANDBYS, host)
        return {name: Standby(state, parse_lsn(lsn), float(lag)) for name, state, lsn, lag in rows}

    # --- processes ---

    @property
    def is_running(self) -> bool:
        """Whether the postmaster of this data directory exists."""
        return self._postmaster() is not None

    @property
    def is_ready(self) -> bool:
        """Whether the postmaster accepts connections, by its own account."""
        return self.is_running and self._status() == "ready"

    @property
    def is_opening(self) -> bool:
        """Whether the postmaster has not accepted a connection since its start."""
        return self._status() == "starting" and self.is_running

    @property
    def is_closed(self) -> bool:
        """Whether it is in recovery, and still opening after a while. That may last for good."""
        pid = self._postmaster() if self.is_opening else None
        is_late = pid is not None and processes.read_age(pid) >= _OPENING
        return is_late and bool(processes.read_startup_title(self.resource, self.data))

    def read_replay_segment(self) -> str:
        """Return the WAL file in replay, without its timeline; "" if no process title shows it."""
        title = processes.read_startup_title(self.resource, self.data)
        shown = re.search(r" [0-9A-F]{8}([0-9A-F]{16})\b", title)
        return shown[1] if shown else ""

    @property
    def running_port(self) -> int | None:
        """The port of the running postmaster."""
        port = "".join(_lines(self.data / "postmaster.pid")[3:4])
        return int(port) if port.isdecimal() and self.is_running else None

    def is_shut_down(self) -> bool:
        """Return True if the data's last WAL record is a primary's shutdown checkpoint."""
        return self.control()["Database cluster state"] == "shut down"

    def has_process(self, pid: int) -> bool:
        """Return True if this is a live process of the server."""
        return processes.is_server(pid, self.resource, self.data)

    def checkpoint_promotion(self) -> None:
        """On the primary: checkpoint, unless its timeline has a checkpoint. Raises StepError.

        pgBackRest refuses a backup until then, and PostgreSQL can take minutes for its own.
        """
        timeline = self.state().replayed.timeline
        if self.query("SELECT timeline_id FROM pg_control_checkpoint()") != [[str(timeline)]]:
            self.query("CHECKPOINT", timeout=None)

    def reload(self) -> None:
        """Have a running server read its configuration."""
        self._signal(signal.SIGHUP)

    def start(self, *, as_primary: bool = False) -> None:
        """Start, and wait until it accepts connections or is a closed standby. Raises StepError.

        As a standby it recovers from a crash without writing WAL, however long that takes. Only
        a primary that has shut down cleanly, and is still the promoted one, may start as such.
        """
        from muster_agent.postgresql import timelines  # a monitor does not need it

        self.kill()
        self._remove_locks()
        timelines.release(self.data)
        if not as_primary:
            self.markers.forbid_archiving()
            output(as_postgres(["touch", self.data / "standby.signal"], 30))
        elif not self.is_shut_down() or (self.data / "standby.signal").exists():
            raise StepError("the data is not that of a primary that has shut down cleanly")
        timeout = f"--timeout={86400 if as_primary else _OPENING}"
        start = (self.program("pg_ctl"), "start", f"--pgdata={self.run}", timeout)
        try:
            # With any other value, a standby would not follow the next primary.
            latest = "--options=-c recovery_target_timeline=latest"
            processes.launch(self.resource, [*start, latest])
        except StepError:
            if as_primary or not self._await_opening():
                raise
        if not self.is_running:  # pg_ctl 18 reports success if the data was shut down in recovery
            raise StepError("the server did not start: see journalctl -t postgresql")

    def _await_opening(self) -> bool:
        """Return True once the server is ready or closed, and False once it has ended."""
        has_run = False
        while not self.is_ready and not self.is_closed:
            if self.is_running:
                has_run = True
            elif has_run or not processes.find(self.resource, self.data):
                return False
            self.runtime.sleep(0.2)
        return True

    def request_promotion(self) -> None:
        """Have the server replay all its WAL, and then leave recovery. Raises StepError."""
        if self.is_opening:
            promote = (self.program("pg_ctl"), "promote", "--no-wait", f"--pgdata={self.data}")
            output(as_postgres(promote, 30))
        else:
            self.query("SELECT pg_promote(wait => false)")

    def begin_shutdown(self) -> bool:
        """Request a fast shutdown. Return False if the postmaster is missing or does not react."""
        if not self._signal(signal.SIGINT):
            return False
        return any(
            self._status() == "stopping" or not self.is_running
            for _ in self.runtime.attempts(self.runtime.monotonic() + _REACTION, 0.005)
        )

    def stop(self, patience: float) -> None:
        """Shut down; what is left after `patience` seconds is killed."""
        deadline = self.runtime.monotonic() + patience
        if self.begin_shutdown():
            while self.is_running and self.runtime.pause(0.02, deadline):
                pass
        self.kill()

    def kill(self) -> None:
        """End every process of the server. Acknowledged commits are in the WAL."""
        processes.kill(self.resource, self.data)

    def _signal(self, number: signal.Signals) -> bool:
        pid = self._postmaster()
        processes.send([pid] if pid else [], number)
        return pid is not None

    def _postmaster(self) -> int | None:
        pid, *_ = _lines(self.data / "postmaster.pid")
        return int(pid) if pid.isdecimal() and self.has_process(int(pid)) else None

    def _status(self) -> str:
        return "".join(_lines(self.data / "postmaster.pid")[7:8]).strip()

    def _remove_locks(self) -> None:
        """Remove a dead server's lock files: their pid may belong to another process by now."""
        socket = SOCKETS / f".s.PGSQL.{self.options.port}.lock"
        own = [socket] if _lines(socket)[1:2] == [str(self.data)] else []
        output(as_postgres(["rm", "-f", self.data / "postmaster.pid", *own], 30))


def _lines(path: Path) -> list[str]:
    try:
        return path.read_text("utf-8", "replace").split("\n")
    except OSError:
        return [""]


def read_key_version() -> str:
    """Return a text that changes with `AUTHKEY`; "" while that is missing."""
    return _read_version(AUTHKEY)


def _read_version(path: Path) -> str:
    with suppress(OSError):
        status = path.stat()
        return f"{status.st_ino} {status.st_ctime_ns} {status.st_size}"
    return ""


def read_major(data: Path) -> int:
    """Return a data directory's major version; 0 without data."""
    with suppress(OSError, ValueError):
        return int((data / "PG_VERSION").read_bytes())
    return 0


def system_id(data: Path) -> str:
    """Return a data directory's system identifier: the start of pg_control in every version."""
    with (data / "global/pg_control").open("rb") as file:
        return str(int.from_bytes(file.read(8), sys.byteorder))
