"""Starts the watchdog's feeder where the CIB asks for the fallback. It ends by itself."""

from contextlib import suppress

from muster_common.host.systemd import WATCHDOG
from muster_supervisor.duty import Duty
from muster_supervisor.observation import Observation

MARK_FILE = "/run/muster-supervisor/watchdog"  # a condition of the feeder's unit


class FeederStart(Duty):
    """No hold applies: a node that has promised to be armed must be."""

    name = "watchdog"

    def work(self, seen: Observation) -> None:
        """Start the feeder unless it runs, or keep it from starting."""
        mark = self.host.paths.below(MARK_FILE)
        with suppress(OSError):  # the next turn tries again
            if not seen.options.fallback:
                mark.unlink(missing_ok=True)
                return
            mark.touch()
            self.host.output("systemctl", "start", "--no-block", "--job-mode=fail", WATCHDOG)
