"""Has the DC write a backup to S3 when the configuration has changed.

The bucket itself records what is backed up: `muster backup --if-changed` compares the newest
backup's name with the configuration. So a new DC completes the work of a lost one, and repeats
none. That command runs as a child, which keeps TLS and the spec's loader out of the supervisor.
"""

import json
import re
from dataclasses import asdict, dataclass, fields, replace
from pathlib import Path
from urllib.parse import quote, unquote

from muster_common.errors import HelperError
from muster_common.model.reports.backup import BackupReport
from muster_common.pacemaker import lasting, live
from muster_common.pacemaker.attributes import BACKUP
from muster_supervisor import readers
from muster_supervisor.duty import Duty
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation

COMMAND = ("muster", "backup", "--s3", "--if-changed", "--json")
SETTLE, LONGEST_SETTLE = 5.0, 60.0  # seconds without a further change, and at most in all
FIRST_PAUSE, LAST_PAUSE = 15.0, 300.0  # seconds after a failure
RECHECK = 86_400.0  # seconds; a lifecycle rule may have deleted the backup
_POLL, _ASK = 2.0, 10.0  # seconds between two looks at the files, and at the DC's attribute
_TIMEOUT = 420.0  # seconds; the command first waits up to 300 for a running `apply`
_LONGEST = 1000  # characters of each text in the report
_MENTION = re.compile(rb"backup|\\u", re.IGNORECASE)  # a TOML key may contain escapes
_JOURNAL = "see `sudo journalctl -u muster-supervisor` on the DC"


@dataclass(frozen=True)
class Role:
    """The DC's name, "" without one or without quorum, and whether this node is to write."""

    dc: str = ""
    writes: bool = False


def role_of(seen: Observation) -> Role:
    """Return this node's part in the backups."""
    dc = seen.placement.dc if seen.placement is not None else None
    if dc is None or seen.fault is not None or seen.ring is None or not seen.ring.quorate:
        return Role()
    return Role(seen.name_of(dc), writes=seen.managed and seen.is_dc)


class BackupWatch(Duty):
    """Writes the backups on the DC, and reports the DC's result on every member."""

    name = "backup"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self.report = BackupReport()
        self._paths, self._run, self._clock = host.paths, host.run, host.monotonic
        self._tools = live.Tools(host.run, _ASK)
        self._cib = 0, ""  # the file's mtime, and its digest
        self._inputs: tuple[object, ...] | None = None
        self._changed: float | None = None  # the first change that awaits an attempt
        self._due, self._pause, self._ask_at = 0.0, FIRST_PAUSE, 0.0
        self._published, self._is_writing = BackupReport(), False

    def work(self, seen: Observation) -> float | None:
        """Follow the configuration's files; closely only on the node that writes backups."""
        try:
            self.turn(role_of(seen))
        finally:
            self.host.report.update(backup=self.report)
        return _POLL if self._is_writing else None

    def turn(self, role: Role) -> None:
        """Do what is due. Starts no process unless the spec may name a bucket."""
        paths = self._paths
        spec = tuple(map(_content, (paths.user_data, paths.spec, paths.inherited)))
        is_mentioned = any(map(_MENTION.search, spec))
        self._is_writing = is_mentioned and role.writes
        if self._is_writing:
            self._write_if_due(spec)
            self._publish(self.report)
            return
        self._inputs = self._changed = None
        if not is_mentioned:
            self.report = BackupReport()
        elif role.dc and self._clock() >= self._ask_at:
            self._ask_at = self._clock() + _ASK
            self.report = _decode(self._tools.published(BACKUP).get(role.dc, ""))
        self._publish(BackupReport())

    def _write_if_due(self, spec: tuple[bytes, ...]) -> None:
        now, digest = self._clock(), self._cib_digest()
        if not digest:
            return
        inputs = spec, digest, _content(self._paths.corosync_conf)
        if inputs != self._inputs:
            self._changed = now if self._changed is None else self._changed
            self._due = min(now + SETTLE, self._changed + LONGEST_SETTLE)
            self._inputs, self._pause = inputs, FIRST_PAUSE
        if now < self._due:
            return
        self._changed = None
        before, self.report = self.report, self._attempt()
        if self.report.why:
            self._due = self._clock() + self._pause
            self._pause = min(2 * self._pause, LAST_PAUSE)
        else:
            self._due, self._pause = self._clock() + RECHECK, FIRST_PAUSE
        if self.report not in {before, BackupReport()}:
            self.host.log(f"backup: {self.report.why or self.report.location}")

    def _cib_digest(self) -> str:
        """Return that of the CIB on disk; "" until the founding has loaded the configuration."""
        written = self._paths.cib.stat().st_mtime_ns
        if written != self._cib[0]:
            cib = readers.xml(self._paths.cib.read_bytes())
            if cib is None or cib.find("configuration/resources/*") is None:
                return ""
            self._cib = written, lasting.digest(cib)
        return self._cib[1]

    def _attempt(self) -> BackupReport:
        try:
            ran = self._run(COMMAND, timeout=_TIMEOUT)
        except (HelperError, OSError) as error:
            return self._failure(str(error), _JOURNAL)
        try:
            result = json.loads(ran.out)
            if ran.code == 0:
                return BackupReport(result["location"], result["written"])
            if result["no_bucket"]:  # or an invalid spec, which musterd reports
                return BackupReport()
            what, why, fix = (result["error"][key] for key in ("what", "why", "fix"))
        except (ValueError, KeyError, TypeError):
            return self._failure(ran.words(), _JOURNAL)
        return self._failure(f"{what}: {why}" if why else what, fix or _JOURNAL)

    def _failure(self, why: str, fix: str) -> BackupReport:
        return replace(self.report, why=why[:_LONGEST], fix=fix[:_LONGEST])

    def _publish(self, report: BackupReport) -> None:
        if report != self._published:
            value = quote(json.dumps(asdict(report)))
            if self._tools.attempt(live.publish(BACKUP, value, private=True)).code == 0:
                self._published = report


def _content(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError:
        return b""


def _decode(value: str) -> BackupReport:
    """Return the report in an attribute; keys of a later release are ignored."""
    try:
        found = json.loads(unquote(value))
        return BackupReport(*(str(found[each.name]) for each in fields(BackupReport)))
    except (ValueError, KeyError, TypeError):
        return BackupReport()
