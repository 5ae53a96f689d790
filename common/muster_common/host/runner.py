"""Child processes: argument lists, a bare environment, bounded time and output."""

import os
import select
import signal
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Protocol

from muster_common.errors import HelperError
from muster_common.messages.host import COMMAND_TOO_SLOW, PROGRAM_NOT_INSTALLED
from muster_common.messages.message import Problem
from muster_common.redaction import redact

# The whole environment of a child. No proxy variable: pcs would send tokens through it. A fence
# agent is given Pacemaker's own as well (pacemaker_environment.py).
ENVIRONMENT = {
    "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
    "LC_ALL": "C.UTF-8",
    "HOME": "/root",
}
OUTPUT_LIMIT = 64 * 1024 * 1024  # bytes of each stream; a CIB has history per resource and node
_LONGEST_POLL = 86_400.0  # seconds; poll(2) takes 31 bits of milliseconds
_QUOTED = 600  # characters of a child's output quoted in an error


@dataclass(frozen=True)
class RunResult:
    """The result of a child process that exited before its timeout."""

    code: int
    out: str
    err: str

    def words(self) -> str:
        """Return its last output on one line, for an error's cause."""
        output = " ".join((self.err.strip() or self.out.strip()).split())
        return redact(output)[-_QUOTED:] or f"exit status {self.code}, no output"


class Runner(Protocol):
    """Runs one child; tests put a recorder here."""

    def __call__(
        self,
        argv: Sequence[str],
        *,
        timeout: float,
        stdin: bytes = b"",
        environment: Mapping[str, str] | None = None,
    ) -> RunResult:
        """Run `argv` to completion.

        Args:
            argv: program and arguments; secrets never among them.
            timeout: seconds, after which its whole process group is killed.
            stdin: its input, also readable as /dev/stdin.
            environment: added to `ENVIRONMENT`.

        Raises:
            HelperError: it is not installed, or took longer than `timeout`.
        """


class HardenedRunner:
    """The `Runner` of root's services."""

    def __init__(self, inherited: tuple[int, ...] = ()) -> None:
        """Let children inherit the descriptors `inherited`.

        The lock is one of them: a pcs that outlives a killed helper still holds it, and the next
        helper waits until it has ended.
        """
        self._inherited = inherited

    def __call__(
        self,
        argv: Sequence[str],
        *,
        timeout: float,
        stdin: bytes = b"",
        environment: Mapping[str, str] | None = None,
    ) -> RunResult:
        """Run `argv`; see Runner."""
        # Memory files, not pipes: a service started by a child may keep a pipe open for ever, and
        # a secret on standard input never touches a disk.
        given, out, err = (os.memfd_create(name) for name in ("stdin", "stdout", "stderr"))
        try:
            _write_all(given, stdin)
            os.lseek(given, 0, os.SEEK_SET)
            code = self._wait(argv, timeout, (given, out, err), environment or {})
            return RunResult(code, _text(out), _text(err))
        finally:
            for descriptor in (given, out, err):
                os.close(descriptor)

    def _wait(
        self,
        argv: Sequence[str],
        timeout: float,
        streams: tuple[int, int, int],
        environment: Mapping[str, str],
    ) -> int:
        given, out, err = streams
        try:
            child = subprocess.Popen(  # noqa: S603 - a list, built by our own code only
                list(argv),
                stdin=given,
                stdout=out,
                stderr=err,
                env={**ENVIRONMENT, **environment},
                cwd="/",
                start_new_session=True,
                pass_fds=self._inherited,
            )
        except FileNotFoundError:
            problem = PROGRAM_NOT_INSTALLED(program=argv[0])
            raise HelperError(problem, refused=False) from None
        try:
            return child.wait(_await_exit(child.pid, timeout))
        except subprocess.TimeoutExpired:
            os.killpg(child.pid, signal.SIGKILL)
            child.wait()
            raise timeout_error(argv, timeout, out, err) from None


def _await_exit(pid: int, timeout: float) -> float:
    """Sleep until a child has exited, if the kernel can signal that; return the seconds left.

    With a timeout, `Popen.wait` polls: it wakes up a dozen times, and notices the exit late.
    """
    deadline = time.monotonic() + timeout
    with suppress(OSError, AttributeError):  # before Linux 5.3
        descriptor = os.pidfd_open(pid)
        try:
            exited = select.poll()
            exited.register(descriptor, select.POLLIN)
            exited.poll(min(max(timeout, 0.0), _LONGEST_POLL) * 1000)
        finally:
            os.close(descriptor)
    return max(deadline - time.monotonic(), 0.0)


def timeout_error(argv: Sequence[str], timeout: float, out: int, err: int) -> HelperError:
    """Return the error for a child that was killed, from the descriptors of its output."""
    output = RunResult(-1, _text(out), _text(err)).words()
    command = " ".join(argv[:3])
    problem = COMMAND_TOO_SLOW(command=command, seconds=f"{timeout:.0f}", why=output)
    return HelperError(problem, refused=False)


def require_success(result: RunResult, problem: Problem) -> RunResult:
    """Return a child's result when it succeeded.

    Raises:
        HelperError: with the problem, and the child's output as its cause.
    """
    if result.code != 0:
        raise HelperError(problem.because(result.words()), refused=False)
    return result


def _write_all(descriptor: int, content: bytes) -> None:
    written = 0
    while written < len(content):
        written += os.write(descriptor, content[written:])


def _text(descriptor: int) -> str:
    size = min(os.fstat(descriptor).st_size, OUTPUT_LIMIT)
    return os.pread(descriptor, size, 0).decode(errors="replace")
