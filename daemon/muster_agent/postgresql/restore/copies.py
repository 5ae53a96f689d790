"""A database that is restored beside the live one, in a sandbox. It never archives."""

import fcntl
import json
import os
import shutil
import socket
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path

from muster_agent.postgresql import selinux, timelines
from muster_agent.postgresql.archive.catalog import Backup
from muster_agent.postgresql.archive.pgbackrest import Archive, ArchiveError
from muster_agent.postgresql.directory import storage, tablespaces
from muster_agent.postgresql.directory.replaced import format_size
from muster_agent.postgresql.programs import USER, StepError, as_postgres, log, output
from muster_agent.postgresql.restore.progress import AbortedError, Progress
from muster_agent.postgresql.restore.sandbox import Sandbox
from muster_agent.postgresql.rules import Position, Record, parse_lsn
from muster_agent.postgresql.runtime import Outcome
from muster_agent.postgresql.server import ROLE, SOCKETS, Server
from muster_agent.postgresql.settings import configuration, startup
from muster_common import atomic_files

INCOMING, BESIDE = "restore", "beside"  # to take the live one's place, or to be read
PROOF = "proof"  # to be examined and deleted
NAMES = (BESIDE, PROOF, INCOMING)
EXPECTED = "expected.json"  # in its folder: the record that a commit replaces, before it is sent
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
    "wal_keep_size": "0",
    **dict.fromkeys(
        ("ignore_checksum_failure", "ignore_invalid_pages", "zero_damaged_pages"), "off"
    ),
    "fsync": "on",
    "wal_log_hints": "on",
    "lc_messages": "C",
    "log_destination": "stderr",
    "log_min_messages": "warning",
}
_LARGEST_SEGMENT = 1 << 30


class NoRoomError(AbortedError):
    """The copy does not fit beside the live data."""


class RestoredCopy:
    """One of a node's copies. Methods raise StepError, ArchiveError or OSError."""

    def __init__(self, live: Server, name: str) -> None:
        self._live, self._name = live, name
        self.folder = live.directory / name
        options = replace(live.options, directory=str(self.folder))
        self.server = replace(live, resource=f"{live.resource}@{name}", options=options)
        self.downloaded: set[str] = set()  # the segments that have proved readable

    @property
    def may_be_committed(self) -> bool:
        """Whether a switch has tried to make it the database."""
        return (self.folder / EXPECTED).exists()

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
        sandbox = self.open_sandbox()
        sandbox.stop()
        for private in sandbox.locations.values():
            if not private.is_relative_to(self.folder):
                tablespaces.run("rm", "-rf", "--one-file-system", "--", private)
        if self.folder.exists():
            shutil.rmtree(self.folder)

    def unpack(self, backup: Backup, progress: Progress) -> None:
        """Replace the copy by a backup's files."""
        self.discard()
        archive = self.archive
        locations = [*archive.tablespaces(backup.label).values()]
        spare = self._require_room(backup.size, locations)
        storage.make_directory(self.server.data)
        for location in locations:
            self.bind(location)

        def measure() -> float:
            return (spare - sum(self._measure_spare(locations).values())) / max(backup.size, 1)

        work = partial(archive.unpack, backup.label, self.server.data, run=self.open_sandbox().run)
        self.guard(work, partial(progress.advance, measure))

    def download(self, segment: str) -> bytes:
        """Return an archived segment. pgBackRest needs the copy's pg_control for that."""
        path = self.server.data / "pg_wal/muster-incoming"
        try:
            if self.archive.download(segment, path):
                self.downloaded.add(segment)
                return read_segment(path)
        except ArchiveError as failed:
            raise ArchiveError(f"the segment {segment} is unreadable: {failed}") from None
        finally:
            tablespaces.run("rm", "-f", "--", path)
        raise ArchiveError(f"the segment {segment} has disappeared")

    @cached_property
    def archive(self) -> Archive:
        """The archive for one restore. It remembers the checksums that it has listed."""
        return self.open_archive()

    def read_end(self) -> Position:
        """Return the position of the shutdown checkpoint."""
        timeline = timelines.read_newest(self.server.data).timeline
        return Position(timeline, parse_lsn(self.server.control()["Latest checkpoint location"]))

    def accept_damage(self, generation: str) -> None:
        """Let the standbys of a generation copy the data despite its bad pages."""
        tablespaces.run("touch", self.server.data / f"{storage.DAMAGE_ACCEPTED}{generation}")
        tablespaces.run("sync", self.server.data)

    def mark_for_archiver(self, timeline: int, note: str) -> None:
        """Add a note to the new timeline's history, and mark the WAL written since."""
        wal, history = self.server.data / "pg_wal", timelines.name_history(timeline)
        output(as_postgres(["tee", "--append", wal / history], 30, note))
        current = self.server.control()["Latest checkpoint's REDO WAL file"]
        written = (x.name for x in wal.glob(f"{timeline:08X}" + "?" * 16) if x.name < current)
        tablespaces.run("touch", *(wal / f"archive_status/{x}.ready" for x in (history, *written)))
        tablespaces.run("sync", wal / history, wal / "archive_status")

    def install(self, record: Record) -> None:
        """Put the copy in the place of the node's data. After an interruption, repeat this."""
        server, staged = self._live, self.server.data
        locations = tablespaces.of_directory(staged)
        storage.prepare_locations(server, locations)  # after a reboot, a volume may be missing
        built = {oid: self.locate(location) for oid, location in locations.items()}
        storage.install(server, staged, record, locations, built)

    def serve(self) -> int:
        """Start the copy's server for this node's users, and return its port."""
        (self.server.run / "pgbackrest.conf").unlink()
        ports = selinux.list_spare_ports(self.server.program("postgres"), self._live.options.port)
        if (port := next(filter(_is_free, ports), None)) is None:
            raise StepError(f"every port that a second server may use is taken: {ports[:5]}")
        # No background worker may run an extension's jobs a second time.
        settings = {"listen_addresses": "127.0.0.1", "port": str(port), "max_worker_processes": "0"}
        spare = min(self._measure_spare([]).values())
        settings["temp_file_limit"] = f"{min(max(int(spare) >> 21, 1), 1 << 20)}MB"  # half of it
        sandbox = self.open_sandbox()
        sandbox.launch(self.build_command(settings), (self._live.run, SOCKETS))
        runtime = self._live.runtime
        for _ in runtime.attempts(runtime.monotonic() + 120, 0.2):
            if self.server.is_ready:
                return port
        raise StepError(f"the restored server has not started; see journalctl -u {sandbox.unit}")

    def build_command(self, settings: Mapping[str, str]) -> list[str | Path]:
        """Write the configuration, and return the server's command line."""
        server, run = self.server, self.server.run
        wanted = startup.Memory.load(self._live.directory).good or {}
        first = {"include_if_exists": f"{server.data}/postgresql.conf"}
        files = {
            "postgresql.conf": configuration.lines(first | dict(wanted)),
            "pg_hba.conf": f"local all {ROLE} peer map=agent\n"
            "local all all peer\nhost all all 127.0.0.1/32 scram-sha-256\n",
            "pg_ident.conf": f"agent {USER} {ROLE}\n",
        }
        for name, text in files.items():
            configuration.write_file(server, name, text)
        fixed = {
            "config_file": f"{run}/postgresql.conf",
            "data_directory": str(server.data),
            "hba_file": f"{run}/pg_hba.conf",
            "ident_file": f"{run}/pg_ident.conf",
            "port": str(server.options.port),
            "unix_socket_directories": str(server.data),
        }
        given = {**_ISOLATED, **self._find_limits(), **fixed, **settings}
        options = (f"--{name}={value}" for name, value in given.items())
        return [server.program("postgres"), "-D", server.data, *options]

    def _find_limits(self) -> dict[str, str]:
        """Return the highest of the backup's limits, the live ones and the spec's."""
        controls = [self.server.control()]
        with suppress(StepError):
            controls.append(self._live.control())
        wanted = configuration.wanted_limits(dict(self._live.options.settings), ())
        return {
            name: str(
                max(wanted.get(name, 0), *(int(x[f"{limit.label} setting"]) for x in controls))
            )
            for name, limit in configuration.LIMITS.items()
        }

    # --- tablespaces and room ---

    def open_sandbox(self) -> Sandbox:
        """Return the place in which the copy's programs run."""
        listed = self.folder / "locations.json"
        locations = map(Path, json.loads(listed.read_bytes()) if listed.exists() else ())
        private = {location: self.locate(location) for location in locations}
        return Sandbox(self.server.resource, self.server.data, private)

    def bind(self, location: Path) -> None:
        """Give the copy a private directory for a tablespace's location."""
        storage.prepare_locations(self._live, {"": location})
        listed = [*map(str, self.open_sandbox().locations), str(location)]
        atomic_files.replace(self.folder / "locations.json", json.dumps(listed).encode(), 0o644)
        if (private := self.locate(location)).is_relative_to(self.folder):
            storage.make_directory(private)
        else:
            tablespaces.move([], private)

    def measure(self) -> dict[Path, float]:
        """Return the bytes that a standby would copy, by one live folder of each volume."""
        roots = {self._live.directory: self.server.data, **self.open_sandbox().locations}
        folders: dict[int, Path] = {}
        sizes: dict[Path, float] = {}
        for location, root in roots.items():
            folder = folders.setdefault(root.stat().st_dev, location)
            files = (Path(at, name) for at, _, names in os.walk(root) for name in names)
            used = sum(each.lstat().st_size for each in files if each.parent.name != "pg_wal")
            sizes[folder] = sizes.get(folder, 0) + used
        return sizes

    def find_shortage(self) -> Path | None:
        """Return a folder whose volume has less than the live server's reserve."""
        spare = self._measure_spare([*self.open_sandbox().locations])
        return next((folder for folder, size in spare.items() if size < 0), None)

    def _require_room(self, size: int, locations: list[Path]) -> float:
        """Return the bytes that the copy may take."""
        if size > (spare := sum(self._measure_spare(locations).values())):
            raise NoRoomError(
                f"the restored data takes {format_size(size)} beside the present data, and"
                f" {self._live.directory} can spare {format_size(max(0, spare))}"
            )
        return spare

    def _measure_spare(self, locations: list[Path]) -> dict[Path, float]:
        """Return the bytes that the copy may still take, by one folder of each volume."""
        folders = [
            next(filter(Path.exists, (x, *x.parents))) for x in (*locations, self._live.directory)
        ]
        volumes = {folder.stat().st_dev: folder for folder in folders}.values()
        usages = {folder: shutil.disk_usage(folder) for folder in volumes}
        share = _RESERVE if self._live.data.exists() else 0  # a new node has no server to protect
        return {folder: usage.free - usage.total * share for folder, usage in usages.items()}

    def guard(self, work: Callable[[], Outcome], observe: Callable[[], object]) -> Outcome:
        """Do work in the sandbox. End it before a volume fills, or once `observe` raises."""
        sandbox = self.open_sandbox()
        errors: list[Exception] = []

        def watch() -> None:
            try:
                if folder := self.find_shortage():
                    errors.append(
                        NoRoomError(f"the restored data would fill the volume of {folder}")
                    )
                elif not errors:
                    observe()
            except Exception as failed:  # noqa: BLE001 - raised below, once the work has ended
                errors.append(failed)
            if errors:  # each time, because the unit may not have started before
                sandbox.stop()

        try:
            return self._live.runtime.watch(work, 0.1, watch)
        finally:
            if errors:
                raise errors[0]


def protect_live_server(server: Server) -> bool:
    """Delete copies that no command watches from a volume that is nearly full (ADR 85).

    Returns:
        True if there was such a copy to watch.
    """
    has_copy = False
    for name in (each for each in NAMES if (server.directory / each).exists()):
        copy = RestoredCopy(server, name)
        with suppress(StepError, OSError):
            has_copy |= not copy.may_be_committed
            if not copy.may_be_committed and (folder := copy.find_shortage()):
                with copy.lock():
                    if not copy.may_be_committed:
                        log(
                            f"deleting {copy.folder}, because the volume of {folder} is nearly full"
                        )
                        copy.discard()
    return has_copy


def measure_reserve(server: Server) -> float:
    """Return the bytes of the data volume that no copy takes."""
    return shutil.disk_usage(server.directory).total * _RESERVE


def read_segment(path: Path) -> bytes:
    """Return a file of user postgres, who could have put a link or a pipe in its place."""
    with open(os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK), "rb") as file:
        return file.read(min(os.fstat(file.fileno()).st_size, _LARGEST_SEGMENT))


def _is_free(port: int) -> bool:
    with socket.socket() as probe, suppress(OSError):
        probe.bind(("127.0.0.1", port))
        return True
    return False
