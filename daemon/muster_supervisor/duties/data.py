"""Reports the files that would not follow a service, and keeps it with its only copy."""

import time
from collections import deque
from collections.abc import Collection, Mapping
from functools import partial
from xml.etree.ElementTree import Element

from muster_common import patience
from muster_common.model.reports import unit_reports
from muster_common.model.reports.local_data import OF_MOUNTS, LocalData, parse_attributes
from muster_common.model.reports.unit_reports import Report
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.attributes import UNCONFIRMED
from muster_common.safety import activity
from muster_common.safety.holds import Action
from muster_common.safety.only_copy_upkeep import Upkeep
from muster_supervisor import readers
from muster_supervisor.data import inspection, marks, names
from muster_supervisor.data.inspection import Inspector, Usage, identify
from muster_supervisor.data.layout import Layout, read_layout
from muster_supervisor.data.look import resolve
from muster_supervisor.duty import Duty
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.observation import Observation

_FIRST_LOOKS = 12  # after a start, one in each turn
_GRACE = 3  # looks in which a service need not have written
_SHARE = 0.0005  # of a processor, at most, after those
_SERVICES = 8  # in one look
_MARKS = 10  # errors of one service on this node, and as many warnings
_LINGER = 600.0  # seconds


class DataWatch(Duty):
    """Writes a finding to the CIB once two looks in a row have made it."""

    name = "data"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._tools = live.Tools(host.run, ANSWER)
        self._inspector: Inspector | None = None
        self._layout = Layout({}, frozenset(), frozenset())
        self._configured = 0  # the modification time of the CIB that the layout is from
        self._runs: dict[str, str] = {}  # resource -> the call of its start on this node
        self._looks: dict[str, int] = {}  # resource -> their number in this run
        self._previous: dict[str, set[str]] = {}  # resource -> what its last look has found
        self._left: list[LocalData] = []  # found after a stop, and not yet in the CIB
        self._seen_at: dict[str, float] = {}  # a report's name -> its last finding
        self._withdrawn = deque[str](maxlen=_SERVICES * _MARKS)  # the names of recent reports
        self._unconfirmed: dict[str, Report | None] = {}  # by resource
        self._due_at = 0.0

    def is_due(self, seen: Observation) -> bool:
        """Return True on a working member."""
        return seen.status is not None and bool(seen.own_name) and seen.managed

    def work(self, seen: Observation) -> None:
        """Look at the services that are due, and update this node's reports."""
        status, node = seen.status, seen.own_name
        if status is None:
            return
        is_changed = self._follow_configuration()
        if self._inspector is None:
            self._inspector = Inspector(self.host.paths, self.host.run, node)
        is_changed |= self._follow_runs(status, node, self._inspector)
        self._keep_holds(status, node, self._inspector)
        if not (
            is_changed
            or self._inspector.ended
            or self._left
            or self.host.monotonic() >= self._due_at
        ):
            return
        self._due_at = 0.0
        if not readers.has_joined(status, node):
            return
        if not seen.allows(Action.REPORT_DATA, activity.of_status(status)):
            return
        began = time.thread_time()
        is_unsettled = self._look(status, node, self._inspector)
        if not is_unsettled and min(self._looks.values(), default=_FIRST_LOOKS) >= _FIRST_LOOKS:
            pause = max(patience.DATA_LOOK.seconds, (time.thread_time() - began) / _SHARE)
            self._due_at = self.host.monotonic() + pause

    def _keep_holds(self, status: Element, node: str, inspector: Inspector) -> None:
        upkeep = Upkeep(self._tools, node, self.host.log)
        if not (upkeep.is_needed(status) and readers.has_joined(status, node)):
            return
        if self.seen.allows(Action.REPORT_DATA, activity.of_status(status)):
            inspector.read_spec()
            is_declared = partial(inspector.is_declared, node=inspection.read_node(self._layout))
            upkeep.review(status, is_declared, self.host.wall())

    def _follow_configuration(self) -> bool:
        if (written := self.host.paths.cib.stat().st_mtime_ns) == self._configured:
            return False
        cib = self._tools.cib(local=True)  # the file may be damaged, or behind
        if cib.find("configuration/resources/*") is None:  # a node that joins has an empty one
            return False
        before, self._layout, self._configured = self._layout, read_layout(cib), written
        if self._layout != before:
            self._previous.clear()  # a restart for the change may be about to begin
        return self._layout != before

    def _follow_runs(self, status: Element, node: str, inspector: Inspector) -> bool:
        if not (self._layout.services or self._runs):
            return False
        running = {
            each.id
            for each in crm_mon.resources(status)
            if each.id in self._layout.services and node in each.nodes and each.role == "Started"
        }
        runs = dict.fromkeys(running, "")
        for history in crm_mon.resource_histories(status) if running else ():
            if history.node == node and history.resource in running:
                starts = (each for each in history.operations if each.task == "start")
                runs[history.resource] = " ".join(each.last_change for each in starts)
        for name in {name for name, _ in self._runs.items() - runs.items()}:
            inspector.end_run(name)
            del self._looks[name]
            self._previous.pop(name, None)
            self._unconfirmed.pop(name, None)
        self._looks = {name: self._looks.get(name, 0) for name in runs}
        before, self._runs = self._runs, runs
        return runs != before

    def _look(self, status: Element, node: str, inspector: Inspector) -> bool:
        """Return True if a finding awaits its second look."""
        chosen = sorted(self._looks, key=lambda name: (self._looks[name], name))[:_SERVICES]
        usages = inspector.inspect(self._layout, chosen)
        for name in chosen:
            self._looks[name] += 1
        attributes = crm_mon.node_attributes(status).get(node, {})
        present = {mark.name: mark for mark in parse_attributes({node: attributes})}
        wanted = self._review(present.values(), usages, status, inspector) if present else {}
        is_unsettled = False
        for usage in usages:
            previous = self._previous.get(usage.resource, set())
            self._previous[usage.resource] = {identify(each) for each in usage.findings}
            for finding in usage.findings:
                if identify(finding) not in previous:
                    is_unsettled |= finding.name not in present and _has_room(
                        finding, wanted.values()
                    )
                elif finding.name in wanted or _has_room(finding, wanted.values()):
                    wanted[finding.name] = marks.merge(wanted.get(finding.name), finding)
        self._add_leftovers(wanted, status, node, inspector)
        if self._publish(node, present, wanted):
            self._left = []
        self._publish_unconfirmed(usages, attributes.get(UNCONFIRMED, ""))
        return is_unsettled

    def _publish_unconfirmed(self, usages: Collection[Usage], published: str) -> None:
        known = {each.unit for each in unit_reports.parse_values({"": published})}
        for usage in usages:
            if self._looks[usage.resource] >= _GRACE or usage.resource in known:
                self._unconfirmed[usage.resource] = usage.unconfirmed
        reports = (self._unconfirmed[name] for name in sorted(self._unconfirmed))
        if (value := unit_reports.format_value(filter(None, reports))) != published:
            self._tools.run(live.publish(UNCONFIRMED, value or None))

    def _add_leftovers(
        self, wanted: dict[str, LocalData], status: Element, node: str, inspector: Inspector
    ) -> None:
        """Add what services have written up to their stop. No second look is needed for that."""
        active = {each.id for each in crm_mon.resources(status) if node in each.nodes}
        for name in inspector.ended.keys() - (active - self._runs.keys()):
            self._left += inspector.look_back(self._layout, name)
        for finding in self._left:
            old = wanted.get(finding.name)
            if _has_room(finding, wanted.values()) and (
                old is None or finding.is_error > old.is_error
            ):
                wanted[finding.name] = finding

    def _review(
        self,
        present: Collection[LocalData],
        usages: list[Usage],
        status: Element,
        inspector: Inspector,
    ) -> dict[str, LocalData]:
        """Return the earlier reports that still hold."""
        inspector.read_spec()
        mounts, resources = inspection.read_node(self._layout), crm_mon.resources(status)
        seen = {usage.resource: {each.name for each in usage.findings} for usage in usages}
        running = {each.id for each in resources if each.role == "Started" and each.nodes}
        configured = {each.primitive for each in resources} | self._layout.services.keys()
        kept = {}
        for mark in present:
            service = self._layout.services.get(mark.resource)
            remains: LocalData | None = mark
            if resources and mark.resource not in configured:
                remains = None
            elif mark.cause in OF_MOUNTS:
                is_over = mark.name not in seen.get(mark.resource, {mark.name})
                remains = (
                    marks.outlive(mark) if is_over or mark.resource not in self._runs else mark
                )
            elif mark.name not in seen.get(mark.resource, ()):
                entries = service.directories if service else ()
                tops = (resolve(x.directory, mounts) for x in entries if x.mount in running)
                is_declared = partial(inspector.is_declared, mark.resource, node=mounts)
                is_replaced = names.is_below_any(mark.example, tops)
                remains = marks.review(mark, mounts, is_declared, is_replaced=is_replaced)
                if remains is None and not (is_replaced or is_declared(mark.directory)):
                    remains = mark if self._may_return(mark) else None
            else:
                self._seen_at[mark.name] = self.host.monotonic()
            if remains is not None:
                kept[remains.name] = remains
        self._seen_at = {name: at for name, at in self._seen_at.items() if name in kept}
        return kept

    def _may_return(self, mark: LocalData) -> bool:
        """Keep a warning that has come and gone before, because each change rewrites the CIB."""
        if mark.name not in self._withdrawn:
            self._withdrawn.append(mark.name)
            return False
        is_recent = (
            self.host.monotonic()
            < self._seen_at.setdefault(mark.name, self.host.monotonic()) + _LINGER
        )
        return is_recent and not mark.is_error and mark.resource in self._runs

    def _publish(
        self, node: str, present: Mapping[str, LocalData], wanted: Mapping[str, LocalData]
    ) -> bool:
        """Return False if the CIB must not be changed now."""
        changed = [name for name in {**present, **wanted} if present.get(name) != wanted.get(name)]
        if not changed:
            return True
        # The observation may be old: a first copy removes a report, and a minority must not write.
        status = self._tools.status()
        attributes = crm_mon.node_attributes(status).get(node, {})
        is_current = {x.name: x for x in parse_attributes({node: attributes})} == present
        if not (is_current and self.seen.allows(Action.REPORT_DATA, activity.of_status(status))):
            return False
        Upkeep(self._tools, node, self.host.log).anticipate(wanted.values(), self.host.wall())
        for name in sorted(changed, key=lambda name: name not in wanted):  # additions first
            mark = wanted.get(name)
            self._tools.run(live.set_attribute(node, name, mark.value if mark else None))
            subject, state = mark or present[name], mark.cause if mark else "no longer reported"
            self.host.log(f"{self.name}: {subject.resource}: {subject.directory!a}: {state}")
        return True


def _has_room(finding: LocalData, others: Collection[LocalData]) -> bool:
    kind = (finding.resource, finding.is_error)
    return sum((each.resource, each.is_error) == kind for each in others) < _MARKS
