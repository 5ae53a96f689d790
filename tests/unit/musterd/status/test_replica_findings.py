"""Findings on replicas, and when a cluster with replicas counts as healthy."""

import json
from dataclasses import asdict, replace

import pytest
from tests.unit.musterd.status.test_public_status import NOW, WALL, known

from muster.display import status_view
from muster.display.layout import Screen
from muster_api import goals
from muster_common.messages.message import Message, Problem
from muster_common.model.cluster import Phase
from muster_common.model.placement import ClusterResource, ResourceState
from muster_common.pacemaker import cluster_state
from muster_monitor import health, notices
from muster_spec.spec.loader import load
from muster_spec.spec.schema import Tags
from musterd.events.peers import ClusterSeen
from musterd.lifecycle import bootstrap
from musterd.state.node_state import Outlook
from musterd.status.public_status import status_of
from musterd.status.subjects import database_backups, replicas
from promotable import DRBD, HANA, PAF, STATEFUL, crm_mon_xml

__all__ = ["known"]
NEVER = -1_000_000
NO_REPLICA, BEHIND = {"no-replica-ready": "error"}, {"replica-behind": "warning"}
COPYING, SETTLING = {"replica-copying": "warning"}, {"replica-settling": "warning"}
SPEC = """
[[resource]]
id = "db"
agent = "ocf:pacemaker:Stateful"
clone = { promotable = true }
operations.monitor = [{ interval = "15s", role = "Promoted" }, { interval = "20s" }]
"""
INTERVAL, WINDOW = 25, 50  # of that spec, with the margin


class Cluster:
    """A node's state as it follows the views of Pacemaker."""

    def __init__(self, state, folder):
        self.state, self._folder, self.now = state, folder, NOW
        self.configure("")

    def configure(self, more):
        path = self._folder / "replicated.toml"
        path.write_text(SPEC + more)
        self.state = replace(self.state, settings=load(Tags("web", 2), self._folder / "no", path))

    def see(self, agent, promoted="a", *, stopped="", bans=(), attributes=None, **scores):
        roles = {promoted: "Promoted", stopped: "Stopped"}
        instances = {node: (roles.get(node, "Unpromoted"), score) for node, score in scores.items()}
        self.view(crm_mon_xml(agent, instances, bans=bans, attributes=attributes))

    def view(self, root):
        self.state = ClusterSeen(cluster_state.read(root), set()).reduce(self.state, self.now)

    def wait(self, seconds):
        self.now += seconds
        self.state = self.state.at(self.now)

    @property
    def problems(self):
        return list(replicas.findings(self.state))

    @property
    def findings(self):
        return {one.code: one.severity for one in self.problems}

    @property
    def document(self):
        """Return the status of a formed node with only the findings on replicas."""
        status = asdict(status_of(replace(self.state, formed=False), WALL))
        assert self.findings.keys() <= {one["code"] for one in status["findings"]}
        return json.loads(json.dumps(status))

    @property
    def is_healthy(self):
        return not goals.missing("healthy", self.document)


@pytest.fixture
def cluster(known, tmp_path):
    outlook = Outlook(Phase.FORMED, (Problem("phase-formed", "formed"),))
    return Cluster(replace(known, outlook=outlook), tmp_path)


def test_ready_replica_is_healthy(cluster):
    cluster.see(PAF, a=1001, b=1000)
    assert (cluster.findings, cluster.is_healthy) == ({}, True)
    assert health.sample(cluster.document)["Healthy"] == 1


@pytest.mark.parametrize(("score", "found"), [(-1000, BEHIND), (-1, COPYING)])
def test_lagging_replica_beside_a_ready_one_is_a_warning_but_not_healthy(cluster, score, found):
    cluster.see(PAF, a=1001, b=1000, c=score)
    cluster.wait(86_400)
    assert (cluster.findings, cluster.is_healthy) == (found, False)
    assert health.sample(cluster.document)["Healthy"] == 0


@pytest.mark.parametrize(
    ("agent", "good", "bad"),
    [
        (DRBD, 10000, {"b": 10000, "bans": [("drbd-fence-by-handler-r0-rule", "b", NEVER, True)]}),
        (HANA, 100, {"b": "-INFINITY"}),
        (HANA, 100, {"b": 100, "attributes": {"b": {"hana_hdb_sync_state": "SFAIL"}}}),
        (PAF, 1000, {"b": -1000}),
    ],
)
def test_confirmed_replica_that_falls_behind_is_an_error_at_once(cluster, agent, good, bad):
    cluster.see(agent, "", stopped="b", a=None, b=None)
    cluster.see(agent, a=10000, b=None)
    cluster.see(agent, a=10000, b=good)
    assert cluster.is_healthy
    cluster.see(agent, a=10000, **bad)
    assert cluster.findings == NO_REPLICA | BEHIND
    assert {one.code for one in notices.findings(cluster.document).values()} >= NO_REPLICA.keys()


@pytest.mark.parametrize(("score", "later"), [(None, NO_REPLICA), (-1000, NO_REPLICA | BEHIND)])
def test_started_replica_is_neither_an_alarm_nor_healthy_until_it_is_scored(cluster, score, later):
    cluster.see(PAF, stopped="b", a=1001, b=None)
    cluster.wait(600)
    cluster.see(PAF, a=1001, b=score)
    cluster.wait(WINDOW - 1)
    cluster.see(PAF, a=1001, b=score)
    assert (cluster.findings, cluster.is_healthy) == (SETTLING, False)
    assert health.sample(cluster.document)["Healthy"] == 1
    cluster.wait(1)
    assert (cluster.findings, cluster.is_healthy) == (later, False)


def test_move_raises_no_alarm_and_is_healthy_only_with_new_scores(cluster):
    cluster.see(PAF, a=1001, b=1000, c=990)
    for scores in ((1001, 1000, 990), (-1000, 1001, -1000)):
        cluster.see(PAF, "b", **dict(zip("abc", scores, strict=True)))
        assert (cluster.findings, cluster.is_healthy) == (SETTLING, False)
    cluster.see(PAF, "b", a=1000, b=1001, c=990)
    assert (cluster.findings, cluster.is_healthy) == ({}, True)


def test_ban_of_a_move_is_an_error_only_if_it_stays(cluster):
    cluster.see(STATEFUL, a=10, b=5)
    cluster.see(STATEFUL, "b", a=5, b=10, bans=[("cli-ban-db-clone-on-a", "a", NEVER, True)])
    assert cluster.findings == SETTLING
    cluster.wait(WINDOW)
    assert cluster.findings == NO_REPLICA


def test_move_that_restarts_the_former_primary_raises_no_alarm(cluster):
    cluster.see(DRBD, a=10000, b=10000)
    ban = ("cli-ban-db-clone-on-a-rule", "a", NEVER, False)
    for bans in ([ban], []):
        cluster.see(DRBD, "b", stopped="a", a=None, b=10000, bans=bans)
        assert cluster.findings == SETTLING
    cluster.wait(WINDOW)
    assert cluster.findings == NO_REPLICA


@pytest.mark.parametrize("agent", [PAF, "ocf:muster:postgresql"])
@pytest.mark.parametrize(
    ("meanwhile", "then", "expected"),
    [
        ({"a": 1001}, "a", {}),
        ({"a": 1001}, "c", SETTLING),
        ({"a": 1001, "stopped": "a"}, "a", SETTLING),
        ({"a": 1}, "a", SETTLING),
    ],
    ids=["reload", "switchover", "restart", "election"],
)
def test_only_a_reload_of_the_primary_leaves_its_replicas_confirmed(
    cluster, agent, meanwhile, then, expected
):
    cluster.see(agent, a=1001, b=1000, c=1000)
    cluster.see(agent, "nobody", b=1000, c=1000, **meanwhile)
    cluster.see(agent, then, a=1001, b=1000, c=1000)
    assert cluster.findings == expected


def test_replica_that_stops_is_an_error_at_once(cluster):
    cluster.see(DRBD, a=10000, b=10000)
    cluster.see(DRBD, stopped="b", a=10000, b=None)
    assert cluster.findings == NO_REPLICA


def test_standby_of_one_of_three_nodes_is_healthy(cluster):
    cluster.see(STATEFUL, a=10, b=5, c=5)
    instances = {"a": ("Stopped", None), "b": ("Promoted", 10), "c": ("Unpromoted", 5)}
    cluster.view(crm_mon_xml(STATEFUL, instances, nodes={"a": {"standby": "true"}}))
    assert (cluster.findings, cluster.is_healthy) == ({}, True)


def test_permanent_score_of_a_returning_node_proves_nothing_until_the_primary_has_looked(cluster):
    cluster.see(PAF, stopped="b", a=1001, b=1000)
    cluster.see(PAF, a=1001, b=1000)
    cluster.wait(INTERVAL - 1)
    assert not cluster.is_healthy
    assert cluster.document["replicas"][1]["can_take_over"] == "unknown"
    cluster.wait(1)
    assert cluster.is_healthy


def test_score_that_an_instance_sets_itself_counts_at_once(cluster):
    cluster.see(STATEFUL, stopped="b", a=10, b=None)
    cluster.see(STATEFUL, a=10, b=5)
    assert cluster.is_healthy


def test_restart_of_musterd_or_a_lost_view_does_not_interrupt_an_alarm(cluster):
    cluster.see(PAF, a=1001, b=-1000)
    assert cluster.findings == NO_REPLICA | BEHIND
    cluster.state = ClusterSeen(None, set()).reduce(cluster.state, cluster.now)
    cluster.see(PAF, a=1001, b=-1000)
    assert cluster.findings == NO_REPLICA | BEHIND


def test_agent_without_scores_is_unknown_and_no_problem(cluster):
    cluster.see(STATEFUL, a=None, b=None)
    assert (cluster.findings, cluster.is_healthy) == ({}, True)
    assert cluster.document["replicas"][1]["state"] == "unknown"


@pytest.mark.parametrize(
    ("selector", "found"),
    [
        ('node = "b"', {}),
        ('rule = "zone eq eu-west-1b"', {}),
        ('rule = "site eq remote or #uname eq b"', {}),
        ('rule = "pingd lt 1 or not_defined pingd"', NO_REPLICA),
    ],
)
def test_spec_can_keep_a_replica_from_promotion(cluster, selector, found):
    cluster.configure(
        '[[node]]\nname = "b"\nattributes = { site = "remote" }\n'
        '[[constraint]]\ntype = "location"\nid = "reports"\nresource = "db"\nrole = "Promoted"\n'
        f'score = "-INFINITY"\n{selector}\n'
    )
    cluster.see(STATEFUL, a=10, b=5, bans=[("reports-rule", "b", NEVER, True)])
    assert (cluster.findings, cluster.is_healthy) == (found, not found)


def test_single_instance_is_no_problem(cluster):
    cluster.see(STATEFUL, a=10)
    assert cluster.findings == {}


def test_unmanaged_resource_is_not_expected_to_fail_over(cluster):
    root = crm_mon_xml(PAF, {"a": ("Promoted", 1001), "b": ("Stopped", None)})
    cluster.view(root)
    assert cluster.findings == NO_REPLICA
    root.find("resources/clone").set("managed", "false")
    cluster.view(root)
    assert cluster.findings == {}


@pytest.mark.parametrize(
    ("node", "report", "found"),
    [
        ("c", "copying", COPYING),
        ("c", "copying;reported;50 %", {"reported": "warning"}),
        ("c", "current;reported;slow", {"reported": "warning"}),
        ("c", "waiting;reported;foreign data", {"reported": "error"}),
        ("a", "waiting;reported;commits block", {"reported": "error"}),
        ("c", "waiting", {"replica-waiting": "error"}),
        ("c", "behind;of-a-later-release;x", BEHIND),
    ],
)
def test_report_of_an_agent_is_a_finding(cluster, monkeypatch, node, report, found):
    monkeypatch.setattr(Message, "catalogue", {})
    monkeypatch.setattr(replicas, "REPORTS", {"reported": Message("reported", "{node}: {detail}")})
    cluster.see(PAF, a=1001, b=1000, c=990, attributes={node: {"muster-replica-db": report}})
    assert cluster.findings == found
    assert [one.params["node"] for one in cluster.problems] == [node]


def test_report_on_a_topic_hides_no_other_finding(cluster, monkeypatch):
    monkeypatch.setattr(Message, "catalogue", {})
    monkeypatch.setattr(replicas, "REPORTS", {"reported": Message("reported", "{node}: {detail}")})
    reports = {"muster-replica-db": "copying", "muster-replica-db#space": "current;reported;1 GiB"}
    cluster.see(PAF, a=1001, b=1000, c=990, attributes={"c": reports})
    assert cluster.findings == {"reported": "warning", **COPYING}


def test_report_without_a_message_is_a_note_in_the_table(cluster):
    reports = {"muster-replica-db#space": "current;;64 MiB in replaced-*"}
    cluster.see(PAF, a=1001, b=1000, c=990, attributes={"c": reports})
    assert cluster.findings == {}
    lines = status_view.status(cluster.document, Screen(WALL, width=100))
    assert lines[-1].endswith("64 MiB in replaced-*")


@pytest.mark.parametrize(
    ("promoted", "report", "awaited"),
    [("", "copying", False), ("", "waiting", False), ("", "behind", True), ("a", "copying", True)],
)
def test_founding_does_not_wait_for_the_address_of_a_database_without_data(
    cluster, promoted, report, awaited
):
    attributes = {"b": {"muster-replica-db": report}}
    cluster.see(PAF, promoted, a=NEVER, b=NEVER, attributes=attributes)
    view = cluster.state.cluster
    address = ClusterResource("vip", "ocf:muster:awsaddress", "", ResourceState.STOPPED, "")
    view = replace(view, resources=(*view.resources, address))
    waiting = bootstrap.settled(view, ("db", "vip"), {"vip": frozenset({"db"})})
    assert bool(waiting) is awaited


def test_status_lists_each_replica(cluster):
    cluster.see(PAF, a=1001, b=1000, c=-1, bans=[("cli-ban-db", "b", NEVER, True)])
    lines = status_view.status(cluster.document, Screen(WALL, width=100))
    table = [line.split() for line in lines[lines.index("Replicas") + 2 :]]
    assert table == [
        ["db", "a", "promoted", "-", "1001", "-"],
        ["db", "b", "banned", "no", "1000", "cli-ban-db"],
        ["db", "c", "copying", "no", "-1", "-"],
    ]


@pytest.mark.parametrize(
    ("hours", "found"), [(30, {}), (40, {"postgresql-backup-overdue": "warning"})]
)
def test_newest_backup_of_any_instance_is_shown_and_may_be_overdue(cluster, hours, found):
    def report(age, label):
        return {"muster-replica-db#backup": f"current;backup;{WALL - age * 3600:.0f} {label}"}

    attributes = {"a": report(99, "older"), "b": report(hours, "newer")}
    cluster.see(PAF, a=1001, b=1000, attributes=attributes)
    [point] = cluster.document["restore_points"]
    codes = {each.code: each.severity for each in database_backups.findings(cluster.state, WALL)}
    assert (point["id"], point["overdue"], codes) == ("newer", bool(found), found)


@pytest.mark.parametrize(("hours", "label", "count"), [(30, "", 0), (40, "", 1), (40, " first", 0)])
def test_first_backup_that_never_ends_raises_the_alarm(cluster, hours, label, count):
    details = {"a": f"{WALL:.0f}{label}", "b": f"{WALL - hours * 3600:.0f}"}  # b was the primary
    attributes = {
        n: {"muster-replica-db#backup": f"current;backup;{x}"} for n, x in details.items()
    }
    cluster.see(PAF, a=1001, b=1000, attributes=attributes)
    status = json.loads(json.dumps(asdict(status_of(replace(cluster.state, formed=True), WALL))))
    assert health.sample(status)["BackupProblems"] == count


def see_reports(cluster, **reports):
    attributes = {node: {"muster-replica-db": text} for node, text in reports.items()}
    cluster.see(PAF, "", a=NEVER, b=NEVER, c=NEVER, attributes=attributes)


def test_lost_database_has_one_finding(cluster):
    awaited = "waiting;postgresql-restore-awaited;the archive has nothing after noon"
    see_reports(cluster, a="copying", b=awaited, c=awaited)
    [problem] = cluster.problems
    assert ("noon" in problem.why, "muster data restore db" in problem.fix) == (True, True)


def test_database_that_no_member_can_start_has_one_finding_and_no_unpromoted_server(cluster):
    damaged = "waiting;postgresql-data-damaged;pg_wal lacks the last checkpoint"
    see_reports(cluster, a=damaged, b=damaged, c="waiting;postgresql-data-incomplete;")
    [problem] = cluster.problems
    assert "muster data restore db`. That loses the commits" in problem.fix
    formed = status_of(cluster.state, WALL).findings
    assert [one.code for one in formed if " db " in f" {one.what} "] == [problem.code]
    screen = "\n".join(status_view.status(cluster.document, Screen(WALL, width=100)))
    assert ("Unpromoted" in screen, screen.count("Waiting")) == (False, 3)


def test_no_restore_is_advised_while_a_member_may_have_good_data(cluster):
    damaged = "waiting;postgresql-data-damaged;pg_wal lacks the last checkpoint"
    see_reports(cluster, a=damaged, b=damaged, c="copying")
    assert cluster.findings == {"postgresql-data-damaged": "error", **COPYING}
