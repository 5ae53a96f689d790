"""Entry point of the alert agents `muster-alert-KIND`; Pacemaker calls one per recipient.

Pacemaker logs the agent's output, and takes no other action on a failed alert.
"""

import os
import sys
import time
from contextlib import suppress
from http.client import HTTPException

from muster_common.errors import MusterError
from muster_common.host.runner import HardenedRunner
from muster_common.pacemaker import live
from muster_monitor.alerts import event, senders

_SENDERS = {"webhook": senders.webhook, "sns": senders.sns, "eventbridge": senders.eventbridge}
_TRIES = 3
_PAUSE = 2.0  # seconds
_STATUS = 3.0  # seconds for crm_mon


def main() -> int:
    """Send one event and return the exit status."""
    kind = os.path.basename(sys.argv[0]).rpartition("-")[2]
    given = dict(os.environ)
    to = given.get("CRM_alert_recipient", "")
    if kind not in _SENDERS or not to:
        print(f"{sys.argv[0]}: Pacemaker calls this, with a recipient", file=sys.stderr)
        return 2
    happened = event.read(given)
    wanted = given.get("kinds", "").replace(",", " ").split()
    if wanted and happened.kind not in wanted:
        return 0
    if event.is_failed_fence(happened):
        with suppress(MusterError, OSError):
            happened = event.explain(happened, live.Tools(HardenedRunner(), _STATUS).status())
    for attempt in range(1, _TRIES + 1):
        try:
            _SENDERS[kind](happened, to)
        except (OSError, HTTPException, ValueError) as failed:
            print(f"muster-alert-{kind}: attempt {attempt}: {failed}", file=sys.stderr)
            if attempt < _TRIES:
                time.sleep(_PAUSE)
        else:
            return 0
    return 1


if __name__ == "__main__":
    sys.exit(main())
