"""The steps that look at a volume on one member, or mount it. They raise ClientError."""

import errno
import os
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from muster.cluster.programs import output, pacemaker
from muster.data import hold
from muster.data.disk import switching
from muster.data.model import Say
from muster.errors import ClientError, FailedError
from muster_api.json_fields import Document, decode, rows, text, texts
from muster_common import nvme, polling
from muster_common.data_directories import AGENT_FILE, FILE_SYSTEMS, MOUNTS
from muster_common.host import mounts

BESIDE = "/mnt/muster-restored"  # a copy is mounted below it, by the disk's name
_TRIAL = "/run/muster-restore"
_NO_LINKS = 0x2000  # ST_NOSYMFOLLOW in statfs(2); an older kernel ignores the option
_APPEARS = 90.0  # seconds
_RECOVERY = 1200.0  # seconds to replay a journal; a new volume reads its blocks from S3


def flush(arguments: Document, _say: Say) -> Document:
    """Write out what this node has cached for a store."""
    output("sync", "--file-system", f"{MOUNTS}/{text(arguments, 'disk')}")
    return {}


def await_unused(arguments: Document, _say: Say) -> Document:
    """Return once this node sees a volume, with proof that it has not mounted it."""
    volume = text(arguments, "volume")
    device = _await_device(volume)
    _unmount(device, Path(_TRIAL))
    if _is_in_use(device):
        raise ClientError(
            f"{volume} is in use on {os.uname().nodename}",
            why="two nodes that mount a volume destroy its data",
            fix=f"unmount it there: `findmnt {device}`",
        )
    return {}


def examine(arguments: Document, _say: Say) -> Document:
    """Mount a volume for a moment, and ask the data agent if the services could start on it."""
    with hold.restoring():  # two runs of one restore share their volume
        _examine(text(arguments, "disk"), text(arguments, "volume"))
    return {}


def _examine(disk: str, volume: str) -> None:
    device, point = _await_device(volume), Path(_TRIAL, disk)
    switching.require_unconfigured(pacemaker().cib(), volume)
    _mount(device, point, "ro")  # that still replays the journal, which shortens the outage
    try:
        reply = decode(
            output(AGENT_FILE, "examine", f"{MOUNTS}/{disk}", str(point), seconds=_RECOVERY)
        )
    finally:
        _unmount(device, point)
    if reply is None:
        raise ClientError("the data agent's answer is not understood", fix="reinstall muster")
    for objection in rows(reply, "objections"):
        raise FailedError(f"the service could not start on {volume}", why=text(objection, "what"))


def mount_beside(arguments: Document, _say: Say) -> Document:
    """Mount a copy so that none of its links or devices leads to the service's own files."""
    device, point = _await_device(text(arguments, "volume")), Path(BESIDE, text(arguments, "disk"))
    if point.resolve() not in _list_mount_points(device):
        try:
            _mount(device, point, "nosymfollow")
        except ClientError:  # before Linux 5.10 or util-linux 2.38
            _mount(device, point, "rw")
    if not os.statvfs(point).f_flag & _NO_LINKS and (link := next(_find_exits(point), None)):
        _unmount(device, point)
        raise ClientError(
            f"the copy is not mounted: its link {str(link)!r} leads to this node's own files",
            why="ignoring links needs Linux 5.10 and util-linux 2.38",
            fix=f"`muster data cleanup`; then mount {text(arguments, 'volume')} on another machine",
        )
    return {"directory": str(point)}


def _find_exits(point: Path) -> Iterator[Path]:
    """Yield the symbolic links that lead out of a directory."""
    top = point.resolve()
    for folder, folders, files in os.walk(top):
        for path in (Path(folder, name) for name in (*folders, *files)):
            if path.is_symlink() and not Path(os.path.realpath(path)).is_relative_to(top):
                yield path


def release(arguments: Document, _say: Say) -> Document:
    """Unmount muster's own mounts of some volumes; return those that are still in use here."""
    used = []
    for volume in texts(arguments, "volumes"):
        device = Path(nvme.to_link(volume))
        if device.is_block_device():
            with suppress(ClientError):
                _unmount(device, Path(_TRIAL))
                _unmount(device, Path(BESIDE))
            if _is_in_use(device):
                used.append(volume)
    return {"used": used}


def _await_device(volume: str) -> Path:
    device = Path(nvme.to_link(volume))
    for _ in polling.attempts(time.monotonic() + _APPEARS, 0.2):
        if device.is_block_device():
            return device
    raise ClientError(
        f"{os.uname().nodename} does not see {volume}",
        why=f"{device} has not appeared",
        fix=f"aws ec2 describe-volumes --volume-ids {volume}; then the same command again",
    )


def _is_in_use(device: Path) -> bool:
    """Return True if any mount namespace or program has claimed a device."""
    for _ in polling.attempts(time.monotonic() + 3, 0.2):  # an unmount may be ending
        try:
            os.close(os.open(device, os.O_RDONLY | os.O_EXCL | os.O_CLOEXEC))
        except OSError as error:
            if error.errno == errno.EBUSY:
                continue
            raise ClientError(f"cannot open {device}", why=str(error)) from error
        return False
    return True


def _mount(device: Path, point: Path, option: str) -> None:
    with device.open("rb") as disk:  # another node may have written since this one last read
        os.posix_fadvise(disk.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    probe = ("/sbin/blkid", "--probe", "--match-tag", "TYPE", "--output", "value", str(device))
    kind = output(*probe, codes=frozenset({0, 2})).strip()
    if kind not in FILE_SYSTEMS:
        volume = nvme.to_volume_id(str(device))
        raise FailedError(f"{volume} has no file system that muster mounts", why=kind)
    # A copy has the UUID of its original. XFS would refuse it, or the original after a failover.
    options = ["nodev", "nosuid", option, *(["nouuid"] if kind == "xfs" else [])]
    point.mkdir(parents=True, exist_ok=True)
    output("mount", "-t", kind, "-o", ",".join(options), str(device), str(point), seconds=_RECOVERY)


def _unmount(device: Path, below: Path) -> None:
    for point in reversed(_list_mount_points(device)):
        if point.is_relative_to(below.resolve()):
            output("umount", str(point))
            with suppress(OSError):
                point.rmdir()


def _list_mount_points(device: Path) -> list[Path]:
    number = device.stat().st_rdev
    name = f"{os.major(number)}:{os.minor(number)}"
    return [each.point for each in mounts.parse(mounts.read()) if each.device == name]
