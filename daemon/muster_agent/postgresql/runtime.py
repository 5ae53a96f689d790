"""What the agent gets from its node. The simulation overrides the methods."""

import os
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import TypeVar

from muster_agent.postgresql.programs import Job
from muster_common import polling

Item = TypeVar("Item")
Outcome = TypeVar("Outcome")


class Runtime:
    """Clock, jobs, threads and randomness. Deadlines are in seconds of `monotonic`."""

    def monotonic(self) -> float:
        """Return the seconds since the boot."""
        return time.monotonic()

    def wall(self) -> float:
        """Return the seconds since 1970."""
        return time.time()

    def sleep(self, seconds: float) -> None:
        """Suspend the caller."""
        time.sleep(seconds)

    def pause(self, seconds: float, deadline: float) -> bool:
        """See `polling.pause`."""
        return polling.pause(seconds, deadline, self.sleep, self.monotonic)

    def attempts(self, deadline: float, interval: float) -> Iterator[None]:
        """See `polling.attempts`."""
        return polling.attempts(deadline, interval, self.sleep, self.monotonic)

    def job(self, lock: Path) -> Job:
        """Return the background job that holds this file while it runs."""
        return Job(lock)

    def map(self, call: Callable[[Item], Outcome], items: Iterable[Item]) -> list[Outcome]:
        """Make the calls at the same time."""
        from concurrent.futures import ThreadPoolExecutor

        with ThreadPoolExecutor() as pool:
            return [*pool.map(call, items)]

    def watch(
        self, work: Callable[[], Outcome], interval: float, observe: Callable[[], None]
    ) -> Outcome:
        """Do the work, and call `observe` after each interval while it lasts."""
        from concurrent.futures import ThreadPoolExecutor, wait

        with ThreadPoolExecutor() as pool:
            working = pool.submit(work)
            while wait([working], timeout=interval).not_done:
                observe()
        return working.result()

    def create_token(self, size: int) -> str:
        """Return so many random bytes in hexadecimal."""
        return os.urandom(size).hex()
