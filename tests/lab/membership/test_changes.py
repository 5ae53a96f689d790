"""Members leave, join and are replaced, while helpers crash and EC2 gives no usable answer."""

import json

import pytest

from grown import assert_one_cluster, conductor_of
from guides import read_task
from incidents import MUSTERD, rotate_corosync_key
from kinds.web import TRIO13
from muster_kills.points import POINTS_FOLDER
from observe import configuration, status, until, until_calls, wait_for
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO13)]

LEAVE, DESTROY = read_task("remove a node")
[JOIN] = read_task("let a removed node join again")
UNMARK, UNSTANDBY, START = read_task("cancel a pending removal")
CONF, TOKENS = "/etc/corosync/corosync.conf", "/var/lib/pcsd/pcs_users.conf"
POINTS = "expel:middle-confirmed expel:middle-removed admit:middle-mapped admit:middle-added"
PAIR_SETTINGS = ["two_node", "pcmk_delay_max", "priority-fencing-delay"]


def pair_settings(cluster):
    dc = cluster.dc()
    text = cluster.run(dc, f"cat {CONF}") + configuration(cluster.lab, dc.instance_id)
    return [name for name in PAIR_SETTINGS if name in text]


@pytest.mark.soak
def test_member_leaves_and_rejoins_and_the_rest_are_a_pair_meanwhile(cluster):
    leaving = cluster.others(cluster.dc(), cluster.holder())[0]
    mark = cluster.mark()
    cluster.run(leaving, "muster leave")
    cluster.nodes = cluster.others(leaving)
    until(cluster.lab, leaving.instance_id, lambda now: now["phase"] == "leaving", 90)
    assert_one_cluster(cluster)
    assert pair_settings(cluster) == PAIR_SETTINGS

    type_on(cluster.lab, leaving, JOIN)
    cluster.nodes.append(leaving)
    assert_one_cluster(cluster)
    assert pair_settings(cluster) == []
    assert cluster.disturbances(mark) == []


@pytest.mark.soak
def test_removal_of_the_dc_is_cancelled(cluster):
    lab, dc = cluster.lab, cluster.dc()
    others, before = cluster.others(dc), cluster.run(dc, f"cat {CONF}")
    for node in others:  # so that the removal stays pending
        cluster.run(node, f"systemctl stop {MUSTERD}")
    type_on(lab, dc, LEAVE, NODE=dc.hostname)
    cluster.settle()
    assert "muster-leaves" in configuration(lab, others[0].instance_id)

    type_on(lab, others[0], UNMARK, NODE=dc.hostname)
    for node in others:
        cluster.run(node, "systemctl start musterd")
    wait_for(lab, "formed", [others[0].instance_id])
    type_on(lab, others[0], UNSTANDBY, NODE=dc.hostname)
    type_on(lab, dc, START)
    cluster.healthy()
    assert_one_cluster(cluster)
    assert cluster.run(dc, f"cat {CONF}") == before


@pytest.mark.soak
@pytest.mark.timeout(900)
def test_member_that_was_removed_while_off_joins_again(cluster):
    lab, dc = cluster.lab, cluster.dc()
    away = cluster.others(dc, cluster.holder())[0]
    lab.stop(away.instance_id)
    cluster.until(lambda: "member-stopped" in cluster.codes(dc), "the stop is reported")
    type_on(lab, dc, LEAVE, NODE=away.hostname)
    cluster.nodes = cluster.others(away)
    assert_one_cluster(cluster)

    lab.start_node(away.instance_id)
    lab.wait_boot(away.instance_id)
    cluster.until(lambda: DESTROY in str(status(lab, away.instance_id)), "status advises the same")
    type_on(lab, away, DESTROY)
    type_on(lab, away, JOIN)
    cluster.nodes.append(away)
    assert_one_cluster(cluster)


@pytest.mark.destructive
def test_member_is_replaced_only_once_ec2_calls_it_terminated_although_helpers_die(cluster):
    """It has lost its tag, so musterd and the helper must ask for it by its id."""
    lab, conductor = cluster.lab, conductor_of(cluster)
    lost = cluster.others(cluster.dc(), cluster.holder())[0]
    cluster.nodes = cluster.others(lost)
    arm = f"mkdir -p {POINTS_FOLDER}; cd {POINTS_FOLDER}; printf kill | tee {POINTS}"
    cluster.run(conductor, arm)
    lab.aws("ec2", "delete-tags", "--resources", lost.instance_id, "--tags", "Key=muster:cluster")
    lab.fault("DescribeInstances", code="InvalidInstanceID.NotFound", status=400)
    lab.terminate(lost.instance_id)
    until(lab, conductor, lambda now: lost.hostname in now["reason"], 60)
    reads = {"action": "DescribeInstances", "caller": conductor}
    before = len(lab.calls(**reads))
    until_calls(lab, lambda calls: len(calls) >= before + 3, **reads)
    assert all(lost.hostname in conf for conf in cluster.everywhere(f"cat {CONF}"))
    assert {*cluster.run(conductor, f"ls {POINTS_FOLDER}").split()} == {*POINTS.split()}

    lab.clear_faults()
    [newcomer] = cluster.launch()
    wait_for(lab, "formed", [newcomer.instance_id], 240)
    assert_one_cluster(cluster)
    assert cluster.run(conductor, f"ls {POINTS_FOLDER}") == "", "the helper died at each point"
    assert len(json.loads(cluster.run(newcomer, f"cat {TOKENS}"))) == 1, "its join token is gone"


@pytest.mark.soak
@pytest.mark.destructive
def test_corosync_key_and_pcs_token_are_rotated_while_the_cluster_runs(cluster):
    """With the commands of docs/reference/security-peers.md."""
    first, secrets = cluster.nodes[0], f"sha256sum /etc/corosync/authkey {TOKENS}"
    before = set(cluster.run(first, secrets).splitlines())
    rotate_corosync_key(cluster, first)
    for node in cluster.nodes:
        cluster.run(node, "pcs pcsd deauth; rm /var/lib/pcsd/known-hosts")
        cluster.run(node, "systemctl restart musterd")
    refused = "pcs status pcsd > /dev/null || echo refused"
    cluster.until(lambda: not any(cluster.everywhere(refused)), "pcs reaches every member")
    assert_one_cluster(cluster)
    assert before.isdisjoint(cluster.run(first, secrets).splitlines())
