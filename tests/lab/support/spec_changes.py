"""Changes the spec of a cluster in the lab, as its administrator would."""

import json

from muster_lab.client import Lab

FILE = "/etc/muster/muster.toml"


def write(lab: Lab, node: str, text: str, path: str = FILE) -> None:
    """Replace a file's content on one node."""
    lab.run(node, "sh", "-c", 'printf %s "$0" > "$1"', text, path)


def authorize(lab: Lab, node: str, text: str) -> None:
    """Give the role of a node's cluster what `muster policy` prints for a new spec."""
    tags = lab.node(node).tags
    lab.authorize(text.encode(), tags.get("muster:cluster", ""), tags.get("muster:size", ""))


def push(lab: Lab, node: str, text: str) -> str:
    """Push a spec to the cluster; return the command's warnings."""
    authorize(lab, node, text)
    write(lab, node, text)
    return lab.run(node, "muster", "spec", "push").stderr


def apply(lab: Lab, conductor: str) -> None:
    """Apply the conductor's spec to the cluster."""
    lab.run(conductor, "muster", "apply", "--allow-restart")


def repairs(lab: Lab, node: str) -> list[str]:
    """Return the codes of the automatic repairs in a node's history."""
    history = json.loads(lab.run(node, "muster", "history", "--json").stdout)
    return [one["cause"] for one in history["happenings"] if one["kind"] == "repair"]
