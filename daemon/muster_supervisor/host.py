"""The supervisor's access to its node. Tests and the simulation override the methods."""

import os
import sys
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from pathlib import Path

from muster_common import tcp_probe
from muster_common.errors import HelperError
from muster_common.host import notify
from muster_common.host.channel import Channel
from muster_common.host.file_watch import FileWatch
from muster_common.host.paths import Paths
from muster_common.host.runner import Runner
from muster_common.model.cloud import Contact
from muster_common.model.reports.disks import Filesystem
from muster_common.tcp_probe import Target
from muster_supervisor import liveness
from muster_supervisor.announcer import Announcer
from muster_supervisor.disks.probe import Prober
from muster_supervisor.report import Report

ANSWER = 5.0  # seconds for a daemon or a tool to respond


class Host:
    """Clock, threads, log, processes and network. None of them needs the root disk.

    Attributes:
        paths: any file outside /run may block for good while its disk is stalled.
        run: so may any program, whatever its timeout.
        report: what musterd reads.
    """

    def __init__(self, paths: Paths, run: Runner) -> None:
        self.paths, self.run = paths, run
        self.report = Report(paths, self.log)

    def monotonic(self) -> float:
        """Return the seconds since the boot."""
        return time.monotonic()

    def wall(self) -> float:
        """Return the seconds since 1970."""
        return time.time()

    def sleep(self, seconds: float) -> None:
        """Suspend the calling thread."""
        time.sleep(seconds)

    def spawn(self, function: Callable[[], None]) -> None:
        """Call a function in a new thread. Raises RuntimeError at the unit's limit of tasks."""
        threading.Thread(target=function, daemon=True).start()

    def log(self, line: str) -> None:
        """Write to the journal. `main` makes the stream drop a line instead of blocking."""
        with suppress(OSError):
            os.write(sys.stdout.fileno(), f"{line}\n".encode(errors="replace"))

    def feed_watchdog(self) -> None:
        """Keep systemd from restarting the supervisor for another `WatchdogSec`."""
        with suppress(OSError):
            notify.send(b"WATCHDOG=1")

    def announcer(self) -> Announcer:
        """Return a new, running announcer. Call it at the start: it loads a library."""
        announcer = Announcer()
        announcer.start()
        return announcer

    def channel(self, group: bytes) -> Channel:
        """Return a new channel to other members. Call it at the start: it loads a library."""
        return Channel(group)

    def file_watch(self, *files: Path) -> FileWatch | None:
        """Return a new watch of these files; with None, the caller polls them."""
        return FileWatch(*files)

    def prober(self) -> Prober:
        """Return a new prober of disks."""
        return Prober()

    def hostname(self) -> str:
        """Return the kernel's name of this node."""
        return os.uname().nodename

    def usage(self, directory: str) -> Filesystem | None:
        """Return the usage of a directory's file system, None if it cannot be read."""
        try:
            return Filesystem.of(directory, os.statvfs(self.paths.below(directory)))
        except OSError:
            return None

    def unresponsive(self, servers: Mapping[str, str], seconds: float) -> tuple[str, ...]:
        """See `liveness.unresponsive`."""
        return liveness.unresponsive(servers, seconds)

    def processes(self, unit: str, programs: tuple[str, ...]) -> list[liveness.Process]:
        """See `liveness.processes`."""
        return list(liveness.processes(unit, programs))

    def wait_for_exit(self, process: liveness.Process, seconds: float) -> None:
        """See `liveness.wait_for_exit`."""
        liveness.wait_for_exit(process, seconds)

    def signal(self, unit: str, programs: tuple[str, ...], signal: int) -> None:
        """See `liveness.send`."""
        liveness.send(unit, programs, signal)

    def probe(
        self, targets: Iterable[Target], seconds: float, source: str = ""
    ) -> Mapping[Target, Contact]:
        """See `tcp_probe.probe_all`."""
        return tcp_probe.probe_all(targets, seconds, source)

    def output(self, *words: str) -> str:
        """Return a tool's output, "" if it hangs. The exit code is ignored: 2 is "not quorate"."""
        try:
            return self.run(words, timeout=ANSWER).out
        except HelperError:
            return ""
