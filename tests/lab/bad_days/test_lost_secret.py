"""The token's secret is lost: the members say so, and a replacement joins if it safely can."""

import pytest

from incidents import MUSTERD, served_by, terminate
from kinds.web import TRIO13
from muster_common.messages.cloud import aws as messages
from muster_demo.cluster import CLUSTER
from observe import ids
from repairs import finding, repairs, reported

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO13)]

SECRET = f"musterd/{CLUSTER}"
READ = ("get-secret-value", "--query", "SecretString")
DELETE = ("delete-secret", "--force-delete-without-recovery")


def secrets(cluster, action, *arguments):
    return cluster.lab.aws("secretsmanager", action, "--secret-id", SECRET, *arguments).stdout


@pytest.mark.destructive
def test_deleted_secret_is_restored_for_the_replacement_of_a_terminated_holder(cluster):
    lab, holder, before = cluster.lab, cluster.holder(), secrets(cluster, *READ)
    cluster.everywhere(f"systemctl stop {MUSTERD}")  # the failover does not need it
    lab.kill(holder.instance_id)
    terminate(cluster, holder)
    served_by(cluster, cluster.nodes)
    mark, members = cluster.mark(), cluster.nodes
    earlier = len(lab.calls(action="GetSecretValue"))
    cluster.everywhere(f"systemctl start {MUSTERD}")

    def have_the_token():
        return {one.caller for one in lab.calls(action="GetSecretValue")[earlier:]} >= {
            *ids(members)
        }

    cluster.until(have_the_token, "the members have read the token")
    secrets(cluster, *DELETE)
    reported(cluster, messages.SECRET_GONE.code)
    assert finding(lab, members[0], messages.SECRET_GONE)["severity"] == "error"
    cluster.launch()
    cluster.healthy(240)
    assert secrets(cluster, *READ) == before
    made = [code for node in members for code in repairs(lab, node, mark.at)]
    assert made.count(messages.SECRET_RESTORED.code) == 1
    assert cluster.disturbances(mark) == []
