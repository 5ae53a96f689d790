"""Reads a program's output line by line, in bounded time and memory."""

import os
import signal
import subprocess
import threading
from collections.abc import Iterator, Sequence
from contextlib import suppress

from muster.cluster.programs import environment

PATIENCE = 10.0  # seconds
_LONGEST = 1 << 20  # bytes of a line; the rest of a longer one is skipped


def read_lines(words: Sequence[str], folder: str = "/") -> Iterator[bytes]:
    """Yield the lines of both output streams; closing the iterator ends the program.

    Raises:
        OSError: it cannot be started, fails, or takes too long.
    """
    with subprocess.Popen(  # noqa: S603 (no shell)
        words,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        cwd=folder,
        env=environment(),
        start_new_session=True,
    ) as child:

        def kill() -> None:
            with suppress(ProcessLookupError):
                os.killpg(child.pid, signal.SIGKILL)

        timer = threading.Timer(PATIENCE, kill)
        timer.start()
        last, is_whole = b"", True
        try:
            while child.stdout is not None and (line := child.stdout.readline(_LONGEST)):
                if is_whole:
                    last = line
                    yield line
                is_whole = line.endswith(b"\n")
            code = child.wait()
        finally:
            timer.cancel()
            if child.returncode is None:
                kill()
    if code == -signal.SIGKILL:
        raise TimeoutError(f"{words[0]} has not finished within {PATIENCE:.0f} s")
    if code:
        raise OSError(last.decode(errors="replace").strip()[:300] or f"exit status {code}")
