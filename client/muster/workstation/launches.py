"""Why a cluster lacks a node: its group cannot launch one, or an instance cannot install muster.

No node knows of either. These calls only add an explanation, so their errors are ignored: the
caller's policy need not allow them.
"""

import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta

from muster.aws import VCPU_QUOTA, Answer, Aws
from muster.errors import ClientError
from muster.workstation import instances

_FAILED = {"Failed", "Cancelled"}
_RECENT = timedelta(minutes=15)
# What the module's install.sh prints after an attempt.
_ATTEMPT = re.compile(r"muster: the installation failed|muster is not installed|muster: installed")
_CLOUD_INIT = re.compile(r"^.*?cloud-init\[\d+\]: ?")
_KERNEL = re.compile(r"\[ *\d+\.\d+\] ")
_LINES, _WIDTH = 4, 200  # of the output that is quoted


def failed_launches(aws: Aws, cluster: str) -> Iterator[str]:
    """Yield a sentence for each Auto Scaling group of the cluster whose last launch has failed."""
    filters = [{"Name": "tag:muster:cluster", "Values": [cluster]}]
    with suppress(ClientError):
        found = aws.call_once("autoscaling", "describe_auto_scaling_groups", Filters=filters)
        for group in found["AutoScalingGroups"]:
            name = group["AutoScalingGroupName"]
            answer = aws.call_once(
                "autoscaling", "describe_scaling_activities", AutoScalingGroupName=name
            )
            if cause := launch_error(group, answer["Activities"], datetime.now(UTC)):
                advice = f" Raise the vCPU quota ({VCPU_QUOTA} for standard types) in {aws.region}."
                yield f"{name} cannot launch an instance: {cause}" + advice * ("vCPU" in cause)


def launch_error(group: Answer, activities: list[Answer], now: datetime) -> str:
    """Return AWS's message for the group's last launch, if that failed and still matters."""
    launches = [each for each in activities if each.get("Description", "").startswith("Launching")]
    if not launches:
        return ""
    last = max(launches, key=lambda each: (each["StartTime"], each["StatusCode"] in _FAILED))
    states = [each["LifecycleState"] for each in group.get("Instances", [])]
    # A group that is complete launches for a roll, which may have been cancelled since.
    is_short = states.count("InService") < group["DesiredCapacity"]
    is_recent = now - (last.get("EndTime") or last["StartTime"]) < _RECENT
    if last["StatusCode"] in _FAILED and (is_short or is_recent):
        return str(last.get("StatusMessage", last["Description"]))
    return ""


def failed_installations(aws: Aws, cluster: str, members: Collection[str] = ()) -> Iterator[str]:
    """Yield a sentence for each running instance, other than `members`, that fails to install."""
    with suppress(ClientError):
        for name in instances.running(instances.tagged(aws, cluster)):
            if name not in members:
                answer = aws.call_once("ec2", "get_console_output", InstanceId=name, Latest=True)
                if cause := installation_error(answer.get("Output", "")):
                    yield f"{name} cannot install muster: {cause}"


def installation_error(console: str) -> str:
    """Return the last lines of the last finished attempt, "" unless that has failed."""
    output: list[str] = []
    cause = ""
    for line in (_CLOUD_INIT.sub("", each).strip() for each in console.splitlines()):
        if _ATTEMPT.search(line):
            cause = (
                "" if line.endswith("muster: installed") else "; ".join(output[-_LINES:] or [line])
            )
            output = []
        elif line and not _KERNEL.match(line):
            output.append(line[:_WIDTH])
    return cause
