"""muster-late-stop: asks EC2 to stop a node whose fence has ended without that (ADR 94).

Its arguments are the node's id in Corosync, the fence's beginning in monotonic seconds, and options
of fence_muster as NAME=VALUE.
"""

import sys
import time

from muster_agent import cluster
from muster_agent.ec2 import Ec2
from muster_agent.fence.power import Instances
from muster_common import fence_options
from muster_common.aws.imds import Metadata
from muster_common.errors import AgentError

_PAUSE = 15.0  # seconds


def main() -> None:
    """Repeat the request until EC2 has accepted it, or the node is back."""
    node, began, *given = sys.argv[1:]
    options, reported = fence_options.validate(fence_options.from_lines(given)), ""
    while True:
        try:
            with Ec2(Metadata(), time.monotonic() + 2 * _PAUSE, options.region) as ec2:
                if request(Instances(ec2, options), options.plug, int(node), float(began)):
                    return
        except (AgentError, OSError) as failed:
            if str(failed) != reported:
                print(reported := str(failed), flush=True)
        time.sleep(_PAUSE)


def request(instances: Instances, target: str, node: int, began: float) -> bool:
    """Send the stop if it is due. Return True if nothing is left to do. Raises AgentError."""
    if (ring := cluster.membership()) is not None and node in ring.votes:
        return True
    if ring is None or not ring.quorate:  # the target may have joined the majority
        return False
    own = Metadata().need("instance-id")
    states = instances.states(target, own)
    if target not in states or states.get(own) != "running" or cluster.membership() != ring:
        return False
    # A second stop could hit the next boot, after which nobody would start the instance.
    fenced_at = instances.now() - (time.monotonic() - began)
    if states[target] == "running" and instances.launched.get(target, 0) <= fenced_at:
        instances.stop(target)
    return True
