"""Retries a start that muster's agents have refused on a node that has since shut down (ADR 83).

Pacemaker keeps that node's history, so the fatal error stays in force, although no status shows it.
"""

from copy import deepcopy
from xml.etree.ElementTree import Element

from muster_common import data_directories, patience
from muster_common.health import checks as health_checks
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.failure_options import Configuration
from muster_common.safety import activity
from muster_common.safety.holds import Action
from muster_supervisor.duties.retries import TIMEOUT
from muster_supervisor.duty import Duty
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation
from muster_supervisor.retry.failures import UNTIL_CLEANUP

_AGENTS = {data_directories.AGENT, health_checks.SERVICE_AGENT}
_REFUSED = "lrm_rsc_op[@operation='start'][@rc-code='6']"


class OfflineRefusals(Duty):
    """Deletes the resource's history on that node, unless that would disturb anything."""

    name = "offline refusals"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._tools, self._next_at = live.Tools(host.run, TIMEOUT), 0.0

    def is_due(self, seen: Observation) -> bool:
        """Return True on the DC, while a node is offline and such a resource is stopped."""
        if seen.status is None or not seen.is_dc or self.host.monotonic() < self._next_at:
            return False
        return bool(_list_suspects(seen.status)) and seen.allows(Action.RETRY)

    def work(self, seen: Observation) -> None:
        """Delete at most one history."""
        self._next_at = self.host.monotonic() + patience.RETRY_PAUSE.seconds
        if seen.status is None or not self._tools.is_idle(crm_mon.current_dc(seen.status)):
            return
        cib = self._tools.cib()
        for node, resource in _list_suspects(seen.status):
            # With its state in the path, the deletion misses a node that has returned meanwhile.
            state = f"node_state[@uname='{node}'][@join='down']"
            history = f"{state}/lrm/lrm_resources/lrm_resource[@id='{resource}']"
            if self._may_delete(cib, resource, f"status/{history}"):
                self._tools.run(live.delete_at(f"//{history}"))
                self.host.log(f"retrying {resource}, which {node} refused before it shut down")
                return

    def _may_delete(self, cib: Element, resource: str, history: str) -> bool:
        if cib.find(f"{history}/{_REFUSED}") is None:
            return False
        if UNTIL_CLEANUP & Configuration(cib).on_fail(resource, "start", 0):
            return False
        after = deepcopy(cib)
        for histories in after.findall(f"{history}/.."):
            histories[:] = [each for each in histories if each.get("id") != resource]
        actions = live.Tools(self.host.run, live.SIMULATION_TIMEOUT).predict(after)
        is_harmless = all(each.action == "start" for each in actions)
        now = activity.of_status(self._tools.status())
        return is_harmless and self.seen.allows(Action.RETRY, now)


def _list_suspects(status: Element) -> list[tuple[str, str]]:
    """Return each node that is cleanly offline, with each resource that it may keep stopped."""
    return [
        (node.name, each.id)
        for node in crm_mon.nodes(status)
        if not (node.online or node.unclean)
        for each in crm_mon.resources(status)
        if each.agent in _AGENTS and each.role == "Stopped" and each.managed and not each.disabled
    ]
