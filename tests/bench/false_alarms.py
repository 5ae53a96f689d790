"""`make bench-false-alarms`: when Corosync's token timeout declares a live node lost.

Saturates all CPUs for some minutes, then pauses one node for increasing periods, as happens when
EC2 migrates an instance to another host. With `--fallback` the cluster has the watchdog fallback,
which must reset no member.
"""

import signal
import sys
import time

from fake_ec2.ports import MachineError
from muster_bench import fallback, options, pauses
from muster_bench.failures import await_whole
from muster_bench.rounds import SIZE, load
from muster_demo import cluster
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package

PAUSES = (2.0, 3.0, 4.0, 5.0, 6.0, 7.0, 9.0)


def main() -> int:
    """Form a cluster, load it, and pause a node; fail if a busy node was declared lost."""
    parser = options.parser("false-alarms", __doc__, "benchalarm", is_published=False)
    parser.add_argument("--minutes", type=float, default=10.0, help="of load (default 10)")
    parser.add_argument("--fallback", action="store_true", help="with the watchdog fallback")
    asked = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("false-alarms: stopped"))  # and end the lab
    lab = Lab(asked.name)
    lab.down()
    try:
        lab.start(lab.prepare(package=asked.deb or newest_package(CHECKOUT)))
        elastic = lab.allocate_address(cluster.CLUSTER)
        data = cluster.user_data(elastic, more=fallback.SPEC if asked.fallback else "").encode()
        nodes = lab.launch(SIZE, tags={"muster:cluster": cluster.CLUSTER}, user_data=data)
        await_whole(lab, nodes)
        if asked.fallback:
            fallback.await_armed(lab, nodes)
        since = time.time()
        with pauses.saturated(lab, nodes):
            time.sleep(60 * asked.minutes)  # the measurement itself
            busy = load()
        alarms, waits = pauses.lost(lab, nodes, since), pauses.waits(lab, nodes, since)
        pauses.say(f"{alarms} members given up in {asked.minutes} min; waits {waits}")
        survived = 0.0
        for seconds in PAUSES:
            if pauses.pause(lab, nodes, seconds):
                break
            survived = seconds
        resets = sum(len(lab.resets(node.instance_id)) for node in nodes)
    except MachineError as wrong:
        print(f"false-alarms: {wrong}", file=sys.stderr)
        return 1
    finally:
        lab.down()
    waited = f"waited {max(waits)} ms for a token" if waits else "never waited long for a token"
    text = (
        f"{SIZE} nodes, all processors busy for {asked.minutes:.1f} minutes (load average"
        f" {busy:.1f}): Corosync lost {alarms} members, and {waited}. Then one node paused for"
        f" longer and longer: after {survived:.0f} s it was still a member."
    )
    if asked.fallback:
        text += f" The watchdog reset {resets} nodes."
    print(text)
    return 1 if alarms or resets else 0


if __name__ == "__main__":
    sys.exit(main())
