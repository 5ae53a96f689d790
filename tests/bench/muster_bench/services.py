"""The service behind the address: a systemd unit, the same as an OCF agent, or one per node.

Pacemaker before 2.1.10 and 3.0.1 waits two seconds before it asks systemd whether a service has
stopped (`action_complete` in its execd_commands.c), which adds to a planned move.
"""

from collections.abc import Mapping, Sequence

from muster_bench.rounds import everywhere
from muster_lab.client import Lab
from muster_lab.views import Node

SERVICE = "who"
_GROUP = ("--group", "networking-group")
SYSTEMD, OCF, CLONE = "systemd", "ocf", "clone"
_PROGRAM = "/usr/local/sbin/who"
_WRITE_PROGRAM = f"""
cat > {_PROGRAM} <<'END'
#!/bin/sh
mkdir -p /run/who-ocf && cd /run/who-ocf && cp /proc/sys/kernel/hostname index.html
exec python3 -m http.server 80
END
chmod 755 {_PROGRAM}
"""
_CREATE: Mapping[str, tuple[str, ...]] = {
    SYSTEMD: (SERVICE, f"systemd:{SERVICE}", *_GROUP),
    OCF: (SERVICE, "ocf:heartbeat:anything", f"binfile={_PROGRAM}", *_GROUP),
    CLONE: (SERVICE, f"systemd:{SERVICE}", "clone"),
}


def create(lab: Lab, node: Node, kind: str) -> None:
    """Have Pacemaker run the service. Raises MachineError."""
    lab.run(node.instance_id, "pcs", "resource", "create", *_CREATE[kind])


def replace(lab: Lab, nodes: Sequence[Node], kind: str) -> None:
    """Have Pacemaker run the service in another way. Raises MachineError."""
    everywhere(lab, nodes, _WRITE_PROGRAM)
    lab.run(nodes[0].instance_id, "pcs", "resource", "delete", SERVICE)
    create(lab, nodes[0], kind)
