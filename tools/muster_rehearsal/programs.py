"""Runs a program so that none of its processes outlives the step."""

import os
import signal
import subprocess
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import IO

from muster.errors import ClientError, TimedOutError
from muster_common.process import Result


def run(argv: Sequence[str], timeout: float, follow: Callable[[str], None]) -> Result:
    """Return a program's result, and pass each line of its output and errors to `follow`.

    After a timeout or an interrupt its whole process group is killed, so that no provider goes on
    creating resources. If this process is killed, the program ends by SIGPIPE at its next line.

    Raises:
        ClientError: it cannot be started, or has timed out.
    """

    def read(pipe: IO[str] | None) -> str:
        lines = []
        for line in pipe or ():
            lines.append(line)
            follow(line.rstrip())
        return "".join(lines)

    try:
        child = subprocess.Popen(
            argv,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            encoding="utf-8",
            errors="replace",
            start_new_session=True,
        )
    except OSError as error:
        raise ClientError(f"cannot run {argv[0]}", why=str(error)) from None
    with child, ThreadPoolExecutor(2) as pool:
        try:
            output, errors = pool.submit(read, child.stdout), pool.submit(read, child.stderr)
            child.wait(timeout)
        except subprocess.TimeoutExpired:
            raise TimedOutError(
                f"the step took longer than {timeout:.0f} s", fix="raise --timeout"
            ) from None
        finally:
            with suppress(ProcessLookupError, PermissionError):  # macOS: only zombies are left
                os.killpg(child.pid, signal.SIGKILL)
        return Result(argv, child.returncode, output.result(), errors.result())
