"""Finds out, from inside a sandbox, whether a node certainly lacks a program or a file."""

import os
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path, PurePosixPath

from muster_common.host.paths import Paths

# systemd's search path, which the agents inherit from Pacemaker.
_PATH = ("/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin", "/snap/bin")
_HIDDEN = ("/home", "/root", "/run", "/tmp", "/var/tmp", "/dev", "/proc")  # noqa: S108 - sandboxed


def candidates(paths: Paths, name: str) -> list[Path]:
    """Return the files that a program's name or absolute path may mean."""
    files = dict.fromkeys(str(PurePosixPath(folder, name)) for folder in _PATH)
    return [_resolved(paths, each) for each in files]


def is_missing(paths: Paths, name: str, mounted_later: Iterable[str]) -> bool:
    """Return True if a program cannot run here, even once the cluster has mounted directories."""
    files = candidates(paths, name)
    return _is_visible(paths, files, mounted_later) and not any(map(_is_executable, files))


def is_absent(paths: Paths, path: str, mounted_later: Iterable[str]) -> bool:
    """Return the same for any file or directory."""
    file = _resolved(paths, path)
    return _is_visible(paths, [file], mounted_later) and not os.path.exists(file)


def mount_points(agent: str, options: Mapping[str, object]) -> Iterator[str]:
    """Yield the directory whose files appear only when the cluster starts this resource."""
    kind = agent.rpartition(":")[2]
    if kind == "Filesystem":
        yield str(options.get("directory", "/"))
    elif kind.endswith(".mount"):
        yield "/" + kind.removesuffix(".mount").replace("-", "/")
    elif kind == "symlink":
        yield str(options.get("link", "/"))
    elif kind == "ZFS":  # the pool knows where
        yield "/"


def _is_visible(paths: Paths, files: list[Path], mounted_later: Iterable[str]) -> bool:
    unseen = [_resolved(paths, each) for each in (*_HIDDEN, *mounted_later)]
    return not any(file.is_relative_to(each) for file in files for each in unseen)


def _resolved(paths: Paths, path: str) -> Path:
    return Path(os.path.realpath(paths.below(path)))


def _is_executable(file: Path) -> bool:
    # Not access(2): the sandbox mounts some directories with noexec.
    return os.path.isfile(file) and bool(file.stat().st_mode & 0o111)
