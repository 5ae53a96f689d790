"""EC2's view of a cluster's instances: the nodes to query, and a fallback if none responds."""

import argparse
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress

from muster.aws import Answer, Aws
from muster.display.layout import BAD, FAINT, GOOD, Column, Screen, host
from muster.errors import ClientError

RUNNING = "running"
Row = dict[str, str]
_NAME = r"[A-Za-z0-9_][A-Za-z0-9_-]{0,31}"  # EC2's filters treat * and ? as wildcards


def connect(options: argparse.Namespace, verb: str, policy: str) -> Aws:
    """Return the account for `--cluster` and `--region`. Raises ClientError."""
    if not re.fullmatch(_NAME, options.cluster):
        raise ClientError(
            f"{options.cluster!r} is not a cluster name",
            why="a name has 1 to 32 letters, digits, _ and -",
            fix="use the value of the instances' tag muster:cluster",
        )
    return Aws(options.region, command=f"muster {verb} --cluster", policy=policy)


def of_cluster(aws: Aws, cluster: str) -> list[Row]:
    """Return the result of `tagged`. Raises ClientError if it is empty."""
    found = tagged(aws, cluster)
    if not found:
        raise ClientError(
            f"no instance in {aws.region} has the tag muster:cluster={cluster}",
            fix="check the name, --region, and the account: aws sts get-caller-identity",
        )
    return found


def running(instances: Sequence[Row]) -> list[str]:
    """Return the ids of the running instances."""
    return [one["instance_id"] for one in instances if one["state"] == RUNNING]


def tagged(aws: Aws, cluster: str) -> list[Row]:
    """Return the instances with the cluster's tag, longest running first. Raises ClientError."""
    filters = [{"Name": "tag:muster:cluster", "Values": [cluster]}]
    reservations = aws.each("ec2", "describe_instances", "Reservations", Filters=filters)
    found = [one for reservation in reservations for one in reservation["Instances"]]
    found.sort(key=lambda one: (str(one.get("LaunchTime", "")), one["InstanceId"]))
    return [
        {
            "instance_id": one["InstanceId"],
            "name": host(one.get("PrivateDnsName", "")),
            "address": one.get("PrivateIpAddress", ""),
            "zone": one.get("Placement", {}).get("AvailabilityZone", ""),
            "state": one["State"]["Name"],
            "reason": one.get("StateTransitionReason", ""),
        }
        for one in found
    ]


def detailed(aws: Aws, instances: Sequence[Row], failures: Mapping[str, str]) -> list[Row]:
    """Add EC2's status checks, and the reason why a running instance did not respond."""
    asked = running(instances)
    checks: dict[str, str] = {}
    with suppress(ClientError):  # the states are worth showing without them
        for start in range(0, len(asked), 100):  # the API's limit per call
            ids = asked[start : start + 100]
            answer = aws.call("ec2", "describe_instance_status", InstanceIds=ids)
            checks |= {one["InstanceId"]: _checks(one) for one in answer["InstanceStatuses"]}
    return [
        one
        | {"checks": checks.get(one["instance_id"], "")}
        | {"reason": failures.get(one["instance_id"], one["reason"])}
        for one in instances
    ]


def _checks(status: Answer) -> str:
    kinds = {"system": "SystemStatus", "instance": "InstanceStatus", "EBS": "AttachedEbsStatus"}
    results = {kind: status.get(key, {}).get("Status", "ok") for kind, key in kinds.items()}
    return ", ".join(f"{kind} {said}" for kind, said in results.items() if said != "ok") or "ok"


def draw(cluster: str, instances: Sequence[Row], screen: Screen) -> list[str]:
    """Return the lines of EC2's view."""
    count = len(running(instances))
    screen.line("Cluster", f"{cluster}: no node answers", BAD)
    screen.heading("EC2", f"{count} of {len(instances)} instances running")
    paints = [GOOD if one["state"] == RUNNING else BAD for one in instances]

    def column(name: str, key: str, drop: int = 0) -> Column:
        return Column(name, [(one[key] or "-", "") for one in instances], drop=drop)

    states = [(one["state"], paint) for one, paint in zip(instances, paints, strict=True)]
    screen.table(
        [
            column("INSTANCE", "instance_id"),
            column("ADDRESS", "address", drop=2),
            column("ZONE", "zone", drop=1),
            Column("STATE", states),
            column("CHECKS", "checks"),
        ]
    )
    screen.lines.append("")
    for one in instances:
        if one["reason"]:
            screen.item((one["instance_id"], FAINT), one["reason"])
    return screen.lines
