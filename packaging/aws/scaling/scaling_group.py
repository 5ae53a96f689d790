#!/usr/bin/env python3
"""Keeps an EC2 Auto Scaling group in sync with the cluster that its instances form.

systemd runs it as root on every node every ten seconds (README.md), with muster's own Python. It
needs only muster and the aws command.
"""

import json
import os
import subprocess
import sys
import time
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

JOINING, LEAVING = "Pending:Wait", "Terminating:Wait"
HOOKS = {JOINING: "muster-joined", LEAVING: "muster-leaving"}
AWAY = 900.0  # seconds that a fenced node may take to come back, before the group replaces it
SOURCE_CHECK = "spec-source-dest-check-on"  # musterd's code
STOPPED_SINCE = Path(os.environ.get("RUNTIME_DIRECTORY", "/run/muster-scaling-group"), "stopped")


def main() -> int:
    """Report the state of this node and of the others to the group."""
    shown = _run("muster", "status", "--json")
    status = json.loads(shown.stdout) if shown.returncode == 0 else {}
    own = status.get("self", {}).get("instance_id")
    if not own:
        return 0  # musterd is starting or restarting
    found = aws("autoscaling", "describe-auto-scaling-instances", "--instance-ids", own)
    for here in found["AutoScalingInstances"]:
        group = here["AutoScalingGroupName"]
        try:
            for_this_node(group, own, here["LifecycleState"], status)
        finally:  # `muster leave` may be refused until another instance is replaced
            for_the_others(group, status)
    return 0


def for_this_node(group: str, own: str, state: str, status: Any) -> None:
    """Complete this node's lifecycle hook once it has joined or left the cluster."""
    is_member = status["phase"] == "formed"
    if SOURCE_CHECK in {status.get("code"), *(each["code"] for each in status.get("findings", []))}:
        accept_overlay_addresses(own)
    if state == LEAVING and is_member:
        _run("muster", "leave", "--wait").check_returncode()
    if state == LEAVING or (state == JOINING and is_member):
        end_hook(group, own, state, "CONTINUE")


def accept_overlay_addresses(own: str) -> None:
    """Turn off this instance's source/destination check, which a launch template cannot do."""
    for instance in described([own]).values():
        for each in instance["NetworkInterfaces"]:
            if each["Attachment"]["DeviceIndex"] == 0 and each["SourceDestCheck"]:
                named = ["--network-interface-id", each["NetworkInterfaceId"]]
                aws("ec2", "modify-network-interface-attribute", *named, "--no-source-dest-check")


def for_the_others(group: str, status: Any) -> None:
    """Have the group replace the instances that will not come back.

    Every node reports terminated instances. All other cases are left to the conductor, which has
    quorum, because a stopped majority holds the cluster's data.
    """
    conductor = status["self"].get("conductor")
    silent = lost(status, datetime.now(timezone.utc)) if conductor else []  # noqa: UP017
    online = {node["instance_id"] for node in status["nodes"] if node["state"] == "online"}
    listed = aws("autoscaling", "describe-auto-scaling-groups", "--auto-scaling-group-names", group)
    absent = {
        one["InstanceId"]: one
        for each in listed["AutoScalingGroups"]
        for one in each["Instances"]
        if one["InstanceId"] not in {*online, status["self"]["instance_id"]}
    }
    instances = described(sorted(absent))
    overdue = stopped_for_long(instances)
    for instance_id, one in absent.items():
        stage = one["LifecycleState"]
        # EC2 forgets a terminated instance. One that it does not know yet is still joining.
        unknown = "terminated" if stage == "InService" else ""
        state = instances[instance_id]["State"]["Name"] if instance_id in instances else unknown
        is_off = state == "terminated" or (conductor and state == "stopped")
        is_over = is_off and (state == "terminated" or instance_id in overdue)
        is_over = is_over or instance_id in silent
        if stage == LEAVING and is_off:  # it cannot complete the hook itself
            end_hook(group, instance_id, stage, "CONTINUE")
        elif stage == JOINING and is_over:
            end_hook(group, instance_id, stage, "ABANDON")
        elif stage == "InService" and one["HealthStatus"] == "Healthy" and is_over:
            report(instance_id)


def lost(status: Any, now: datetime) -> list[str]:
    """Return the instance ids of the members that have not come back."""
    return [
        node["instance_id"]
        for node in status["nodes"]
        if node["state"] in {"offline", "unclean"}
        and node["last_heard"]
        and (now - moment(node["last_heard"])).total_seconds() > AWAY
    ]


def moment(text: str) -> datetime:
    """Parse a timestamp of `muster status`."""
    found = datetime.strptime(text, "%Y-%m-%dT%H:%M:%SZ")  # noqa: DTZ007 (the zone follows)
    return found.replace(tzinfo=timezone.utc)  # noqa: UP017 (Python 3.9)


def stopped_for_long(instances: dict[str, Any]) -> set[str]:
    """Return the instances that this node has seen stopped for longer than `AWAY`.

    musterd has no timestamp for a former member, or one that stopped before the daemon started.
    Each start changes the launch time, and so resets the count.
    """
    try:
        before = json.loads(STOPPED_SINCE.read_text())
    except (OSError, ValueError):
        before = {}
    now = time.monotonic()
    stops = {
        f"{instance_id} {one['LaunchTime']}": instance_id
        for instance_id, one in instances.items()
        if one["State"]["Name"] == "stopped"
    }
    since = {stop: before.get(stop, now) for stop in stops}
    STOPPED_SINCE.write_text(json.dumps(since))
    return {stops[stop] for stop, then in since.items() if now - then > AWAY}


def described(instance_ids: list[str]) -> dict[str, Any]:
    """Return EC2's descriptions of these instances, omitting unknown ones."""
    if not instance_ids:
        return {}
    named = json.dumps([{"Name": "instance-id", "Values": instance_ids}])
    answer = aws("ec2", "describe-instances", "--filters", named)
    return {one["InstanceId"]: one for each in answer["Reservations"] for one in each["Instances"]}


def report(instance_id: str) -> None:
    """Have the group replace an instance."""
    health = ["--instance-id", instance_id, "--health-status", "Unhealthy"]
    _tell(f"{instance_id} is reported as unhealthy", "set-instance-health", *health)


def end_hook(group: str, instance_id: str, stage: str, result: str) -> None:
    """Complete an instance's lifecycle action."""
    hook = ["--lifecycle-hook-name", HOOKS[stage], "--lifecycle-action-result", result]
    of = ["--auto-scaling-group-name", group, "--instance-id", instance_id]
    _tell(f"{HOOKS[stage]} of {instance_id} is ended", "complete-lifecycle-action", *hook, *of)


def aws(*words: str) -> Any:
    """Run an aws command and return its response."""
    done = _run("aws", *words, "--output", "json")
    done.check_returncode()
    return json.loads(done.stdout or "{}")


def _tell(done: str, *words: str) -> None:
    """Tell the group something. It refuses if another node was faster; the next run looks again."""
    if _run("aws", "autoscaling", *words, "--output", "json").returncode == 0:
        sys.stdout.write(f"{done}\n")


def _run(*command: str) -> "subprocess.CompletedProcess[bytes]":
    return subprocess.run(command, stdout=subprocess.PIPE, check=False)  # noqa: S603 (no shell)


if __name__ == "__main__":
    sys.exit(main())
