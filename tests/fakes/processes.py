"""Waits for real processes."""

import time
from contextlib import suppress
from pathlib import Path


def until_ended(pid):
    """Wait until a process is gone or a zombie; it may be reaped during a read."""
    deadline = time.monotonic() + 60
    with suppress(FileNotFoundError, ProcessLookupError):
        while Path(f"/proc/{pid}/stat").read_text().split()[2] != "Z":
            assert time.monotonic() < deadline
            time.sleep(0.01)
