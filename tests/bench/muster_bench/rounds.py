"""Shared by both sides of a round: fresh nodes, timing, CPU accounting and the final check."""

import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from fake_ec2.ports import MachineError
from muster_lab.client import Lab
from muster_lab.image import Image
from muster_lab.layout import CGROUPS
from muster_lab.role import FULL_ACCESS
from muster_lab.views import Node

SIZE = 3
NAME = "bench"
PRIVATE = "10.0.0.100"
REGION = "eu-west-1"
LIMIT = 300
"""Seconds that one side of a round may take."""


@dataclass
class Round:
    """The measurements of one founding.

    Attributes:
        seconds: from the first command until everything is running and usable.
        cpu: CPU seconds of all nodes in that time.
        parts: seconds of each part, in order; they add up to `seconds`.
        load: the machine's 1-minute load average at the start.
    """

    seconds: float
    cpu: float
    parts: dict[str, float]
    load: float


@dataclass
class Stopwatch:
    """Splits the time since its creation into named parts."""

    begun: float = field(default_factory=time.monotonic)
    parts: dict[str, float] = field(default_factory=dict)

    def lap(self, name: str) -> None:
        """End the current part."""
        self.parts[name] = time.monotonic() - self.begun - sum(self.parts.values())


@contextmanager
def fresh(
    lab: Lab, built: Image, user_data: str | None, size: int = SIZE
) -> Iterator[tuple[list[Node], str]]:
    """Provide booted, idle nodes without a cluster, and an Elastic IP; remove them afterwards."""
    lab.down()
    try:
        lab.start(built, region=REGION)
        elastic = lab.allocate_address(NAME)
        if user_data is None:  # the guide's script
            lab.enforce(FULL_ACCESS)
        nodes = lab.launch(
            size,
            tags={"muster:cluster": NAME},
            user_data=None if user_data is None else user_data.format(elastic=elastic).encode(),
        )
        lab.wait_boot()
        yield nodes, elastic
    finally:
        lab.down()


def everywhere(
    lab: Lab, nodes: Sequence[Node], script: str, stdin: str = "", limit: float = LIMIT
) -> None:
    """Run a shell script on all nodes in parallel, with a timeout of `limit` seconds each.

    Raises:
        MachineError: it failed on a node.
        subprocess.TimeoutExpired: it timed out.
    """
    running = [
        (
            each,
            subprocess.Popen(
                lab.node_command(each.instance_id, ["sh", "-euc", script]),
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
            ),
        )
        for each in nodes
    ]
    for _, process in running:
        assert process.stdin is not None
        process.stdin.write(stdin)
        process.stdin.close()
        process.stdin = None
    for each, process in running:
        said, _ = process.communicate(timeout=limit)
        if process.returncode:
            raise MachineError(f"{each.hostname}: ended with {process.returncode}: {said[-1500:]}")


def cpu(lab: Lab, unit: str = "") -> float:
    """Return the CPU seconds that the lab's nodes have used so far (cgroup v2, cpu.stat).

    Args:
        lab: the lab.
        unit: count only this systemd unit, since its last start.
    """
    groups = CGROUPS / "unified" if (CGROUPS / "unified").exists() else CGROUPS
    below = f"payload/system.slice/{unit}/" if unit else ""
    total = 0.0
    for stat in groups.glob(f"{lab.layout.prefix}i-*/{below}cpu.stat"):
        words = dict(line.split() for line in stat.read_text(encoding="ascii").splitlines())
        total += int(words["usage_usec"]) / 1e6
    return total


def load() -> float:
    """Return the 1-minute load average."""
    return float(Path("/proc/loadavg").read_text(encoding="ascii").split()[0])


def must_answer(lab: Lab, elastic: str) -> None:
    """Check that the address responds, from inside and outside the VPC."""
    lab.outside("ping", "-c1", "-W2", PRIVATE)
    lab.outside("ping", "-c1", "-W2", elastic, place="internet")
