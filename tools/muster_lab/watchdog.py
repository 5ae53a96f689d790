"""A stand-in for softdog in a lab node, which has no kernel of its own.

The node's /dev/watchdog is a FIFO, which systemd passes to this program as standard input. A byte
arms or feeds the timer, and `V` disarms it. A FIFO has no ioctls, so a number on a line sets the
timeout in seconds. On expiry it calls reboot(2), which in a PID namespace ends only that namespace.

It opens no device, and refuses to run anywhere but in a lab node. This file is copied into each
node, so it needs only the standard library.
"""

import contextlib
import ctypes
import json
import os
import re
import select
import stat
import sys
import time
from collections.abc import Callable
from dataclasses import asdict, dataclass
from pathlib import Path

LOG = Path("/var/log/lab-watchdog.jsonl")
PAUSES = Path("/run/lab-watchdog-pauses")
"""If this file exists, the timer stands still while the node is frozen, as a guest's clock may."""

DEFAULT_TIMEOUT = 60  # softdog's

_TICK = 0.25
_PAUSE = 1.0  # a longer gap between two ticks was a freeze
_INITIAL_PID_NAMESPACE = "pid:[4026531836]"  # PROC_PID_INIT_INO in <linux/proc_ns.h>
_RB_AUTOBOOT = 0x01234567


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


@dataclass(frozen=True)
class Surroundings:
    """The facts that show whether reboot(2) would end a lab node and nothing else.

    Attributes:
        namespace: this process's PID namespace; empty if unknown.
        namespace_of_init: that of PID 1 in the visible /proc.
        container: the container manager that PID 1 has recorded.
        hypervisor: the identity that the lab gives its machines.
        can_write_sysrq: whether the shared kernel's sysrq trigger is writable.
        reads_fifo: whether standard input is a FIFO.
    """

    namespace: str
    namespace_of_init: str
    container: str
    hypervisor: str
    can_write_sysrq: bool
    reads_fifo: bool


def observe() -> Surroundings:
    """Return this process's surroundings."""
    return Surroundings(
        namespace=_link("/proc/self/ns/pid"),
        namespace_of_init=_link("/proc/1/ns/pid"),
        container=_text("/proc/1/root/run/systemd/container"),
        hypervisor=_text("/proc/1/root/sys/hypervisor/uuid"),
        can_write_sysrq=os.access("/proc/sysrq-trigger", os.W_OK),
        reads_fifo=stat.S_ISFIFO(os.fstat(0).st_mode),
    )


def refusal(found: Surroundings) -> str | None:
    """Return why the watchdog must not run here, or None in a lab node."""
    if found.namespace in ("", _INITIAL_PID_NAMESPACE):
        return "it is in the host's PID namespace, or cannot tell"
    if found.namespace != found.namespace_of_init:
        return "/proc belongs to another PID namespace"
    # The host may itself be a container, so a namespace alone proves nothing.
    if found.container != "systemd-nspawn" or not found.hypervisor.endswith("-lab"):
        return "this is not a lab node"
    if found.can_write_sysrq:
        return "the kernel's sysrq trigger is writable"
    if not found.reads_fifo:
        return "standard input is not a FIFO"
    return None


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

    def elapse(self, seconds: float, *, pauses: bool) -> bool:
        """Let time pass, and return whether the timer has expired."""
        if self.left is None:
            return False
        self.left -= _TICK if pauses and seconds > _PAUSE else seconds
        return self.left <= 0


def run(
    fifo: int, log: Path, surroundings: Callable[[], Surroundings], reset: Callable[[], None]
) -> int:
    """Watch `fifo` until the timer expires, then call `reset`. Return 1 if it refuses to."""
    if _refuses(surroundings()):
        return 1
    timer, fed, before = Timer(), 0.0, time.monotonic()
    while True:
        wait = None if timer.left is None else min(timer.left, _TICK)
        readable, _, _ = select.select([fifo], [], [], wait)
        now = time.monotonic()
        # Before the read: after a thaw, a kernel's timer fires before any process can feed it.
        if timer.elapse(now - before, pauses=PAUSES.exists()):
            break
        before = now
        if readable:  # never at its end: systemd holds the FIFO open for writing too
            fed = time.time()
            if kind := timer.write(os.read(fifo, 4096)):
                _record(log, Event(kind, fed, fed, timer.timeout))
    if _refuses(surroundings()):
        return 1
    _record(log, Event("reset", time.time(), fed, timer.timeout))
    reset()
    return 0


def events(log: Path) -> list[Event]:
    """Return the events in a node's log, oldest first."""
    return [Event(**json.loads(line)) for line in _text(str(log)).splitlines()]


def _refuses(found: Surroundings) -> bool:
    if reason := refusal(found):
        print(f"lab-watchdog: refusing to run: {reason}", file=sys.stderr)
    return reason is not None


def _record(log: Path, event: Event) -> None:
    # A full disk must not prevent the reset.
    with contextlib.suppress(OSError), log.open("a", encoding="ascii") as file:
        file.write(json.dumps(asdict(event)) + "\n")


def _link(path: str) -> str:
    try:
        return os.readlink(path)
    except OSError:
        return ""


def _text(path: str) -> str:
    try:
        return Path(path).read_text(encoding="ascii").strip()
    except OSError:
        return ""


def _reboot() -> None:
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.reboot(_RB_AUTOBOOT) != 0:
        raise OSError(ctypes.get_errno(), "reboot(2) failed")


if __name__ == "__main__":
    # A kernel's timer does not wait for a processor.
    with contextlib.suppress(OSError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(99))
    sys.exit(run(0, LOG, observe, _reboot))
