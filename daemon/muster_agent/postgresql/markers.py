"""Stores the instance's `Mode`, and what its jobs leave for each other, as files in /run.

Each file is one fact, so that actions and jobs need no lock. The names are fixed: an upgrade meets
running jobs, and packaging/ocf/postgresql, handover.py and the archive's script look for them.
"""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path

from muster_agent.postgresql.jobs import Stamp, Task
from muster_agent.postgresql.modes import Mode
from muster_agent.postgresql.programs import Job
from muster_agent.postgresql.runtime import Runtime
from muster_common.paths import PENDING_STOPS_FILE
from muster_common.postgresql.options import ELECTED, PROMOTED

_CHANGING, _UNRESPONSIVE, _YIELDING = "changing", "unresponsive", "yielding"
_FOLLOWING, _JOINER = "following", "joiner"
_HEAD_START = 2.0  # seconds for which a primary is new
_IN_PLACE = 300.0  # seconds for which a primary may be silent while it restarts for its settings


class Memo(StrEnum):
    """A text that one run of a job leaves for a later one, or for the monitor."""

    FAILURE = "failure"  # why the standby's job has ended
    INTERRUPTED = "interrupted"  # a fence has stopped the server, and its job starts it again
    PROBLEM = "problem"  # the report on the last backup or login
    BLOCKED = "blocked"  # when commits were first and last seen waiting
    ARCHIVED = "archived"  # the archive's highest timeline
    RESTORE = "restore"  # a command's request for the switch to a restored copy
    RESTORE_FAILURE = "restore-failure"  # why that switch has failed
    LOGIN = "login"  # the digest of the login that was applied
    REMOVED = "removed"  # when unsafe settings were removed from the file of ALTER SYSTEM
    UNREPLICATED = "unreplicated"  # such a setting may have let commits pass without a standby
    ASYNCHRONOUS = "asynchronous"  # the asynchronous defaults that sessions may have
    OFFERED = "offered"  # when a primary that EC2 is stopping has last given way
    LOG_READ = "log-read"  # until when the log was searched for clients without TLS


@dataclass(frozen=True)
class Markers:
    """The files in one instance's directory. Methods that write raise OSError."""

    folder: Path
    runtime: Runtime

    def read_mode(self) -> Mode:
        """Return the current state."""
        try:
            age = self.runtime.wall() - (self.folder / PROMOTED).stat().st_mtime
        except FileNotFoundError:
            return self._read_unpromoted_mode()
        if self._is_restarting(_IN_PLACE):
            return Mode.RESTARTING_PRIMARY
        if (self.folder / _UNRESPONSIVE).exists():
            return Mode.FAILED_PRIMARY
        return Mode.NEW_PRIMARY if 0 <= age < _HEAD_START else Mode.PRIMARY

    def _read_unpromoted_mode(self) -> Mode:
        if self._is_restarting(float("inf")):
            return Mode.RESTARTING
        if (self.folder / _UNRESPONSIVE).exists():
            return Mode.FAILED
        if (self.folder / _FOLLOWING).exists():
            return Mode.FOLLOWING
        return Mode.JOINING if self.folder.exists() else Mode.STOPPED

    def _is_restarting(self, limit: float) -> bool:
        with suppress(FileNotFoundError, ValueError):
            since = float((self.folder / _CHANGING).read_bytes())
            is_late = self.runtime.monotonic() > since + limit
            return self.job(Task.APPLY_SETTINGS).is_running and not is_late
        return False

    # --- transitions ---

    def mark_started(self) -> None:
        """From STOPPED to JOINING."""
        for each in (self.folder.parent, self.folder):
            each.mkdir(exist_ok=True)
            each.chmod(0o755)

    def mark_stopped(self) -> None:
        """To STOPPED, once the jobs and the server have ended."""
        shutil.rmtree(self.folder)

    def mark_joining(self) -> None:
        """From FOLLOWING back to JOINING."""
        (self.folder / _FOLLOWING).unlink(missing_ok=True)

    def mark_following(self) -> None:
        """From JOINING to FOLLOWING."""
        (self.folder / _FOLLOWING).touch()

    def mark_promoted(self) -> None:
        """To NEW_PRIMARY."""
        (self.folder / PROMOTED).touch()

    def mark_demoted(self) -> None:
        """From a primary's state to a standby's. The server still archives its last segments."""
        stamps = (Task.UPDATE_VOTERS.stamp, Task.BACK_UP.stamp, Task.APPLY_SETTINGS.stamp)
        for name in (PROMOTED, *stamps, Memo.PROBLEM, Memo.BLOCKED, Memo.LOGIN):
            (self.folder / name).unlink(missing_ok=True)

    def forget_database(self) -> None:
        """Have every job apply its work again, because a restore has replaced the data."""
        for name in (*(task.stamp for task in Task if task.stamp), Memo.LOGIN, "roles"):
            (self.folder / name).unlink(missing_ok=True)

    def mark_failed(self) -> None:
        """To FAILED or FAILED_PRIMARY."""
        (self.folder / _UNRESPONSIVE).touch()

    def clear_failure(self) -> None:
        """Back from those, because the server has answered."""
        (self.folder / _UNRESPONSIVE).unlink(missing_ok=True)

    @contextmanager
    def restarting(self) -> Iterator[None]:
        """Be in RESTARTING or RESTARTING_PRIMARY, for as long as the calling job lives."""
        (self.folder / _CHANGING).write_text(str(self.runtime.monotonic()), "ascii")
        try:
            yield
        finally:
            self.clear_restart()

    def clear_restart(self) -> None:
        """Back from those; a job that was killed has left the file."""
        (self.folder / _CHANGING).unlink(missing_ok=True)

    def allow_archiving(self) -> None:
        """Let the server archive, from its election to its next start as a standby."""
        (self.folder / ELECTED).touch()

    def forbid_archiving(self) -> None:
        """Undo `allow_archiving`."""
        (self.folder / ELECTED).unlink(missing_ok=True)

    def mark_yielding(self) -> None:
        """Let a demoted server wait for its successor's promotion; a notification ends that."""
        (self.folder / _YIELDING).touch()

    @property
    def is_yielding(self) -> bool:
        """Whether that notification is still to come."""
        return (self.folder / _YIELDING).exists()

    # --- jobs ---

    def job(self, task: Task) -> Job:
        """Return the job for a task, running or not."""
        return self.runtime.job(self.folder / task.lock)

    def mark_joiner(self) -> None:
        """Note that the standby's job gets past the history of a failed promotion."""
        (self.folder / _JOINER).touch()

    @property
    def has_unmarked_joiner(self) -> bool:
        """Whether the standby's job runs without that mark. A job outlives upgrades."""
        return not (self.folder / _JOINER).exists() and self.job(Task.JOIN).is_running

    def read_stamps(self) -> dict[Task, Stamp]:
        """Return the stamps of the periodic jobs that have completed a run."""
        stamps = {}
        for task in (each for each in Task if each.stamp):
            with suppress(OSError, ValueError):
                until, _, subject = (self.folder / task.stamp).read_text("utf-8").partition(" ")
                stamps[task] = Stamp(subject, float(until))
        return stamps

    def write_stamp(self, task: Task, subject: str, pause: float) -> None:
        """Make a job due after so many seconds, or once its subject changes."""
        until = self.runtime.monotonic() + pause
        (self.folder / task.stamp).write_text(f"{until} {subject}", "utf-8")

    def read_pending_stops(self) -> str:
        """Return the supervisor's text that changes with the members that EC2 is stopping."""
        with suppress(OSError), open(PENDING_STOPS_FILE, encoding="utf-8") as file:
            return file.read()
        return ""

    def read_memo(self, memo: Memo) -> str:
        """Return the text; "" if there is none."""
        with suppress(FileNotFoundError):
            return (self.folder / memo).read_text("utf-8")
        return ""

    def write_memo(self, memo: Memo, text: str) -> None:
        """Store a text that only root can read; "" deletes it."""
        if text:
            (self.folder / memo).touch(0o600)
            (self.folder / memo).write_text(text, "utf-8")
        else:
            (self.folder / memo).unlink(missing_ok=True)
