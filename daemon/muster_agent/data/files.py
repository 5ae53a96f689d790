"""Operations on a whole directory tree. Each raises OSError."""

import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from muster_common import atomic_files, process


def walk(top: Path) -> Iterator[Path]:
    """Yield a directory and everything below it, without following links."""
    waiting = [top]
    while waiting:
        yield (path := waiting.pop())
        if not path.is_symlink() and path.is_dir():
            with suppress(FileNotFoundError):  # other clients of EFS go on working
                waiting += path.iterdir()


def copy(source: Path, target: Path, *, has_attributes: bool) -> None:
    """Copy a tree durably. With `has_attributes`, a lost label or attribute is an error."""
    required = ["xattr", *(["context"] if Path("/sys/fs/selinux/enforce").exists() else [])]
    strict = (f"--preserve={','.join(required)}",) if has_attributes else ()
    _run("cp", "--archive", *strict, "--no-target-directory", str(source), str(target))
    flush(target)
    for each in walk(target):  # before Linux 5.8, syncfs(2) reports no failed write
        atomic_files.sync_file(each)


def flush(path: Path) -> None:
    """Write out the file system that holds a path."""
    _run("sync", "--file-system", str(path))


def user_of(directory: Path) -> str:
    """Return a process that has a file below a directory open for writing; "" if none has."""
    for descriptor in (each / "fd" for each in Path("/proc").iterdir() if each.name.isdecimal()):
        with suppress(OSError):  # it has ended
            if any(_writes(each, directory) for each in descriptor.iterdir()):
                name = descriptor.with_name("comm").read_text(errors="replace").strip()
                return f"process {descriptor.parent.name} ({name!a})"
    return ""


def _writes(descriptor: Path, directory: Path) -> bool:
    with suppress(OSError):  # it was closed
        # The link's mode shows how the file was opened (proc_pid_fd(5)).
        is_below = descriptor.readlink().is_relative_to(directory)
        return is_below and bool(os.lstat(descriptor).st_mode & 0o200)
    return False


def _run(*words: str) -> None:
    if (ran := process.run(words, timeout=None)).returncode != 0:
        raise OSError(process.describe_failure(ran).splitlines()[0])
