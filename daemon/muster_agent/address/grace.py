"""The grace period after a start, in which EC2 and instance metadata may lack the address.

Both are eventually consistent (EC2 API reference, "Eventual consistency"). The period ends early
once instance metadata shows the address.
"""

import os
import time

from muster_agent import ocf

PERIOD = 60.0  # seconds


def begin(ip: str) -> None:
    """Record that the address was just requested. Without this record there is no grace period."""
    try:
        os.makedirs(ocf.STATE, exist_ok=True)
        with open(_note(ip), "w", encoding="ascii") as note:
            note.write(str(time.monotonic()))
    except OSError:
        return


def is_active(ip: str) -> bool:
    """Return True while the absence of the address proves nothing."""
    try:
        with open(_note(ip), encoding="ascii") as note:
            return 0 <= time.monotonic() - float(note.read()) < PERIOD
    except (OSError, ValueError):
        return False


def end(ip: str) -> None:
    """End the grace period."""
    try:
        os.unlink(_note(ip))
    except OSError:
        return


def _note(ip: str) -> str:
    return f"{ocf.STATE}/muster-{ip}.started"
