"""Entry point. `umount.muster` runs it after the Filesystem agent's unmount has failed.

The agent itself sends SIGKILL only after half of its timeout, which some releases count in scans
of /proc. On a busy node that exceeds the timeout, and the node is fenced.
"""

import signal
import sys
import syslog
import time
from pathlib import Path

from muster_agent import ocf
from muster_agent.unmount import users
from muster_common import process
from muster_common.data_directories import MOUNTS
from muster_common.host import mounts, processes

_GRACE = 3.0  # seconds from SIGTERM to SIGKILL
_PATIENCE = 5.0  # seconds after SIGKILL, after which the agent gets its turn
_PAUSE = 0.1  # seconds between two attempts
_FAILED = 32  # the exit status of umount(8)
_FORCED = {"", "safe", "true"}  # values of the agent's `force_unmount`


def main() -> int:
    """Unmount the mount point in the first argument, and return an exit status of umount(8)."""
    if len(sys.argv) != 2:
        print(f"usage: {sys.argv[0]} MOUNT-POINT", file=sys.stderr)
        return ocf.ERR_ARGS
    point = Path(sys.argv[1])
    mount = mounts.holding(mounts.parse(mounts.read()), point)
    if mount is None or mount.point != point or not _may_end_users():
        return _FAILED
    syslog.openlog("muster-unmount")
    return 0 if _release(mount) else _FAILED


def _may_end_users() -> bool:
    """Return True if the agent stops a store or a directory, and would end its users too."""
    paths = (Path(ocf.parameter(name)) for name in ("device", "directory"))
    is_own = any(each.is_relative_to(MOUNTS) for each in paths)
    return is_own and ocf.parameter("force_unmount") in _FORCED


def _release(mount: mounts.Mount) -> bool:
    """Return True once it is unmounted. Without any user, it makes one attempt."""
    sent: set[tuple[str, signal.Signals]] = set()
    current = users.find(mount)
    kill_at = time.monotonic() + (_GRACE if current else 0.0)
    while True:
        number = signal.SIGTERM if time.monotonic() < kill_at else signal.SIGKILL
        targets = [each for each in current if (each.key, number) not in sent]
        _send(targets, number, mount.point)
        sent |= {(each.key, number) for each in targets}
        time.sleep(_PAUSE)
        # Never forced: on NFS that would abort the writes of processes that are ending.
        command = ("/bin/umount", "--internal-only", str(mount.point))
        if process.run(command, timeout=None).returncode == 0:
            return True
        is_late = number == signal.SIGKILL and time.monotonic() > kill_at + _PATIENCE
        if not sent or is_late or mount not in mounts.parse(mounts.read()):
            return False
        current = users.find(mount)


def _send(targets: list[processes.Process], number: signal.Signals, point: Path) -> None:
    processes.send(targets, number)
    for each in targets:
        text = f"sent {number.name} to {processes.describe(each)}, which uses {point}"
        syslog.syslog(syslog.LOG_NOTICE, text)
