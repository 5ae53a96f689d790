"""The program muster-supervisor.

It runs as root from the start of pacemaker.service until Pacemaker or Corosync is stopped
(PartOf=), so it cannot undo a stop. It takes no input from musterd.
"""

import os
import signal
import subprocess
import sys

from muster_common.host import time_scale
from muster_common.host.paths import Paths
from muster_common.host.runner import HardenedRunner
from muster_common.pacemaker import live
from muster_supervisor import residency
from muster_supervisor.duties import drill_data
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.loop import Loop


def main() -> None:
    """Supervise until systemd ends this process."""
    if sys.argv[1:-1] == [drill_data.OPTION]:
        from muster_supervisor import drill_token

        sys.exit(drill_token.main(live.Tools(HardenedRunner(), ANSWER), sys.argv[-1]))
    time_scale.apply()
    os.set_blocking(sys.stdout.fileno(), False)  # the journal stalls with its disk
    if sys.version_info < (3, 11, 4):
        # These hold the GIL during vfork, so an exec from a stalled disk would stop every thread.
        subprocess._USE_VFORK = False  # type: ignore[misc]
    # The Filesystem agent sends this to whatever has a file open on its mount, as the disk check
    # does. systemd sends SIGHUP. Unlike SIG_IGN, a handler is not passed on to programs.
    signal.signal(signal.SIGTERM, lambda *_: None)
    host = Host(Paths(), HardenedRunner())
    loop = Loop(host)  # it loads libraries
    if not residency.lock():
        host.log("cannot lock its memory: a stalled root disk may block the supervisor")
    loop.run()
