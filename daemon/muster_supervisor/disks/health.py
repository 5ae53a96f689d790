"""What the probes of one disk mean. No I/O; times are monotonic seconds."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import Enum, auto
from math import inf
from typing import NamedTuple

from muster_common.model.reports.disks import Alarm, Filesystem, Trouble, shortages
from muster_supervisor.disks.selection import Disk

INTERVAL = 5.0  # between probes, and between turns while all is well
ALERT_TURN = 1.0  # between turns while a disk of any member is in doubt
GAP = 2.0  # at least, between two probes: an unmount must find the file system idle
DOUBT = 4.0  # without a completed write
REPORT = 15.0
GIVE_UP = 25.0  # longer than a freeze for a snapshot
SETBACK = 10.0  # a write that took this long ends a disk's steady time
STEADY = 25.0  # disks that stalled together may recover this far apart
FRESH = 8.0  # the age of a write that still proves something


class Outcome(Enum):
    """How a probe ended."""

    WRITTEN = auto()
    FULL = auto()
    READ_ONLY = auto()
    FAILED = auto()
    UNKNOWN = auto()


_ERRORS = {Outcome.READ_ONLY: Trouble.READ_ONLY, Outcome.FAILED: Trouble.FAILING}


class Result(NamedTuple):
    """A probe that has ended."""

    outcome: Outcome
    began: float
    ended: float
    usage: Filesystem | None = None


class Reading(NamedTuple):
    """A new result; and the start of a pending probe, with the device's count of writes."""

    result: Result | None = None
    pending_since: float | None = None
    writes: int | None = None


@dataclass(frozen=True)
class Health:
    """One disk's history.

    Attributes:
        at: the time of the last reading.
        steady_since: the last setback, or the first reading.
        last: the latest result.
        usage: the latest figures.
        waited: how long no write has succeeded, while probes failed or were pending.
        silent: how much of that has passed since the device completed any write.
        writes: its count of writes.
    """

    at: float
    steady_since: float
    last: Result | None = None
    usage: Filesystem | None = None
    waited: float = 0.0
    silent: float = 0.0
    writes: int | None = None

    @property
    def trouble(self) -> Trouble | None:
        """Return why writes do not succeed, once that has lasted."""
        if self.waited < REPORT:
            return None
        if self.last is not None and self.last.outcome in _ERRORS:
            return _ERRORS[self.last.outcome]
        return Trouble.STALLED if self.silent >= SETBACK else Trouble.SLOW

    @property
    def is_bad(self) -> bool:
        """Whether the disk is stalled, read-only or failing."""
        return self.trouble not in {None, Trouble.SLOW}

    @property
    def is_lost(self) -> bool:
        """Whether it has been bad for long enough to give the node up."""
        return self.is_bad and self.silent >= GIVE_UP

    @property
    def is_working(self) -> bool:
        """Whether the latest probe has succeeded."""
        return self.last is not None and self.last.outcome is Outcome.WRITTEN

    def is_steady(self, now: float) -> bool:
        """Return True if the disk has just completed a write, and has had no recent setback."""
        proven = self.last.began if self.last is not None and self.is_working else -inf
        return now - proven <= FRESH and now - self.steady_since >= STEADY


def updated(health: Health, reading: Reading, now: float) -> Health:
    """Return the history after a reading."""
    last, waited, silent = reading.result or health.last, health.waited, health.silent
    has_failed = last is not None and last.outcome in _ERRORS
    if reading.result is not None and not has_failed:
        waited = silent = 0.0
    if has_failed or reading.pending_since is not None:
        # Time in which this process or the whole machine stood still says nothing about the disk.
        began = health.at if has_failed else max(health.at, reading.pending_since or 0.0)
        passed = min(now - began, INTERVAL + ALERT_TURN)
        progressed = health.writes is not None and reading.writes not in {None, health.writes}
        waited, silent = waited + passed, 0.0 if progressed and not has_failed else silent + passed
    result = reading.result
    is_setback = waited >= SETBACK or (
        result is not None and (result.outcome in _ERRORS or result.ended - result.began >= SETBACK)
    )
    return replace(
        health,
        at=now,
        steady_since=now if is_setback else health.steady_since,
        last=last,
        usage=result.usage if result is not None else health.usage,
        waited=waited,
        silent=silent,
        writes=reading.writes,
    )


def is_probe_due(health: Health, now: float) -> bool:
    """Return True if the disk has been left alone for long enough."""
    return health.last is None or now - health.last.ended >= GAP


def alarms(disk: Disk, health: Health) -> Iterator[Alarm]:
    """Yield a disk's troubles."""
    if health.trouble is not None:
        yield Alarm(disk.name, health.trouble)
        return
    holds_data = disk.users != {""} and disk.name != "/"
    found = list(shortages(health.usage, holds_data=holds_data)) if health.usage else []
    outcome = health.last.outcome if health.last is not None else None
    if outcome is Outcome.FULL and not any(each.is_critical for each in found):
        found = [Alarm(disk.name, Trouble.SPACE, 100)]  # a quota, or Btrfs without metadata space
    if outcome is Outcome.UNKNOWN and health.usage is not None:
        found.append(Alarm(disk.name, Trouble.UNCHECKED, is_critical=False))
    yield from found
