"""Entry of muster-monitor. It loads little until the spec gives it something to do."""

import time

from muster_common.host import time_scale
from muster_monitor.settings import Source

_EVERY = 5.0  # seconds between checks of the spec


def main() -> None:
    """Wait for a spec with `[monitoring]` or `[[alert]]`, then monitor."""
    source = Source()
    while not ((settings := source.current()).cloudwatch or settings.targets):
        time.sleep(_EVERY)
    from muster_monitor import service

    time_scale.apply()
    service.run(source)
