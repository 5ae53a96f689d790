"""The token's secret is lost: the members say so, and a replacement joins if it safely can."""

import pytest

from incidents import MUSTERD, booted_again, served_by, spare_of, terminate
from kinds.web import TRIO13
from muster_common.messages import aws as messages
from muster_common.messages.cluster.health import MEMBERS_TOO_FEW
from muster_demo.cluster import CLUSTER
from observe import ids, status
from repairs import finding, repairs, reported

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO13)]

SECRET = f"musterd/{CLUSTER}"
DENIED = {"service": "secretsmanager", "code": "AccessDeniedException", "status": 400}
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


@pytest.mark.soak
def test_secret_that_is_scheduled_for_deletion_is_left_to_its_owner(cluster):
    secrets(cluster, "delete-secret")
    cluster.defer(secrets, cluster, "restore-secret")
    reported(cluster, messages.SECRET_DELETED.code)
    found = finding(cluster.lab, cluster.dc(), messages.SECRET_DELETED)
    assert f"restore-secret --secret-id {SECRET}" in found["cure"]
    cluster.deferred.close()
    cluster.healthy(90)


@pytest.mark.soak
def test_fenced_node_is_started_while_the_token_is_unreadable(cluster):
    lab, holder = cluster.lab, cluster.holder()
    lab.fault("GetSecretValue", **DENIED)
    cluster.everywhere("systemctl restart musterd")
    lab.kill(holder.instance_id)
    served_by(cluster, cluster.others(holder))
    booted_again(cluster, holder, None)
    for node in ids(cluster.others(holder)):
        assert "GetSecretValue" in str(status(lab, node)["findings"])
    lab.clear_faults()
    cluster.healthy(180)


@pytest.mark.soak
@pytest.mark.destructive
def test_both_sides_report_why_a_replacement_cannot_join(cluster):
    lab, dc, mark = cluster.lab, cluster.dc(), cluster.mark()
    for node in ids(cluster.nodes):
        lab.fault("CreateSecret", caller=node, **DENIED)
    secrets(cluster, *DELETE)
    terminate(cluster, spare_of(cluster))
    [new] = ids(cluster.launch())
    lab.wait_boot(new)
    cluster.until(
        lambda: "injected" in str(finding(lab, dc, messages.SECRET_GONE)), "a denial", 240
    )
    reported(cluster, MEMBERS_TOO_FEW.code, [dc])
    assert finding(lab, dc, MEMBERS_TOO_FEW)["cure"] == messages.SECRET_FIRST().fix
    assert status(lab, new)["next"] == messages.SECRET_NOT_CREATED(name=SECRET).fix
    assert not lab.calls(action="CreateSecret", caller=new)

    token = cluster.run(new, "muster token")
    lab.aws("secretsmanager", "create-secret", "--name", SECRET, "--secret-string", token)
    lab.clear_faults()
    cluster.healthy(240)
    assert cluster.disturbances(mark) == []
