"""Three members lose their majority. tests/sim/test_bad_days.py has each condition of a repair."""

import time

import pytest

from incidents import served_by, terminate
from kinds.web import TRIO
from muster_common.messages.cloud.aws import SECRET_RESTORED
from muster_common.messages.cluster import repairs as messages
from muster_demo.cluster import CLUSTER
from observe import ids, status
from repairs import keeps_waiting, repaired, repairs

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
