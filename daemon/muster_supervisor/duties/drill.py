"""Kills a service on this node when `muster drill` on another member asks for it (ADR 62)."""

import signal
from xml.etree.ElementTree import Element

from muster_common.host.systemd import PACEMAKER
from muster_common.pacemaker import crm_mon, kill_request, live
from muster_common.pacemaker.attributes import DRILL_KILL
from muster_common.safety import activity
from muster_common.safety.holds import Action
from muster_supervisor.duty import Duty
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.observation import Observation

# Where agents start their daemons. `find_processes` has ruled out a second database.
_DAEMON_UNITS = (PACEMAKER, "muster-postgresql-*.scope")


class DrillKill(Duty):
    """Performs each request at most once."""

    name = "drill"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._tools = live.Tools(host.run, ANSWER)
        self._taken = ""  # the status may still show it

    def is_due(self, seen: Observation) -> bool:
        """Return True if this node has a request or a reply."""
        requests = (
            crm_mon.attribute_values(seen.status, DRILL_KILL) if seen.status is not None else {}
        )
        return seen.own_name in requests

    def work(self, seen: Observation) -> None:
        """Perform the request for this node, if the status has a valid one."""
        status, node = seen.status, seen.own_name
        if status is None or not seen.allows(Action.DRILL_KILL, activity.of_status(status)):
            return
        value = crm_mon.attribute_values(status, DRILL_KILL).get(node, "")
        resource = kill_request.parse_request(value, self.host.wall()) if value else ""
        if not resource or value == self._taken:
            return
        self._tools.run(live.publish(DRILL_KILL, None))  # first: a restart must not repeat the kill
        self._taken = value
        is_killed = _runs_on(status, resource, node) and self._kill(resource)
        reply = kill_request.KILLED if is_killed else kill_request.MISSED
        self.host.log(f"drill: {resource}: {reply}")
        self._tools.run(live.publish(DRILL_KILL, reply))

    def _kill(self, resource: str) -> bool:
        found = kill_request.find_processes(self._tools.cib(local=True), resource)
        if found is None:
            return False
        if found.unit:
            words = ("systemctl", "kill", "--signal=SIGKILL", "--", found.unit)
            return self.host.run(words, timeout=ANSWER).code == 0
        units = [unit for unit in _DAEMON_UNITS if self.host.processes(unit, found.programs)]
        for unit in units:
            self.host.signal(unit, found.programs, signal.SIGKILL)
        return bool(units)


def _runs_on(status: Element, resource: str, node: str) -> bool:
    """Return True if the resource works there, and Pacemaker would recover it."""
    return any(
        each.primitive == resource and node in each.nodes
        for each in crm_mon.resources(status)
        if each.is_running and each.managed and not each.failed
    )
