"""Polling and retries with a fixed pause. Deadlines are in `time.monotonic()` seconds."""

import time
from collections.abc import Callable, Iterator

TYPE_CHECKING = False  # typing's own constant costs 4 ms of import
if TYPE_CHECKING:
    from typing import TypeVar

    Result = TypeVar("Result")

Sleep = Callable[[float], None]
Now = Callable[[], float]


def pause(
    seconds: float, deadline: float, sleep: Sleep | None = None, now: Now | None = None
) -> bool:
    """Sleep and return True, unless that would reach the deadline."""
    if (now or time.monotonic)() + seconds >= deadline:
        return False
    (sleep or time.sleep)(seconds)
    return True


def attempts(
    deadline: float, interval: float, sleep: Sleep | None = None, now: Now | None = None
) -> Iterator[None]:
    """Yield at once, even after the deadline, and then after each pause that ends before it."""
    yield
    while pause(interval, deadline, sleep, now):
        yield


def retry(call: "Callable[[], Result]", deadline: float, interval: float) -> "Result":
    """Return the result of the first call that raises no OSError; else raise the last one."""
    while True:
        try:
            return call()
        except OSError:
            if not pause(interval, deadline):
                raise
