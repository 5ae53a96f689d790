"""A fake cluster as seen through Systems Manager: a program that responds in place of musterd."""

import json
import os
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

from fake_ec2 import Instance, Region, State
from muster.cluster.root_helper import PROGRAM
from muster_common.messages.tables.shared_disks import VOLUME_ATTACHED_ELSEWHERE

ANSWER = """#!/bin/sh
case "$1" in
status) cat "$0.status" ;;
leave) case "$2 $3" in
    --check*) [ ! -e "$0.old" ] || exit 2; [ ! -e "$0.needed" ] ;;
    *--accept-data-loss) echo "$2" >> "$0.left" ;;
    *) [ ! -e "$0.needed" ] && echo "$2" >> "$0.left" ;;
    esac ;;
wait) ! grep -q '"severity": "error"' "$0.status" || { echo "not healthy" >&2; exit 3; } ;;
esac
"""


@dataclass
class Cluster:
    """The nodes' side: a running node is a member until it is asked to leave.

    Attributes:
        region: whose instances.
        program: what answers to `muster` on every node.
        trouble: what musterd finds wrong.
        standby: instances on standby.
        size: members; every further instance becomes a remote node.
        has_disk: whether a shared disk is attached to every instance, even just after its end.
    """

    region: Region
    program: Path
    trouble: str = ""
    standby: set[str] = field(default_factory=set)
    left: list[str] = field(default_factory=list)  # instances that were asked to leave, in order
    most: int = 0  # members at one time
    size: int = 99
    has_disk: bool = False
    remotes: set[str] = field(default_factory=set)
    activities: list[dict[str, str]] = field(default_factory=list)
    marks: list[str] = field(default_factory=list)  # what the helper was told about the roll

    @classmethod
    def on(cls, region: Region, folder: Path) -> "Cluster":
        """Put the program into a folder."""
        program = folder / "bin" / "muster"
        program.parent.mkdir()
        program.write_text(ANSWER)
        program.chmod(0o755)
        return cls(region, program)

    def answer(self, _instance_id: str, script: str) -> tuple[int, str, str]:
        """Run a script of Systems Manager, on the node that has it."""
        if script.startswith(f"{PROGRAM} roll "):
            self.marks.append(script.split()[2])
        script = script.replace(PROGRAM, "false")  # as on a node of an older release
        files = {name: self.program.with_name(f"muster.{name}") for name in ("status", "left")}
        files["status"].write_text(json.dumps(self.status()))
        files["left"].write_text("")
        path = f"{self.program.parent}:{os.environ['PATH']}"
        done = subprocess.run(
            ["sh", "-c", script], env={"PATH": path}, capture_output=True, text=True, check=False
        )
        leaving = files["left"].read_text().split()
        self.left += [
            one.instance_id for one in self._nodes() if {one.hostname, one.instance_id} & {*leaving}
        ]
        return done.returncode, done.stdout, done.stderr

    def _nodes(self) -> list[Instance]:
        running = [one for one in self.region.describe() if one.state is State.RUNNING]
        return [one for one in running if one.instance_id not in self.left]

    def _members(self) -> list[Instance]:
        """Return the members; an instance that joins after them is a remote node for good."""
        joined = [one for one in self._nodes() if one.instance_id not in self.remotes]
        self.remotes |= {one.instance_id for one in joined[self.size :]}
        return joined[: self.size]

    def status(self) -> dict[str, object]:
        """What musterd says."""
        members = self._members()
        self.most = max(self.most, len(members))
        nodes = [
            {
                "instance_id": one.instance_id,
                "name": one.hostname,
                "phase": "formed",
                "online": True,
                "state": "online" if one in self._nodes() else "",
                "role": "remote" if one.instance_id in self.remotes else "member",
                "standby": one.instance_id in self.standby,
            }
            for one in self.region.describe()
            if one.state is State.RUNNING
        ]
        problems = [{"severity": "error", "what": self.trouble}] if self.trouble else []
        for former in self.left[-1:] if self.has_disk else ():
            attached = VOLUME_ATTACHED_ELSEWHERE(disk="data", volume="vol-1", instance=former)
            problems.append({"severity": "error", "what": attached.sentence, "code": attached.code})
        holder, dc = members[0].hostname, members[:2][-1].hostname
        return {
            "phase": "formed",
            "cluster": {"dc": dc},
            "nodes": nodes,
            "findings": problems,
            "activities": self.activities,
            "resources": [{"id": "vip", "node": holder}],
        }
