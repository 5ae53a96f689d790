"""Three members lose their majority. tests/sim/test_bad_days.py has each condition of a repair."""

import time

import pytest

from incidents import DENIED, served_by, terminate, went_down
from kinds.web import TRIO, TRIO13
from muster_common.messages.cloud.aws import SECRET_RESTORED
from muster_common.messages.cluster import repairs as messages
from muster_demo.cluster import CLUSTER
from muster_helper.repair.hung import IMPAIRED_FOR
from observe import ids, status
from repairs import finding, keeps_waiting, repaired, repairs, reported

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO), pytest.mark.timeout(900)]


def secrets(cluster, action, *arguments):
    words = ("secretsmanager", action, "--secret-id", f"musterd/{CLUSTER}", *arguments)
    return cluster.lab.aws(*words).stdout


@pytest.mark.destructive
def test_survivor_waits_for_a_stopped_majority_and_continues_once_it_is_terminated(cluster):
    """The token's secret is deleted too, so the replacements need the survivor to restore it."""
    lab, survivor = cluster.lab, cluster.others(cluster.holder())[0]
    lost = ids(cluster.others(survivor))
    for node in lost:
        lab.stop(node)
    keeps_waiting(cluster.until, lab, survivor, messages.MAJORITY_AWAITED)
    assert {lab.node(node).state for node in lost} == {"stopped"}

    began, token = time.time(), secrets(cluster, "get-secret-value", "--query", "SecretString")
    secrets(cluster, "delete-secret", "--force-delete-without-recovery")
    terminate(cluster, *cluster.others(survivor))
    cluster.launch(2)
    repaired(cluster, survivor, messages.QUORUM_RESTORED.code, began, 300)
    served_by(cluster, cluster.nodes)
    cluster.healthy(300)
    members = status(lab, survivor.instance_id)["nodes"]
    assert {one["instance_id"] for one in members} == set(ids(cluster.nodes))
    assert secrets(cluster, "get-secret-value", "--query", "SecretString") == token
    assert repairs(lab, survivor, began).count(SECRET_RESTORED.code) == 1


@pytest.mark.kind(TRIO13)
def test_hung_majority_is_restarted_only_on_ec2s_verdict(cluster):
    lab, survivor, mark = cluster.lab, cluster.others(cluster.holder())[0], cluster.mark()
    hung = cluster.others(survivor)
    lab.fault("DescribeInstanceStatus", **DENIED)
    for node in ids(hung):
        lab.freeze(node)

    def wait():
        return finding(lab, survivor, messages.MAJORITY_AWAITED)

    cluster.until(lambda: "DescribeInstanceStatus" in wait().get("what", ""), "it names the right")
    assert "aws ec2 stop-instances" in wait()["cure"]
    assert "terminate-instances" not in str(status(lab, survivor.instance_id)["findings"])

    lab.clear_faults()
    reported(cluster, messages.HUNG_AWAITED.code, [survivor])
    cluster.until(lambda: any(lab.node(n).machine != "frozen" for n in ids(hung)), "a fence", 240)
    assert time.time() - mark.at > IMPAIRED_FOR
    served_by(cluster, cluster.nodes, 180)
    cluster.healthy(180)
    assert set(repairs(lab, survivor, mark.at)) == {messages.HUNG_RESTARTED.code}
    assert went_down(cluster, mark) == hung
