"""A resource's health check: its options, and its results from one action to the next."""

import os
import time

from muster_agent import ocf
from muster_common.health import checks as health_checks
from muster_common.health import probes as health_probes
from muster_common.health.checks import Target

_PAUSE = 1.0  # seconds
_PATIENCE, _PATIENCE_FACTOR = 10.0, 3  # a patient check's least seconds, and multiple of `timeout`


def number(name: str, default: int) -> float:
    """Return a positive numeric option. Raises ValueError with its name and the reason."""
    text = ocf.parameter(name) or str(default)
    if not (text.isascii() and text.replace(".", "", 1).isdecimal() and float(text) > 0):
        raise ValueError(name, "it should be a positive number")
    return float(text)


class Results:
    """What the checks of this resource have found since its start.

    Attributes:
        exists: whether the resource has been started, and not stopped since.
        passed_at: the monotonic time of the last success.
        failures: the number of failures since then.
        timed_out: whether the last check got no answer.
    """

    def __init__(self) -> None:
        self._path = f"{ocf.STATE}/muster-{ocf.resource()}.health"
        self.passed_at, self.failures, self.timed_out = 0.0, 0, False
        self.exists = os.path.exists(self._path)
        try:
            with open(self._path, encoding="ascii") as file:
                passed_at, failures, timed_out = file.read().split()
            self.passed_at, self.failures = float(passed_at), int(failures)
            self.timed_out = timed_out == "1"
        except (OSError, ValueError):
            return

    def save(self) -> bool:
        """Return False if the results cannot be stored."""
        try:
            os.makedirs(ocf.STATE, exist_ok=True)
            with open(self._path, "w", encoding="ascii") as file:
                file.write(f"{self.passed_at} {self.failures} {int(self.timed_out)}")
        except OSError:
            return False
        return True

    def remove(self) -> None:
        """Forget the results."""
        try:
            os.unlink(self._path)
        except OSError:
            return


class Check:
    """The check of the current resource.

    Attributes:
        why: the reason of the last failure.

    Raises:
        ValueError: an option is invalid; its arguments are the name and the reason.
    """

    def __init__(self) -> None:
        try:
            self.target = Target(ocf.parameter("health"))
        except ValueError as invalid:
            raise ValueError("health", str(invalid)) from None
        self._timeout = number("health_timeout", health_checks.TIMEOUT)
        self._limit = number("health_failures", health_checks.FAILURES)
        self.results, self.why = Results(), ""

    @property
    def has_failed(self) -> bool:
        """Whether enough checks in a row have failed."""
        return self.results.failures >= self._limit

    def run(self, deadline: float) -> bool:
        """Return True if the check passes, and record the result."""
        while True:
            passed = self._run_once(deadline)
            # Without a file the next monitor cannot continue the count, so this one does.
            if self.results.save() or passed or self.has_failed or time.monotonic() >= deadline:
                return passed
            time.sleep(_PAUSE)

    def excuse(self) -> None:
        """Do not count the failures so far: the service is starting, or in maintenance."""
        self.results.failures = 0
        self.results.save()

    def _run_once(self, deadline: float) -> bool:
        """Run one check. Slow is not dead: a timeout that would fail the monitor is a long one."""
        results = self.results
        is_decisive = results.failures + 1 >= self._limit
        is_patient = is_decisive and results.timed_out
        timeout = max(_PATIENCE, _PATIENCE_FACTOR * self._timeout) if is_patient else self._timeout
        try:
            health_probes.run(self.target, max(min(timeout, deadline - time.monotonic()), 0.1))
        except health_probes.CheckError as failure:
            if failure.timed_out and is_decisive and not is_patient:
                results.timed_out = True
                return self._run_once(deadline)
            results.failures, results.timed_out = results.failures + 1, failure.timed_out
            self.why = str(failure)
            return False
        results.passed_at, results.failures, results.timed_out = time.monotonic(), 0, False
        return True
