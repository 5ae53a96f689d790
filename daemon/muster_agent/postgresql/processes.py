"""Launches the server's processes in a systemd scope of their own, finds them, and ends them."""

import os
import re
import signal
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from muster_agent.postgresql import programs

_OOM_SCORE = Path("/proc/self/oom_score_adj")
_PROTECTED = "-900"  # the postmaster's, as in Debian's unit
# Delegate implies OOMPolicy=continue, which older versions of systemd refuse for a scope.
# The order lets Pacemaker stop the server at a shutdown; SIGINT is PostgreSQL's fast shutdown.
_SCOPE = ("Delegate=yes", "Before=pacemaker.service", "KillSignal=SIGINT", "TasksMax=infinity")


def systemd_command(resource: str) -> Sequence[str]:
    """Return the words that run a program in a new scope, with its output in the journal."""
    return (
        *("systemd-run", "--scope", "--quiet", "--collect"),
        f"--unit={_unit_prefix(resource)}{time.monotonic_ns()}",
        *(f"--property={each}" for each in _SCOPE),
        *("systemd-cat", "--identifier=postgresql"),
    )


def launch(resource: str, argv: Sequence[str | Path]) -> None:
    """Run the program that starts the server, as user postgres. Raises StepError."""
    user = ("setpriv", f"--reuid={programs.USER}", f"--regid={programs.USER}", "--init-groups")
    # The postmaster's children give up its protection, so the kernel kills one of them instead.
    unprotect = ("env", f"PG_OOM_ADJUST_FILE={_OOM_SCORE}", "PG_OOM_ADJUST_VALUE=0")
    with _oom_protection():
        ran = programs.run([*systemd_command(resource), *user, *unprotect, *argv], None)
    if ran.returncode:
        why = " ".join(ran.stderr.split()) or "see journalctl -t postgresql"
        raise programs.StepError(f"the server did not start: {why}")


def is_server(pid: int, resource: str, data: Path) -> bool:
    """Return True for a live process in the resource's scope, or PostgreSQL's in its directory.

    A server may have no scope, as when an administrator has started it.
    """
    process = Path(f"/proc/{pid}")
    try:
        program = (process / "exe").readlink().name  # a zombie has none
        scope = rf"/{re.escape(_unit_prefix(resource))}\d+\.scope(/|$)"
        if re.search(scope, (process / "cgroup").read_text("utf-8", "replace"), re.MULTILINE):
            return True
        if not program.startswith("postgres"):
            return False
        # By name first: a failed or deleted directory cannot be examined.
        directory = str((process / "cwd").readlink()).removesuffix(" (deleted)")
        return directory == os.path.realpath(data) or (process / "cwd").samefile(data)
    except OSError:
        return False


def find(resource: str, data: Path) -> list[int]:
    """Return the server's live processes."""
    pids = (int(name) for name in os.listdir("/proc") if name.isdecimal())
    return [pid for pid in pids if is_server(pid, resource, data)]


def kill(resource: str, data: Path) -> None:
    """Return once no process of the server is left."""
    while pids := find(resource, data):
        send(pids, signal.SIGKILL)
        time.sleep(0.02)


def read_startup_title(resource: str, data: Path) -> str:
    """Return the title of the process that replays WAL; "" if there is none."""
    for pid in find(resource, data):
        with suppress(OSError):
            title = Path(f"/proc/{pid}/cmdline").read_text("utf-8", "replace")
            if re.match(r"postgres: (.*: )?startup\b", title):
                return title
    return ""


def read_age(pid: int) -> float:
    """Return the seconds since a process began; 0 if it has ended."""
    try:
        ticks = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[19]
    except OSError:
        return 0
    return time.clock_gettime(time.CLOCK_BOOTTIME) - int(ticks) / os.sysconf("SC_CLK_TCK")


def send(pids: Iterable[int], number: signal.Signals) -> None:
    """Send a signal to those of the processes that still exist."""
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)


def _unit_prefix(resource: str) -> str:
    return f"muster-postgresql-{re.sub(r'[^A-Za-z0-9_.-]', '_', resource)}-"


@contextmanager
def _oom_protection() -> Iterator[None]:
    former = _OOM_SCORE.read_text("ascii")
    with suppress(PermissionError):  # in a container
        _OOM_SCORE.write_text(_PROTECTED, "ascii")
    try:
        yield
    finally:
        with suppress(PermissionError):
            _OOM_SCORE.write_text(former, "ascii")
