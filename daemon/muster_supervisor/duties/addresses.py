"""Watches the floating addresses, and moves one that is unreachable. `addresses` decides."""

from pathlib import Path
from xml.etree.ElementTree import Element

from muster_common.host import cluster_mark
from muster_common.model.reports.address_watch import AddressReport
from muster_common.paths import CRM_MON_FILE
from muster_common.safety.activity import Activities
from muster_common.safety.holds import Action
from muster_supervisor import readers
from muster_supervisor.addresses import bans, cluster, watcher
from muster_supervisor.addresses.cluster import Address, View
from muster_supervisor.addresses.tools import Tools
from muster_supervisor.addresses.witness import EVERY
from muster_supervisor.duty import Duty
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation

_POLL = 0.5  # seconds between two looks at the files' times, at least


class AddressWatch(Duty):
    """Follows the files of the CIB and of muster-watch, and starts no process while all is well."""

    name = "address watch"
    starts_at_once = True

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._cib_file, self._view_file = host.paths.cib, host.paths.below(CRM_MON_FILE)
        self._tools = Tools(host)
        self._watch = host.file_watch(self._cib_file, self._view_file)
        self._due, self._is_watched = 0.0, False
        self._watcher: watcher.Watcher | None = None
        self._written: dict[Path, int] = {}
        self._addresses: tuple[Address, ...] = ()
        self._has_bans = False
        self._view: View | None = None

    def work(self, seen: Observation) -> float:  # noqa: ARG002 - a move needs the latest one
        """Take a turn if one is due or the cluster has changed."""
        now = self.host.monotonic
        self._is_watched = self._watch is not None and self._watch.arm()
        if self._reload() or now() >= self._due:
            self._due = now() + EVERY  # after an error
            wait = self._turn()
            self._due = now() + wait
        return _POLL

    def pause(self, seconds: float) -> None:
        """Sleep on until a file changes or a turn is due."""
        super().pause(seconds)
        if self._watch is not None and self._is_watched:
            self._watch.wait(self._due - self.host.monotonic())

    def _turn(self) -> float:
        host, before = self.host, self.host.report.current.addresses
        if self._view is None:
            host.report.update(addresses=AddressReport(moves=before.moves))
            return EVERY
        host.report.update(
            addresses=watcher.report(before, self._addresses, self._view, host.wall())
        )
        if self._watcher is None:
            # Not `seen.managed`, which is false for as long as the first observation blocks.
            if not ((self._addresses or self._has_bans) and cluster_mark.is_valid(host.paths)):
                return EVERY
            name = self._tools.own_name()
            self._watcher = watcher.Watcher(
                self._tools, name, host.monotonic, host.wall, self._may_act
            )
        return self._watcher.turn(self._addresses, self._view, has_bans=self._has_bans)

    def _may_act(self, activities: Activities) -> bool:
        return self.seen.allows(Action.MOVE_ADDRESS, activities)

    def _reload(self) -> bool:
        """Read the files that were written; return True if anything of interest has changed."""
        before = self._addresses, self._has_bans, self._view
        if (cib := self._read_new(self._cib_file)) is not None:
            self._addresses, self._has_bans = cluster.addresses(cib), bool(bans.find_all(cib))
        if (status := self._read_new(self._view_file)) is not None:
            self._view = cluster.view(status)
        elif self._view_file not in self._written:
            self._view = None
        return (self._addresses, self._has_bans, self._view) != before

    def _read_new(self, path: Path) -> Element | None:
        """Return a file's XML if it has changed and is complete."""
        try:
            written = path.stat().st_mtime_ns
            root = readers.xml(path.read_bytes()) if written != self._written.get(path) else None
        except OSError:
            self._written.pop(path, None)
            return None
        if root is not None:
            self._written[path] = written
        return root
