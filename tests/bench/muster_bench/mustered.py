"""muster's side of a benchmark round.

musterd starts on all nodes at once. The clock runs until each of them reports the cluster as
formed, which requires verified fencing.
"""

import json
import time
from typing import Any

from fake_ec2.ports import MachineError
from muster_bench.rounds import (
    LIMIT,
    NAME,
    PRIVATE,
    SIZE,
    Round,
    cpu,
    everywhere,
    fresh,
    load,
    must_answer,
)
from muster_lab.client import Lab
from muster_lab.image import Image


def user_data(size: int = SIZE, address: str = "") -> str:
    """Return the nodes' user data, with a placeholder for the Elastic IP.

    The daemon is held back until all nodes have booted, so that both sides start in the same state.

    Args:
        size: the cluster size.
        address: additional spec keys for the floating address, as TOML.
    """
    return f"""#cloud-config
bootcmd:
  - [systemctl, mask, --runtime, --now, musterd.service]
write_files:
  - path: /etc/muster/muster.toml
    owner: root:musterd
    permissions: "0640"
    content: |
      [cluster]
      name = "{NAME}"
      size = {size}
      [[address]]
      group = "networking-group"
      private_ip = "{PRIVATE}"
      elastic_ip = "{{elastic}}"
      {address}
"""


FOUND = f"""
systemctl unmask --runtime musterd.service
systemctl start musterd.service
muster wait --timeout {LIMIT}
"""

# A part ends with the first event (kind, field, value) that the conductor reports.
_ENDS = (
    ("discovery", "phase", "phase", "electing"),
    ("election", "election", "message", "decided"),
    ("files", "step", "message", "starting corosync and pacemaker"),
    ("start and build", "step", "message", "members are online"),
    ("configure", "step", "message", "the configuration is pushed"),
    ("resources, trust and proof", "phase", "phase", "formed"),
)


def run(lab: Lab, built: Image, address: str = "") -> Round:
    """Found a cluster on fresh nodes.

    Args:
        lab: the lab to use.
        built: the nodes' image, with muster's package.
        address: additional spec keys for the floating address, as TOML.

    Raises:
        MachineError: a node did not report the cluster as formed in time.
    """
    with fresh(lab, built, user_data(address=address)) as (nodes, elastic):
        used, busy, begun = cpu(lab), load(), time.monotonic()
        everywhere(lab, nodes, FOUND)
        seconds = time.monotonic() - begun
        spent = cpu(lab) - used
        must_answer(lab, elastic)
        told = [_events(lab, each.instance_id) for each in nodes]
        conductor = next((each for each in told if _at(each, *_ENDS[4][1:]) is not None), None)
        if conductor is None:
            raise MachineError("no node pushed the configuration")
        return Round(seconds, spent, parts(conductor, seconds), busy)


def _events(lab: Lab, node: str) -> list[dict[str, Any]]:
    lines = lab.run(node, "muster", "events", "--json").stdout.splitlines()
    return [json.loads(line) for line in lines]


def _at(events: list[dict[str, Any]], kind: str, field: str, begins: str) -> float | None:
    """Seconds, since its musterd started, of the first event that fits."""
    for each in events:
        if each["kind"] == kind and str(each[field]).startswith(begins):
            return float(each["seconds"])
    return None


def parts(events: list[dict[str, Any]], total: float) -> dict[str, float]:
    """Return the conductor's time per part; a part without its own event counts toward the next.

    The remainder of the total is the daemon's startup and the wait for the last node.
    """
    found: dict[str, float] = {}
    last = 0.0
    for name, *end in _ENDS:
        moment = _at(events, *end)
        if moment is not None and moment >= last:
            found[name] = moment - last
            last = moment
    found["start of musterd, last node"] = total - last
    return found
