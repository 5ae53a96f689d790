"""What an action works with: its node, the cluster, and commands that may be refused."""

import random
import re
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cached_property
from math import inf
from pathlib import Path
from tempfile import TemporaryDirectory

from muster_chaos.checker import ChaosError
from muster_chaos.witnesses import Witnesses, existing
from muster_chaos.workloads import Workload
from muster_lab.client import Lab
from muster_lab.views import Node
from workstation import Workstation

LONGEST = 900.0  # seconds for a command


class RefusedError(Exception):
    """The cluster or its present state does not allow an action."""


@dataclass
class Target:
    """One step's view of the run."""

    lab: Lab
    workload: Workload
    witnesses: Witnesses
    node: Node
    seconds: float
    after_recovery: Callable[[], list[str]] = list  # returns the faults of the watchdog fallback
    began: float = field(default_factory=time.time)
    ended: float = inf  # after its undo

    @property
    def id(self) -> str:
        """The node's instance id."""
        return self.node.instance_id

    @property
    def now(self) -> Node:
        """The node's present state."""
        return self.lab.node(self.id)

    @cached_property
    def image(self) -> str:
        """A new image, with no broken unit. A repeated roll must name the same one."""
        return self.lab.broken_image()

    @cached_property
    def larger_size(self) -> int:
        """A GiB more, also for a repetition, until EC2's four modifications of a day are used."""
        return min(self.workload.size + 1, type(self.workload).size + 4)

    def run(self, script: str, stdin: str = "", node: Node | None = None) -> str:
        """Return a script's output; it may use $NODE, $SERVICE, $UNIT, $PROCESS and $LENGTH."""
        node = node or self.now
        if node.machine != "up":
            raise RefusedError(f"{node.hostname} is {node.machine}")
        names = (
            f"NODE={self.node.hostname} LENGTH={self.seconds} UNIT={self.workload.cluster}"
            f" SERVICE={self.workload.resource} PROCESS={self.workload.process}"
        )
        command = ("sh", "-euc", f"{names}; {script}")
        done = self.lab.run(node.instance_id, *command, stdin=stdin, check=False, timeout=LONGEST)
        judge_exit(done.returncode, done.stderr or done.stdout)
        return done.stdout

    def ask(self, script: str, stdin: str = "") -> None:
        """Run a script on another member, which is not always the same: it may be cut off."""
        others = [n for n in existing(self.lab) if n.machine == "up" and n.instance_id != self.id]
        self.run(script, stdin, random.choice(others) if others else None)

    def on_workstation(self, *words: str) -> str:
        """Return the output of a muster command outside the cluster."""
        with (
            TemporaryDirectory() as home,
            Workstation(self.lab, Path(home)).start(*words) as command,
        ):
            try:
                output, _ = command.communicate(timeout=LONGEST)
            except subprocess.TimeoutExpired:
                command.kill()
                output = "the command did not end"
        judge_exit(command.returncode, output)
        return output

    def until(self, wanted: Callable[[], object], what: str) -> None:
        """Wait for something that other steps may prevent."""
        deadline = time.monotonic() + 240
        while not wanted():
            if time.monotonic() > deadline:
                raise RefusedError(f"it did not happen that {what}")
            time.sleep(0.5)


def judge_exit(code: int, output: str) -> None:
    """Raise RefusedError if a command failed, and ChaosError if it was mistyped."""
    text = f"exit {code}: {' '.join(output.split())[-400:]}"
    mistakes = r"(?im)^usage:|--help|^sh: .*(not found|syntax error|parameter not set)"
    if code and re.search(mistakes, output):
        raise ChaosError(text)
    if code:
        raise RefusedError(text)
