"""Tells the other members what this node lacks, and which of its services have no successor.

While nothing is wrong, a turn only compares the times of some files, and runs no program.
"""

from collections.abc import Iterable
from xml.etree.ElementTree import Element

from muster_common.host import cluster_files
from muster_common.model.reports import unit_reports
from muster_common.model.reports.readiness import ClusterFile, Lack
from muster_common.model.reports.unit_reports import Report
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.attributes import LACKS, STRANDED
from muster_supervisor import readers, successor
from muster_supervisor.duty import Duty
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.observation import Observation
from muster_supervisor.readiness import needs, prediction, relevance
from muster_supervisor.readiness.stamps import Stamp, read_stamp

_AGAIN = 600.0  # seconds after which a result is verified, even if nothing has changed
_AGAIN_LACKING = 30.0  # the repair may be a file that is not watched
_MOST = 50  # services in the attribute


class ReadinessWatch(Duty):
    """It only reports."""

    name = "readiness"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._tools = live.Tools(host.run, ANSWER)
        self._configured: Stamp = None  # of the CIB that the next two come from
        self._needs: list[needs.Need] = []
        self._colocated: list[tuple[str, str]] = []
        self._survey: needs.Survey | None = None
        self._surveyed: object = None  # what that has seen
        self._survey_at = 0.0
        self._lacks: list[Report] = []  # those that two surveys in a row have found
        self._predicted: object = None  # the situation that `_stranded` is about
        self._stranded: list[str] = []

    def is_due(self, seen: Observation) -> bool:
        """Return True on a working member."""
        return seen.status is not None and bool(seen.own_name)

    def work(self, seen: Observation) -> None:
        """Update this node's attributes where Pacemaker has other values."""
        status, node = seen.status, seen.own_name
        # Not `seen.managed`, which needs an intact corosync.conf.
        if status is None or not (seen.managed or self._has_lost_its_configuration()):
            return
        if not readers.has_joined(status, node):
            return
        self._follow_changes()
        self._publish(status, node, LACKS, unit_reports.format_value(self._relevant(status, node)))
        self._predict(status, node)
        self._publish(status, node, STRANDED, " ".join(self._stranded))

    def _has_lost_its_configuration(self) -> bool:
        return ClusterFile.COROSYNC_CONF in cluster_files.damaged(self.host.paths)

    def _follow_changes(self) -> None:
        paths, now, before = self.host.paths, self.host.monotonic(), self._survey
        if (configured := read_stamp(paths.cib)) != self._configured or before is None:
            cib = self._tools.cib(local=True)  # the file may be damaged, or behind
            known, self._needs = self._needs, needs.read_needs(cib)
            self._colocated, self._configured = relevance.colocations(cib), configured
            self._surveyed = self._surveyed if known == self._needs else None
        seen = self._watched(before) if before is not None else None
        is_settled = before is not None and seen == self._surveyed and before.lacks == self._lacks
        if is_settled and now < self._survey_at + (_AGAIN_LACKING if self._lacks else _AGAIN):
            return
        self._survey = survey = needs.Survey(paths, self.host.run, self._needs)
        # If other files matter now, one may have changed meanwhile: the next turn looks again.
        self._surveyed, self._survey_at = seen, now
        # An upgrade removes files for a moment.
        self._lacks = [each for each in survey.lacks if before is None or each in before.lacks]

    def _watched(self, survey: needs.Survey) -> object:
        paths = self.host.paths
        stamps = {path: read_stamp(path) for path in survey.watched}
        return stamps, needs.read_mounted(paths), needs.is_suspended(paths, survey.pcsd)

    def _relevant(self, status: Element, node: str) -> Iterable[Report]:
        explained = {each.unit for each in self._lacks if each.kind != Lack.AGENT_PROGRAM}
        probes = (
            one for one in prediction.failed_probes(status, node) if one.unit not in explained
        )
        if not (lacks := [*probes, *self._lacks]):
            return ()
        excluded = relevance.excluded(status, node, self._colocated)
        lacks = [each for each in lacks if each.unit not in excluded]
        programs = dict.fromkeys(each.detail for each in lacks if each.kind == Lack.AGENT_PROGRAM)
        # With a resource's name, a report would rule this node out as its successor.
        unnamed = (Report(Lack.AGENT_PROGRAM, "", name) for name in programs)
        return [*(each for each in lacks if each.kind != Lack.AGENT_PROGRAM), *unnamed]

    def _predict(self, status: Element, node: str) -> None:
        faults = prediction.faults(status, node)
        services = successor.services(status) if faults else {}
        own = [name for name, nodes in services.items() if node in nodes]
        self._stranded = [name for name in self._stranded if name in own]
        nodes, resources = crm_mon.nodes(status), crm_mon.resources(status) if own else []
        is_changing = any(each.nodes and not each.is_running for each in resources)
        if not own:
            self._predicted = None
        if not own or is_changing or any(each.unclean for each in nodes):
            return  # a recovery needs the processors
        scores = {
            (name, key, value)
            for name, attributes in crm_mon.node_attributes(status).items()
            for key, value in attributes.items()
            if key.startswith("master-")
        }
        failures = crm_mon.failed_actions(status)
        period = self.host.monotonic() // _AGAIN
        situation = (faults, nodes, resources, scores, failures, self._configured, period)
        if situation != self._predicted:
            self._predicted = situation  # also if the scheduler fails
            scheduler = live.Tools(self.host.run, live.SIMULATION_TIMEOUT)
            cib = self._tools.cib(local=True)
            self._stranded = prediction.stranded(scheduler, cib, status, node)[:_MOST]

    def _publish(self, status: Element, node: str, name: str, value: str) -> None:
        if value != crm_mon.attribute_values(status, name).get(node, ""):
            self._tools.run(live.publish(name, value or None))
