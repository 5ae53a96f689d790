"""Has Pacemaker save the CIB again after it has stopped doing so.

One failed write, as on a full disk, ends Pacemaker's writes until it restarts. An unparsable
cib.xml fails every write, also after a restart. The supervisor, the helper and the watchdog read
that file, so they would act on an outdated configuration.
"""

import shutil
import signal

from muster_common.host.systemd import PACEMAKER
from muster_common.model.reports.supervision import Fault, Remedy, Repair
from muster_common.pacemaker import cib_reader, crm_mon, live
from muster_common.safety import activity
from muster_common.safety.holds import Action
from muster_supervisor import readers
from muster_supervisor.duty import Duty
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation

TIMEOUT = 30.0  # seconds for a tool
GRACE = 15.0  # seconds for Pacemaker to write a change
FIRST_PAUSE = 60.0  # seconds between two attempts; it doubles
SPACE = 4 * 1024**2  # bytes that an attempt needs
_MANAGER = (PACEMAKER, ("pacemaker-based",))
# Only a change is written. Pacemaker sets this property itself, and it has no effect.
_STAMP = "last-lrm-refresh"


class CibFileWatch(Duty):
    """Compares the file with Pacemaker's own copy after each change of the configuration."""

    name = "CIB file"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._tools, self._file = live.Tools(host.run, TIMEOUT), host.paths.cib
        self._verified: object = None  # the `_occasion` at which the file was last current
        self._behind: tuple[str, float] | None = None  # the file's version, and since when
        self._next_attempt, self._pause = 0.0, FIRST_PAUSE

    def is_due(self, seen: Observation) -> bool:
        """Return True until the file has the latest change."""
        return seen.status is not None and (
            self.host.report.current.is_cib_unsaved or _occasion(seen) != self._verified
        )

    def work(self, seen: Observation) -> None:
        """Report a file that stays behind, and repair that where it is safe."""
        current = cib_reader.version(self._tools.cib(local=True))
        stored, now = self._stored_version(), self.host.monotonic()
        if stored == current:
            self._verified, self._behind = _occasion(seen), None
            self._next_attempt, self._pause = 0.0, FIRST_PAUSE
            self.host.report.update(is_cib_unsaved=False)
            return
        if stored is not None:
            if self._behind is None or self._behind[0] != stored:
                self._behind = stored, now
            if now - self._behind[1] < GRACE:
                return
        self.host.report.update(is_cib_unsaved=True)
        if now >= self._next_attempt and self._can_write() and self._may_save():
            self._next_attempt, self._pause = now + self._pause, 2 * self._pause
            self._save(is_damaged=stored is None)

    def _stored_version(self) -> str | None:
        """Return "" if there is no file, and None if it is unparsable."""
        try:
            cib = readers.xml(self._file.read_bytes())
        except FileNotFoundError:
            return ""
        return cib_reader.version(cib) if cib is not None else None

    def _can_write(self) -> bool:
        own = (one for one in self.host.report.current.disks if one.node == self.seen.own_name)
        return (
            not any(one.has_bad_disk for one in own)
            and shutil.disk_usage(self._file.parent).free >= SPACE
            and len(self.host.processes(*_MANAGER)) == 1  # a second process is writing
        )

    def _may_save(self) -> bool:
        """A new version interrupts a transition, and a minority's would outrank the majority's."""
        status = self._tools.status()
        found = activity.of_status(status)
        if not ((dc := crm_mon.current_dc(status)) and self._tools.is_idle(dc)):
            found += (activity.Activity(activity.Kind.TRANSITION),)
        return self.seen.allows(Action.SAVE_CIB, found)

    def _save(self, *, is_damaged: bool) -> None:
        if is_damaged:
            self._file.replace(self._file.with_name(f"{self._file.name}.damaged"))
        self.host.signal(*_MANAGER, signal.SIGPIPE)  # pacemaker-based then enables its writes
        self._tools.run(live.set_property(_STAMP, str(int(self.host.wall()))))
        self.host.report.record(Repair(self.host.wall(), Fault.CIB_UNSAVED, Remedy.SAVE, ()))


def _occasion(seen: Observation) -> object:
    """Return what differs after a change, or after damage, which counts as maintenance."""
    change = crm_mon.last_change(seen.status) if seen.status is not None else None
    return change, seen.options.maintenance
