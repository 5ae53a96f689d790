"""What the server needs where SELinux confines it. Elsewhere, nothing here has an effect.

RHEL's policy runs the agent in Pacemaker's unconfined domain, but initdb, pg_ctl and postgres in
postgresql_t. That domain cannot write to a directory with one of Pacemaker's labels.
"""

import os
import re
import shlex
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from muster_agent.postgresql import programs
from muster_agent.postgresql.programs import StepError
from muster_common.postgresql.options import PORT

ENFORCE = Path("/sys/fs/selinux/enforce")
_ATTRIBUTE = "security.selinux"
_PROGRAM, _DATA, _SCRATCH = "postgresql_exec_t", "postgresql_db_t", "postgresql_tmp_t"
_PORT = "postgresql_port_t"
_SECOND_PORT = 9898  # the policy gives it that label too


def label_scratch(path: Path) -> None:
    """Let a server use a temporary file, or write below a new temporary directory."""
    with suppress(OSError, ValueError):  # there is no policy, or it lacks the type
        user, role, _, *level = _context(path)
        os.setxattr(path, _ATTRIBUTE, ":".join((user, role, _SCRATCH, *level)).encode())


@contextmanager
def explained(program: Path, data: Path, port: int = PORT) -> Iterator[None]:
    """Add what to type to a program's StepError, if SELinux may be the cause."""
    try:
        yield
    except StepError as failed:
        if advice := _advice(program, data, port):
            raise StepError(f"{advice}; {failed}") from None  # first, since reports are cut short
        raise


def check_port(program: Path, port: int) -> str:
    """Return what to type if the policy does not give the server this port."""
    if port == PORT or not _is_confined(program):
        return ""
    if not (labels := _read_port_labels()):
        return f"{_advise_port(port)}, and semanage does not run here"
    if any(each[0] <= port <= each[-1] for each in labels.get(_PORT, ())):
        return ""
    return _advise_port(port, is_taken=any([port] in ranges for ranges in labels.values()))


def list_spare_ports(program: Path, live_port: int) -> list[int]:
    """Return the ports that a second server may try, in order of preference."""
    if not _is_confined(program):
        return [*range(live_port + 1, min(live_port + 101, 2**16))]
    ranges = _read_port_labels().get(_PORT, [[PORT], [_SECOND_PORT]])
    return sorted({port for each in ranges for port in range(each[0], each[-1] + 1)} - {live_port})


def _read_port_labels() -> dict[str, list[list[int]]]:
    """Return the TCP ports and ranges of each label."""
    listed = programs.run(["semanage", "port", "--list"], 60).stdout
    return {
        label: [[*map(int, each.split("-"))] for each in re.findall(r"\d+(?:-\d+)?", numbers)]
        for label, numbers in re.findall(r"(?m)^(\w+) +tcp +(.*)", listed)
    }


def _is_confined(program: Path) -> bool:
    with suppress(OSError, IndexError):
        return ENFORCE.read_bytes() == b"1" and _context(program)[2] == _PROGRAM
    return False


def _advise_port(port: int, *, is_taken: bool = False) -> str:
    verb = "-m" if is_taken else "-a"
    return (
        f"SELinux allows this port only after `sudo semanage port {verb} -t {_PORT} -p tcp {port}`"
    )


def _advice(program: Path, data: Path, port: int) -> str:
    with suppress(OSError, IndexError):
        if not _is_confined(program):
            return ""
        if _context(data)[2] != _DATA:
            directory = str(data.parent)
            pattern = re.sub(r"([.+*?()\[\]{}|^$\\])", r"\\\1", directory) + "(/.*)?"
            return (
                f"SELinux needs `sudo semanage fcontext -a -t {_DATA} {shlex.quote(pattern)};"
                f" sudo restorecon -R {shlex.quote(directory)}`"
            )
        if port != PORT:
            return _advise_port(port)
    return ""


def _context(path: Path) -> list[str]:
    return os.getxattr(path, _ATTRIBUTE).rstrip(b"\0").decode().split(":")
