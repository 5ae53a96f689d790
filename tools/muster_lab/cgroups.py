"""A machine's control groups: the complete list of its processes, its limits and the freezer."""

import contextlib
import os
import signal
import time
from pathlib import Path

from fake_ec2.ports import MachineError
from muster_lab.layout import cgroup_hierarchies

PATIENCE = 10.0
"""Seconds to wait for killed processes to exit."""


def make(name: str, memory: int) -> list[Path]:
    """Create the group in every hierarchy, and return its `cgroup.procs` files."""
    entries = []
    for hierarchy in cgroup_hierarchies():
        (hierarchy / name).mkdir(exist_ok=True)
        entries.append(hierarchy / name / "cgroup.procs")
    _write(name, {"memory.limit_in_bytes": str(memory), "memory.max": str(memory)})
    return entries


def throttle(name: str, device: str, operations: int, size: int) -> None:
    """Limit the group's writes and bytes per second on `MAJOR:MINOR`; 0 removes a limit.

    Raises:
        MachineError: the host has no controller for that.
    """
    limits = {
        "blkio.throttle.write_iops_device": f"{device} {operations}",
        "blkio.throttle.write_bps_device": f"{device} {size}",
        "io.max": f"{device} wiops={operations or 'max'} wbps={size or 'max'}",
    }
    if not _write(name, limits):
        raise MachineError("cannot slow a disk: this host has no blkio or io cgroup controller")


def _write(name: str, settings: dict[str, str]) -> bool:
    """Write those settings that the host has, and return whether it has any."""
    paths = [each / name / file for each in cgroup_hierarchies() for file in settings]
    available = [path for path in paths if path.exists()]
    for path in available:
        path.write_text(settings[path.name], encoding="ascii")
    return bool(available)


def processes(name: str) -> set[int]:
    """Return every process in the group or its descendants."""
    found: set[int] = set()
    for hierarchy in cgroup_hierarchies():
        for folder, _, _ in os.walk(hierarchy / name):  # skips groups that vanish meanwhile
            each = Path(folder, "cgroup.procs")
            with contextlib.suppress(OSError):
                found |= {int(word) for word in each.read_text(encoding="ascii").split()}
    return found - {0}


def kill(name: str) -> None:
    """SIGKILL every process in the group, frozen ones too."""
    for pid in processes(name):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    with contextlib.suppress(OSError):  # the group may be removed as soon as it is empty
        thaw(name)


def end(name: str) -> None:
    """Kill the group's processes and remove it as soon as they are reaped.

    The kernel sends no notification when a v1 group becomes empty, so this polls, with a timeout.
    """
    deadline = time.monotonic() + PATIENCE
    kill(name)
    while not remove(name) and time.monotonic() < deadline:
        time.sleep(0.01)
        kill(name)


def remove(name: str) -> bool:
    """Remove the group everywhere; return False if it still has a process or a child group."""
    gone = True
    for hierarchy in cgroup_hierarchies():
        for folder, _, _ in os.walk(hierarchy / name, topdown=False):
            try:
                Path(folder).rmdir()
            except FileNotFoundError:
                continue
            except OSError:
                gone = False
    return gone


def named(prefix: str) -> set[str]:
    """Return the top-level groups of any hierarchy that begin with `prefix`."""
    return {
        each.name
        for hierarchy in cgroup_hierarchies()
        for each in hierarchy.glob(f"{prefix}*")
        if each.is_dir()
    }


def freeze(name: str) -> None:
    """Freeze every process in the group; from outside this looks like a hung kernel."""
    _write_freezer(name, "FROZEN", "1")


def thaw(name: str) -> None:
    """Thaw the group."""
    _write_freezer(name, "THAWED", "0")


def _write_freezer(name: str, version_1: str, version_2: str) -> None:
    for hierarchy in cgroup_hierarchies():
        for file, value in (("freezer.state", version_1), ("cgroup.freeze", version_2)):
            path = hierarchy / name / file
            # Version 1 where there is one: a group may be frozen in one hierarchy only.
            if path.exists() and (file == "freezer.state" or len(cgroup_hierarchies()) == 1):
                path.write_text(value, encoding="ascii")
