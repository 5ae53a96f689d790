"""The supervisor's loop: observe the node once, supervise its stack, and call the other duties."""

import traceback
from collections.abc import Callable, Sequence

from muster_common import patience
from muster_common.errors import HelperError
from muster_common.model import migration
from muster_supervisor.duties.addresses import AddressWatch
from muster_supervisor.duties.backups import BackupWatch
from muster_supervisor.duties.cib_file import CibFileWatch
from muster_supervisor.duties.commit_fence import FenceRequests, LateStops, Resignation
from muster_supervisor.duties.data import DataWatch
from muster_supervisor.duties.disks import DiskWatch
from muster_supervisor.duties.drill import DrillKill
from muster_supervisor.duties.drill_data import DrillData
from muster_supervisor.duties.expiry import ExpiryWatch
from muster_supervisor.duties.flush import FileFlush
from muster_supervisor.duties.growth import GrowthWatch
from muster_supervisor.duties.logs import LogRequests
from muster_supervisor.duties.offline_refusals import OfflineRefusals
from muster_supervisor.duties.packages import PackageWatch
from muster_supervisor.duties.placeholders import PlaceholderWatch
from muster_supervisor.duties.readiness import ReadinessWatch
from muster_supervisor.duties.records import RecordWatch
from muster_supervisor.duties.refusals import RefusalWatch
from muster_supervisor.duties.retries import Retrier
from muster_supervisor.duties.space import SpaceWatch
from muster_supervisor.duties.stack import StackWatch
from muster_supervisor.duties.store_query import StoreQueries
from muster_supervisor.duties.units import UnitWatch
from muster_supervisor.duties.watchdog import FeederStart
from muster_supervisor.duty import Duty
from muster_supervisor.guard.duty import GuardWatch
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation
from muster_supervisor.observer import Observer
from muster_supervisor.pending_stop.duty import StopWatch

DUTIES: Sequence[Callable[[Host], Duty]] = (
    PlaceholderWatch,
    FileFlush,
    SpaceWatch,
    ExpiryWatch,
    Retrier,
    OfflineRefusals,
    DrillKill,
    DrillData,
    StoreQueries,
    LogRequests,
    UnitWatch,
    ReadinessWatch,
    RefusalWatch,
    DataWatch,
    FeederStart,
    AddressWatch,
    BackupWatch,
    DiskWatch,
    GrowthWatch,
    CibFileWatch,
    RecordWatch,
    PackageWatch,
    GuardWatch,
    FenceRequests,
    LateStops,
    Resignation,
    StopWatch,
)
_SHORTEST_PAUSE = 0.2  # seconds; bounds the rate while the membership flaps
_AFTER_ERROR = 2.0  # seconds


class Worker:
    """Runs a duty beside the loop. Its thread exists only while the duty has work."""

    def __init__(self, duty: Duty) -> None:
        self.duty = duty
        self._is_running = False

    def offer(self, seen: Observation) -> None:
        """Pass an observation on, and start the duty if it is due and not running."""
        self.duty.seen = seen
        if not self._is_running and self.duty.is_due(seen):
            self._is_running = True
            try:
                self.duty.host.spawn(self._run)
            except RuntimeError as error:
                self._is_running = False
                self.duty.host.log(f"{self.duty.name}: {error}")

    def _run(self) -> None:
        while (pause := self._work()) is not None:
            self.duty.pause(pause)
        self._is_running = False

    def _work(self) -> float | None:
        duty = self.duty
        try:
            return duty.work(duty.seen)
        except (HelperError, OSError) as error:
            duty.host.log(f"{duty.name}: {error}")
        except Exception as error:  # noqa: BLE001 - a defect must not end the duty
            # Without source lines, which would be read from the disk.
            frames = traceback.walk_tb(error.__traceback__)
            trace = " > ".join(f"{frame.f_code.co_qualname}:{line}" for frame, line in frames)
            duty.host.log(f"{duty.name}: internal error: {error!r} in {trace}")
        return _AFTER_ERROR if duty.starts_at_once else None


class Loop:
    """Only the stack's duty runs in the loop's thread: each of its verdicts needs a new probe."""

    def __init__(self, host: Host, duties: Sequence[Callable[[Host], Duty]] = DUTIES) -> None:
        self._host, self._state = host, host.announcer()
        self._observer = Observer(host, self._state)
        self._stack = StackWatch(host, self._state, self._observer.observe)
        self._workers = [Worker(create(host)) for create in duties]
        host.announcer().group = migration.GROUP

    def run(self) -> None:
        """Supervise until the process ends."""
        host = self._host
        for worker in self._workers:
            if worker.duty.starts_at_once:
                worker.offer(worker.duty.seen)
        while True:
            began = host.monotonic()
            host.feed_watchdog()
            interval = self.turn()
            host.sleep(_SHORTEST_PAUSE)
            self._state.changed.wait(max(0.0, began + interval - host.monotonic()))

    def turn(self) -> float:
        """Observe once and call the duties; return the seconds from its start to the next turn."""
        seen = self._observer.observe()
        for worker in self._workers:
            worker.offer(seen)
        return self._stack.work(seen) or patience.SUPERVISOR_TURN.seconds
