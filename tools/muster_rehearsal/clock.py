"""Time and polling, which another thread can cancel and a test can speed up."""

import threading
import time
from collections.abc import Callable
from typing import TypeVar

from muster.errors import TimedOutError

Found = TypeVar("Found")


class CancelledError(Exception):
    """The run is over, so this thread must end."""


class Clock:
    """A monotonic clock in seconds, which runs `speed` times as fast as the real one."""

    def __init__(self, speed: float = 1.0) -> None:
        self._speed = speed
        self._cancelled = threading.Event()

    def now(self) -> float:
        """Return the time."""
        return time.monotonic() * self._speed

    def sleep(self, seconds: float) -> None:
        """Sleep. Raises CancelledError after `cancel`."""
        if self._cancelled.wait(seconds / self._speed):
            raise CancelledError

    def cancel(self) -> None:
        """End the present sleep and all later ones."""
        self._cancelled.set()

    def watch(
        self, read: Callable[[], Found | None], timeout: float, interval: float
    ) -> tuple[Found | None, float]:
        """Poll until `read` returns something true; return that, or None after the timeout.

        The second value is the seconds until the last unsuccessful read was sent. That is a lower
        bound of the delay, which a slow workstation or network cannot inflate.
        """
        began, missed = self.now(), 0.0
        while True:
            sent = self.now() - began
            if found := read():
                return found, missed
            missed = sent
            if missed > timeout:
                return None, missed
            self.sleep(interval)

    def wait(
        self, what: str, read: Callable[[], Found | None], timeout: float, interval: float = 5.0
    ) -> Found:
        """Poll until `read` returns something true, and return that. Raises TimedOutError."""
        found, _ = self.watch(read, timeout, interval)
        if found is None:
            raise TimedOutError(f"{what} took longer than {timeout:.0f} s")
        return found
