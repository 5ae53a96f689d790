"""`make bench-health`: the CPU time that a service's monitor costs its node, for each check.

It is the time of all of the node's processes, minus that without the monitor, so it includes
Pacemaker's executor, systemd and the service's own answer.
"""

import sys
import time

from incidents import MUSTERD
from kinds.web import SERVICE, spec
from muster_bench import options, side_by_side, tables
from muster_bench.rest import node_cpu
from muster_bench.side_by_side import CURRENT
from muster_demo import cluster
from muster_lab.client import Lab
from observe import ids, status, tags

_TLS_SERVER = """
cd /run && openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=who -keyout who.pem -out who.pem
systemd-run openssl s_server -quiet -www -accept 8443 -cert /run/who.pem
"""
CHECKS = {
    "none": "",
    "`tcp://`": "tcp://localhost:80",
    "`http://`": "http://localhost/",
    "`https://`": "https://localhost:8443/",
    "the command `true`": "true",
}


def main() -> int:
    """Measure each check on the holder, print the table, and write it if requested."""
    parser = options.parser("health", __doc__, "health")
    parser.add_argument("--seconds", type=int, default=60, help="of each measurement (default 60)")
    side_by_side.add_option(parser)
    asked = parser.parse_args()
    with side_by_side.labs(asked) as labs:
        form(labs)
        used = measure(labs, asked.seconds)
    rows = (f"| {kind} | {each:.1f} % |" for kind, each in used[CURRENT].items())
    text = "\n".join(["| check, every 2 s | of one core |", "|---|---|", *rows])
    print(text)
    if asked.older:
        print(f"\n{side_by_side.comparison(used)}")
    if asked.write:
        tables.write("health", text)
    return 0


def form(labs: dict[str, Lab]) -> None:
    """Form a cluster with a service in each lab."""
    for lab in labs.values():
        lab.launch(3, tags=tags(cluster.CLUSTER, 3), user_data=cluster.with_spec(spec()).encode())
    for lab in labs.values():
        side_by_side.wait_until_healthy(lab)


def measure(labs: dict[str, Lab], seconds: int) -> dict[str, dict[str, float]]:
    """Return the per cent of one core, by lab and check. The labs are measured at the same time."""
    holders = {label: _prepare(lab) for label, lab in labs.items()}

    def cpu() -> dict[str, float]:
        return {label: node_cpu(lab.layout, holders[label]) for label, lab in labs.items()}

    def percent(*change: str) -> dict[str, float]:
        for command in (("pcs", "resource", *change), ("crm_resource", "--wait")):
            for label, lab in labs.items():
                lab.run(holders[label], *command)
        time.sleep(8)  # Pacemaker writes the CIB
        before = cpu()
        time.sleep(seconds)
        return {label: 100 * (after - before[label]) / seconds for label, after in cpu().items()}

    used = {kind: percent("update", SERVICE, f"health={to}") for kind, to in CHECKS.items()}
    base = percent("op", "remove", SERVICE, "monitor")
    return {label: {kind: used[kind][label] - base[label] for kind in used} for label in labs}


def _prepare(lab: Lab) -> str:
    """Return the holder, with a TLS server and without muster's daemons."""
    nodes = ids(lab.nodes())
    name = next(one["node"] for one in status(lab, nodes[0])["resources"] if one["id"] == SERVICE)
    holder = next(each.instance_id for each in lab.nodes() if each.hostname == name)
    for node in nodes:  # their periodic work would hide the difference
        lab.run(node, "systemctl", "stop", *MUSTERD.split(), "muster-supervisor")
    lab.run(holder, "sh", "-ec", _TLS_SERVER)
    return holder


if __name__ == "__main__":
    sys.exit(main())
