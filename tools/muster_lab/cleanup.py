"""Removes all resources of a lab, even if its server was killed."""

import contextlib
import os
import shutil
import signal
from pathlib import Path

from muster_lab import cgroups, disks, loop_mounts, nfs, volumes
from muster_lab.commands import run_now
from muster_lab.layout import NETNS, Layout


def sweep(layout: Layout) -> None:
    """Remove the lab's processes, cgroups, namespaces and directories. Idempotent.

    The caller is the exiting lab server, or has made sure that no server is running.

    Raises:
        MachineError: something could not be removed.
    """
    groups = _list_groups(layout)
    # A process that waits for a stalled disk cannot be killed.
    for pid in {os.getpid()}.union(*map(cgroups.processes, groups)):
        for mount in loop_mounts.open_all(layout, pid):
            with mount:
                mount.thaw()
    for group in groups:
        cgroups.end(group)
    for path in _list_namespaces(layout):
        _kill_inhabitants(path)
        run_now("ip", "netns", "delete", path.name)
    volumes.detach(layout)  # first: after an unmount, the path of a backing file is unknown
    for point in loop_mounts.mount_points(layout, os.getpid()):
        disks.unmount(point)
    nfs.remove(layout)
    for folder in (layout.disks, layout.run):
        shutil.rmtree(folder, ignore_errors=True)
        with contextlib.suppress(OSError):  # another lab's directory is next to it
            folder.parent.rmdir()


def leftovers(layout: Layout) -> list[str]:
    """Return descriptions of the lab's remaining resources; empty after a successful `sweep`."""
    groups = [f"cgroup {each}" for each in _list_groups(layout)]
    spaces = [f"namespace {each.name}" for each in _list_namespaces(layout)]
    folders = [f"folder {each}" for each in (layout.disks, layout.run) if each.exists()]
    mounts = [
        f"mount {line.split()[1]}"
        for line in Path("/proc/self/mounts").read_text(encoding="utf-8").splitlines()
        if line.split()[1].startswith(f"{layout.disks}/")
    ]
    loops = [f"loop device {each}" for each in volumes.attached(layout)]
    return groups + spaces + folders + mounts + loops


def _list_groups(layout: Layout) -> list[str]:
    return sorted(filter(layout.owns, cgroups.named(layout.prefix)))


def _list_namespaces(layout: Layout) -> list[Path]:
    return sorted(each for each in NETNS.glob("*") if layout.owns(each.name))


def _kill_inhabitants(namespace: Path) -> None:
    """Kill what still runs in a network namespace of the lab (an `outside` command, say)."""
    try:
        wanted = namespace.stat()
    except FileNotFoundError:
        return
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            here = (process / "ns/net").stat()
            same = (here.st_dev, here.st_ino) == (wanted.st_dev, wanted.st_ino)
            if same and int(process.name) != os.getpid():
                os.kill(int(process.name), signal.SIGKILL)
