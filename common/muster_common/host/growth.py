"""Grows a mounted ext4 or XFS to the size of its EBS volume.

What growing could destroy, and what prevents it:

- A file system that another node has mounted. `resize2fs` changes an unmounted device directly,
  and a failover can unmount it at any moment. So only the kernel grows it, through a descriptor
  that keeps it mounted here.
- Whatever lies behind the file system on its device: another partition, or the metadata of DRBD,
  LVM or RAID. So it must be mounted from the whole volume.
- The file system below a mount point that has just been unmounted. The descriptor is checked.
- The end of a file system that is larger than its device seems. It is never made smaller.
"""

import fcntl
import os
import struct
from pathlib import Path

from muster_common import nvme
from muster_common.host.paths import Paths

# ioctl_xfs_fsgeometry(2), xfs_fs.h and ext4.h; the same on x86-64 and arm64.
_XFS_GEOMETRY, _XFS_GROW, _EXT4_RESIZE = 0x80705864, 0x4010586E, 0x40086610
_XFS_GEOMETRY_FIELDS = struct.Struct("=I24xIQ72x")  # block size, share of inodes, blocks
_EXT4_SUPERBLOCK, _EXT4_MAGIC, _EXT4_64BIT = 1024, 0xEF53, 0x80
_SLACK = 256 * 2**20  # bytes; a file system leaves out a short last group. EBS grows by GiB


def grow(mount_point: Path, paths: Paths) -> bool:
    """Let a file system fill its volume; return False if there is nothing to do. Raises OSError."""
    directory = os.open(mount_point, os.O_RDONLY | os.O_DIRECTORY)
    try:
        number = os.fstat(directory).st_dev
        if os.stat("..", dir_fd=directory).st_dev == number:
            return False
        if (disk := _find_volume(number, paths)) is None:
            return False
        with disk.open("rb", buffering=0) as device:
            if os.fstat(device.fileno()).st_rdev != number:
                return False
            head, size = device.read(4096), device.seek(0, os.SEEK_END)
        if head.startswith(b"XFSB"):
            return _grow_xfs(directory, size)
        return _grow_ext4(directory, size, head[_EXT4_SUPERBLOCK:])
    finally:
        os.close(directory)


def _find_volume(number: int, paths: Paths) -> Path | None:
    names = (
        name for serial, name in nvme.disks(paths.below(nvme.SYSFS)).items() if "vol" in serial
    )
    disks = (paths.below(f"/dev/{name}") for name in names)
    return next((each for each in disks if each.exists() and each.stat().st_rdev == number), None)


def _grow_xfs(directory: int, size: int) -> bool:
    geometry = fcntl.ioctl(directory, _XFS_GEOMETRY, bytes(_XFS_GEOMETRY_FIELDS.size))
    block_size, inode_share, blocks = _XFS_GEOMETRY_FIELDS.unpack(geometry)
    if size - blocks * block_size < _SLACK:
        return False
    fcntl.ioctl(directory, _XFS_GROW, struct.pack("=QI4x", size // block_size, inode_share))
    return True


def _grow_ext4(directory: int, size: int, superblock: bytes) -> bool:
    """The offsets are those of the kernel's documentation, "ext4 Data Structures"."""

    def read(offset: int, length: int = 4) -> int:
        return int.from_bytes(superblock[offset : offset + length], "little")

    if read(0x38, 2) != _EXT4_MAGIC:
        return False
    block_size = 1024 << read(0x18)
    blocks = read(0x4) | (read(0x150) << 32 if read(0x60) & _EXT4_64BIT else 0)
    if size - blocks * block_size < _SLACK:
        return False
    fcntl.ioctl(directory, _EXT4_RESIZE, struct.pack("=Q", size // block_size))
    return True
