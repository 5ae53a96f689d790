"""A stand-in for softdog in a lab node, which has no kernel of its own.

The node's /dev/watchdog links to a FIFO, which systemd passes to this program as standard input. A
byte arms or feeds the timer, and `V` disarms it. A FIFO has no ioctls, so a number on a line sets
the timeout in seconds. On expiry it asks the lab's server to reset the node.

This file is copied into each node, so it needs only the standard library.
"""

import contextlib
import json
import os
import re
import select
import socket
import time
from dataclasses import asdict, dataclass
from pathlib import Path

WITNESS = Path("/var/log/lab")
"""A directory of the host, which no disk fault or power cut touches."""
LOG, RESET_SOCKET = WITNESS / "watchdog.jsonl", WITNESS / ".reset"

DEFAULT_TIMEOUT = 60  # softdog's

_TICK = 0.25


@dataclass(frozen=True)
class Event:
    """A line of the log. Times are of the wall clock, which all nodes share with the host.

    Attributes:
        kind: `armed`, `disarmed` or `reset`.
        at: when it happened.
        fed: the last feed.
        timeout: in seconds.
    """

    kind: str
    at: float
    fed: float
    timeout: int


class Timer:
    """The watchdog's state; `left` is the seconds until the reset, or None while it is disarmed."""

    def __init__(self) -> None:
        self.timeout = DEFAULT_TIMEOUT
        self.left: float | None = None

    def write(self, data: bytes) -> str | None:
        """Apply written bytes; return `armed` or `disarmed` if they changed that."""
        was_armed = self.left is not None
        if numbers := re.findall(rb"([1-9]\d*)\n", data):
            self.timeout = int(numbers[-1])
        if data.endswith(b"V"):
            self.left = None
            return "disarmed" if was_armed else None
        self.left = self.timeout
        return None if was_armed else "armed"

    def elapse(self, seconds: float) -> bool:
        """Let time pass, and return whether the timer has expired."""
        if self.left is None:
            return False
        self.left -= seconds
        return self.left <= 0


def run(fifo: int, log: Path) -> Event:
    """Watch `fifo` until the timer expires, and return the reset that is due."""
    timer, fed, before = Timer(), 0.0, time.monotonic()
    while True:
        wait = None if timer.left is None else min(timer.left, _TICK)
        readable, _, _ = select.select([fifo], [], [], wait)
        now = time.monotonic()
        # Before the read: after a thaw, a kernel's timer fires before any process can feed it.
        if timer.elapse(now - before):
            break
        before = now
        if readable:  # never at its end: systemd holds the FIFO open for writing too
            fed = time.time()
            if kind := timer.write(os.read(fifo, 4096)):
                record(log, Event(kind, fed, fed, timer.timeout))
    return Event("reset", time.time(), fed, timer.timeout)


def events(log: Path) -> list[Event]:
    """Return the events in a node's log, oldest first."""
    lines = log.read_text(encoding="ascii").splitlines() if log.exists() else []
    return [Event(**json.loads(line)) for line in lines]


def record(log: Path, event: Event) -> None:
    """Append an event to a node's log."""
    with log.open("a", encoding="ascii") as file:
        file.write(json.dumps(asdict(event)) + "\n")


if __name__ == "__main__":
    # A kernel's timer does not wait for a processor.
    with contextlib.suppress(OSError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(99))
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as server:
        server.sendto(json.dumps(asdict(run(0, LOG))).encode(), str(RESET_SOCKET))
