"""Reports the kill of a unit, for the status and the history of every member."""

import os
import sys
import time
from contextlib import suppress
from pathlib import Path

from muster_agent import cluster
from muster_common.host import unit_state
from muster_common.model import unit_reports
from muster_common.model.unit_reports import Report
from muster_common.pacemaker.attributes import KILLS


def report(unit: str, cause: str) -> None:
    """Publish a kill. From the file, the supervisor does so again after a reboot or a fence."""
    print(f"{unit} was killed: {cause}", file=sys.stderr)
    path = Path(unit_state.KILLS_FILE)
    kill = Report(cause, unit, f"{time.time():.3f}")
    earlier = unit_reports.parse_values({"": unit_state.read_kills(path)})
    value = unit_reports.format_value([kill, *earlier])
    cluster.publish(KILLS, value)
    with suppress(OSError):
        path.parent.mkdir(exist_ok=True)
        path.write_text(value, "utf-8")
        # A fence may follow. Not awaited: a busy disk must not turn this stop into one.
        silent = [(os.POSIX_SPAWN_OPEN, fd, os.devnull, os.O_RDWR, 0) for fd in range(3)]
        os.posix_spawnp("sync", ("sync", path, path.parent), os.environ, file_actions=silent)
