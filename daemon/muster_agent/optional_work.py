"""Work on a store that must neither fail a stop nor delay it for long."""

import os
import signal
import time
from collections.abc import Callable
from contextlib import suppress

from muster_common import polling


def attempt(work: Callable[[], object], seconds: int) -> None:
    """Do it in a child, which is abandoned if its file system blocks."""
    with suppress(OSError):
        if (child := os.fork()) == 0:
            try:
                signal.alarm(seconds)
                work()
            finally:
                os._exit(0)
        for _ in polling.attempts(time.monotonic() + seconds + 1, 0.01):
            if os.waitpid(child, os.WNOHANG)[0]:
                return
