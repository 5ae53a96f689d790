"""Lets a database prepare its switchover while an address still brings it clients."""

import sys
import time
from pathlib import Path

from muster_agent import ocf

_DATABASES = Path("/run/muster-postgresql")
_RESERVE = 20.0  # seconds of the stop's timeout that remain for the address itself


def prepare() -> None:
    """Call this before an address stops. It never fails: a failed stop gets the node fenced."""
    seconds = ocf.seconds("timeout", 0) - _RESERVE
    try:
        if seconds > 0 and any(_DATABASES.glob("*/promoted")):
            from muster_agent.postgresql.election import checkpoint
            from muster_common.aws import deadline

            node, until = ocf.parameter("CRM_meta_on_node"), time.monotonic() + seconds
            deadline.within(
                seconds + 1, lambda: checkpoint.before_stop(ocf.resource(), node, until)
            )
    except Exception as failed:  # noqa: BLE001
        print(f"no checkpoint before the stop: {failed}", file=sys.stderr)
