"""`make bench-writes`: what a node adds to its root disk per day, at rest and while it flaps.

Each phase lasts some minutes, ends with a run of logrotate, and is extrapolated to a day.
"""

import sys
import time
from collections.abc import Callable, Sequence

from fake_ec2.ports import MachineError
from muster_bench import options, side_by_side
from muster_bench.failures import await_whole
from muster_bench.rounds import SIZE, everywhere
from muster_bench.services import SERVICE
from muster_demo import cluster
from muster_lab.client import Lab
from muster_lab.views import Node


def _sum_sizes(*paths: str) -> str:
    return f"du --bytes --summarize --total {' '.join(paths)} 2> /dev/null | tail -n 1 | cut -f 1"


LOGS, ROTATED = "logs of Pacemaker, Corosync and pcsd", "the same, after logrotate"
SIZES = {
    LOGS: _sum_sizes("/var/log/pacemaker", "/var/log/corosync", "/var/log/pcsd"),
    "scheduler inputs and copies of the CIB": _sum_sizes("/var/lib/pacemaker"),
    "muster's state": _sum_sizes("/var/lib/muster*"),
    # Its files grow in steps of megabytes.
    "the journal's text, with the service's": "journalctl --quiet | wc --bytes",
}
ROTATE = "logrotate --force --state /dev/null /etc/logrotate.conf"
# logrotate would not rotate twice under one date.
REMOVE_ROTATED = "rm -f /var/log/pacemaker/*.log?* /var/log/corosync/*.log?* /var/log/pcsd/*.log?*"
SETTLING, PAUSE = 20.0, 10.0  # seconds

Phase = Callable[[Lab, Sequence[Node]], object]


def _flap(lab: Lab, nodes: Sequence[Node]) -> None:
    everywhere(lab, nodes, f"systemctl kill --signal=KILL {SERVICE} || true")
    time.sleep(PAUSE)
    lab.run(nodes[-1].instance_id, "systemctl", "restart", "corosync", "pacemaker")
    lab.run(nodes[0].instance_id, "crm_resource", "--cleanup")  # or the service would stay down
    await_whole(lab, nodes)


PHASES: dict[str, Phase] = {"at rest": lambda *_: time.sleep(PAUSE), "flapping": _flap}


def main() -> int:
    """Measure, and print the results."""
    parser = options.parser("writes", __doc__, "benchwrites", is_published=False)
    parser.add_argument("--seconds", type=float, default=300.0, help="of a phase (default 300)")
    parser.set_defaults(older=None)
    asked = parser.parse_args()
    try:
        with side_by_side.labs(asked, ["logrotate"]) as labs:
            lab = labs[side_by_side.CURRENT]
            data = cluster.user_data(lab.allocate_address(cluster.CLUSTER)).encode()
            nodes = lab.launch(SIZE, tags={"muster:cluster": cluster.CLUSTER}, user_data=data)
            side_by_side.wait_until_healthy(lab)
            time.sleep(SETTLING)
            rates = [_measure(lab, nodes, phase, asked.seconds) for phase in PHASES.values()]
    except MachineError as error:
        print(f"writes: {error}", file=sys.stderr)
        return 1
    lines = [f"| MB a day, from {asked.seconds:.0f} s | {' | '.join(PHASES)} |", "|---|---|---|"]
    for name in dict.fromkeys((LOGS, ROTATED, *SIZES)):
        lines.append(f"| {name} | {' | '.join(f'{rate[name]:.1f}' for rate in rates)} |")
    print("\n".join(lines))
    return 0


def _measure(lab: Lab, nodes: Sequence[Node], phase: Phase, seconds: float) -> dict[str, float]:
    """Return the MB a day of each row, on the node that has written most."""

    def read(name: str) -> list[int]:
        return [int(lab.run(node.instance_id, "sh", "-c", SIZES[name]).stdout) for node in nodes]

    everywhere(lab, nodes, f"{REMOVE_ROTATED}; {ROTATE}; {REMOVE_ROTATED}")
    before, began = {name: read(name) for name in SIZES}, time.monotonic()
    while time.monotonic() - began < seconds:
        phase(lab, nodes)
    after, days = {name: read(name) for name in SIZES}, (time.monotonic() - began) / 86_400
    everywhere(lab, nodes, ROTATE)
    before[ROTATED], after[ROTATED] = before[LOGS], read(LOGS)
    growth = {name: max(map(int.__sub__, after[name], before[name])) for name in after}
    return {name: size / 1e6 / days for name, size in growth.items()}


if __name__ == "__main__":
    sys.exit(main())
