"""`make bench-health`: the CPU time that a service's monitor costs its node, for each check.

It is the time of all of the node's processes, minus that without the monitor, so it includes
Pacemaker's executor, systemd and the service's own answer.
"""

import sys
import time

from kinds.web import SERVICE, spec
from muster_bench import options, tables
from muster_bench.rest import node_cpu
from muster_demo import cluster
from observe import ids, own_lab, status, tags, wait_for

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
    asked = parser.parse_args()
    with own_lab(asked.name) as lab:
        data, built = (
            cluster.with_spec(spec()).encode(),
            asked.deb and lab.prepare(package=asked.deb),
        )
        nodes = ids(lab.launch(3, tags=tags(cluster.CLUSTER, 3), user_data=data, built=built))
        lab.wait_boot()
        wait_for(lab, "healthy", nodes)
        shown = status(lab, nodes[0])["resources"]
        name = next(each["node"] for each in shown if each["id"] == SERVICE)
        holder = next(each.instance_id for each in lab.nodes() if each.hostname == name)
        for node in nodes:  # its periodic work would hide the difference
            lab.run(node, "systemctl", "stop", "musterd", "muster-supervisor")
        lab.run(holder, "sh", "-ec", _TLS_SERVER)

        def percent(*change: str) -> float:
            lab.run(holder, "pcs", "resource", *change)
            lab.run(holder, "crm_resource", "--wait")
            time.sleep(8)  # Pacemaker writes the CIB
            before = node_cpu(lab.layout, holder)
            time.sleep(asked.seconds)
            return 100 * (node_cpu(lab.layout, holder) - before) / asked.seconds

        used = {kind: percent("update", SERVICE, f"health={to}") for kind, to in CHECKS.items()}
        base = percent("op", "remove", SERVICE, "monitor")
    rows = (f"| {kind} | {each - base:.1f} % |" for kind, each in used.items())
    text = "\n".join(["| check, every 2 s | of one core |", "|---|---|", *rows])
    print(text)
    if asked.write:
        tables.write("health", text)
    return 0


if __name__ == "__main__":
    sys.exit(main())
