"""The metrics agree with the status, and their consumers refer only to metrics that exist."""

import json
import re
from dataclasses import replace
from pathlib import Path

import pytest
import yaml  # type: ignore[import-untyped]  # it ships no types
from tests.unit.muster.conftest import formed
from tests.unit.muster.states import fenced

from muster_api import models
from muster_common.model.cluster import ClusterState, FailCount
from muster_common.model.placement import ClusterResource, ResourceState
from muster_common.model.reports.supervision import Link, Supervision
from musterd.status.metrics import metrics_of
from promtool import promtool

ROOT = Path(__file__).resolve().parents[4]
MONITORING = ROOT / "packaging" / "monitoring"
OTHERS = {"node_textfile_mtime_seconds"}  # the node exporter's own
EVENTS = {"phase": 2, "step": 1}


def samples(status: models.Status) -> dict[str, str]:
    """Return the samples by what stands before their value."""
    lines = metrics_of(status, 7, EVENTS).splitlines()
    pairs = [line.rpartition(" ") for line in lines if not line.startswith("#")]
    return {name: value for name, _, value in pairs}


def test_exactly_one_phase_gauge_is_set() -> None:
    on = [name for name, value in samples(formed()).items() if "phase{" in name and value == "1"]
    assert on == ['muster_phase{phase="formed"}']


@pytest.mark.parametrize(
    ("name", "healthy", "hurt"),
    [
        ("muster_quorate", "1", "1"),
        ("muster_conductor", "1", "1"),
        ("muster_election_term", "7", "7"),
        ('muster_node_online{node="ip-10-0-0-13"}', "1", "0"),
        ('muster_node_heard_timestamp_seconds{node="ip-10-0-0-13"}', "1767225897", "1767225792"),
        ('muster_address_agrees{private_ip="10.0.0.68"}', "1", "0"),
        ('muster_findings{severity="warning"}', "0", "1"),
        ('muster_findings{severity="error"}', "0", "2"),
        ('muster_resource_started{resource="fence-web"}', "1", "1"),
        ("muster_phase_entered_timestamp_seconds", "1767225660", "1767225660"),
        ('muster_events_total{kind="phase"}', "2", "2"),
    ],
)
def test_each_sample_matches_the_status(name: str, healthy: str, hurt: str) -> None:
    assert samples(formed())[name] == healthy
    assert samples(fenced())[name] == hurt


def test_missing_proof_is_zero() -> None:
    status = formed()
    bare = replace(status, fencing=replace(status.fencing, proved=status.fencing.proved[:1]))
    name = 'muster_fencing_proved_timestamp_seconds{{node="ip-10-0-0-1{}"}}'
    assert samples(bare)[name.format(1)] == "1767225650"
    assert samples(bare)[name.format(2)] == "0"


def test_a_name_cannot_break_out_of_its_label() -> None:
    status = formed()
    odd = replace(status, resources=(replace(status.resources[0], id='a"} 1\nb\\'),))
    assert samples(odd)['muster_resource_started{resource="a\\"} 1\\nb\\\\"}'] == "1"


def everything() -> str:
    """Return the metrics of a damaged cluster with a promotable clone and a replaced node."""
    status = fenced()
    places = (("Started", "a", "Promoted"), ("Failed", "b", "Unpromoted"))
    clone = tuple(
        models.ResourceStatus("db", "ocf:pacemaker:Stateful", "", *one)
        for one in (*places, *[("Stopped", "", "Stopped")] * 2)
    )
    replaced = replace(status.nodes[0], instance_id="i-0", online=False, state="")
    nodes = (
        *(replace(n, state="online" if n.online else "unclean") for n in status.nodes),
        replaced,
    )
    running = ClusterResource("db", "", "", ResourceState.STARTED, "a")
    cluster = ClusterState(
        "a", True, ("a",), (), (running,), (), fail_counts=(FailCount("db", "b", 2, 3),)
    )
    report = Supervision(links=(Link(0, "b", True), Link(1, "b", False)), votes=(2, 2))
    replicas = (
        models.ReplicaStatus("db", "a", "promoted", "current"),
        models.ReplicaStatus("db", "b", "behind", "behind"),
    )
    status = replace(status, resources=clone, nodes=nodes, replicas=replicas)
    return metrics_of(status, 7, EVENTS, 5.5, 14.0, cluster=cluster, supervision=report)


def test_no_series_is_duplicated_by_a_clone_or_a_reused_node_name():
    series = [line.rpartition(" ")[0] for line in everything().splitlines() if line[0] != "#"]
    assert sorted(series) == sorted(set(series))


@pytest.mark.parametrize(
    "sample",
    [
        'muster_resource_started{resource="db"} 1',
        'muster_resource_failed{resource="db"} 1',
        'muster_resource_instances{resource="db",node="a",role="Promoted"} 1',
        'muster_resource_instances{resource="db",node="",role="Stopped"} 2',
        'muster_replica_state{resource="db",node="b",state="behind"} 1',
        'muster_replica_state{resource="db",node="b",state="ready"} 0',
        'muster_resource_copies{resource="db"} 1',
        'muster_resource_failures{resource="db",node="a"} 0',
        'muster_resource_failures{resource="db",node="b"} 2',
        'muster_resource_migration_threshold{resource="db",node="b"} 3',
        'muster_node_online{node="ip-10-0-0-11"} 1',
        'muster_node_state{node="ip-10-0-0-13",state="unclean"} 1',
        'muster_node_state{node="ip-10-0-0-13",state="online"} 0',
        'muster_corosync_link_up{link="1",node="b"} 0',
        'muster_corosync_votes{type="quorum"} 2',
        "muster_fencing_enabled 1",
    ],
)
def test_resources_nodes_and_links_have_their_samples(sample):
    assert sample in everything().splitlines()


@pytest.mark.system
def test_promtool_accepts_the_metrics():
    assert promtool("check", "metrics", stdin=everything()) == (0, "")


@pytest.mark.system
def test_promtool_tests_every_alert_rule():
    code, said = promtool("test", "rules", MONITORING / "alerts_test.yml")
    assert code == 0, said
    rules = re.findall(r"- alert: (\w+)", (MONITORING / "alerts.yml").read_text())
    tested = re.findall(r'alertname[:=][ "]+(\w+)', (MONITORING / "alerts_test.yml").read_text())
    assert set(rules) == set(tested)


@pytest.mark.system
def test_promtool_parses_every_panel(tmp_path):
    panels = json.loads((MONITORING / "grafana-dashboard.json").read_text())["panels"]
    rules = [{"record": f"panel{one['id']}", "expr": one["targets"][0]["expr"]} for one in panels]
    (tmp_path / "panels.yml").write_text(json.dumps({"groups": [{"name": "all", "rules": rules}]}))
    code, said = promtool("check", "rules", "--lint-fatal", tmp_path / "panels.yml")
    assert code == 0, said


def families() -> set[str]:
    text = everything()
    told = set(re.findall(r"^# HELP (\w+) .+\.$", text, re.MULTILINE))
    assert told == set(re.findall(r"^# TYPE (\w+) (?:gauge|counter)$", text, re.MULTILINE))
    return told


def expressions(name: str) -> list[str]:
    """Return every expression in a file for Prometheus or Grafana."""
    text = (MONITORING / name).read_text(encoding="utf-8")
    if name.endswith(".yml"):
        rules = [rule for group in yaml.safe_load(text)["groups"] for rule in group["rules"]]
        assert all({"summary", "next"} <= rule["annotations"].keys() for rule in rules)
        return [rule["expr"] for rule in rules]
    board = json.loads(text)
    queries = [each["query"]["query"] for each in board["templating"]["list"][1:]]
    return queries + [each["targets"][0]["expr"] for each in board["panels"]]


@pytest.mark.parametrize("name", ["alerts.yml", "grafana-dashboard.json"])
def test_every_metric_that_is_watched_exists(name: str) -> None:
    watched = {
        word for each in expressions(name) for word in re.findall(r"\b(?:muster|node)_\w+", each)
    }
    assert len(watched) > 8
    assert watched - OTHERS <= families()


@pytest.mark.parametrize("name", ["alerts.yml", "grafana-dashboard.json"])
def test_every_label_that_is_watched_exists(name: str) -> None:
    text = everything()
    for expression in expressions(name):
        for metric, matchers in re.findall(r"\b(muster_\w+)\{([^}]*)\}", expression):
            for label in re.findall(r"(\w+)[!=]", matchers):
                assert re.search(rf"^{metric}\{{[^}}]*\b{label}=", text, re.MULTILINE), expression


def test_every_metric_is_documented() -> None:
    page = (ROOT / "docs/reference/metrics.md").read_text(encoding="utf-8")
    assert {name for name in families() if f"`{name}" not in page} == set()


def test_a_failover_is_counted_with_the_time_for_which_the_address_was_down() -> None:
    text = metrics_of(formed(), 7, {"failover": 2}, 21.5)
    assert "muster_failovers_total 2\n" in text
    assert "muster_last_failover_seconds 21.5\n" in text
    assert "muster_last_failover_seconds" not in metrics_of(formed(), 7, {})


def test_the_outage_is_a_metric_of_its_own():
    text = metrics_of(formed(), 7, {}, 5.5, 14.0)
    assert "muster_last_failover_seconds 5.5\n" in text
    assert "muster_last_outage_seconds 14\n" in text
