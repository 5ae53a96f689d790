"""The local PostgreSQL server: its files, its processes, and queries to it and to its peers."""

import os
import re
import signal
import sys
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from muster_agent import ocf
from muster_agent.postgresql import programs, sessions
from muster_agent.postgresql.programs import StepError, as_postgres, output
from muster_agent.postgresql.rules import Position, Standby, parse_lsn
from muster_common.postgresql_options import Options

PAF = Path("/usr/lib/ocf/resource.d/heartbeat/pgsqlms")
RUN_ROOT, SOCKETS = Path("/run/muster-postgresql"), Path("/var/run/postgresql")
ROLE = "muster_replication"
_BINARIES = ("usr/lib/postgresql/{}/bin", "usr/pgsql-{}/bin")  # Debian's and PGDG's; else /usr/bin
_JOURNAL = ("systemd-cat", "--identifier=postgresql")  # the server inherits this as its log
_STATE = """IDENTIFY_SYSTEM;
SELECT pg_is_in_recovery(), pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn();"""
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


@dataclass(frozen=True)
class Server:
    """One instance of the resource."""

    resource: str
    node: str
    options: Options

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

    def program(self, name: str) -> Path:
        """Return a program of the data's major version; without data, of the newest one."""
        version = "*"
        with suppress(OSError, ValueError):
            version = str(int((self.data / "PG_VERSION").read_bytes()))
        found = [
            each for form in _BINARIES for each in Path("/").glob(f"{form}/pg_ctl".format(version))
        ]
        newest = max(
            found, key=lambda each: [*map(int, re.findall(r"\d+", str(each)))], default=None
        )
        return (newest.parent if newest else Path("/usr/bin")) / name

    def control(self) -> dict[str, str]:
        """Return the values of pg_controldata. Raises StepError."""
        text = output(as_postgres([self.program("pg_controldata"), self.data], 30))
        return {name: value.strip() for name, value in re.findall(r"(?m)^([^:\n]+):(.*)", text)}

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
        (system_id, timeline, flushed, *_), (in_recovery, received, replayed) = rows
        if in_recovery == "f":
            position = Position(int(timeline), parse_lsn(flushed))
            return State(system_id, True, position, position)
        applied = Position(int(timeline), parse_lsn(replayed))
        # The first request to stream sets `received`, rounded down to the start of a segment.
        end = max(applied, Position(applied.timeline, parse_lsn(received))) if received else None
        return State(system_id, False, end, applied)

    def standbys(self) -> dict[str, Standby]:
        """Return the connected standbys by their application name. Raises StepError."""
        rows = self.query(_STANDBYS)
        return {name: Standby(state, parse_lsn(lsn), float(lag)) for name, state, lsn, lag in rows}

    # --- processes ---

    @property
    def is_running(self) -> bool:
        """Whether the postmaster of this data directory exists."""
        return self._postmaster() is not None

    def reload(self) -> None:
        """Have a running server read its configuration."""
        if (pid := self._postmaster()) is not None:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGHUP)

    def start(self) -> None:
        """Start as a standby, and wait for connections to be accepted. Raises StepError."""
        self.kill()
        output(as_postgres(["rm", "-f", self.data / "postmaster.pid"], 30))
        if self.control()["Database cluster state"].startswith("shut down"):
            self.paf("start", None)
            return
        # PAF refuses crashed data. As a standby it recovers without writing new WAL.
        output(as_postgres(["touch", self.data / "standby.signal"], 30))
        start = (self.program("pg_ctl"), "start", f"--pgdata={self.run}", "--timeout=86400")
        output(as_postgres([*_JOURNAL, *start]))

    def stop(self, patience: float) -> None:
        """Shut down; what is left after `patience` seconds is killed."""
        with suppress(StepError):
            self.query("SELECT 1", timeout=2)
            self.paf("stop", patience)
        self.kill()

    def kill(self) -> None:
        """End the server's processes. Acknowledged commits are in the WAL."""
        while pids := [name for name in os.listdir("/proc") if self._is_ours(name)]:
            for pid in pids:
                with suppress(ProcessLookupError):
                    os.kill(int(pid), signal.SIGKILL)
            time.sleep(0.05)

    def paf(self, action: str, timeout: float | None) -> None:
        """Run an action of PAF. Raises StepError."""
        milliseconds = int((timeout or 86_400) * 1000)
        options = {
            "bindir": self.program("pg_ctl").parent,
            "pgdata": self.run,
            "datadir": self.data,
            "pghost": SOCKETS,
            "pgport": self.options.port,
            "CRM_meta_master_max": 1,
            "CRM_meta_timeout": milliseconds,
        }
        environment = {**os.environ, **{f"OCF_RESKEY_{n}": str(v) for n, v in options.items()}}
        environment |= {"LC_ALL": "C", "PGCTLTIMEOUT": str(milliseconds // 1000)}
        if action != "start":
            environment["PGOPTIONS"] = sessions.OPTIONS
        ran = programs.run([*_JOURNAL, PAF, action], timeout, environment=environment)
        if ran.returncode != ocf.SUCCESS:
            raise StepError(f"PAF's {action} failed: {ran.stderr or f'status {ran.returncode}'}")

    def _postmaster(self) -> int | None:
        try:
            pid = (self.data / "postmaster.pid").read_bytes().partition(b"\n")[0]
        except OSError:
            return None
        return int(pid) if pid.isdigit() and self._is_ours(pid.decode()) else None

    def _is_ours(self, pid: str) -> bool:
        """Return True for a server process: all of them work in the data directory."""
        try:
            is_server = Path(f"/proc/{pid}/exe").readlink().name.startswith("postgres")
            return is_server and Path(f"/proc/{pid}/cwd").samefile(self.data)
        except OSError:
            return False


def system_id(data: Path) -> str:
    """Return a data directory's system identifier: the start of pg_control in every version."""
    with (data / "global/pg_control").open("rb") as file:
        return str(int.from_bytes(file.read(8), sys.byteorder))
