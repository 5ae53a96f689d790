"""muster-rejoin: delays Corosync after an unclean stop, until peers declare the node lost.

A fenced instance can boot faster than Corosync declares it lost, which takes token + consensus.
Pacemaker's fencing notification waits in Corosync's queue until then. A node that returns earlier
receives it too, and its Pacemaker stops permanently ("We were allegedly just fenced"). A node that
did not leave cleanly therefore waits that long after boot before Corosync starts.

A node that the supervisor reboots again and again waits longer each time.
"""

import os
import sys
import time
from pathlib import Path

from muster_common.corosync import timeouts
from muster_common.corosync.corosync_conf import BrokenConfigError, parse
from muster_common.host.paths import Paths

_MARGIN = 1.0  # seconds for the peers to act on the new membership


def main() -> None:
    """Wait, or with `--leave` record that Corosync stopped cleanly."""
    paths = Paths()
    if sys.argv[1:] == ["--leave"]:
        left_in_order(paths).touch(mode=0o600)
        return
    if (pause := read_pause(paths) - awake()) > 0:
        print(f"waiting {pause:.0f} s, because this node was fenced repeatedly", flush=True)
        time.sleep(pause)
    left = to_wait(paths, awake())
    if left > 0:
        print(f"waiting {left:.0f} s, until the other nodes have given this one up", flush=True)
        time.sleep(left)


def read_pause(paths: Paths) -> int:
    """Return the seconds after the boot for which the supervisor keeps this node out."""
    try:
        return int(paths.rejoin_delay.read_text(encoding="ascii"))
    except (OSError, ValueError):
        return 0


def left_in_order(paths: Paths) -> Path:
    """Return the file that marks a node that left the ring cleanly."""
    return paths.below("/var/lib/musterd/left-in-order")


def to_wait(paths: Paths, seconds_awake: float) -> float:
    """Return the seconds until Corosync may start (0: now), and remove the marker.

    Args:
        paths: the node's paths.
        seconds_awake: the uptime, a lower bound for the time since peers last heard this node.
    """
    mark = left_in_order(paths)
    if mark.exists():
        mark.unlink()
        return 0.0
    if not any(paths.corosync_state.glob("ringid_*")):  # has never been in a ring
        return 0.0
    try:
        silence = given_up_after(paths.corosync_conf.read_text(encoding="utf-8"))
    except (OSError, UnicodeDecodeError, BrokenConfigError):
        return 0.0  # Corosync also fails on this file, and reports why
    return max(0.0, silence + _MARGIN - seconds_awake)


def given_up_after(text: str) -> float:
    """Return the seconds until the peers form a membership without an unresponsive node.

    Raises:
        BrokenConfigError: the text is not a valid corosync.conf.
    """
    return timeouts.detection(parse(text))


def awake() -> float:
    """Return the seconds since the first process of this node started (proc(5), field 22)."""
    words = Path("/proc/1/stat").read_text(encoding="ascii").rpartition(")")[2].split()
    began = int(words[19]) / os.sysconf("SC_CLK_TCK")
    return time.clock_gettime(time.CLOCK_BOOTTIME) - began
