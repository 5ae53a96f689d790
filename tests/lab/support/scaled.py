"""An example of the module on the lab: its variables, and the nodes of its Auto Scaling group."""

import itertools
import json

from observe import ids, status, wait_for, wait_until
from opentofu import PLACEHOLDER_TABLE, Tofu

IMAGE, NEXT_IMAGE = "ami-00000000000000001", "ami-00000000000000003"
DENIED = {"UnauthorizedOperation", "AccessDenied", "AccessDeniedException"}
SIZE = 3


def denied(lab):
    """Return the actions that IAM has denied.

    A read of a secret that is yet to be created does not count: it has no ARN to be allowed by.
    """
    calls = lab.calls()
    created = max((at for at, call in enumerate(calls) if call.action == "CreateSecret"), default=0)
    early = (call for call in calls[:created] if call.action != "GetSecretValue")
    return {call.action for call in (*early, *calls[created:]) if call.outcome in DENIED}


def aws(lab, command, query, *words):
    return json.loads(lab.aws(*command.split(), "--query", query, *words).stdout)


def prepared(lab, scratch, example, replacements):
    """Return an example for the lab's VPC, with these replacements in its muster.toml."""
    tofu = Tofu.prepared(scratch, f"examples/{example}")
    tofu.use_lab(lab)
    [table] = aws(lab, "ec2 describe-route-tables", "RouteTables[].RouteTableId")
    tofu.fill_spec({PLACEHOLDER_TABLE: table, **replacements})
    subnets = aws(lab, "ec2 describe-subnets", "Subnets")
    tofu.variables = {
        "vpc_id": subnets[0]["VpcId"],
        "subnet_ids": [each["SubnetId"] for each in subnets],
        "image_id": IMAGE,
    }
    return tofu


def members(lab):
    """Return the group's instances, oldest first."""
    return [node for node in lab.nodes() if node.lifecycle_state]


def settled(lab, without=(), timeout=1800, goal="healthy"):
    """Return the nodes once the group has replaced `without`, rests, and the cluster is healthy.

    Each replacement has its own `timeout`, because it may install all packages.
    """

    def count_old():
        return len({*ids(members(lab))} & {*ids(without)})

    def is_settled():
        found = members(lab)
        states = [(node.lifecycle_state, node.state) for node in found]
        return states == [("InService", "running")] * SIZE and not {*ids(found)} & {*ids(without)}

    while (left := count_old()) > 1:
        wait_until(lab, lambda: count_old() < left, f"one of {left} old nodes has left", timeout)
    wait_until(lab, is_settled, "the group has replaced its instances", timeout)
    wait_for(lab, goal, ids(members(lab)), timeout)
    return members(lab)


def holders(lab):
    """Return the ids of the instances that have had the address, in order."""
    calls = lab.calls(action="ReplaceRoute")
    return [name for name, _ in itertools.groupby(c.caller for c in calls if c.outcome == "ok")]


def fences(lab):
    return [call for call in lab.calls(action="StopInstances") if call.outcome == "ok"]


def uuid(lab):
    return status(lab, members(lab)[0].instance_id)["cluster"]["uuid"]
