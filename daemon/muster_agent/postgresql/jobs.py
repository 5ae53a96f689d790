"""The instance's background jobs, and which of them a monitor starts. Pure."""

from collections.abc import Mapping
from enum import Enum
from typing import NamedTuple

from muster_agent.postgresql import prepared
from muster_agent.postgresql.modes import Mode


class Task(Enum):
    """The work of a job, with the names of its lock and its stamp. A stop ends them in this order.

    packaging/ocf/postgresql and the jobs that outlive an upgrade use the same names.
    """

    APPLY_SETTINGS = "tune.lock", "tuned"  # tuning.py; it may restart the server
    KEEP_WAL = "upkeep.lock", "upkept"  # upkeep.py
    JOIN = "standby.lock", ""  # standby.py
    REPOINT = "repoint.lock", ""  # a notification starts it
    PREPARE = prepared.LOCK, ""  # prepared.py; a notification starts it
    UPDATE_VOTERS = "balance.lock", "balanced"  # primary.py
    BACK_UP = "maintain.lock", "maintained"  # primary.py
    FOLLOW_KEY = "authority.lock", "certified"  # authority.py
    REMOVE_OVERRIDES = "overrides.lock", "overridden"  # overrides.py

    def __init__(self, lock: str, stamp: str) -> None:
        self.lock, self.stamp = lock, stamp


class Stamp(NamedTuple):
    """A job's last complete run: what it had to deal with, and when it is due again anyway."""

    subject: str
    until: float


class Vitals(NamedTuple):
    """A server's answer to the monitor.

    Attributes:
        replication: a standby's receiver status, or a text that changes with a primary's standbys.
    """

    is_in_recovery: bool
    replication: str


def find_due(
    mode: Mode,
    vitals: Vitals,
    options: str,
    stamps: Mapping[Task, Stamp],
    now: float,
    stops: str = "",
) -> dict[Task, str]:
    """Return the jobs to start, each with the subject of its next stamp.

    `stops` changes with the members that EC2 is stopping, and so with their promotion scores.
    """
    if mode is Mode.STOPPED:  # somebody else has started the server
        return {}
    if mode is Mode.NEW_PRIMARY and not vitals.is_in_recovery:  # the address needs the CPU first
        return {}
    wanted = {Task.APPLY_SETTINGS: options, Task.KEEP_WAL: "t" if vitals.is_in_recovery else "f"}
    if not vitals.is_in_recovery:
        if mode.is_promoted:
            wanted |= {Task.UPDATE_VOTERS: vitals.replication + stops, Task.BACK_UP: ""}
    elif mode is not Mode.FOLLOWING or vitals.replication != "streaming":
        wanted[Task.JOIN] = ""
    return {
        task: subject for task, subject in wanted.items() if is_due(stamps.get(task), subject, now)
    }


def is_due(stamp: Stamp | None, subject: str, now: float) -> bool:
    """Return True if a periodic job with this stamp has something to do."""
    return stamp is None or stamp.subject != subject or stamp.until <= now
