"""What an incident looks like in CloudWatch, alerts, metrics, the history and on a workstation."""

import json
import re
from datetime import UTC, datetime
from functools import cache

import pytest

from grown import events
from kinds.features import ALERTS, FEATURES
from kinds.web import ADDRESS
from muster_cli import allow_workstation, doctor
from muster_demo.cluster import CLUSTER
from observe import ids
from promtool import promtool
from workstation import Workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(FEATURES)]


def monitor(cluster):
    """Empty the log of alerts, and let a workstation ask."""
    cluster.everywhere(f"install -o hacluster /dev/null {ALERTS}")
    allow_workstation(cluster, "inspect")


def await_metric(cluster, metric, value, since):
    """Wait for a minute with this minimum in the cluster's series."""
    lab, dimensions = cluster.lab, [f"Name=Cluster,Value={CLUSTER}"]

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
    sent = alerts(cluster, "finding member", node, other)
    assert len(sent) == len(set(sent))

    lab.clear_faults()
    lab.start_node(lost.instance_id)
    cluster.healthy()
    last = {one["kind"]: one["fields"] for one in events(cluster, node)}
    assert (last["failover"]["address"], last["failover"]["from"]) == (ADDRESS, lost.hostname)
    assert last["fenced"]["node"] == last["recovered"]["node"] == lost.hostname
    metrics = cluster.run(node, "muster metrics")
    assert re.search("muster_failovers_total [1-9]", metrics)
    assert f'muster_corosync_link_up{{link="0",node="{other.hostname}"}} 1' in metrics
    assert promtool("check", "metrics", stdin=f"{metrics}\n") == (0, "")
    entry = json.loads(cluster.run(node, "journalctl -u musterd MUSTER_KIND=failover -n1 -o json"))
    assert (entry["MUSTER_CODE"], entry["MUSTER_FROM"]) == ("address-failed-over", lost.hostname)

    [failover] = history(cluster, node, "failover", since)
    assert failover["by"] == "stonith_admin"
    assert 0 <= failover["fenced"] < failover["back"]
    assert ADDRESS in {one["name"] for one in failover["started"]}
    assert history(cluster, lost, "fenced", since)  # it knows that from Pacemaker
