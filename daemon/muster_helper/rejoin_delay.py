"""muster-rejoin: delays Corosync on a node that fell silent, until its peers have given it up.

A fenced instance can boot faster than Corosync declares it lost, which takes token + consensus.
Pacemaker's message that the node was fenced waits in Corosync's queue until then. A node that is
back earlier receives it too, and its Pacemaker stops for good ("We were allegedly just fenced"). So
a node that did not leave in order waits that long from its boot, before Corosync starts.
"""

import os
import sys
import time
from pathlib import Path

from muster_common import corosync_timeouts
from muster_common.cib.corosync_conf import BrokenConfigError, nodes, parse
from muster_helper.system.paths import Paths

_MARGIN = 1.0  # seconds, for what the peers do once the new membership stands


def main() -> None:
    """Wait, or with `--leave` note that Corosync has ended in order."""
    paths = Paths()
    if sys.argv[1:] == ["--leave"]:
        left_in_order(paths).touch(mode=0o600)
        return
    left = to_wait(paths, awake())
    if left > 0:
        print(f"waiting {left:.0f} s, until the other nodes have given this one up", flush=True)
        time.sleep(left)


def left_in_order(paths: Paths) -> Path:
    """Return the file that marks a node that left the ring in order."""
    return paths.below("/var/lib/musterd/left-in-order")


def to_wait(paths: Paths, seconds_awake: float) -> float:
    """Return the seconds until Corosync may start, 0 when it may at once; takes the mark away.

    Args:
        paths: of the node.
        seconds_awake: since the boot, which is at most the time since peers last heard it.
    """
    mark = left_in_order(paths)
    if mark.exists():
        mark.unlink()
        return 0.0
    if not any(paths.corosync_state.glob("ringid_*")):  # never was in a ring
        return 0.0
    try:
        silence = given_up_after(paths.corosync_conf.read_text(encoding="utf-8"))
    except (OSError, UnicodeDecodeError, BrokenConfigError):
        return 0.0  # Corosync does not start from it either, and says why
    return max(0.0, silence + _MARGIN - seconds_awake)


def given_up_after(text: str) -> float:
    """Return the seconds after which the peers have a membership without a silent node.

    Raises:
        BrokenConfigError: the text is no corosync.conf.
    """
    conf = parse(text)

    def milliseconds(key: str, default: float) -> float:
        said = conf.get("totem", key)
        return float(said) if said.isdecimal() else default

    coefficient = milliseconds("token_coefficient", corosync_timeouts.TOKEN_COEFFICIENT)
    given = milliseconds("token", corosync_timeouts.TOKEN)
    token = corosync_timeouts.real_token(given, len(nodes(conf)), coefficient)
    return (token + milliseconds("consensus", corosync_timeouts.CONSENSUS * token)) / 1000


def awake() -> float:
    """Return the seconds since the first process of this node began (proc(5), field 22)."""
    words = Path("/proc/1/stat").read_text(encoding="ascii").rpartition(")")[2].split()
    began = int(words[19]) / os.sysconf("SC_CLK_TCK")
    return time.clock_gettime(time.CLOCK_BOOTTIME) - began
