"""Runs host tools; an error includes the end of the tool's output."""

import asyncio
import subprocess
from collections.abc import Sequence

from fake_ec2.ports import MachineError

UMASK = 0o022
"""Files for a node get a system's usual modes, whatever the caller's umask is."""


def _failure(command: Sequence[str], code: int | None, output: bytes) -> MachineError:
    said = output.decode(errors="replace").strip() or "it said nothing"
    return MachineError(f"cannot run `{' '.join(command)}` (exit {code}): {said[-2000:]}")


async def run(*command: str, stdin: str = "", check: bool = True) -> str:
    """Run a command to completion and return its standard output.

    Raises:
        MachineError: it exited non-zero (unless `check` is false).
    """
    process = await asyncio.create_subprocess_exec(
        *command,
        stdin=asyncio.subprocess.PIPE,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.PIPE,
        umask=UMASK,
    )
    out, err = await process.communicate(stdin.encode())
    if check and process.returncode != 0:
        raise _failure(command, process.returncode, err or out)
    return out.decode(errors="replace")


def run_now(*command: str, stdin: str = "", check: bool = True) -> str:
    """Run a command like `run`, for code that has no event loop."""
    done = subprocess.run(
        command, input=stdin.encode(), capture_output=True, check=False, umask=UMASK
    )
    if check and done.returncode != 0:
        raise _failure(command, done.returncode, done.stderr or done.stdout)
    return done.stdout.decode(errors="replace")
