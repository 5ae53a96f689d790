"""Reports the kill of a unit, for the status and the history of every member."""

import fcntl
import os
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from muster_agent import cluster, ocf
from muster_common.host import unit_state
from muster_common.model.reports import unit_reports
from muster_common.model.reports.unit_reports import Report
from muster_common.pacemaker.attributes import KILLS

_PATIENCE = 1.0  # seconds


def report(unit: str, cause: str) -> None:
    """Publish a kill. From the file, the supervisor does so again after a reboot or a fence."""
    print(f"{unit} was killed: {cause}", file=sys.stderr)
    kill = Report(cause, unit, f"{time.time():.3f}")
    with _locked():
        _record(kill)


@contextmanager
def _locked() -> Iterator[None]:
    """Exclude the agents of other units, if that is quick: a late stop ends in a fence."""
    give_up_at = time.monotonic() + _PATIENCE
    with ExitStack() as stack:
        with suppress(OSError):
            os.makedirs(ocf.STATE, exist_ok=True)
            lock = os.open(f"{ocf.STATE}/muster-kills.lock", os.O_RDONLY | os.O_CREAT, 0o600)
            stack.callback(os.close, lock)
            while time.monotonic() < give_up_at:
                with suppress(BlockingIOError):
                    fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    break
                time.sleep(0.02)
        yield


def _record(kill: Report) -> None:
    path = Path(unit_state.KILLS_FILE)
    earlier = unit_reports.parse_values({"": unit_state.read_kills(path)})
    value = unit_reports.format_value([kill, *earlier])
    cluster.publish(KILLS, value)
    with suppress(OSError):
        path.parent.mkdir(exist_ok=True)
        path.write_text(value, "utf-8")
        # A fence may follow. Not awaited: a busy disk must not turn this stop into one.
        silent = [(os.POSIX_SPAWN_OPEN, fd, os.devnull, os.O_RDWR, 0) for fd in range(3)]
        os.posix_spawnp("sync", ("sync", path, path.parent), os.environ, file_actions=silent)
