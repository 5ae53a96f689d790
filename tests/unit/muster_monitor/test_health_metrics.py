"""The metrics published to CloudWatch; the call conforms to AWS's model and the nodes' policy."""

import json
from dataclasses import asdict
from urllib.parse import parse_qsl

import pytest
from botocore.serialize import QuerySerializer
from tests.unit.muster.conftest import formed
from tests.unit.muster.states import fenced

import aws_contract
import iam_contract
from muster_common.aws.imds import Metadata
from muster_monitor import cloudwatch, health
from muster_monitor.alerts import senders
from muster_pages.messages import catalogue
from source_tree import ROOT

CODES = {message.code for message in catalogue().values()}
METADATA = {
    "instance-id": "i-1",
    "placement/region": "eu-west-1",
    "tags/instance/muster:cluster": "tagged",
}


def document(status):
    return json.loads(json.dumps(asdict(status)))


@pytest.fixture
def publish(monkeypatch):
    """Return a function that publishes statuses, and returns (metric, dimensions...) -> value."""
    sent = []
    monkeypatch.setattr(Metadata, "get", lambda _self, path: METADATA.get(path))
    monkeypatch.setattr(senders, "to_aws", lambda *call: sent.append(call[2]))

    def published(*statuses):
        publisher = cloudwatch.Publisher()
        for status in statuses:
            publisher.add(status)
        publisher.publish("")
        series = {}
        for key, value in parse_qsl(sent.pop().decode()):
            if key.startswith("MetricData") and not key.endswith(".Name"):
                series.setdefault(key.split(".")[2], []).append(value)
        return {(name, *rest): int(value) for name, value, *rest in series.values()}

    return published


def test_a_healthy_node_publishes_eight_values(publish):
    assert publish(document(formed())) == {
        ("Healthy", "web"): 1,
        ("Healthy", "web", "i-1"): 1,
        ("Quorate", "web"): 1,
        ("NodesOnline", "web"): 3,
        ("ResourcesDown", "web"): 0,
        ("Errors", "web"): 0,
        ("BackupProblems", "web"): 0,
        ("SpaceProblems", "web"): 0,
    }


WATCHED = {
    "BackupProblems": """backup-failed backups-unchecked efs-backup-failed efs-backup-overdue
        postgresql-archive-failed postgresql-backup-overdue snapshot-failed snapshot-overdue
        volume-snapshot-failed volume-snapshot-overdue""",
    "SpaceProblems": "disk-filling disk-full disk-inodes-low disk-inodes-exhausted disk-not-grown",
    None: "restore-unfinished disk-standby",
}


@pytest.mark.parametrize(
    ("metric", "code"), [(name, code) for name, codes in WATCHED.items() for code in codes.split()]
)
def test_warning_raises_its_own_metric_and_leaves_the_cluster_healthy(publish, metric, code):
    assert code in CODES
    warned = document(formed()) | {"findings": [{"code": code, "severity": "warning"}]}
    quiet = publish(document(formed()))
    assert publish(warned, document(formed())) == quiet | ({(metric, "web"): 1} if metric else {})


def test_node_without_quorum_does_not_clear_the_backup_alarm(publish):
    status = document(formed())
    status["cluster"]["quorate"] = False
    assert ("BackupProblems", "web") not in publish(status)


@pytest.mark.parametrize("metric", ["BackupProblems", "SpaceProblems"])
def test_prometheus_watches_the_same_findings(metric):
    rules = (ROOT / "packaging/monitoring/alerts.yml").read_text()
    assert f'code=~"{health.COUNTED[metric].pattern}"' in rules


def test_the_worst_of_the_minute_counts(publish):
    found = publish(document(formed()), document(fenced()), document(formed()))
    assert [found[name, "web"] for name in ("Healthy", "NodesOnline", "Errors")] == [0, 2, 2]


def test_a_silent_daemon_is_unhealthy_and_claims_nothing_else(publish):
    assert publish(None) == {("Healthy", "tagged"): 0, ("Healthy", "tagged", "i-1"): 0}


@pytest.mark.parametrize("name", ["x" * 33, "w/b", "a b", "-web"])
def test_invalid_cluster_name_from_musterd_is_ignored(publish, name):
    status = document(formed())
    status["cluster"]["name"] = name
    assert {key[1] for key in publish(status)} == {"tagged"}


def test_founder_publishes_cluster_metrics_and_a_newcomer_does_not(publish):
    joining = document(formed()) | {"phase": "joining"}
    assert publish(joining) == {("Healthy", "web", "i-1"): 0}
    assert publish(joining | {"phase": "waiting", "nodes": []})["Healthy", "web"] == 0


def test_a_clone_is_down_only_without_any_instance():
    states = [("a", "Started"), ("a", "Stopped"), ("b", "Failed"), ("b", "Stopped")]
    resources = [{"id": name, "state": state} for name, state in states]
    resources.append({"id": "c", "state": "Stopped", "disabled": True})
    assert health.sample({"resources": resources})["ResourcesDown"] == 1


def test_calls_keep_their_rhythm_and_do_not_catch_up():
    publisher = cloudwatch.Publisher()
    moments = [0, 10, 59, 61, 110, 120, 500, 510, 560]
    assert [now for now in moments if publisher.is_due(now)] == [0, 61, 120, 500, 560]


def test_the_request_is_the_one_that_botocore_would_send():
    cluster = {"Name": "Cluster", "Value": "web"}
    data = [
        {"MetricName": "Errors", "Value": 2, "Dimensions": [cluster]},
        {
            "MetricName": "Healthy",
            "Value": 0,
            "Dimensions": [cluster, {"Name": "InstanceId", "Value": "i-1"}],
        },
    ]
    call = aws_contract.Call(
        "cloudwatch", "PutMetricData", {"Namespace": "Muster", "MetricData": data}
    )
    assert aws_contract.faults(call) == []
    model = aws_contract.model("cloudwatch")
    assert "query" in model.metadata.get("protocols", [model.protocol])
    assert (model.endpoint_prefix, model.signing_name) == ("monitoring", "monitoring")
    operation = model.operation_model(call.operation)
    theirs = QuerySerializer().serialize_to_request(call.params, operation)["body"]
    ours = cloudwatch.parameters("web", "i-1", {"Healthy": 0}, {"Errors": 2})
    assert ours == {key: str(value) for key, value in theirs.items()}
    assert iam_contract.needed(call) == {"cloudwatch:PutMetricData"}
