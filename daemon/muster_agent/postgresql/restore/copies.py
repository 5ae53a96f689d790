"""A database that is restored beside the live one, in a sandbox. It never archives."""

import fcntl
import json
import re
import shutil
import socket
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

from muster_agent.postgresql import configuration, startup, storage, tablespaces, timelines
from muster_agent.postgresql.archive import Archive
from muster_agent.postgresql.catalog import Catalog
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.replaced import format_size
from muster_agent.postgresql.restore.points import Target
from muster_agent.postgresql.restore.sandbox import Sandbox
from muster_agent.postgresql.runtime import Outcome
from muster_agent.postgresql.server import SOCKETS, Server
from muster_common import atomic_files
from muster_common.process import Result, describe_failure

INCOMING, BESIDE = "restore", "beside"  # to take the live one's place, or to be read
_RESERVE = 0.05  # the share of each volume that stays free for the live server
# On the command line, they outrank ALTER SYSTEM.
_ISOLATED = {
    **dict.fromkeys(("archive_mode", "autovacuum", "hot_standby", "huge_pages", "ssl"), "off"),
    **dict.fromkeys(("logging_collector", "restart_after_crash"), "off"),
    **dict.fromkeys(("archive_cleanup_command", "recovery_end_command", "external_pid_file"), ""),
    "cluster_name": "muster-copy",  # tells its processes from the live server's
    "synchronous_standby_names": "",
    "max_logical_replication_workers": "0",  # a subscription would consume the live one's changes
    "shared_buffers": "128MB",
    "fsync": "on",
    "wal_log_hints": "on",
    "lc_messages": "C",
    "log_destination": "stderr",
    "log_min_messages": "warning",
}
_UNBOUND = re.compile(
    r'FATAL: +(?:directory "(/.*)" does not exist|could not set permissions on directory "(/.*)":)'
)
_SHORT = "recovery ended before configured recovery target was reached"


class RestoredCopy:
    """One of a node's two copies. Methods raise StepError, ArchiveError or OSError."""

    def __init__(self, live: Server, name: str) -> None:
        self._live, self._name = live, name
        self.folder = live.directory / name
        options = replace(live.options, directory=str(self.folder))
        self.server = replace(live, resource=f"{live.resource}@{name}", options=options)
        self._shortage = ""

    @contextmanager
    def lock(self) -> Iterator[None]:
        """Keep other processes from changing the copy."""
        self.server.markers.mark_started()
        with (self.server.run / "lock").open("w") as file:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise StepError(f"another restore is using {self.folder}") from None
            yield

    def open_archive(self) -> Archive:
        """Return the archive, with a configuration that outlasts a stop of the resource."""
        self.server.markers.mark_started()
        own, live = configuration.archive(self.server), configuration.archive(self._live)
        if own is None or live is None:
            raise StepError(f"{self._live.resource} has no archive")
        own.configure_like(live)
        return own

    def locate(self, location: Path) -> Path:
        """Return where a tablespace of the copy is: on the volume of its location."""
        if location.is_relative_to(self._live.data):
            return self.folder / "tablespaces" / location.relative_to(self._live.data)
        return location / f"muster-{self._name}"

    def discard(self) -> None:
        """Stop the copy's server, and delete its files."""
        sandbox = self._open_sandbox()
        sandbox.stop()
        for private in sandbox.locations.values():
            if not private.is_relative_to(self.folder):
                tablespaces.run("rm", "-rf", "--one-file-system", "--", private)
        if self.folder.exists():
            shutil.rmtree(self.folder)

    def build(self, catalog: Catalog, target: Target, taken: int) -> None:
        """Replace the copy by a database that has shut down on a timeline above `taken`."""
        self.discard()
        try:
            archive = self.open_archive()
            locations = archive.tablespaces(target.backup.label)
            self._require_room(target.backup.size, locations)
            storage.make_directory(self.server.data)
            for location in locations.values():
                self._bind(location)
            run = self._open_sandbox().run
            self._guard(partial(archive.unpack, target.backup.label, self.server.data, run=run))
            timelines.reserve(self.server.data, range(target.timeline + 1, taken + 1))
            self._recover(archive, catalog, target)
        except BaseException:
            with suppress(StepError, OSError):
                self.discard()
            raise

    def serve(self) -> int:
        """Start the copy's server for this node's users, and return its port."""
        (self.server.run / "pgbackrest.conf").unlink()
        first = self._live.options.port + 1
        port = next((each for each in range(first, first + 100) if _is_free(each)), first)
        # No background worker may run an extension's jobs a second time.
        settings = {"listen_addresses": "127.0.0.1", "port": str(port), "max_worker_processes": "0"}
        sandbox = self._open_sandbox()
        sandbox.launch(self._build_command(settings), (self._live.run, SOCKETS))
        runtime = self._live.runtime
        for _ in runtime.attempts(runtime.monotonic() + 120, 0.2):
            if self.server.is_ready:
                return port
        raise StepError(f"the restored server has not started; see journalctl -u {sandbox.unit}")

    def _recover(self, archive: Archive, catalog: Catalog, target: Target) -> None:
        last_segment = catalog.find_last_segment(target.timeline)
        settings = {
            "listen_addresses": "",
            "shared_preload_libraries": "",
            "restore_command": archive.settings()["restore_command"],
            "recovery_target_timeline": str(target.timeline),
            "recovery_target_action": "promote",
        }
        goal = _describe_goal(target)
        tablespaces.run("touch", self.server.data / "recovery.signal")
        while not self.server.is_shut_down() or (self.server.data / "recovery.signal").exists():
            command = self._build_command(settings | goal)
            ran = self._guard(partial(self._open_sandbox().run, command))
            unbound = _UNBOUND.search(ran.stderr)
            location = Path(unbound[1] or unbound[2]) if unbound else None
            if location and location not in self._open_sandbox().locations:
                self._bind(location)  # a tablespace that was created after the backup
            elif _SHORT in ran.stderr and goal and not target.point:
                goal = {}  # nothing was committed after that time, or WAL is missing
            elif ran.returncode or (self.server.data / "recovery.signal").exists():
                errors = re.findall(r"(?:FATAL|PANIC): +(.*)", ran.stderr)
                raise StepError(f"the replay failed: {errors[0] if errors else _tail(ran)}")
        # A failed download looks like the end of the WAL.
        ends = timelines.read_newest(self.server.data).ends
        if not goal and ends.get(target.timeline, 0) <= last_segment:
            raise StepError("the replay ended early: a WAL segment is missing or was unreadable")

    def _build_command(self, settings: Mapping[str, str]) -> list[str | Path]:
        """Write the configuration, and return the server's command line."""
        server, run = self.server, self.server.run
        wanted = startup.Memory.load(self._live.directory).good or {}
        first = {"include_if_exists": f"{server.data}/postgresql.conf"}
        files = {
            "postgresql.conf": configuration.lines(first | dict(wanted)),
            "pg_hba.conf": "local all all peer\nhost all all 127.0.0.1/32 scram-sha-256\n",
            "pg_ident.conf": "",
        }
        for name, text in files.items():
            configuration.write_file(server, name, text)
        fixed = {
            "config_file": f"{run}/postgresql.conf",
            "data_directory": str(server.data),
            "hba_file": f"{run}/pg_hba.conf",
            "ident_file": f"{run}/pg_ident.conf",
            "unix_socket_directories": str(server.data),
        }
        given = {**_ISOLATED, **self._find_limits(), **fixed, **settings}
        options = (f"--{name}={value}" for name, value in given.items())
        return [server.program("postgres"), "-D", server.data, *options]

    def _find_limits(self) -> dict[str, str]:
        """Return the higher of the backup's limits and the live ones. The data remembers them."""
        controls = [self.server.control()]
        with suppress(StepError):
            controls.append(self._live.control())
        return {
            name: str(max(int(control[f"{limit.label} setting"]) for control in controls))
            for name, limit in configuration.LIMITS.items()
        }

    # --- tablespaces and room ---

    def _open_sandbox(self) -> Sandbox:
        listed = self.folder / "locations.json"
        locations = map(Path, json.loads(listed.read_bytes()) if listed.exists() else ())
        private = {location: self.locate(location) for location in locations}
        return Sandbox(self.server.resource, self.server.data, private)

    def _bind(self, location: Path) -> None:
        storage.prepare_locations(self._live, {"": location})
        listed = [*map(str, self._open_sandbox().locations), str(location)]
        atomic_files.replace(self.folder / "locations.json", json.dumps(listed).encode(), 0o644)
        if (private := self.locate(location)).is_relative_to(self.folder):
            storage.make_directory(private)
        else:
            tablespaces.move([], private)

    def _require_room(self, size: int, locations: tablespaces.Locations) -> None:
        spare = self._measure_spare([*locations.values()])
        if size > sum(spare.values()):
            raise StepError(
                f"the restored data takes {format_size(size)} beside the present data, and"
                f" {self._live.directory} can spare {format_size(max(0, sum(spare.values())))}"
            )

    def _measure_spare(self, locations: list[Path]) -> dict[Path, float]:
        """Return the bytes that the copy may still take, by one folder of each volume."""
        folders = [each for each in (*locations, self._live.directory) if each.exists()]
        volumes = {folder.stat().st_dev: folder for folder in folders}.values()
        usages = {folder: shutil.disk_usage(folder) for folder in volumes}
        return {folder: usage.free - usage.total * _RESERVE for folder, usage in usages.items()}

    def _guard(self, work: Callable[[], Outcome]) -> Outcome:
        """Do work in the sandbox. End it before a volume fills, or once its server is promoted."""
        sandbox = self._open_sandbox()

        def observe() -> None:
            for folder, spare in self._measure_spare([*sandbox.locations]).items():
                if spare < 0:
                    self._shortage = f"the restored data would fill the volume of {folder}"
                    sandbox.stop()
            if self.server.is_ready:
                self.server.begin_shutdown()

        try:
            return self._live.runtime.watch(work, 0.2, observe)
        finally:
            if self._shortage:
                raise StepError(self._shortage)


def _describe_goal(target: Target) -> dict[str, str]:
    if target.point:
        return {} if target.is_replaced else {"recovery_target": "immediate"}
    return {"recovery_target_time": datetime.fromtimestamp(target.time, UTC).isoformat(" ")}


def _tail(ran: Result) -> str:
    return describe_failure(ran).splitlines()[-1]


def _is_free(port: int) -> bool:
    with socket.socket() as probe, suppress(OSError):
        probe.bind(("127.0.0.1", port))
        return True
    return False
