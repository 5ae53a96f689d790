"""Tests whether Corosync's token timeout drops a busy or paused node from the cluster."""

import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from os import cpu_count, killpg

from muster_bench.failures import await_whole
from muster_lab.client import Lab
from muster_lab.views import Node

# Two of these run per host CPU, at normal priority in a node's own cgroup.
_LOAD = ("python3", "-c", "while True: pass")


@contextmanager
def saturated(lab: Lab, nodes: Sequence[Node]) -> Iterator[None]:
    """Keep all processors of the machine busy, from inside the nodes."""
    with ExitStack() as stack:
        for number in range(2 * (cpu_count() or 1)):
            node = nodes[number % len(nodes)].instance_id
            burner = subprocess.Popen(lab.node_command(node, _LOAD), process_group=0)
            stack.enter_context(burner)
            stack.callback(killpg, burner.pid, signal.SIGKILL)  # the load is a child of nsenter
        yield


def lost(lab: Lab, nodes: Sequence[Node], since: float) -> int:
    """Return how often Corosync on any node has declared a member lost since a given time."""
    return sum(_said(lab, node, since).count("Members left") for node in nodes)


def waits(lab: Lab, nodes: Sequence[Node], since: float) -> list[int]:
    """Return the milliseconds of each token delay that Corosync warned about."""
    words = "\n".join(_said(lab, node, since) for node in nodes).split(
        "Token has not been received in "
    )
    return [int(each.split()[0]) for each in words[1:]]


def pause(lab: Lab, nodes: Sequence[Node], seconds: float) -> bool:
    """Pause the last node for some seconds; return True if the others declared it lost."""
    since = time.time()
    lab.freeze(nodes[-1].instance_id)
    time.sleep(seconds)
    lab.thaw(nodes[-1].instance_id)
    time.sleep(5.0)  # a membership that is being formed takes at most the consensus time
    gave_up = lost(lab, nodes[:-1], since) > 0
    await_whole(lab, nodes)
    return gave_up


def _said(lab: Lab, node: Node, since: float) -> str:
    command = ("journalctl", "-u", "corosync", "-o", "cat", f"--since=@{since:.0f}")
    return lab.run(node.instance_id, *command).stdout


def say(line: str) -> None:
    """Print a progress line."""
    print(line, file=sys.stderr, flush=True)
