"""What an incident looks like in CloudWatch, alerts, metrics, the history and on a workstation."""

import json
import re
from datetime import UTC, datetime, timedelta
from functools import cache

import pytest

from grown import events
from kinds.features import ALERTS, FEATURES
from kinds.web import ADDRESS, SERVICE
from muster_cli import allow_workstation, doctor
from muster_demo.cluster import CLUSTER
from observe import ids
from promtool import promtool
from workstation import Workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(FEATURES)]


def monitor(cluster):
    """Empty the log of alerts, and check that CloudWatch has seen a healthy cluster."""
    cluster.everywhere(f"install -o hacluster /dev/null {ALERTS}")
    cluster.defer(cluster.everywhere, "systemctl stop muster-imds-guard")
    cluster.everywhere("systemctl start muster-imds-guard")
    allow_workstation(cluster, "inspect")
    await_metric(cluster, "Healthy", 1, datetime.now(UTC) - timedelta(hours=1), cluster.nodes[0])


def await_metric(cluster, metric, value, since, node=None):
    """Wait for a minute with this minimum, in the series of the cluster or of one node."""
    lab, dimensions = cluster.lab, [f"Name=Cluster,Value={CLUSTER}"]
    dimensions += [f"Name=InstanceId,Value={node.instance_id}"] if node else []

    @cache  # the AWS CLI is slow, so it runs only after new data
    def minimums(_publications):
        done = lab.aws(
            *("cloudwatch", "get-metric-statistics", "--namespace=Muster", "--period=60"),
            *(f"--metric-name={metric}", "--dimensions", *dimensions, "--statistics=Minimum"),
            *(f"--start-time={since.isoformat()}", "--end-time=2100-01-01T00:00:00Z"),
        )
        return [one["Minimum"] for one in json.loads(done.stdout)["Datapoints"]]

    def is_published():
        return value in minimums(len(lab.calls(action="PutMetricData")))

    cluster.until(is_published, f"{metric} is {value}", 150)


def alerts(cluster, prefix, *nodes):
    lines = (line for node in nodes for line in cluster.run(node, f"cat {ALERTS}").splitlines())
    return [line for line in lines if line.startswith(prefix)]


def history(cluster, node, kind, since):
    entries = json.loads(cluster.run(node, "muster history --json"))["happenings"]
    recent = (one for one in entries if datetime.fromisoformat(one["at"]) >= since)
    return [one for one in recent if one["kind"] == kind]


def remotely(cluster, home, *words):
    with Workstation(cluster.lab, home).start(*words, "--cluster", CLUSTER) as process:
        output, _ = process.communicate(timeout=120)
    return process.returncode, output


def test_metrics_have_clones_fail_counts_and_links(cluster):
    node = cluster.holder()
    cluster.run(node, f"systemctl kill --signal=KILL {SERVICE}")
    failed = f'muster_resource_failures{{resource="{SERVICE}",node="{node.hostname}"}} 1'
    cluster.until(lambda: failed in cluster.run(node, "muster metrics"), "the failure counts", 45)
    text = cluster.run(node, "muster metrics")
    assert promtool("check", "metrics", stdin=f"{text}\n") == (0, "")
    assert text.count('muster_resource_started{resource="app"}') == 1
    assert text.count('muster_resource_instances{resource="app"') == 3
    for peer in cluster.others(node):
        assert f'muster_corosync_link_up{{link="0",node="{peer.hostname}"}} 1' in text


def test_doctor_checks_recovery_the_journal_and_corosync_conf(cluster):
    node, other, _ = cluster.nodes
    passed = {"corosync-conf-same", "host-journal-persistent", "host-kdump-off"}
    assert {*passed, "instance-auto-recovery-on"} <= set(doctor(cluster, node))
    for one in ids(cluster.nodes):
        modify = ("ec2", "modify-instance-maintenance-options", f"--instance-id={one}")
        cluster.lab.aws(*modify, "--auto-recovery=disabled")
    cluster.defer(cluster.run, other, "sed -i '/^# edited/d' /etc/corosync/corosync.conf")
    cluster.run(other, "echo '# edited' >> /etc/corosync/corosync.conf")
    assert {"corosync-conf-differs", "instance-auto-recovery-off"} <= set(doctor(cluster, node))


def test_fenced_holder_is_reported_once_on_every_channel(cluster, tmp_path):
    monitor(cluster)
    lab, lost = cluster.lab, cluster.holder()
    node, other = cluster.others(lost)
    since = datetime.now(UTC).replace(microsecond=0)
    lab.fault("StartInstances", code="InsufficientInstanceCapacity")
    cluster.run(node, f"pcs stonith fence {lost.hostname}")
    assert cluster.holder() != lost
    code, output = remotely(cluster, tmp_path, "status")
    assert (code, "2 of 3 nodes online" in output) == (0, True), output
    cluster.until(lambda: alerts(cluster, "finding member", node, other), "an alert is sent")
    await_metric(cluster, "NodesOnline", 2, since)
    await_metric(cluster, "Healthy", 0, since)
    sent = alerts(cluster, "finding member", node, other)
    assert len(sent) == len(set(sent))

    lab.clear_faults()
    lab.start_node(lost.instance_id)
    cluster.healthy()
    last = {one["kind"]: one["fields"] for one in events(cluster, node)}
    assert (last["failover"]["address"], last["failover"]["from"]) == (ADDRESS, lost.hostname)
    assert last["fenced"]["node"] == last["recovered"]["node"] == lost.hostname
    assert re.search("muster_failovers_total [1-9]", cluster.run(node, "muster metrics"))
    entry = json.loads(cluster.run(node, "journalctl -u musterd MUSTER_KIND=failover -n1 -o json"))
    assert (entry["MUSTER_CODE"], entry["MUSTER_FROM"]) == ("address-failed-over", lost.hostname)

    [failover] = history(cluster, node, "failover", since)
    assert failover["by"] == "stonith_admin"
    assert 0 <= failover["fenced"] < failover["back"]
    assert ADDRESS in {one["name"] for one in failover["started"]}
    assert history(cluster, lost, "fenced", since)  # it knows that from Pacemaker
    cluster.run(node, "systemctl restart musterd")
    cluster.healthy()
    assert history(cluster, node, "failover", since) == [failover]


@pytest.mark.soak
def test_repair_is_sent_while_cloudwatch_hangs_and_stays_in_the_history(cluster):
    monitor(cluster)
    lab, node, since = cluster.lab, cluster.nodes[0], datetime.now(UTC)
    process = cluster.run(node, "systemctl show -p MainPID muster-monitor")
    lab.fault("PutMetricData", service="monitoring", hang=True)
    cluster.until(lambda: "monitor-cloudwatch-failing" in doctor(cluster, node), "a warning", 240)
    assert cluster.codes(node, "error") == set()
    cluster.run(node, "systemctl kill --signal=STOP muster-watch")
    cluster.until(lambda: alerts(cluster, "repair", node), "the repair is sent")
    lab.clear_faults()
    await_metric(cluster, "Healthy", 1, datetime.now(UTC), node)
    assert cluster.run(node, "systemctl show -p MainPID muster-monitor") == process
    lab.reboot(node.instance_id)
    cluster.healthy()
    assert history(cluster, node, "repair", since)


@pytest.mark.soak
@pytest.mark.destructive
def test_monitoring_continues_without_quorum_and_without_any_node(cluster, tmp_path):
    monitor(cluster)
    lab, (first, second, last) = cluster.lab, cluster.nodes
    lab.fault("StartInstances", code="InsufficientInstanceCapacity")
    lab.fault("StopInstances", delay=20.0)  # so the workstation asks the dead node too
    lab.kill(first.instance_id)
    assert remotely(cluster, tmp_path, "status")[0] == 0
    cluster.until(lambda: alerts(cluster, "finding member", second, last), "an alert is sent")
    cluster.until(lambda: lab.node(first.instance_id).state == "stopped", "it is fenced")
    cluster.settle()
    assert "did not respond" in remotely(cluster, tmp_path, "history")[1]

    lab.kill(second.instance_id)
    await_metric(cluster, "Quorate", 0, datetime.now(UTC))
    cluster.until(lambda: alerts(cluster, "finding cluster-not-quorate", last), "an alert is sent")
    _, output = remotely(cluster, tmp_path, "doctor", "--node", last.instance_id)
    assert "cannot compare corosync.conf" in output

    lab.freeze(last.instance_id)
    code, output = remotely(cluster, tmp_path, "status")
    assert (code, "instance impaired" in output, "stopped" in output) == (5, True, True), output
