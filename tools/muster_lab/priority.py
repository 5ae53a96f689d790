"""AWS and a client do not share processors with the nodes, so here they take precedence."""

import contextlib
from pathlib import Path

REAL_TIME = ("sh", "-c", 'chrt --rr --pid 99 $$ 2>/dev/null; exec "$@"', "client")
"""The prefix of a client's command: Corosync's priority, where the machine grants it."""

BACKGROUND = (
    "sh",
    "-c",
    '{ echo 5 >/proc/$$/autogroup; } 2>&-; exec nice -n 5 "$@"',
    "background",
)
"""The prefix of a command in a new session. With autogroups, nice counts only within a session."""


def prefer_session() -> None:
    """Give this session precedence over the nodes' services, which have their own (sched(7))."""
    with contextlib.suppress(OSError):  # a kernel without autogroups
        Path("/proc/self/autogroup").write_text("-15", encoding="ascii")
