"""File systems on the lab's loop devices, and the only code that freezes or shuts one down.

The ioctls work on any XFS or ext4, including the host's own. `LoopMount` therefore validates an
open descriptor and uses only that, so a path cannot change between the check and the call.
"""

import contextlib
import ctypes
import errno
import fcntl
import os
import re
import struct
from pathlib import Path
from typing import Self

from fake_ec2.ports import MachineError
from muster_lab.layout import Layout

# <linux/fs.h> and ioctl_xfs_goingdown(2); ext4 has the same shutdown call.
_FREEZE, _THAW, _SHUT_DOWN = 0xC0045877, 0xC0045878, 0x8004587D
_WITHOUT_LOG_FLUSH = struct.pack("I", 2)

BLOCK_DEVICES = Path("/sys/dev/block")


class LoopMount:
    """An open file system of a lab. The kernel does not release it until it is closed.

    Attributes:
        device: its loop device, as `MAJOR:MINOR`.
        path: leads to it from any process, for as long as it is open.
    """

    def __init__(self, layout: Layout, mount_point: Path) -> None:
        """Open a mount point.

        Raises:
            MachineError: it is not the mount point of one of the lab's loop devices.
        """
        refusal = f"refusing to touch {mount_point}: it is no disk of lab {layout.name}"
        try:
            self._descriptor = os.open(mount_point, os.O_RDONLY | os.O_DIRECTORY)
        except OSError as error:
            raise MachineError(f"{refusal} ({error.strerror})") from None
        self.path = Path(f"/proc/{os.getpid()}/fd/{self._descriptor}")
        number = os.fstat(self._descriptor).st_dev
        self.device = f"{os.major(number)}:{os.minor(number)}"
        if not is_lab_device(layout, self.device) or (self.path / "..").stat().st_dev == number:
            self.close()
            raise MachineError(refusal)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Release the file system."""
        os.close(self._descriptor)
        self._descriptor = -1  # the old number may soon belong to a file of the host

    def sync(self) -> None:
        """Write everything out."""
        if ctypes.CDLL(None, use_errno=True).syncfs(self._descriptor) != 0:
            raise OSError(ctypes.get_errno(), f"cannot sync device {self.device}")

    def freeze(self) -> None:
        """Block all writes."""
        fcntl.ioctl(self._descriptor, _FREEZE)

    def thaw(self) -> None:
        """Let blocked writes continue, if there is a freeze."""
        try:
            fcntl.ioctl(self._descriptor, _THAW)
        except OSError as error:
            if error.errno != errno.EINVAL:
                raise

    def shut_down(self) -> None:
        """Discard all unwritten data and fail further I/O. The next mount replays the log."""
        fcntl.ioctl(self._descriptor, _SHUT_DOWN, _WITHOUT_LOG_FLUSH)


def is_lab_device(layout: Layout, device: str) -> bool:
    """Return True if `MAJOR:MINOR` is a loop device that is backed by a file of this lab."""
    try:
        backing = (BLOCK_DEVICES / device / "loop/backing_file").read_text(encoding="utf-8")
    except OSError:
        return False
    return Path(backing.strip()).is_relative_to(layout.disks.resolve())


def mount_points(layout: Layout, pid: int) -> list[Path]:
    """Return where a process has mounted the lab's loop devices, as paths of that process."""
    try:
        table = Path(f"/proc/{pid}/mountinfo").read_text(encoding="utf-8", errors="replace")
    except OSError:  # it has exited
        return []
    rows = (line.split() for line in table.splitlines() if re.search(" - (xfs|ext4) ", line))
    return [
        Path(re.sub(r"\\(\d{3})", lambda octal: chr(int(octal[1], 8)), row[4]))
        for row in rows
        if is_lab_device(layout, row[2])
    ]


def open_all(layout: Layout, pid: int) -> list[LoopMount]:
    """Open the lab's file systems that a process has mounted. The caller closes them."""
    mounts = []
    for point in mount_points(layout, pid):
        with contextlib.suppress(MachineError):  # unmounted meanwhile, or already shut down
            mounts.append(LoopMount(layout, Path(f"/proc/{pid}/root{point}")))
    return mounts
