"""Starts the watchdog's feeder where the CIB asks for the fallback. It ends by itself."""

from contextlib import suppress

from muster_common.errors import HelperError
from muster_common.host.paths import Paths
from muster_common.host.runner import Runner
from muster_common.host.systemd import WATCHDOG

MARK_FILE = "/run/muster-supervisor/watchdog"  # a condition of the feeder's unit
_TIMEOUT = 5.0  # seconds


def follow(paths: Paths, run: Runner, *, is_enabled: bool) -> None:
    """Start the feeder unless it runs, or keep it from starting."""
    with suppress(OSError, HelperError):  # the next turn tries again
        if not is_enabled:
            paths.below(MARK_FILE).unlink(missing_ok=True)
            return
        paths.below(MARK_FILE).touch()
        run(("systemctl", "start", "--no-block", "--job-mode=fail", WATCHDOG), timeout=_TIMEOUT)
