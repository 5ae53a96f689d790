"""The start and the stop of a shared disk. Each raises AgentError or OSError."""

import errno
import json
import os
from pathlib import Path

from muster_agent import ocf
from muster_common import polling, process
from muster_common.data_directories import FILE_SYSTEMS
from muster_common.errors import AgentError
from muster_common.messages.message import Problem
from muster_common.messages.stores import data as messages

BLKID = "/sbin/blkid"
FORMAT = "/usr/libexec/muster/muster-format-disk"
_PROBE = 60.0  # seconds


def prepare(device: Path) -> None:
    """Return once the disk has a file system. Only a disk without one needs a call to EC2."""
    if not device.is_block_device():
        raise AgentError(messages.DISK_MISSING(device=device), ocf.ERR_GENERIC)
    with device.open("rb") as disk:  # another node may have written since this one last read
        os.posix_fadvise(disk.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    probe = (BLKID, "--probe", "--match-tag", "TYPE", "--output", "value", str(device))
    if process.run(probe, timeout=_PROBE).stdout.strip() in FILE_SYSTEMS:
        return
    ran = process.run((FORMAT, str(device)), timeout=None)
    if ran.returncode != 0:
        try:
            problem = Problem(**json.loads(ran.stdout))
        except (TypeError, ValueError):
            raise OSError(process.describe_failure(ran)) from None
        raise AgentError(problem, ocf.ERR_GENERIC)


def require_released(device: Path, deadline: float) -> None:
    """Wait until the kernel has let go of the disk.

    The Filesystem agent sees only its own mount namespace, and no lazily unmounted file system.
    """
    for _ in polling.attempts(deadline, 0.05):
        try:
            os.close(os.open(device, os.O_RDONLY | os.O_EXCL | os.O_CLOEXEC))
        except OSError as error:
            if error.errno == errno.EBUSY:
                continue
            if error.errno not in {errno.ENOENT, errno.ENXIO, errno.ENODEV}:  # it is detached
                raise
        return
    raise AgentError(messages.DISK_STILL_USED(device=device), ocf.ERR_GENERIC)
