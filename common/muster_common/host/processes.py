"""This node's processes, from /proc (proc_pid_stat(5), cgroups(7))."""

import os
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path

from muster_common import tcp_sockets

_KERNEL_THREAD = 0x200000  # PF_KTHREAD
_TICKS = os.sysconf("SC_CLK_TCK")
_NO_LOGIN = {"", "4294967295"}
_ACCEPTS = "00010000"  # the flags of a listening socket in /proc/net/unix


class Process:
    """A live process.

    Attributes:
        key: identifies it even after its pid has been reused.
        started: a monotonic time, rounded up.
        unit: the first part of its control group that is no slice.

    Raises:
        ProcessLookupError: it has ended, or is a kernel thread.
    """

    def __init__(self, pid: int) -> None:
        self.pid = pid
        head, _, tail = self._read("stat").rpartition(")")
        fields = tail.split()
        # The other threads of a zombie may still be writing.
        if not fields or int(fields[6]) & _KERNEL_THREAD or (fields[0], fields[17]) == ("Z", "1"):
            raise ProcessLookupError(pid)
        self.name, self.parent = head.partition("(")[2], int(fields[1])
        self.is_suspended, self.key = fields[0] == "T", f"{pid}@{fields[19]}"
        age = time.clock_gettime(time.CLOCK_BOOTTIME) - (int(fields[19]) + 1) / _TICKS
        self.started = time.monotonic() - age
        groups = dict(line.split(":", 2)[1:] for line in self._read("cgroup").splitlines())
        self.cgroup = groups.get("", "").strip("/") or groups.get("name=systemd", "").strip("/")
        parts = (part for part in self.cgroup.split("/") if not part.endswith(".slice"))
        self.unit = next(parts, "").removeprefix("_")

    def is_of_login(self) -> bool:
        """Return True if it descends from a login or a cron job. `su` in a service is neither."""
        return self._read("loginuid") not in _NO_LOGIN

    def has_variable(self, assignment: str) -> bool:
        """Return True if it was started with NAME=VALUE in its environment."""
        return assignment in self._read("environ").split("\0")

    def bytes_written(self) -> int:
        """Return how much it has written to storage."""
        counters = dict(line.split(": ") for line in self._read("io").splitlines())
        return int(counters.get("write_bytes", 0))

    def files(self) -> Iterator[str]:
        """Yield its open files and sockets."""
        with suppress(OSError):
            for link in Path(f"/proc/{self.pid}/fd").iterdir():
                with suppress(OSError):
                    yield str(link.readlink())

    def _read(self, name: str) -> str:
        try:
            with open(f"/proc/{self.pid}/{name}", "rb") as file:
                return file.read().decode(errors="replace")
        except OSError:
            return ""


Table = Mapping[int, Process]


def table() -> Table:
    """Return all processes but systemd, by pid."""
    live = {}
    for entry in Path("/proc").iterdir():
        if entry.name.isdecimal() and entry.name != "1":
            with suppress(ProcessLookupError):
                live[int(entry.name)] = Process(int(entry.name))
    return live


def lineage(process: Process, live: Table) -> list[Process]:
    """Return a process and its ancestors."""
    line = [process]
    while (parent := live.get(line[-1].parent)) is not None and parent not in line:
        line.append(parent)
    return line


def listeners(candidates: Iterable[Process], port: int = 0) -> Iterator[Process]:
    """Yield those that listen on a TCP port; without one, on any TCP or Unix socket."""
    sockets = tcp_sockets.listening(port)
    if not port:
        lines = Path("/proc/net/unix").read_text("ascii", "replace").splitlines()
        sockets |= {f"socket:[{row[6]}]" for row in map(str.split, lines) if row[3:4] == [_ACCEPTS]}
    return (each for each in candidates if not sockets.isdisjoint(each.files()))


def send(targets: Iterable[Process], number: int) -> None:
    """Send a signal to those that still exist."""
    for each in targets:
        with suppress(OSError):
            if Process(each.pid).key == each.key:
                os.kill(each.pid, number)


def describe(process: Process) -> str:
    """Return its pid, name and unit, for a message."""
    return f"process {process.pid} ({process.name!a}) in {process.unit or 'no unit'}"
