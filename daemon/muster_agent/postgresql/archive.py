"""The database's archive in S3: WAL and backups, kept by pgBackRest.

docs/reference/postgresql.md lists what each step could destroy, and what prevents it.
"""

import json
import os
import re
import shlex
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from subprocess import CompletedProcess
from typing import Any
from urllib.parse import urlsplit

from muster_agent.postgresql import timelines
from muster_agent.postgresql.catalog import Backup, Catalog, number_segment
from muster_agent.postgresql.rules import Position, parse_lsn, segment_suffix
from muster_agent.postgresql.timelines import HISTORY_FILE, History, name_history, parse_timeline
from muster_common import atomic_files
from muster_common.aws import imds, request
from muster_common.postgresql_options import parse_archive

Run = Callable[[Sequence[str], float | None], CompletedProcess[str]]

_STANZA = "muster"
_DAY = 86_400  # seconds
_TIMEOUT = 120.0  # seconds for a command that copies no database
_BRIEF = 30.0  # seconds for a segment, while the database is down
_DIFF = ("backup", "--type=diff")  # the first one becomes a full backup
_LOCKED = 50  # pgBackRest's exit status while another backup runs
_NOTE = "label"  # the annotation with a user's name for a backup
_OVERDUE = 240.0  # seconds that a finished segment may wait for the archiver
_SEGMENT_SIZES = (16 << 20, *(1 << bits for bits in range(20, 31)))  # the usual one first
_LOG = re.compile(r"[0-9A-F]{16}")  # a folder of segments
_ABANDONED = ".abandoned"  # after a history's name in pg_wal: recovery must not fetch it
# Text in pgBackRest's error, and its likely cause. The first match counts.
_CAUSES = {
    imds.SERVICE[0]: "user postgres cannot reach instance metadata, which muster-imds-guard blocks",
    "unable to connect": "S3 is unreachable, and pgBackRest cannot use a proxy",
    "failed with 301": "the bucket is in another region",
    "failed with 403": "S3 denies access",
    "failed with 404": "the bucket does not exist",
    "do not match the database": "the archive holds another database; choose an empty prefix",
}

# The archive_command. Its arguments are pgBackRest's command line; it runs in the data directory.
# An exit status above 125 ends the archiver, which a stopping server does not start again.
# Only an elected server archives: a restore would follow the timeline of any other.
_PUSH = r"""# Written by muster.
is_stopping() { grep -qs '^stopping' postmaster.pid; }
backlog=$(find pg_wal/archive_status/ -name '*.ready' | wc -l)
if [ "$backlog" -gt 4 ]; then
    is_stopping && exit 126
    free=$(($(stat -f -c '%a * %S' pg_wal/)))
    if [ $((backlog * 16777216)) -gt "$free" ]; then
        echo "muster: dropped a WAL file without archiving it, to keep the disk from filling" >&2
        exit 0
    fi
fi
# A primary that release 0.4.0 has promoted has only the second file.
if [ ! -e "${0%/*}/elected" ] && [ ! -e "${0%/*}/promoted" ]; then
    echo "muster: this server does not archive, because the cluster has not promoted it" >&2
    is_stopping && exit 126
    exit 1
fi
"$@" &
push=$!
(
    sleep 2
    while kill -0 $push; do
        is_stopping && kill -KILL $push
        sleep 0.2
    done
) >/dev/null 2>&1 &
wait $push && exit 0
# 45: an abandoned promotion has archived another version. Recovery reads neither.
case "$? $*" in "45 "*.partial) exit 0 ;; esac
is_stopping && exit 126
exit 1
"""


class ArchiveError(Exception):
    """The archive cannot be used; the text is one line."""


@dataclass(frozen=True)
class Contents:
    """The database in an archive.

    Attributes:
        system_id: its system identifier.
        has_backup: whether it can be restored.
        timeline: the one that a restore follows; 0 without any WAL.
        lsn: where its newest segment begins. Replay has read the segment once it is beyond this.
        highest: the highest number of any timeline there.
    """

    system_id: str
    has_backup: bool
    timeline: int
    lsn: int
    highest: int = 0


class Archive:
    """One repository of pgBackRest.

    Args:
        url: `s3://BUCKET/PREFIX`.
        retention: the number of full backups to keep.
        config: the file for pgBackRest's configuration; a script is written next to it.
        data: the data directory.
        socket_directory: the server's; pgBackRest keeps its locks there too.
        port: the server's.
        run: runs a command as user postgres, with a timeout in seconds.
    """

    def __init__(
        self,
        url: str,
        *,
        retention: int,
        config: Path,
        data: Path,
        socket_directory: Path,
        port: int,
        run: Run,
    ) -> None:
        self._bucket, self._prefix = parse_archive(url)
        self._retention, self._config, self._data = retention, config, data
        self._socket_directory, self._port, self._run = socket_directory, port, run
        self._wal = data / "pg_wal"
        self._script = config.with_name("archive-push.sh")
        self._command = ["pgbackrest", f"--config={config}", f"--stanza={_STANZA}"]

    def configure(self) -> None:
        """Write the files that `settings` and the other methods need. Raises OSError."""
        # First, so that the disk is protected even if instance metadata is down.
        atomic_files.replace(self._script, _PUSH.encode(), 0o644)
        options = {
            **self._locate(),
            "repo1-retention-full": self._retention,
            "repo1-bundle": "y",
            "compress-type": "zst",
            "start-fast": "y",
            "io-timeout": 15,
            "lock-path": self._socket_directory / f"pgbackrest-{self._port}",
            "log-level-console": "off",
            "log-level-file": "off",
            "log-level-stderr": "warn",
        }
        lines = [
            "[global]",
            *(f"{name}={value}" for name, value in options.items() if value),
            f"[{_STANZA}]",
            f"pg1-path={self._data}",
            f"pg1-socket-path={self._socket_directory}",
            f"pg1-port={self._port}",
        ]
        atomic_files.replace(self._config, "\n".join([*lines, ""]).encode(), 0o644)

    def configure_like(self, live: "Archive") -> None:
        """Take over the live server's configuration, which depends on Pacemaker's environment."""
        try:
            text = live._config.read_text("utf-8")
        except FileNotFoundError:
            self.configure()
            return
        text = text.replace(f"pg1-path={live._data}\n", f"pg1-path={self._data}\n")
        atomic_files.replace(self._config, text.encode(), 0o644)

    def _locate(self) -> dict[str, object]:
        metadata = imds.Metadata()
        region = metadata.need("placement/region")
        endpoint = urlsplit(request.url(region, metadata.need("services/domain"), "s3"))
        return {
            "repo1-type": "s3",
            "repo1-path": f"/{self._prefix}",
            "repo1-s3-bucket": self._bucket,
            "repo1-s3-region": region,
            "repo1-s3-endpoint": endpoint.hostname,
            "repo1-s3-uri-style": "host" if endpoint.netloc.startswith("s3") else "path",
            "repo1-s3-key-type": "auto",
            "repo1-storage-port": endpoint.port,
            "repo1-storage-ca-file": os.environ.get("AWS_CA_BUNDLE"),
        }

    def settings(self) -> dict[str, str]:
        """Return the server's settings.

        Set restore_command only during a restore: a start or promotion would wait for S3.
        """
        script, command = shlex.quote(str(self._script)), shlex.join(self._command)
        script, command = script.replace("%", "%%"), command.replace("%", "%%")
        return {
            "archive_mode": "on",
            "archive_command": f"sh {script} {command} archive-push %p",
            "archive_timeout": "60",
            "restore_command": f"test ! -e pg_wal/%f{_ABANDONED} && {command} archive-get %f %p",
        }

    def read_catalog(self) -> Catalog | None:
        """Return the archived database, or None if S3 has listed none. Raises ArchiveError."""
        stanza = self._info()
        if stanza is None:
            return None
        folder = f"archive/{_STANZA}/{stanza['archive'][-1]['id']}"
        entries, database = self._list(folder), stanza["db"][-1]
        logs = sorted(name for name in entries if _LOG.fullmatch(name))
        histories = {parse_timeline(name) for name in entries if HISTORY_FILE.fullmatch(name)}
        # Those of the current major version.
        backups = [each for each in stanza["backup"] if each["database"]["id"] == database["id"]]
        size = _find_segment_size(backups[-1]) if backups else _SEGMENT_SIZES[0]

        @cache
        def read_history(timeline: int) -> History:
            if timeline not in histories:
                return History(timeline)
            path = f"{folder}/{name_history(timeline)}"
            return History(timeline, self._pgbackrest("repo-get", path))

        def list_segments(timeline: int, first: int | None) -> set[str]:
            own = [log for log in logs if parse_timeline(log) == timeline]
            if first is None:
                own = own[-1:]
            wanted = (log for log in own if log[8:] >= segment_suffix(first or 0, size)[:8])
            files = (name for log in wanted for name in self._list(f"{folder}/{log}"))
            return {name[:24] for name in files if name[24:25] == "-"}  # SEGMENT-CHECKSUM.zst

        return Catalog(
            str(database["system-id"]),
            [*map(_parse_backup, backups)],
            {*map(parse_timeline, logs)},
            histories,
            size,
            read_history,
            list_segments,
        )

    def inspect(self) -> Contents | None:
        """Return what a restore would find, or None if S3 has listed none. Raises ArchiveError."""
        if (catalog := self.read_catalog()) is None:
            return None
        history = catalog.find_current()
        has_backup = catalog.find_backup(history) is not None
        lsn = catalog.find_last_segment(history.timeline)
        return Contents(catalog.system_id, has_backup, history.timeline, lsn, catalog.highest)

    def tablespaces(self, label: str = "") -> dict[str, Path]:
        """Return a backup's locations by OID, by default for `restore`. Raises ArchiveError."""
        [backup] = self._json("info", f"--set={label or self._choose()[2].label}")[0]["backup"]
        return {str(one["oid"]): Path(one["destination"]) for one in backup.get("tablespace") or ()}

    def fetch(self, segment: str) -> bool:
        """Put a segment into pg_wal. Return False if it is not archived. Raises ArchiveError."""
        if not self._config.exists():
            try:
                self.configure()
            except OSError as failed:
                raise ArchiveError(str(failed)) from None
        incoming = str(self._wal / "muster-incoming")
        done = self._run([*self._command, "archive-get", segment, incoming], _TIMEOUT)
        if done.returncode == 1:
            return False
        if done.returncode:
            raise ArchiveError(_reason(done.stderr) or f"pgbackrest exited {done.returncode}")
        # A standby reports what it has replayed as durable.
        self._check(["sync", incoming], _TIMEOUT)
        self._check(["mv", incoming, str(self._wal / segment)], _TIMEOUT)
        self._check(["sync", str(self._wal)], _TIMEOUT)
        return True

    def restore(self, target: Path, tablespaces: Mapping[str, Path] | None = None) -> None:
        """Restore a standby of the current history, into empty directories. Raises ArchiveError."""
        catalog, history, backup = self._choose()
        self.unpack(backup.label, target, tablespaces)
        wal, later = target / "pg_wal", range(history.timeline + 1, catalog.highest + 1)
        abandoned = (f"{wal / name_history(timeline)}{_ABANDONED}" for timeline in later)
        self._check(["touch", str(target / "standby.signal"), *abandoned], _TIMEOUT)
        if history.timeline > backup.end.timeline:  # the server's search ends at the first gap
            name = name_history(history.timeline)
            self._pgbackrest("archive-get", f"--pg1-path={target}", name, str(wal / name))
            skipped = range(backup.end.timeline + 1, history.timeline)
            timelines.reserve(target, (each for each in skipped if each not in catalog.histories))

    def unpack(
        self,
        label: str,
        target: Path,
        tablespaces: Mapping[str, Path] | None = None,
        run: Run | None = None,
    ) -> None:
        """Put a backup's files into empty directories, perhaps by another `run`."""
        mapped = (f"--tablespace-map={oid}={path}" for oid, path in (tablespaces or {}).items())
        # Other types leave a restore_command in postgresql.auto.conf, which every copy inherits.
        options = (f"--set={label}", f"--pg1-path={target}", "--type=none", *mapped)
        self._check([*self._command, "restore", *options], None, run)

    def take_backup(self, note: str) -> None:
        """On the primary: take a backup now, or after the one that runs. Raises ArchiveError."""
        annotation = [f"--annotation={_NOTE}={note}"] if note else []
        while (
            done := self._run([*self._command, *_DIFF, *annotation], None)
        ).returncode == _LOCKED:
            time.sleep(3)
        if done.returncode:
            raise ArchiveError(_reason(done.stderr) or f"pgbackrest exited {done.returncode}")

    def push_waiting(self) -> None:
        """Archive what a stopped primary has left. Raises ArchiveError."""
        for name in sorted(_marked(self._wal, ".ready")):
            if not name.endswith(".partial"):
                self._pgbackrest("archive-push", str(self._wal / name), timeout=_BRIEF)

    def _choose(self) -> tuple[Catalog, History, Backup]:
        if catalog := self.read_catalog():
            history = catalog.find_current()
            if backup := catalog.find_backup(history):
                return catalog, history, backup
        raise ArchiveError("the archive has no backup")

    def maintain(self, observe: Callable[[Catalog], object] = lambda _: None) -> None:
        """On the primary: create the repository, fill its gaps, and take the backup that is due.

        Args:
            observe: gets the catalog at the start, and again after a backup.

        Raises:
            ArchiveError: that failed, or WAL is not being archived.
        """
        catalog = self.read_catalog()
        self._pgbackrest("stanza-create")  # refuses the repository of another database
        if catalog is not None:
            observe(catalog)
        if kind := "full" if catalog is None else self._find_due_backup(catalog):
            self._pgbackrest("backup", f"--type={kind}", timeout=None)  # then expires old ones
            if catalog := self.read_catalog():
                observe(catalog)
        waiting = _marked(self._wal, ".ready")
        if any(time.time() - since > _OVERDUE for since in waiting.values()):
            # The server only logs why it fails; the same push names the reason.
            self._push(min(waiting))
            raise ArchiveError(f"archiving is behind by {len(waiting)} WAL files")

    def _find_due_backup(self, catalog: Catalog) -> str | None:
        """Fill the archive's gaps, and return the type of the backup that it needs."""
        if not catalog.backups:
            return "full"
        own, current = timelines.read_newest(self._data), catalog.find_current()
        newest = catalog.backups[-1]
        if current.timeline > own.timeline:
            if own.contains(newest.end) and current.contains(newest.end):
                return "diff"  # from then on, no restore follows that timeline
            raise ArchiveError(  # a backup would expire that server's
                f"another server writes to this archive: it has timeline {current.timeline}, and"
                f" this database {own.timeline}"
            )
        has_gap = not self.fill_gaps(catalog, own)
        last_full = max((each.time for each in catalog.backups if each.is_full), default=0)
        if time.time() - last_full >= 7 * _DAY:
            return "full"
        is_old = time.time() - newest.time >= _DAY
        return "diff" if has_gap or is_old or not own.contains(newest.end) else None

    def fill_gaps(self, catalog: Catalog, own: History) -> bool:
        """Push what the archive lacks since the last backup. Return False if that is not here.

        A standby never archives what it has received, even if its primary failed to.
        """
        if (backup := catalog.find_backup(own)) is None:
            return False
        # Also those that only reserve a number: pgBackRest's own restore would stop at the gap.
        numbers = range(backup.end.timeline + 1, own.timeline + 1)
        wanted = {name_history(each) for each in numbers if each not in catalog.histories}
        missing = catalog.find_missing(own, backup.end)
        present = {name for name in {*wanted, *missing} if (self._wal / name).exists()}
        finished = {*_marked(self._wal, ".done"), *_marked(self._wal, ".ready")}
        pushed = [name for name in sorted(present) if name in finished or name in wanted]
        for name in pushed:
            self._push(name)
        return not {*missing} - {*pushed}

    def _push(self, name: str) -> None:
        path = self._wal / name
        try:
            self._pgbackrest("archive-push", str(path))
        except ArchiveError:
            if path.exists():  # otherwise a checkpoint has just removed it
                raise

    def _info(self) -> dict[str, Any] | None:
        # `info` exits 0 after errors, and reports a missing bucket like a missing stanza.
        stanzas = self._list("archive")
        if not stanzas and not self._list(f"backup/{_STANZA}"):
            return None
        if stanzas and _STANZA not in stanzas:
            raise ArchiveError(f"the archive holds another pgBackRest stanza: {min(stanzas)}")
        stanza: dict[str, Any] = self._json("info")[0]
        if not stanza["db"] or not stanza["archive"]:
            status = stanza["repo"][0]["status"]["message"]
            raise ArchiveError(f"the archive is not empty, but unreadable: {_reason(status)}")
        return stanza

    def _list(self, folder: str) -> set[str]:
        return set(self._json("repo-ls", folder)) - {"."}

    def _json(self, *arguments: str) -> Any:
        try:
            return json.loads(self._pgbackrest(*arguments, "--output=json"))
        except ValueError:
            raise ArchiveError(f"pgbackrest {arguments[0]} printed no JSON") from None

    def _pgbackrest(self, *arguments: str, timeout: float | None = _TIMEOUT) -> str:
        return self._check([*self._command, *arguments], timeout)

    def _check(self, command: Sequence[str], timeout: float | None, run: Run | None = None) -> str:
        done = (run or self._run)(command, timeout)
        if done.returncode:
            raise ArchiveError(_reason(done.stderr) or f"{command[0]} exited {done.returncode}")
        return done.stdout


def _marked(wal: Path, state: str) -> dict[str, float]:
    """Return the WAL files that are `.ready` or `.done`, and since when."""
    found = {}
    for each in wal.glob(f"archive_status/*{state}"):
        with suppress(FileNotFoundError):
            found[each.stem] = each.stat().st_mtime
    return found


def _parse_backup(listed: dict[str, Any]) -> Backup:
    end = Position(parse_timeline(listed["archive"]["stop"]), parse_lsn(listed["lsn"]["stop"]))
    is_full, size = listed["type"] == "full", listed["info"]["size"]
    note = (listed.get("annotation") or {}).get(_NOTE, "")
    return Backup(listed["label"], is_full, listed["timestamp"]["stop"], end, size, note)


def _find_segment_size(listed: dict[str, Any]) -> int:
    """Return the size for which a backup's first position is in its first segment."""
    lsn, name = parse_lsn(listed["lsn"]["start"]), listed["archive"]["start"]
    fitting = (size for size in _SEGMENT_SIZES if number_segment(name, size) == lsn // size)
    return next(fitting, _SEGMENT_SIZES[0])


def _reason(output: str) -> str:
    """Shorten pgBackRest's error, which may dump a whole HTTP exchange, to one line."""
    lines = [each.strip() for each in output.rpartition("ERROR: ")[2].strip().splitlines()]
    reason = " ".join(lines[:1] + [each for each in lines[1:2] if not each.startswith("*")])
    if refusal := re.search(r"<Code>(.*?)</Code>\s*<Message>(.*?)</Message>", output):
        return f"S3 answered {refusal[1]}: {refusal[2]}"
    cause = next((f"{cause}: " for text, cause in _CAUSES.items() if text in reason), "")
    return cause + reason.removesuffix(":")
