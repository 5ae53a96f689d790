"""Publishes the state of this node's packages. It repairs nothing: that could restart a service."""

from contextlib import suppress
from math import inf

from muster_common.errors import HelperError
from muster_common.host.package_locks import is_upgrading
from muster_common.model.reports.package_reports import UNCHECKED
from muster_common.model.reports.unit_reports import Report, format_value, parse_values
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.attributes import PACKAGES
from muster_supervisor.duty import Duty
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.observation import Observation
from muster_supervisor.package_check import INPUTS, RESULT_FILE

ROUND = 120.0  # seconds between two looks at the files' times
RECHECK = 6 * 3600.0  # seconds between two checks while those stay the same
GRACE = 2 * 86_400.0  # seconds; a new node may have no lists until a daily timer has run
UNIT = "muster-package-check.service"
_TIMEOUT = 1000.0  # seconds
# dnf can need more memory than the supervisor may have. It must never displace the service.
_RUN = (
    *("systemd-run", f"--unit={UNIT}", "--collect", "--quiet", "--service-type=oneshot"),
    *("--nice=19", "--property=CPUWeight=1", "--property=OOMScoreAdjust=1000"),
    *("--property=MemoryMax=40%", "/usr/libexec/muster/muster-package-check"),
)


class PackageWatch(Duty):
    """Runs `muster-package-check` after a change of the packages or their lists."""

    name = "packages"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._looked_at = host.monotonic()  # a starting node has more urgent work
        self._known_at = self._looked_at  # when the reports were last complete
        self._checked_at = -inf
        self._times: list[int] = []
        self._reports: tuple[Report, ...] = ()

    def is_due(self, seen: Observation) -> bool:
        """Return True once in each round, on a working member."""
        return seen.managed and seen.status is not None and seen.now - self._looked_at >= ROUND

    def work(self, seen: Observation) -> None:
        """Check if necessary, and correct the attribute: Pacemaker drops it when a node leaves."""
        self._looked_at = seen.now
        if self.host.paths.below(f"/etc/systemd/system/{UNIT}").is_symlink():  # masked
            self._reports, self._times = (), []
        elif not self._refresh(seen.now):
            return
        known = tuple(each for each in self._reports if each.kind != UNCHECKED)
        if known == self._reports:
            self._known_at = seen.now
        value = format_value(known if seen.now - self._known_at < GRACE else self._reports)
        shown = crm_mon.node_attributes(seen.status) if seen.status is not None else {}
        if value != shown.get(seen.own_name, {}).get(PACKAGES, ""):
            live.Tools(self.host.run, ANSWER).attempt(live.publish(PACKAGES, value or None))

    def _refresh(self, now: float) -> bool:
        """Update the reports; return False if the packages changed during the check."""
        times = self._read_times()
        if times == self._times and now - self._checked_at < RECHECK:
            return True
        reports = (
            *(each for each in self._reports if each.kind != UNCHECKED),
            Report(UNCHECKED, ""),
        )
        if is_upgrading(str(self.host.paths.root)):  # its packages would seem broken
            self._reports, self._times = reports, []
            return True
        with suppress(HelperError, OSError):
            if self.host.run(_RUN, timeout=_TIMEOUT).code == 0:
                reports = parse_values({"": self.host.paths.below(RESULT_FILE).read_text("utf-8")})
        if times != self._read_times():
            return False
        self._reports, self._times, self._checked_at = reports, times, now
        return True

    def _read_times(self) -> list[int]:
        files = map(self.host.paths.below, INPUTS)
        return [each.stat().st_mtime_ns if each.exists() else 0 for each in files]
