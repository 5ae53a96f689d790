"""The database's archive in S3: WAL and backups, kept by pgBackRest.

docs/postgresql.md lists what each step could destroy, and what prevents it.
"""

import json
import os
import re
import shlex
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from subprocess import CompletedProcess
from typing import Any
from urllib.parse import urlsplit

from muster_common import atomic_files
from muster_common.aws import imds, request
from muster_common.postgresql_options import parse_archive

Run = Callable[[Sequence[str], float | None], CompletedProcess[str]]

_STANZA = "muster"
_DAY = 86_400  # seconds
_TIMEOUT = 120.0  # seconds for a command that copies no database
_OVERDUE = 240.0  # seconds that a finished segment may wait for the archiver
_SEGMENT_BYTES, _SEGMENTS_PER_LOG = 16 << 20, 256
_SEGMENT, _HISTORY = re.compile(r"[0-9A-F]{24}"), re.compile(r"[0-9A-F]{8}\.history")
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
        timeline: of its newest WAL segment; 0 if it has none.
        lsn: where that segment begins. Replay has read the segment once it is beyond this.
    """

    system_id: str
    has_backup: bool
    timeline: int
    lsn: int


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
        metadata = imds.Metadata()
        region = metadata.need("placement/region")
        endpoint = urlsplit(request.url(region, metadata.need("services/domain"), "s3"))
        options = {
            "repo1-type": "s3",
            "repo1-path": f"/{self._prefix}",
            "repo1-s3-bucket": self._bucket,
            "repo1-s3-region": region,
            "repo1-s3-endpoint": endpoint.hostname,
            "repo1-s3-uri-style": "host" if endpoint.netloc.startswith("s3") else "path",
            "repo1-s3-key-type": "auto",
            "repo1-storage-port": endpoint.port,
            "repo1-storage-ca-file": os.environ.get("AWS_CA_BUNDLE"),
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
            "restore_command": f"{command} archive-get %f %p",
        }

    def inspect(self) -> Contents | None:
        """Return the archived database, or None if S3 has listed none. Raises ArchiveError."""
        stanza = self._info()
        if stanza is None:
            return None
        newest = stanza["archive"][-1]["max"] or "0" * 24
        system_id, lsn = str(stanza["db"][-1]["system-id"]), _number(newest) * _SEGMENT_BYTES
        return Contents(system_id, bool(_backups(stanza)), _timeline(newest), lsn)

    def tablespaces(self) -> dict[str, Path]:
        """Return the locations in the newest backup, by OID. Raises ArchiveError."""
        label = _backups(self._json("info")[0])[-1]["label"]
        [backup] = self._json("info", f"--set={label}")[0]["backup"]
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
        """Restore the newest backup as a standby, into empty directories. Raises ArchiveError."""
        mapped = (f"--tablespace-map={oid}={path}" for oid, path in (tablespaces or {}).items())
        # Other types leave a restore_command in postgresql.auto.conf, which every copy inherits.
        self._pgbackrest("restore", f"--pg1-path={target}", "--type=none", *mapped, timeout=None)
        self._check(["touch", str(target / "standby.signal")], _TIMEOUT)

    def maintain(self) -> None:
        """On the primary: create the repository, fill its gaps, and take the backup that is due.

        Raises:
            ArchiveError: that failed, or WAL is not being archived.
        """
        if (stanza := self._info()) is not None:
            self._check_timeline(stanza)
        self._pgbackrest("stanza-create")  # refuses the repository of another database
        if kind := "full" if stanza is None else self._backup_due(stanza):
            self._pgbackrest("backup", f"--type={kind}", timeout=None)  # then expires old ones
        waiting = _marked(self._wal, ".ready")
        if any(time.time() - since > _OVERDUE for since in waiting.values()):
            # The server only logs why it fails; the same push names the reason.
            self._push(min(waiting))
            raise ArchiveError(f"archiving is behind by {len(waiting)} WAL files")

    def _check_timeline(self, stanza: dict[str, Any]) -> None:
        """Refuse to back up, and so to expire, where a restored clone has moved ahead."""
        archived = _timeline(stanza["archive"][-1]["max"] or "0")
        own = max((_timeline(each.name) for each in self._wal.glob("*.history")), default=1)
        if archived > own:
            raise ArchiveError(
                f"another server writes to this archive: it has timeline {archived}, and this"
                f" database {own}"
            )

    def _backup_due(self, stanza: dict[str, Any]) -> str | None:
        backups, now = _backups(stanza), time.time()
        full = [each for each in backups if each["type"] == "full"]
        if not full or now - full[-1]["timestamp"]["stop"] >= 7 * _DAY:
            return "full"
        folder = f"archive/{_STANZA}/{stanza['archive'][-1]['id']}"
        first = backups[-1]["archive"]["stop"]
        archived = self._archived(folder, first)
        if missing := _unarchived(self._wal, archived, first):
            for name in missing:
                self._push(name)
            archived = self._archived(folder, first)
        is_old = now - backups[-1]["timestamp"]["stop"] >= _DAY
        return "diff" if is_old or not is_continuous(archived, first) else None

    def _archived(self, folder: str, first: str) -> set[str]:
        """Return the archived timeline histories, and at least the segments from `first` on."""
        entries = self._list(folder)
        names = {each for each in entries if _HISTORY.fullmatch(each)}
        for log in (each for each in entries if len(each) == 16 and each[8:] >= first[8:16]):
            files = self._list(f"{folder}/{log}")  # SEGMENT-CHECKSUM.zst
            names |= {each[:24] for each in files if each[24:25] == "-"}
        return names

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

    def _check(self, command: Sequence[str], timeout: float | None) -> str:
        done = self._run(command, timeout)
        if done.returncode:
            raise ArchiveError(_reason(done.stderr) or f"{command[0]} exited {done.returncode}")
        return done.stdout


def _unarchived(wal: Path, archived: set[str], first: str) -> list[str]:
    """Return the finished WAL files after the segment `first` that the archive lacks.

    A standby never archives what it has received, even if its primary failed to.
    """
    present = {each.name for each in wal.glob("0*")}
    # The last segment of a timeline is marked as done too, although it is partial.
    wanted = {each for at, each in _by_number(present | archived).items() if at > _number(first)}
    wanted |= {each for each in present if _HISTORY.fullmatch(each) and each[:8] >= first[:8]}
    return sorted(wanted.intersection(_marked(wal, ".done")) - archived)


def _marked(wal: Path, state: str) -> dict[str, float]:
    """Return the WAL files that are `.ready` or `.done`, and since when."""
    found = {}
    for each in wal.glob(f"archive_status/*{state}"):
        with suppress(FileNotFoundError):
            found[each.stem] = each.stat().st_mtime
    return found


def is_continuous(archived: set[str], first: str) -> bool:
    """Return True if replay leads from the segment `first` to the newest one."""
    segments = _by_number(archived)
    newest = max(segments.values(), default=first)
    path = [segments.get(each, "") for each in range(_number(first), _number(newest) + 1)]
    if path[:1] != [first] or not all(path) or path != sorted(path):
        return False
    timelines = range(_timeline(first) + 1, _timeline(newest) + 1)
    return all(f"{each:08X}.history" in archived for each in timelines)


def _by_number(names: Iterable[str]) -> dict[int, str]:
    """Return the segments by position; where timelines overlap, that of the newest."""
    return {_number(each): each for each in sorted(names) if _SEGMENT.fullmatch(each)}


def _number(segment: str) -> int:
    return int(segment[8:16], 16) * _SEGMENTS_PER_LOG + int(segment[16:], 16)


def _timeline(name: str) -> int:
    return int(name[:8], 16)


def _backups(stanza: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the backups of the current major version, oldest first."""
    return [each for each in stanza["backup"] if each["database"]["id"] == stanza["db"][-1]["id"]]


def _reason(output: str) -> str:
    """Shorten pgBackRest's error, which may dump a whole HTTP exchange, to one line."""
    lines = [each.strip() for each in output.rpartition("ERROR: ")[2].strip().splitlines()]
    reason = " ".join(lines[:1] + [each for each in lines[1:2] if not each.startswith("*")])
    if refusal := re.search(r"<Code>(.*?)</Code>\s*<Message>(.*?)</Message>", output):
        return f"S3 answered {refusal[1]}: {refusal[2]}"
    cause = next((f"{cause}: " for text, cause in _CAUSES.items() if text in reason), "")
    return cause + reason.removesuffix(":")
