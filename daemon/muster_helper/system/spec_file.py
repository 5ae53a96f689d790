"""Writes muster.toml, and keeps a copy in case cloud-init rewrites the launch-time file.

The copy exists only on a node that has pushed a spec or received one from the cluster.
"""

import grp
from contextlib import suppress
from math import inf
from pathlib import Path

from muster_common import atomic_files
from muster_common.host import cluster_files
from muster_helper.system.node import Host

_DAEMON = "musterd"
_MODE = 0o640  # it may hold an inline token
_LONGEST_BOOT = 1800.0  # seconds; later writes are not cloud-init's, even if it hangs


def read(host: Host) -> bytes:
    """Return muster.toml; an empty file is equivalent to none."""
    return _content(host.paths.spec) or b""


def write(host: Host, content: bytes, *, backup: bool) -> None:
    """Replace muster.toml; with `backup`, keep a differing file as muster.toml.replaced."""
    path, before = host.paths.spec, read(host)
    if backup and before not in {b"", content}:
        atomic_files.replace(path.with_suffix(".toml.replaced"), before, 0o600)
    atomic_files.replace(_copy(host), content, 0o600)
    # Otherwise a shorter file, or none, would look like damage.
    atomic_files.remove(cluster_files.spec_copy(host.paths))
    if content:
        write_for_daemon(host, path, content)
    else:
        atomic_files.remove(path)


def write_for_daemon(host: Host, path: Path, content: bytes) -> None:
    """Write a file that only root can change, and that musterd reads through its group."""
    spec = host.paths.spec
    group = spec.stat().st_gid if spec.exists() else grp.getgrnam(_DAEMON).gr_gid
    atomic_files.replace(path, content, _MODE, (0, group))


def keep(host: Host) -> None:
    """Save the current muster.toml as the copy to restore."""
    if (content := read(host)) != _content(_copy(host)):
        atomic_files.replace(_copy(host), content, 0o600)


def follow(host: Host) -> bool:
    """Update the copy after an administrator's edit; True if it must be restored instead."""
    if is_rewritten(host):
        return True
    if _copy(host).exists():
        with suppress(OSError):  # a full disk; the next survey tries again
            keep(host)
    return False


def is_rewritten(host: Host) -> bool:
    """Return True if cloud-init has replaced the cluster's muster.toml during this boot.

    Source: cloud-init's systemd generator creates `enabled`; its last stage writes `result.json`.
    """
    if _content(_copy(host)) in {None, read(host)}:
        return False
    folder = host.paths.below("/run/cloud-init")
    began, ended = _changed(folder / "enabled"), _changed(folder / "result.json")
    written = _changed(host.paths.spec)
    return written != inf and began <= written <= min(ended, began + _LONGEST_BOOT)


def restore(host: Host) -> bool:
    """Revert cloud-init's rewrite of muster.toml; return True if there was one."""
    if not is_rewritten(host):
        return False
    write(host, _content(_copy(host)) or b"", backup=True)
    return True


def _copy(host: Host) -> Path:
    return host.paths.state / "muster.toml"


def _content(path: Path) -> bytes | None:
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return None


def _changed(path: Path) -> float:
    """Return when a file or link was written (seconds since 1970), `inf` if there is none."""
    try:
        return path.lstat().st_mtime
    except FileNotFoundError:
        return inf
