"""The steps that look at a volume on one member, or mount it. They raise ClientError."""

import errno
import os
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from muster.cluster.programs import output, pacemaker
from muster.data import cancellation, hold
from muster.data.disk import switching
from muster.data.model import Say
from muster.errors import ClientError, FailedError
from muster_api.json_fields import Document, decode, flag, rows, text, texts
from muster_common import nvme, polling
from muster_common.data_directories import AGENT_FILE, FILE_SYSTEMS, MOUNTS
from muster_common.host import mounts
from muster_common.records import data_ledger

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
        return _examine(arguments, text(arguments, "disk"))


def prove(arguments: Document, say: Say) -> Document:
    """Examine a copy that only this node has; return its `defects` instead of refusing it."""
    with cancellation.preparing(text(arguments, "disk"), say, lambda: None):
        try:
            return _examine({**arguments, "accepts_imperfect": True}, text(arguments, "volume"))
        except FailedError as error:
            return {"defects": [": ".join(filter(None, (error.what, error.why)))]}


def _examine(arguments: Document, folder: str) -> Document:
    volume, store = text(arguments, "volume"), f"{MOUNTS}/{text(arguments, 'disk')}"
    device, point = _await_device(volume), Path(_TRIAL, folder)
    switching.require_unconfigured(pacemaker().cib(), volume)
    _mount(device, point, "ro")  # that still replays the journal, which shortens the outage
    try:
        reply = decode(output(AGENT_FILE, "examine", store, str(point), seconds=_RECOVERY))
    finally:
        _unmount(device, point)
    if reply is None:
        raise ClientError("the data agent's answer is not understood", fix="reinstall muster")
    checks = ["its file system mounts"]
    defects = [text(each, "what") for each in rows(reply, "objections")]
    if not defects:
        bindings = data_ledger.read_bindings(pacemaker().cib()).values()
        directories = sorted(each.directory for each in bindings if each.store == store)
        checks.append(f"it has this store's {', '.join(directories)}")
    elif not flag(arguments, "accepts_imperfect"):
        what = f"the service could not start on {volume}"
        raise FailedError(what, why="; ".join(defects))
    return {"checks": checks, "defects": defects}


def mount_beside(arguments: Document, say: Say) -> Document:
    """Mount a copy; one that is not mounted yet is examined first."""
    volume = text(arguments, "volume")
    with cancellation.preparing(text(arguments, "disk"), say, lambda: None):
        seen = {} if _list_mount_points(_await_device(volume)) else _examine(arguments, volume)
        return {**seen, **_mount_beside(arguments)}


def _mount_beside(arguments: Document) -> Document:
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
    volume = nvme.to_volume_id(str(device))
    if kind not in FILE_SYSTEMS:
        raise FailedError(f"{volume} has no file system that muster mounts", why=kind)
    # A copy has the UUID of its original. XFS would refuse it, or the original after a failover.
    options = ["nodev", "nosuid", option, *(["nouuid"] if kind == "xfs" else [])]
    point.mkdir(parents=True, exist_ok=True)
    command = ("mount", "-t", kind, "-o", ",".join(options), str(device), str(point))
    try:
        output(*command, seconds=_RECOVERY)
    except ClientError as error:
        if isinstance(error.__cause__, OSError):  # a timeout says nothing about the volume
            raise
        raise FailedError(f"the file system of {volume} does not mount", why=error.why) from error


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
