"""Gets a report from any node of a cluster, or shows EC2's view and fails."""

import argparse
import json
import re
from collections.abc import Sequence

from muster.cli.context import Context
from muster.errors import ClientError, UnreachableError
from muster.image.aws import Aws
from muster.workstation import instances, ssm
from muster.workstation.instances import RUNNING, Row
from muster_api.constants import SCHEMA
from muster_api.json_fields import Document

_NAME = r"[A-Za-z0-9_][A-Za-z0-9_-]{0,31}"  # EC2's filters treat * and ? as wildcards


def fetch(options: argparse.Namespace, context: Context, report: str, since: str = "") -> Document:
    """Return a node's `muster REPORT --json`.

    Raises:
        UnreachableError: no node responds; EC2's view has been printed.
        ClientError: AWS rejects the request, or the cluster or node does not exist.
    """
    cluster = options.cluster
    if not re.fullmatch(_NAME, cluster):
        raise ClientError(
            f"{cluster!r} is not a cluster name",
            why="a name has 1 to 32 letters, digits, _ and -",
            fix="use the value of the instances' tag muster:cluster",
        )
    aws = Aws(options.region, command=f"muster {report} --cluster", policy="inspect-policy.json")
    found = instances.tagged(aws, cluster)
    if not found:
        raise ClientError(
            f"no instance in {aws.region} has the tag muster:cluster={cluster}",
            fix="check the name, --region, and the account: aws sts get-caller-identity",
        )
    chosen = _chosen(found, options.node)
    parameters = {"report": report} | ({"since": since} if since else {})
    running = [one["instance_id"] for one in chosen if one["state"] == RUNNING]
    outcome = ssm.Inquiry(aws, cluster, parameters).ask(running)
    if outcome.document is not None:
        context.complain(*(f"muster: {name}: {why}" for name, why in outcome.failures.items()))
        if report != "status":  # a status names its node
            context.complain(f"muster: answered by {outcome.instance_id}")
        return outcome.document
    view = instances.detailed(aws, chosen, outcome.failures)
    if options.json:
        document = {"schema": SCHEMA, "unreachable": True, "cluster": {"name": cluster}}
        context.say(json.dumps({**document, "instances": view}, indent=2))
    else:
        context.say(*instances.draw(cluster, view, context.screen()))
    raise outcome.refusal or _silence(cluster, chosen, aws.region)


def _chosen(found: Sequence[Row], node: str | None) -> list[Row]:
    """Return the instances that `--node` names by id, address or EC2's host name; else all."""
    if node is None:
        return list(found)
    words = {node, node.partition(".")[0]} - {""}
    named = [one for one in found if words & {one["instance_id"], one["name"], one["address"]}]
    if not named:
        known = ", ".join(one["instance_id"] for one in found)
        raise ClientError(f"the cluster has no instance {node!r}", fix=f"use one of {known}")
    return named


def _silence(cluster: str, asked: Sequence[Row], region: str) -> UnreachableError:
    by_state = {one["state"]: one["instance_id"] for one in asked}
    stopped = " ".join(one["instance_id"] for one in asked if one["state"] == "stopped")
    if RUNNING in by_state:
        why = "EC2 shows running instances, so the service may still be up"
        fix = f"aws ec2 get-console-output --region {region} --instance-id {by_state[RUNNING]}"
    elif stopped:
        why = "no instance is running"
        fix = f"aws ec2 start-instances --region {region} --instance-ids {stopped}"
    else:
        why = "no instance is running"
        fix = "wait for instances that are starting or stopping; else see docs/recovery.md"
    return UnreachableError(f"no node of {cluster} answers", why=why, fix=fix)
