"""The shorter rehearsal of `--profile`, which needs neither Terraform, IAM nor Systems Manager.

It launches instances with an existing role. They run node.sh, and report on their serial consoles.
"""

import argparse
import re
import secrets
from functools import partial
from pathlib import Path

from muster.aws import Aws
from muster.commands.token import BYTES
from muster.errors import ClientError
from muster.image.launch import members, request
from muster.rotation.tokens import written
from muster_rehearsal.clock import Clock
from muster_rehearsal.deployment import SIZE
from muster_rehearsal.ownership import Owner
from muster_rehearsal.report import Report
from muster_rehearsal.resources import CLUSTER_TAG, secret_name

KINDS = ("aws_instance", "aws_secretsmanager_secret")
LINE = re.compile(r"muster-rehearsal \d+ (\S+) (ok|failed|says) ?(.*)")


def user_data(*, founder: bool) -> str:
    """Return the program that a node runs at its first boot."""
    text = Path(__file__).with_name("node.sh").read_text(encoding="utf-8")
    return text if founder else text.replace("FOUNDER=yes", "FOUNDER=no")


class Rehearsal:
    """One run with the command-line options."""

    def __init__(
        self, aws: Aws, options: argparse.Namespace, owner: Owner, report: Report, clock: Clock
    ) -> None:
        self._aws, self._options, self._owner = aws, options, owner
        self._report, self._clock = report, clock
        self._launched: list[str] = []
        self._reporters: dict[str, str] = {}  # step -> the instance that has done it

    def run(self) -> None:
        """Run every step except the removal. Raises ClientError."""
        with self._report.step("launch"):
            self._create_token()
            self._launch(SIZE, founder=True)
        for name in ("healthy", "doctor", "fence-test"):
            with self._report.step(name):
                self._wait_for(name)
        with self._report.step("replaced"):
            lost = next(each for each in self._launched if each != self._reporters["fence-test"])
            self._aws.change(f"terminate {lost}", "ec2", "terminate_instances", InstanceIds=[lost])
            self._launch(1, founder=False)
            self._wait_for("replaced")

    def _create_token(self) -> None:
        """The first node would create it without the run's tag."""
        self._aws.call(
            "secretsmanager",
            "create_secret",
            Name=secret_name(self._owner.cluster),
            SecretString=written(secrets.token_bytes(BYTES)),
            Tags=self._owner.tag_list(**{CLUSTER_TAG: self._owner.cluster}),
        )

    def _launch(self, count: int, *, founder: bool) -> None:
        subnet = next(iter(self._options.subnet), None)
        own = {"subnet": subnet, "key_name": None, "tag": ()}
        options = argparse.Namespace(**{**vars(self._options), **own})
        params = request(options, user_data(founder=founder).encode(), count, str(SIZE))
        for each in params["TagSpecifications"]:
            each["Tags"] += self._owner.tag_list()
        made = self._aws.call("ec2", "run_instances", **params)["Instances"]
        self._launched += [each["InstanceId"] for each in made]

    def _wait_for(self, step: str) -> None:
        self._clock.wait(step, partial(self._is_reported, step), self._options.timeout)

    def _is_reported(self, step: str) -> bool:
        for each in members(self._aws, self._owner.cluster):
            asked = {"InstanceId": each["InstanceId"], "Latest": True}
            output = self._aws.call("ec2", "get_console_output", **asked).get("Output", "")
            lines = LINE.findall(output)
            for name, result, rest in lines:
                if result == "ok":
                    self._reporters.setdefault(name, each["InstanceId"])
                elif (name, result) == (step, "failed"):
                    said = (line[2].strip() for line in lines if line[:2] == (step, "says"))
                    what = f"{step} failed on {each['InstanceId']} {rest.strip()}"
                    raise ClientError(what, why="\n    ".join(said))
        return step in self._reporters
