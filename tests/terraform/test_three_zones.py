"""The real AWS provider applies the three-zone example to the lab, and nobody repairs it.

The nodes run under the role that the module creates. The tests run in order, each from a
healthy cluster.
"""

import pytest

from clusters import Cluster
from grown import assert_one_cluster
from muster_bench.visits import visited
from observe import own_lab, until_calls, wait_until
from scaled import DENIED, aws, holders, prepared, settled, uuid

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(3000)]

ADDRESS = "192.168.100.10"
LISTS = {
    "autoscaling describe-auto-scaling-groups": "AutoScalingGroups[].AutoScalingGroupName",
    "ec2 describe-instances": "Reservations[].Instances[?State.Name!='terminated'][].InstanceId",
    "ec2 describe-launch-templates": "LaunchTemplates[].LaunchTemplateName",
    "ec2 describe-network-interfaces": "NetworkInterfaces[].NetworkInterfaceId",
    "ec2 describe-placement-groups": "PlacementGroups[].GroupName",
    "ec2 describe-route-tables": "RouteTables[].Routes[?GatewayId!='local'][]",
    "ec2 describe-security-groups": "SecurityGroups[?GroupName!='default'].GroupName",
    "ec2 describe-volumes": "Volumes[].VolumeId",
    "events list-rules": "Rules[].Name",
    "iam list-instance-profiles": "InstanceProfiles[].Arn",
    "iam list-roles": "Roles[].Arn",
    "secretsmanager list-secrets": "SecretList[].Name",
    "cloudwatch describe-alarms": "MetricAlarms[].AlarmName",
    "sns list-topics": "Topics[].TopicArn",
    "ssm list-documents": "DocumentIdentifiers[].Name",
}


def account(lab):
    return {command: aws(lab, command, query) for command, query in LISTS.items()}


def holder(lab):
    return lab.node(holders(lab)[-1])


def assert_serves(lab, cluster, nodes):
    assert_one_cluster(Cluster(lab, nodes, cluster))
    with visited(lab, ADDRESS) as visits:
        wait_until(lab, visits.answers, "nginx answers", 120)


@pytest.fixture(scope="module")
def lab():
    with own_lab("tofu") as lab:
        yield lab


@pytest.fixture(scope="module")
def tofu(lab, tmp_path_factory):
    tofu = prepared(lab, tmp_path_factory.mktemp("tofu"), "three-zones", {})
    tofu.apply()
    return tofu


@pytest.fixture
def nodes(lab, tofu):  # noqa: ARG001 - it launches them
    return settled(lab)


def test_state_has_no_token_and_a_second_plan_is_empty(tofu, nodes):
    assert len({node.zone for node in nodes}) == 3
    assert "mst1_" not in tofu.state()
    assert tofu.changes() == {}


def test_two_nodes_terminated_at_once_are_replaced(lab, nodes):
    cluster, launched = uuid(lab), len(lab.nodes())
    lost = sorted(nodes, key=lambda node: node != holder(lab))[:2]
    for node in lost:
        lab.terminate(node.instance_id, wait=False)
    after = settled(lab, without=lost)
    assert len(lab.nodes()) == launched + 2
    assert_serves(lab, cluster, after)


def test_the_roles_allow_all_that_nodes_and_runbook_call(lab, nodes):
    until_calls(lab, lambda calls: calls[-1].outcome == "ok", action="PutMetricData")
    assert {call.action for call in lab.calls() if call.outcome in DENIED} == set()
    stop = ("aws", "ec2", "terminate-instances", "--region", "eu-west-1", "--dry-run")
    node = nodes[0].instance_id
    assert "Unauthorized" in lab.run(node, *stop, "--instance-ids", node, check=False).stderr


def test_destroy_leaves_nothing(lab, tofu):
    assert all(account(lab).values())
    tofu.apply("-destroy")
    assert account(lab) == {command: [] for command in LISTS}
