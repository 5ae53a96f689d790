"""Follows the CIB and systemd's configuration, maintains the start guards, and reports."""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from xml.etree.ElementTree import Element

from muster_common.errors import HelperError
from muster_common.health.checks import SERVICE_AGENT
from muster_common.host import systemd, unit_state
from muster_common.host.unit_state import State
from muster_common.model.reports import unit_reports
from muster_common.model.reports.unit_reports import Report
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.attributes import KILLS, UNIT_NOTICES
from muster_supervisor import readers
from muster_supervisor.duty import Duty
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.observation import Observation
from muster_supervisor.units import guards, rules
from muster_supervisor.units.rules import Service

_RESTART = 10.0  # seconds after which a restart is reported as an outage
# systemd recreates a folder in the first at each reload; `systemctl enable` changes the second.
_CONFIGURATION = ("/run/systemd", guards.FOLDER)


class UnitWatch(Duty):
    """Queries systemd only after a change of the CIB or of its own configuration."""

    name = "units"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._paths, self._run = host.paths, host.run
        self._services: tuple[Service, ...] = ()
        self._notices: list[Report] = []
        self._surveyed: list[int] = []  # the modification times that the notices reflect
        self._needs_reload = False

    def work(self, seen: Observation) -> None:
        """Take a turn on a working member of a managed cluster."""
        if seen.status is not None and seen.own_name and seen.managed:
            self.turn(seen.status, seen.own_name)

    def turn(self, status: Element, node: str) -> None:
        """Update the guards, and this node's attributes where crm_mon's status has other values."""
        with suppress(OSError, HelperError):  # the next turn tries again
            self._follow_changes()
        shown = crm_mon.node_attributes(status).get(node, {})
        kills = unit_state.read_kills(self._paths.below(unit_state.KILLS_FILE))
        notices = unit_reports.format_value([*self._restarts(status), *self._notices])
        with suppress(HelperError):
            if notices != shown.get(UNIT_NOTICES, ""):
                self._publish(UNIT_NOTICES, notices)
            if kills and KILLS not in shown:  # Pacemaker forgets it when the node leaves
                self._publish(KILLS, kills)

    def _follow_changes(self) -> None:
        folders = [*map(self._paths.below, _CONFIGURATION)]
        watched = (self._paths.cib, *folders, *folders[1].glob("*.wants"))
        times = [path.stat().st_mtime_ns for path in watched]
        if times == self._surveyed:
            return
        cib = readers.xml(self._paths.cib.read_bytes())
        # A node that joins begins with an empty CIB, which says nothing about its units.
        if cib is None or cib.find("configuration/resources/*") is None:
            return
        self._services = rules.services(cib)
        states = self._show(each.unit for each in self._services)
        loaded = [each for each in self._services if states[each.unit]["LoadState"] == "loaded"]
        conflicts = [one for each in loaded for one in rules.conflicts(each, states[each.unit])]
        starters = self._find_starters(states)
        guarded, is_complete = self._guard(starters.keys(), states)
        self._notices = [
            *(
                Report(unit_reports.UNGUARDED, *each)
                for each in starters.items()
                if each[0] not in guarded
            ),
            *conflicts,
            *(
                Report(unit_reports.GUARDED, *each)
                for each in starters.items()
                if each[0] in guarded
            ),
        ]
        self._surveyed = times if is_complete else []

    def _find_starters(self, states: Mapping[str, State]) -> dict[str, str]:
        """Return unit -> `rules.starter`, for the units that must run on one node only."""
        related = {name for state in states.values() for name in state.words(*rules.STARTED_BY)}
        outsiders = self._show(related - {state["Id"] for state in states.values()})
        single = (each.unit for each in self._services if not each.is_cloned)
        return {unit: name for unit in single if (name := rules.starter(states[unit], outsiders))}

    def _guard(self, units: Iterable[str], states: Mapping[str, State]) -> tuple[set[str], bool]:
        """Return the units that have a guard now, and False if a file could not be written."""
        folder = self._paths.below(guards.FOLDER)
        before = guards.read(folder)
        needs = {unit: state.words(*rules.NEEDS) for unit, state in states.items()}
        wanted = {
            # A resource that requires another one starts it, as it does without a guard.
            each.unit: guards.render(
                [each.unit, *(u for u in needs if states[each.unit]["Id"] in needs[u])]
            )
            for each in self._services
            if each.unit in units
            and self._can_guard(each, states[each.unit], has_guard=each.unit in before)
        }
        for each in self._services:
            if mounts := guards.render_mounts(each.directories, each.filled, each.abandoned):
                wanted[each.unit] = wanted.get(each.unit, "") + mounts
        with suppress(OSError):
            guards.write(folder, wanted)
        after = guards.read(folder)
        self._needs_reload |= after != before
        if self._needs_reload:
            systemd.reload(self._run)
            self._needs_reload = False
        return set(after), after == wanted

    def _can_guard(self, service: Service, state: State, *, has_guard: bool) -> bool:
        """Return False if a guard could block Pacemaker's start, or a restart on the holder."""
        if service.agent == SERVICE_AGENT:  # its next monitor adds a missing drop-in
            return True
        # The class `service` prefers an init script, and Pacemaker renames a bare template.
        return (
            service.agent.startswith("systemd:")
            and "@pacemaker." not in service.unit
            and guards.pacemaker_writes_drop_in(self._paths.below("/usr"))
            and (
                has_guard or not state.is_running or unit_state.is_cluster_controlled(service.unit)
            )
        )

    def _restarts(self, status: Element) -> Iterator[Report]:
        for each in self._services:
            path = self._paths.below(unit_state.RESTART_FILE.format(resource=each.resource))
            now = self.host.monotonic()
            began = min(unit_state.read_restart(path).values(), default=now)
            # In maintenance no monitor notices the end of a restart.
            if now - began > _RESTART and each.resource not in readers.unmanaged(status):
                yield Report(unit_reports.RESTARTING, each.unit)

    def _show(self, units: Iterable[str]) -> dict[str, State]:
        names = sorted(set(units))
        blocks = systemd.show(self._run, rules.PROPERTIES, names) if names else {}
        return {name: State(blocks.get(name, "")) for name in names}

    def _publish(self, name: str, value: str) -> None:
        live.Tools(self._run, ANSWER).attempt(live.publish(name, value or None))
