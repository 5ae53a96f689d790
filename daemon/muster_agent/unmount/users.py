"""Finds the processes that use a mount. It reads only /proc, so a silent server cannot block it."""

import os
from contextlib import suppress
from pathlib import Path

from muster_common.host import mounts, processes
from muster_common.host.processes import Process


def find(mount: mounts.Mount) -> list[Process]:
    """Return those with a file or directory there open, mapped, or as their working directory.

    systemd and the caller's ancestors are left out.
    """
    live = processes.table()
    own = processes.lineage(live[os.getpid()], live)
    return [each for each in live.values() if each not in own and _uses(each.pid, mount)]


def _uses(pid: int, mount: mounts.Mount) -> bool:
    prefix = f"{mount.point}/"
    with suppress(OSError):  # it has ended
        tasks = [str(each) for each in Path(f"/proc/{pid}/task").iterdir()]
        # A thread can have its own working directory. One that has exited has none, nor any files.
        directories = {task: target for task in tasks if (target := _read_link(f"{task}/cwd"))}
        if task := next(iter(directories), ""):
            has_path = any(f"{each}/".startswith(prefix) for each in directories.values())
            return (has_path or _has_file(task, prefix)) and _sees(task, mount)
    return False


def _has_file(task: str, prefix: str) -> bool:
    links = [f"{task}/root", *(each.path for each in os.scandir(f"{task}/fd"))]
    if any(f"{_read_link(each)}/".startswith(prefix) for each in links):
        return True
    marker = os.fsencode(f" {prefix}")
    with open(f"{task}/maps", "rb") as maps:
        # The path is the last field; the others have no slash.
        return any(line.find(marker) == line.find(b"/") - 1 >= 0 for line in maps)


def _sees(task: str, mount: mounts.Mount) -> bool:
    """Return False if the path means other files to it, as in a container."""
    if _read_link(f"{task}/ns/mnt") == _read_link("/proc/self/ns/mnt"):
        return True
    table = mounts.parse(mounts.read(Path(task, "mountinfo")))
    seen = mounts.holding(table, mount.point)
    return seen is not None and seen.device == mount.device


def _read_link(path: str) -> str:
    try:
        return os.readlink(path)
    except OSError:
        return ""
