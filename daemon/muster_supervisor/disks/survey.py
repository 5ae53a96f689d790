"""Finds the directories that the resources use. It reads disks, so it runs beside the check."""

from contextlib import suppress

from muster_common.errors import HelperError
from muster_common.host import systemd
from muster_common.host.unit_state import State
from muster_supervisor import readers
from muster_supervisor.disks import selection
from muster_supervisor.disks.selection import Use
from muster_supervisor.host import Host

_RELOADED = "/run/systemd"  # systemd recreates a folder in it at each reload


class Survey:
    """Asks systemd only after a change of the CIB or of its own configuration."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self._named: tuple[Use, ...] = ()
        self._times: list[int] = []

    def uses(self) -> frozenset[Use]:
        """Return every directory to check, with its links resolved."""
        with suppress(OSError, HelperError):  # the next survey tries again
            self._follow_changes()
        return frozenset(selection.resolve((*selection.ALWAYS, *self._named)))

    def _follow_changes(self) -> None:
        paths = self._host.paths
        times = [each.stat().st_mtime_ns for each in (paths.cib, paths.below(_RELOADED))]
        if times == self._times or (cib := readers.xml(paths.cib.read_bytes())) is None:
            return
        units = selection.units(cib)
        names = sorted(set(units.values()))
        shown = systemd.show(self._host.run, selection.UNIT_PROPERTIES, names) if names else {}
        states = {resource: State(shown.get(unit, "")) for resource, unit in units.items()}
        self._named = (*selection.of_agents(cib), *selection.of_units(states))
        self._times = times
