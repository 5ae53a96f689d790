"""What happens to the disks and volumes of a running machine: writeback, faults and power cuts."""

import contextlib
import os
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from pathlib import Path

from fake_ec2.ports import MachineError
from muster_lab import cgroups, loop_mounts, space
from muster_lab.disks import DATA_DIRECTORY, Disks
from muster_lab.loop_mounts import LoopMount
from muster_lab.writeback import Writeback

SLOW_OPERATIONS, SLOW_BYTES = 20, 2 * 2**20  # writes per second
RESERVE = 4 * 2**20
FILLER = ".lab-filler"


class Storage:
    """The storage of one boot. Methods block, and a `path` is a mount point in the guest."""

    def __init__(self, disks: Disks, leader: int) -> None:
        self._disks = disks
        self._leader = leader
        self._group = disks.layout.namespace(disks.instance_id)
        self._lock = threading.RLock()
        self._stalled: dict[str, LoopMount] = {}
        self._slow: set[str] = set()
        self._failed: set[Path] = set()  # they cannot even be opened
        booted = time.time() - 1
        self._writebacks: dict[str, Writeback] = defaultdict(lambda: Writeback(booted))
        self._powered = True
        # Otherwise the guest's exit would unmount the overlay, which writes everything out.
        self._overlay = os.open(f"/proc/{leader}/root", os.O_PATH)
        space.take(disks.reserve, RESERVE)

    def write_back(self) -> None:
        """Write out expired changes. Volumes wait for a power cut: an open one cannot unmount."""
        with self._lock:
            for point in self._working() if self._powered else ():
                with LoopMount(self._disks.layout, point) as mount:
                    if self._writebacks[mount.device].is_due(time.time()):
                        self._write_back(mount)

    def sync(self) -> None:
        """Write out all changes."""
        with self._all() as mounts:
            for mount in mounts:
                mount.sync()

    def stall(self, path: str) -> None:
        """Block all writes to a disk."""
        with self._lock, contextlib.ExitStack() as stack:
            mount = stack.enter_context(self._open(path))
            if mount.device not in self._stalled:
                mount.freeze()
                self._stalled[mount.device] = mount
                stack.pop_all()

    def slow(self, path: str) -> None:
        """Throttle the writes to a disk."""
        with self._lock, self._open(path) as mount:
            cgroups.throttle(self._group, mount.device, SLOW_OPERATIONS, SLOW_BYTES)
            self._slow.add(mount.device)

    def fail(self, path: str) -> None:
        """Shut a file system down, as the kernel does after an I/O error."""
        if path == "/":
            raise MachineError("cannot fail the root disk; use `lab stall-disk`")
        with self._lock, self._open(path) as mount:
            self._write_back(mount)
            mount.shut_down()
            if path == DATA_DIRECTORY:
                self._failed.add(self._disks.data)

    def fill(self, path: str, leave: int) -> None:
        """Allocate all but `leave` bytes of a disk."""
        with self._lock, self._open(path) as mount:
            if mount.device in self._stalled:
                raise MachineError(f"cannot fill {path}: it is stalled; run `lab repair-disks`")
            space.fill(mount.path / FILLER, leave)

    def repair(self) -> None:
        """End all stalls, throttles and fills."""
        with self._all(with_binds=True) as mounts:
            self._unblock()
            for mount in mounts:
                space.free(mount.path / FILLER)

    def cut_power(self, kill: Callable[[], None] = lambda: None) -> None:
        """Call `kill`, and discard what the guest has not written."""
        with self._all() as mounts:
            kill()
            if not self._powered:
                return
            self._powered = False
            try:
                self._unthrottle()
                self._disks.save_journal()
                for mount in mounts:
                    self._write_back(mount)
                    mount.shut_down()
            finally:
                self._unblock()  # a blocked writer cannot exit

    def release(self, *, clean: bool) -> None:
        """Finish after the guest's exit, which is a power cut unless it has shut down cleanly."""
        with self._lock:
            if clean and self._powered:
                self._unblock()
                self.sync()
            else:
                self.cut_power()
            os.close(self._overlay)
            if not self._powered or self._failed:
                self._disks.remount()
            self._powered = False

    def _working(self) -> list[Path]:
        return [point for point in self._disks.mounted() if point not in self._failed]

    def _write_back(self, mount: LoopMount) -> None:
        if mount.device not in self._stalled:
            self._writebacks[mount.device].run(mount.path, time.time())

    def _unthrottle(self) -> None:
        while self._slow:
            with contextlib.suppress(MachineError, OSError):  # the group ends with the guest
                cgroups.throttle(self._group, self._slow.pop(), 0, 0)

    def _unblock(self) -> None:
        self._unthrottle()
        while self._stalled:
            with self._stalled.popitem()[1] as mount:
                mount.thaw()

    def _open(self, path: str) -> LoopMount:
        layout = self._disks.layout
        if not self._powered:
            raise MachineError(f"{self._disks.instance_id} has just lost power; run `lab boot`")
        if path == "/":
            return LoopMount(layout, self._disks.root)
        points = loop_mounts.mount_points(layout, self._leader)
        if Path(path) not in points:
            known = ", ".join(["/", *map(str, points)])
            raise MachineError(f"no disk is mounted at {path}; choose one of {known}")
        return LoopMount(layout, Path(f"/proc/{self._leader}/root{path}"))

    @contextlib.contextmanager
    def _all(self, *, with_binds: bool = False) -> Iterator[list[LoopMount]]:
        """Open each file system at its first mount, or else at all: a bind shows only a part."""
        layout = self._disks.layout
        with self._lock, contextlib.ExitStack() as stack:
            mounts = []
            if self._powered:
                mounts = [LoopMount(layout, point) for point in self._working()]
                mounts += loop_mounts.open_all(layout, self._leader)
            first: dict[str, LoopMount] = {}
            for mount in mounts:
                first.setdefault(mount.device, stack.enter_context(mount))
            yield mounts if with_binds else list(first.values())
