"""Gets a report from any node of a cluster, or shows EC2's view and fails."""

import argparse
import json
from collections.abc import Sequence

from muster.aws import Aws
from muster.cli import advice
from muster.cli.context import Context
from muster.errors import ClientError, UnreachableError
from muster.workstation import instances, launches, ssm
from muster.workstation.instances import RUNNING, Row
from muster_api.constants import SCHEMA
from muster_api.json_fields import Document


def fetch(
    options: argparse.Namespace,
    context: Context,
    report: str,
    since: str = "",
    *,
    aws: Aws | None = None,
) -> Document:
    """Return a node's `muster REPORT --json`; without --json, its fixes suit a workstation.

    Raises:
        UnreachableError: no node responds; EC2's view has been printed.
        ClientError: AWS rejects the request, or the cluster or node does not exist.
    """
    cluster = options.cluster
    aws = aws or instances.connect(options, report, ssm.POLICY)
    if report == "status":
        context.complain(*(f"muster: {each}" for each in launches.failed_launches(aws, cluster)))
    chosen = _chosen(instances.of_cluster(aws, cluster), options.node)
    parameters = {"report": report} | ({"since": since} if since else {})
    outcome = ssm.Inquiry(aws, cluster, parameters).ask(instances.running(chosen))
    if outcome.document is not None:
        context.complain(*(f"muster: {name}: {why}" for name, why in outcome.failures.items()))
        if report != "status":  # a status names its node
            context.complain(f"muster: answered by {outcome.instance_id}")
        if options.json:
            return outcome.document
        adapted = advice.adapt_document(outcome.document, options, outcome.instance_id)
        if "`sudo " in json.dumps(adapted):
            login = f"aws ssm start-session --region {aws.region} --target {outcome.instance_id}"
            context.complain(f"muster: for a fix with sudo, log in: {login}")
        return adapted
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
