"""Looks at the services that run on this node, and judges what they write."""

import json
import os
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from muster_common.errors import HelperError
from muster_common.host import processes, systemd
from muster_common.host.paths import Paths
from muster_common.host.runner import Runner
from muster_common.host.unit_state import RESTART_FILE, State
from muster_common.model.reports.local_data import Cause, LocalData
from muster_common.model.reports.unit_reports import Report
from muster_supervisor.data import files, helpers, names, rules
from muster_supervisor.data.files import Entry
from muster_supervisor.data.helpers import Helpers
from muster_supervisor.data.layout import Layout, MountMap, ObservedService
from muster_supervisor.data.look import Mismatch, resolve
from muster_supervisor.data.rules import Stray
from muster_supervisor.data.search import Search
from muster_supervisor.data.tracker import UNIT_PROPERTIES, Sighting, Tracker

DECLARED = ("/usr/libexec/muster/muster-helper", "local-directories")
_ASK = 60.0  # seconds
_REFRESH = 600.0  # seconds until a unit's properties, or an unusable spec, are read again
_SWEEP_ENTRIES, _SWEEP_STEPS = 1000, 200  # in each look; until it begins again
_SWEEP = ("/var/lib", "/var/spool", "/srv", "/opt", "/home", "/etc", "/var", "/usr/local", "/")
# A container is examined through its own mounts.
_UNSWEPT = {"/usr", "/var/lib/containerd", "/var/lib/containers", "/var/lib/docker"}


class Usage(NamedTuple):
    """Where a service writes.

    Attributes:
        on_store: the files that it has open for writing there, without logs and temporary files.
        findings: what would not follow it. A single look may take a temporary file for data.
        began: its start, in seconds since 1970.
        unconfirmed: why nothing shows that its `data` is right.
    """

    resource: str
    on_store: frozenset[str]
    findings: tuple[LocalData, ...]
    began: float
    unconfirmed: Report | None = None


class Inspector:
    """Each call does a bounded amount of work, and later calls see more.

    Attributes:
        ended: the runs that await their last look, by resource.
    """

    def __init__(self, paths: Paths, run: Runner, node: str) -> None:
        self._paths, self._run, self._node = paths, run, node
        self._trackers: dict[str, tuple[Tracker, float]] = {}  # with the time of their refresh
        self._sweep = Search(_SWEEP_ENTRIES, _SWEEP_STEPS)
        self.ended: dict[str, Tracker] = {}
        self._spec: object = None  # the files that `_declared` comes from
        self._declared: Mapping[str, Sequence[str]] = {}
        self._verified: Mapping[str, Sequence[str]] = {}
        self._asked: object = None  # those of the last attempt
        self._ask_at = 0.0
        self._units = frozenset[str]()  # of all resources, at the last refresh

    def inspect(self, layout: Layout, resources: Sequence[str]) -> list[Usage]:
        """Look at these services, which run here. Those whose processes have ended are left out."""
        services = [layout.services[name] for name in resources if name in layout.services]
        if not services:
            return []
        node, live = read_node(layout), processes.table()
        swept, usages = self._advance_sweep(node, layout), []
        for tracker in [*self._track(services, layout)]:
            name = tracker.service.resource
            others = (each for each, _ in self._trackers.values() if each is not tracker)
            tracker.author.rivals = [each.author for each in others]
            for _ in range(2):  # the spec is read only once there is something to report
                declared = self._declared.get(name, ())
                tracker.verified = self._verified.get(name, ())
                ignored = [*layout.replicated, *declared, *(resolve(x, node) for x in declared)]
                sighting = tracker.look(node, live, ignored, swept)
                has_news = sighting is not None and (sighting.strays or sighting.unconfirmed)
                if not (has_news or declared or tracker.verified) or not self.read_spec():
                    break
            if sighting is not None:
                findings = tuple(self._judge(tracker, sighting, node))
                report = sighting.unconfirmed if self._spec is not None else None
                usages.append(Usage(name, sighting.on_store, findings, tracker.began, report))
        return usages

    def end_run(self, resource: str) -> None:
        """Note that a service stops on this node, or has stopped."""
        if resource in self._trackers:
            self.ended[resource] = self._trackers.pop(resource)[0]

    def look_back(self, layout: Layout, resource: str) -> Iterator[LocalData]:
        """Yield what a service of `ended` has left on the node. It must have stopped."""
        tracker, node = self.ended.pop(resource), read_node(layout)
        if (service := layout.services.get(resource)) is None:
            return
        # A first copy may be taking these at this moment.
        following = [resolve(entry.directory, node) for entry in service.directories]
        for stray, cause in tracker.look_back(node, following):
            self.read_spec()
            if self._spec is not None and not self.is_declared(resource, stray.path, node):
                yield self._report(tracker, stray, cause)

    def is_declared(self, resource: str, path: str, node: MountMap) -> bool:
        """Return True if the spec, as last read, lets a path stay on the node."""
        declared = self._declared.get(resource, ())
        return names.is_below_any(path, (*declared, *(resolve(each, node) for each in declared)))

    def read_spec(self) -> bool:
        """Read `local_directories` and `verified` from a changed spec; return True if they differ.

        The helper does it, which keeps the spec's loader out of the supervisor.
        """
        paths, before = self._paths, (self._declared, self._verified)
        spec = [_stamp(path) for path in (paths.user_data, paths.spec, paths.inherited)]
        if spec != self._spec and (spec != self._asked or time.monotonic() >= self._ask_at):
            self._asked, self._ask_at = spec, time.monotonic() + _REFRESH
            with suppress(HelperError, ValueError, KeyError):  # musterd reports an invalid spec
                answer = json.loads(self._run(DECLARED, timeout=_ASK).out)
                self._declared, self._spec = answer["result"]["resources"], spec
                self._verified = answer["result"].get("verified", {})
        return (self._declared, self._verified) != before

    def _track(self, services: Sequence[ObservedService], layout: Layout) -> Iterator[Tracker]:
        now, known = time.monotonic(), self._trackers
        outdated = [
            each
            for each in services
            if each.resource not in known
            or known[each.resource][0].service != each
            or known[each.resource][1] + _REFRESH < now
            or known[each.resource][0].workers.is_outdated
            or layout.units != self._units
        ]
        shown = self._show(sorted({each.unit for each in outdated if each.unit}))
        self._units = layout.units
        records = self._paths.below(RESTART_FILE).parent
        for each in outdated:
            previous = known.get(each.resource, (None,))[0]
            tracker = previous if previous and previous.service == each else Tracker(each, records)
            state = shown.get(each.unit)
            found = helpers.find(state, layout.units, self._show) if state else Helpers()
            tracker.refresh(state, found)
            known[each.resource] = tracker, now
        return (known[each.resource][0] for each in services)

    def _show(self, units: Sequence[str]) -> dict[str, State]:
        shown = systemd.show(self._run, UNIT_PROPERTIES, units) if units else {}
        return {unit: State(block) for unit, block in shown.items()}

    def _advance_sweep(self, node: MountMap, layout: Layout) -> list[Entry]:
        def admits(folder: str) -> bool:
            is_skipped = folder in _UNSWEPT or folder in layout.replicated
            return not (is_skipped or names.is_ignored(folder)) and node.is_local(folder)

        found = self._sweep.advance(_SWEEP, admits, names.is_disposable_folder)
        return [entry for entry in found if entry.owner]

    def _judge(self, tracker: Tracker, sighting: Sighting, node: MountMap) -> Iterator[LocalData]:
        service, began = tracker.service, int(tracker.began)
        mismatches = [*_compare_mounts(service, node), *sighting.mismatches]
        store = (
            tracker.examine_store(node) if any(map(rules.needs_store, sighting.strays)) else None
        )
        findings = {
            each.directory: LocalData(self._node, service.resource, *each, began)
            for each in reversed(mismatches)
        }
        # Files on the node outlast a wrong mount, so they go first. Any may be declared as local.
        for stray in sighting.strays if self._spec is not None else ():
            findings[stray.directory] = self._report(tracker, stray, rules.judge(stray, store))
        return iter(findings.values())

    def _report(self, tracker: Tracker, stray: Stray, cause: Cause) -> LocalData:
        is_guess = stray.is_indirect or (stray.is_unattributed and stray.is_far)
        if cause is Cause.STORE_UNUSED and is_guess and tracker.is_confirmed:
            cause = Cause.BESIDE  # the service is known to use its store, if only to read
        resource, since = tracker.service.resource, int(tracker.began)
        return LocalData(
            self._node, resource, cause, stray.directory, stray.path, since, stray.is_in_container
        )


def identify(finding: LocalData) -> str:
    """Return what two looks must agree on. A temporary file has another name at the next look."""
    return f"{finding.name} {finding.cause} {finding.example}"


def read_node(layout: Layout) -> MountMap:
    """Return the node's mounts. Raises OSError."""
    if not (table := files.read_mounts(1)):
        raise OSError("cannot read the node's mounts")
    plain = MountMap(table, frozenset())
    return MountMap(table, frozenset(resolve(point, plain) for point in layout.mount_points))


def _compare_mounts(service: ObservedService, node: MountMap) -> Iterator[Mismatch]:
    for entry in service.directories:
        point = resolve(entry.directory, node)
        for cause, detail in node.find_mismatches(entry, point):
            yield Mismatch(cause, point, detail)
        if entry.device and (store := node.points.get(entry.store)):
            with suppress(OSError):  # the disk check reports a missing device
                number = os.stat(files.NODE + entry.device).st_rdev
                if number and f"{os.major(number)}:{os.minor(number)}" != store.device:
                    yield Mismatch(Cause.OTHER_DEVICE, point, entry.device)


def _stamp(path: Path) -> tuple[int, int] | None:
    try:
        status = path.stat()
    except OSError:
        return None
    return status.st_ino, status.st_ctime_ns
