"""Links files to sessions that were too short for any look, and ran as other accounts (ADR 92).

The kernel adds what a child has written to its parent's counter (proc_pid_io(5)). That shows when
a service's sessions have written, though not where.
"""

import grp
import pwd
import re
import time
from collections import deque
from collections.abc import Iterable, Sequence
from contextlib import suppress

from muster_common.host.processes import Process
from muster_supervisor.data import files
from muster_supervisor.data.files import Entry, Walk

_PLACES = ("/srv", "/home", "/var/mail", "/var/spool", "/var/www")
_ADMINISTRATORS = ("adm", "sudo", "wheel")  # groups
_PROFILE = re.compile(r"/home/[^/]+/\.")
_PERIODS = 200  # as many as the looks of one search of the node
_TICK = 0.02  # seconds by which the time of a file may lag
_RECENT = 120.0  # seconds for which an account that was at work elsewhere may still be


class Sessions:
    """For one run of a service.

    Attributes:
        search: of the places where sessions usually write. It begins when they have written.
    """

    def __init__(self) -> None:
        self.search = Walk(())
        self._counters: dict[str, int] = {}  # by process
        self._periods = deque[tuple[float, float]](maxlen=_PERIODS)
        self._elsewhere: dict[int, float] = {}  # account -> when it last ran outside the service
        self._read_at = 0.0
        self._is_uncounted = self._is_search_due = False

    def note(
        self, roots: Sequence[Process], others: Iterable[int], *, has_unseen_root: bool
    ) -> None:
        """Take one look.

        Args:
            roots: the service's processes that run as root, the oldest first.
            others: the accounts of all other processes.
            has_unseen_root: systemd starts sessions as root, and so has their counters.
        """
        now = time.time()
        counters = {each.key: files.count_childrens_writes(each.pid) for each in roots[:1]}
        counters |= {each.key: each.bytes_written() for each in roots[1:]}
        if any(count > self._counters.get(key, 0) for key, count in counters.items()):
            self._periods.append((self._read_at - _TICK, time.time()))
            self._is_search_due = True
        if self._is_search_due and self.search.is_finished:
            self.search, self._is_search_due = Walk(_PLACES), False
        self._counters, self._read_at = counters, now
        self._elsewhere |= dict.fromkeys(others, now)
        self._is_uncounted = has_unseen_root or any(
            files.ignores_children(each.pid) for each in roots[:1]
        )

    def may_have_written(self, entry: Entry, *, is_own_directory: bool) -> bool:
        """Return True if a session is the best explanation of a changed file."""
        if not entry.owner or _PROFILE.match(entry.path):
            return False
        # An upload may keep its time of modification.
        is_in_period = any(start <= entry.changed <= end for start, end in self._periods)
        if is_in_period and is_own_directory:
            return True
        if not (is_in_period or (is_own_directory and self._is_uncounted)):
            return False
        is_elsewhere = entry.changed < self._elsewhere.get(entry.owner, 0) + _RECENT
        return not (is_elsewhere or _is_administrator(entry.owner))


def _is_administrator(uid: int) -> bool:
    members = ["ssm-user"]  # Session Manager gives it sudo without a group
    for name in _ADMINISTRATORS:
        with suppress(KeyError):
            members += grp.getgrnam(name).gr_mem
    try:
        return pwd.getpwuid(uid).pw_name in members
    except KeyError:
        return False
