"""Keeps the guard of the metadata service in step with the CIB, and publishes what it has seen."""

from math import inf

from muster_common import patience
from muster_common.host import cluster_mark
from muster_common.imds_guard import policy, upkeep
from muster_common.model.reports.unit_reports import Report
from muster_common.pacemaker import live
from muster_supervisor.duty import Duty
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.observation import Observation
from muster_supervisor.readiness.stamps import Stamp, read_stamp

PROGRAM = "/usr/libexec/muster/muster-imds-guard"
_SHORTEST_PAUSE = 0.1  # seconds; Pacemaker touches several files for one change


class GuardWatch(Duty):
    """No hold applies, and the cluster need not be managed: its services need their access."""

    name = "metadata guard"
    starts_at_once = True  # the first probe waits for a Pacemaker that is starting

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._is_installed = host.paths.below(PROGRAM).exists()
        # A node that joins may get a service a moment after the CIB.
        self._watch = host.file_watch(host.paths.cib) if self._is_installed else None
        self._is_armed = False
        self._followed: Stamp = None
        self._looked_at = -inf
        self._reports: list[Report] = []

    def is_due(self, seen: Observation) -> bool:  # noqa: ARG002 - it needs no cluster
        """Return True on a real node."""
        return self._is_installed

    def pause(self, seconds: float) -> None:
        """Wait, but no longer than the CIB stays the same."""
        if self._watch is not None and self._is_armed:
            self.host.sleep(_SHORTEST_PAUSE)
            self._watch.wait(seconds)
        else:
            self.host.sleep(seconds)

    def work(self, seen: Observation) -> float:
        """Follow the CIB and the node's users, and report on a working member."""
        paths, run = self.host.paths, self.host.run
        self._is_armed = self._watch is not None and self._watch.arm()
        stamp, before = read_stamp(paths.cib), policy.read(paths)
        wanted = policy.of_cib(cluster_mark.saved_cib(paths)) if stamp != self._followed else None
        upkeep.follow(paths, run, wanted)
        self._followed = stamp
        if wanted not in {None, before}:
            self._looked_at = -inf
        if seen.managed and seen.status is not None and seen.own_name:
            if self.host.monotonic() - self._looked_at >= patience.GUARD_LOOK.seconds:
                self._looked_at = self.host.monotonic()  # also if it fails
                self._reports = upkeep.look(paths, run, "supervisor")
            upkeep.publish(live.Tools(run, ANSWER), seen.status, seen.own_name, self._reports)
        return patience.SUPERVISOR_TURN.seconds
