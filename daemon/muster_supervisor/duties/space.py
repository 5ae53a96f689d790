"""Keeps a failover possible on a full disk, and the cluster software from filling one."""

from collections.abc import Callable
from math import inf

from muster_common.model.reports.disks import Filesystem, Trouble, shortages
from muster_supervisor.duty import Duty
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation
from muster_supervisor.space import quotas
from muster_supervisor.space.reserve import Reserve
from muster_supervisor.space.ring_id import RingId

STATE = "/var/lib/muster-supervisor"
ROUND, SHORT_ROUND = 600.0, 60.0  # seconds between two looks at the quotas; during a shortage
FULL_BYTES, FULL_INODES = 8 * 1024**2, 64  # free
# Free bytes below which the ring number goes to /run, and from which it returns.
DIVERT, RETURN = 128 * 1024**2, 256 * 1024**2


class SpaceWatch(Duty):
    """The disk check's alarms call it, so it costs nothing while there is room."""

    name = "space"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._ring_id = RingId(host.paths)
        # Whatever fills the disk takes the first at once. The second waits for a failover.
        self._first, self._second = (
            Reserve(host.paths.below(f"{STATE}/reserve-{n}")) for n in "12"
        )
        self._looked_at, self._was_short = -inf, False

    def is_due(self, seen: Observation) -> bool:
        """Return True during a shortage, once after it, and for each round."""
        is_time = seen.now - self._looked_at >= ROUND
        return seen.managed and (is_time or self._was_short or self._is_short(seen))

    def work(self, seen: Observation) -> None:
        """Do the most urgent first. No step depends on another's success."""
        self._was_short = self._is_short(seen)
        self._attempt(lambda: self._follow_reserves(seen))
        self._attempt(self._follow_ring_id)
        if seen.now - self._looked_at >= (SHORT_ROUND if self._was_short else ROUND):
            self._looked_at = seen.now
            for line in quotas.enforce(self.host.paths):
                self.host.log(f"space: {line}")

    def _attempt(self, step: Callable[[], None]) -> None:
        try:
            step()
        except OSError as error:
            self.host.log(f"space: {error}")

    def _is_short(self, seen: Observation) -> bool:
        names = {seen.own_name, self.host.hostname()}
        own = (one for one in self.host.report.current.disks if one.node in names)
        troubles = {alarm.trouble for one in own for alarm in one.alarms}
        return not troubles.isdisjoint((Trouble.SPACE, Trouble.INODES))

    def _follow_reserves(self, seen: Observation) -> None:
        if (usage := self.host.usage(STATE)) is None:
            return
        if _is_full(usage):
            is_needed = seen.ring is None or len(seen.ring.votes) < len(seen.names) or seen.fault
            for reserve in (self._first, self._second) if is_needed else (self._first,):
                if reserve.release():
                    self.host.log("space: the disk is full, so a reserve was released")
        elif usage.free_bytes >= RETURN and not _lacks_inodes(usage, 100 * FULL_INODES):
            self._second.fill()
            self._first.fill()

    def _follow_ring_id(self) -> None:
        usage, memory = self.host.usage("/var/lib/corosync"), self.host.usage("/run")
        if usage is None or memory is None:
            return
        was_diverted = self._ring_id.is_diverted()
        is_short = any(alarm.trouble == Trouble.SPACE for alarm in shortages(usage))
        if is_short and usage.free_bytes < min(
            RETURN if was_diverted else DIVERT, memory.free_bytes
        ):
            self._ring_id.divert()
        else:
            self._ring_id.restore()
            self._ring_id.prepare()
        if (is_diverted := self._ring_id.is_diverted()) != was_diverted:
            self.host.log(f"space: Corosync's ring id is {'in /run' if is_diverted else 'on disk'}")


def _is_full(usage: Filesystem) -> bool:
    return usage.free_bytes < FULL_BYTES or _lacks_inodes(usage, FULL_INODES)


def _lacks_inodes(usage: Filesystem, count: int) -> bool:
    return usage.used_inodes > 0 and usage.free_inodes < count  # Btrfs counts none
