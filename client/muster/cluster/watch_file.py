"""Waits for the file from which musterd reads the cluster's state."""

import time
from contextlib import suppress
from pathlib import Path
from xml.etree import ElementTree

from muster.cluster.programs import pacemaker
from muster.errors import ClientError
from muster_common import paths, polling
from muster_common.pacemaker import cluster_state

FILE = Path(paths.CRM_MON_FILE)
SECONDS = 5.0  # crm_mon writes a burst of changes after two
POLL = 0.2


def await_current() -> None:
    """Return once the file agrees with Pacemaker, so that musterd validates the current state.

    Without this, `muster unstandby NODE && muster move GROUP NODE` is refused. The wait is bounded,
    and proves nothing: if the file or Pacemaker is unavailable, musterd reports that.
    """
    with suppress(OSError, ClientError):
        for _ in polling.attempts(time.monotonic() + SECONDS, POLL):
            if _is_current():
                return


def _is_current() -> bool:
    try:
        watched = ElementTree.fromstring(FILE.read_bytes())  # noqa: S314 (Pacemaker's own output)
    except ElementTree.ParseError:  # being rewritten
        return False
    return _validated(watched) == _validated(pacemaker(SECONDS).status(fence_history=True))


def _validated(root: ElementTree.Element) -> object:
    """Return the part of the state on which musterd bases a refusal."""
    state = cluster_state.read(root)
    if state is None:
        return None
    marks = state.maintained, state.leaving, state.reboots, state.hindered
    return state.quorate, state.placement, state.failures, marks
