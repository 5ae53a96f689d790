"""Fault points on real nodes: arms them in the helpers, and reads their journal entries."""

import re
from collections.abc import Iterable
from typing import Any

from muster_common.paths import HELPER_STATE
from muster_helper.system.fault_points import FOLDER
from muster_lab.client import Lab

POINTS_FOLDER = f"{HELPER_STATE}/{FOLDER}"
HELPERS = (
    *("journalctl", "--follow", "--lines=all", "--identifier=muster-helper"),
    *("--output=json", "--output-fields=MESSAGE"),
)
"""The command whose output `point_of` parses."""


_TOLD = re.compile(r"fault point (\S+): process (\d+) gets SIGSTOP")
_ORDER = "fault-order"


def linked(points: Iterable[str]) -> dict[str, str]:
    """Return the `files` of a launch whose nodes follow `arm` and `disarm` at these points.

    The points are links into the witness folder. A power cut therefore neither loses an order nor
    brings one back, and nothing on the node's disk has to be flushed.
    """
    links = (f"L {POINTS_FOLDER}/{point} - - - - /var/log/lab/{_ORDER}\n" for point in points)
    return {"/etc/tmpfiles.d/fault-points.conf": f"d {HELPER_STATE} 0700\n" + "".join(links)}


def arm(lab: Lab, node: str) -> None:
    """Make a node's helper stop itself at each linked point, once in a boot."""
    (lab.witness(node) / _ORDER).write_text("stop")


def disarm(lab: Lab, node: str) -> None:
    """Let a node's helper pass the linked points."""
    (lab.witness(node) / _ORDER).unlink(missing_ok=True)


def point_of(event: dict[str, Any]) -> tuple[str, str]:
    """Return the point at which a helper stopped and its process id; empty for any other event."""
    told = _TOLD.search(str(event.get("MESSAGE", "")))
    return (told[1], told[2]) if told else ("", "")
