"""The service behind the address."""

from muster_lab.client import Lab
from muster_lab.views import Node

SERVICE = "who"


def create(lab: Lab, node: Node) -> None:
    """Have Pacemaker run the service, as the guide would. Raises MachineError."""
    words = (SERVICE, f"systemd:{SERVICE}", "--group", "networking-group")
    lab.run(node.instance_id, "pcs", "resource", "create", *words)
