"""A member that EC2 is stopping is the last choice, by the real scheduler, and nothing is harmed.

The group g begins on A, and prefers it by 50.
"""

from xml.etree.ElementTree import parse

import pytest
from tests.lab.scheduler.test_address_bans import (
    APART,
    DATABASE,
    FOLLOWS,
    OTHER,
    A,
    B,
    C,
    arranged,
    avoids,
    scores,
    standby,
)
from tests.lab.scheduler.test_retries import dummy, group, prefers

from file_cluster import FileCluster
from muster.cluster import moves as move_command
from muster.errors import ClientError
from muster_agent.postgresql.scores import LAST_PRIMARY, LAST_VOTER
from muster_common.host.runner import RunResult
from muster_common.model.reports.local_data import Cause, LocalData
from muster_common.pacemaker import attributes, cluster_state, lasting, live
from muster_common.safety import last_choice, moves
from muster_supervisor.observation import Observation, Placement, Ring
from muster_supervisor.pending_stop import duty
from supervisor_host import ScriptedHost

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes]

NAMES = {1: A, 2: B, 3: C}
FILES = LocalData(A, "web", Cause.DATABASE, "/var/lib/web", "/var/lib/web/file", 1)


def mark(cluster, node, change="--update=stopping"):
    name = f"--name={attributes.STOP_PENDING}"
    assert cluster.tool("crm_attribute", f"--node={node}", name, "-l", "reboot", change).code == 0


def supervise(cluster, node, answer):
    """Run one turn of a node's supervisor, which is the DC; return what Pacemaker does then."""

    def run(argv, **more):
        if argv[0] == "attrd_updater":
            mark(cluster, node, argv[-1])
        if argv[0] in {duty.PROGRAM, "systemctl", "attrd_updater"}:
            return RunResult(0, answer if argv[0] == duty.PROGRAM else "", "")
        return cluster(argv, **more)

    host = ScriptedHost(run, lambda: 1000.0)
    host.paths = type("Paths", (), {"cib": cluster.file, "below": lambda _: cluster.folder / "run"})
    own = {name: number for number, name in NAMES.items()}[node]
    ring = Ring(own, dict.fromkeys(NAMES, 1), 3, 2, True)
    placement = Placement(own, frozenset(), False)
    seen = Observation(0, 0, ring=ring, names=NAMES, status=cluster.status(), placement=placement)
    duty.StopWatch(host).work(seen)
    return cluster.settle()


def command(cluster, text):
    assert cluster.tool(*text.split()).code == 0
    return cluster.settle()


def place(cluster, resource="web"):
    return next((node for name, node in cluster.roles if name == resource), "")


def read(cluster):
    return parse(cluster.file).getroot()


# --- what must not happen ---

UNTOUCHED = {
    "the others are on standby": standby(B, C),
    "it is banned from the others": avoids("g", B, C),
    "one of its members is": avoids("web", B, C),
    "a dependent is": [OTHER, FOLLOWS, *avoids("other", B, C)],
    "a finite score keeps it off them": [prefers("g", B, -5), prefers("g", C, -5)],
    "or a dependent": [OTHER, FOLLOWS, prefers("other", B, -5), prefers("other", C, -5)],
    "the owner has moved it there": [prefers("g", A, "INFINITY")],
    "its files are there": [f"crm_attribute -N {A} -n {FILES.name} -v {FILES.value}"],
    "it would displace another": [OTHER, APART, *avoids("other", A), *standby(C)],
    "the other replicas are behind": [*DATABASE, *scores("--update=-1", B, C)],
    "another agent rates the replicas": [*DATABASE],
}


@pytest.mark.parametrize("case", UNTOUCHED)
def test_a_service_stays_if_it_cannot_leave_without_harm(tmp_path, case):
    cluster = arranged(tmp_path, UNTOUCHED[case])
    assert supervise(cluster, A, "stopping") == []
    assert last_choice.list_marked(read(cluster)) == {A}


def test_services_on_other_nodes_stay_where_they_are(tmp_path):
    rivals = [dummy("other"), dummy("third"), dummy("base", clone={})]
    apart = [APART, {**APART, "resource": "third"}, prefers("other", B, 1), *avoids("third", A)]
    cluster = arranged(tmp_path, [*rivals, *apart])
    assert [place(cluster, name) for name in ("web", "other", "third")] == [A, B, C]
    assert supervise(cluster, C, "stopping") == []
    assert last_choice.list_written(read(cluster))


def test_an_opt_in_cluster_uses_no_node_that_its_owner_has_not_named(tmp_path):
    cluster = FileCluster(tmp_path)
    named = [prefers("g", A, 50), prefers("g", C, 0), prefers("other", A, 50)]
    properties = {"symmetric-cluster": False}
    cluster.found({"resource": group(OTHER), "constraint": named, "property": properties})
    supervise(cluster, A, "stopping")
    assert (place(cluster), place(cluster, "other")) == (C, A)


def test_nothing_outlives_the_stop(tmp_path):
    cluster = arranged(tmp_path, [])
    digest = lasting.digest(read(cluster))
    supervise(cluster, A, "stopping")
    assert lasting.digest(read(cluster)) == digest
    assert supervise(cluster, B, "running") == []
    assert last_choice.list_written(read(cluster)), "the stop is still pending"
    mark(cluster, A, "--delete")  # as Pacemaker does when the node leaves
    assert cluster.settle() == []
    assert supervise(cluster, B, "running") == []
    assert not last_choice.list_written(read(cluster))
    assert not cluster_state.read(cluster.status()).hindered


# --- what must ---


@pytest.mark.parametrize("suite", ["bookworm", pytest.param("trixie", marks=pytest.mark.long)])
def test_a_service_leaves_the_node_and_returns_only_as_a_last_resort(tmp_path, suite):
    cluster = arranged(tmp_path, [OTHER, FOLLOWS], suite)
    supervise(cluster, A, "shutting-down")
    first = place(cluster)
    assert place(cluster, "other") == first != A
    [warning] = cluster_state.read(cluster.status()).hindered
    assert (warning.code, warning.params["state"]) == ("member-stop-pending", "shutting-down")
    cluster.settle(f"--node-fail={first}")
    [last] = {B, C} - {first}
    assert place(cluster) == last
    command(cluster, *standby(last))
    assert place(cluster) == place(cluster, "other") == A


def test_a_service_that_needs_a_clone_leaves_the_node(tmp_path):
    base = [dummy("base", clone={}), {"type": "colocation", "resource": "g", "with": "base"}]
    cluster = arranged(tmp_path, base)
    assert {each.resource for each in supervise(cluster, A, "stopping")} == {"vip", "web"}
    assert place(cluster) in {B, C}


def test_a_failover_that_is_already_due_goes_to_the_healthy_node(tmp_path):
    cluster = arranged(tmp_path, [prefers("g", A, 900), prefers("g", B, 500)])
    cluster.tool(*standby(A)[0].split())
    supervise(cluster, B, "stopping")
    assert place(cluster) == C


def test_muster_move_avoids_the_node(tmp_path, monkeypatch):
    cluster = arranged(tmp_path, [prefers("g", B, 40)])
    supervise(cluster, B, "stopping")
    monkeypatch.setattr(move_command, "pacemaker", lambda: live.Tools(cluster, 60))
    with pytest.raises(ClientError) as refusal:
        move_command.prepare("g", B, 0, pytest.fail)
    assert refusal.value.why == f"it would run on {B}, which EC2 is stopping"
    move_command.prepare("g", "", 0, pytest.fail)


SWITCHOVERS = {
    "a lagging voter takes over": (C, "980", []),
    "not one that is being stopped too": (A, LAST_VOTER, []),
    "the role stays if that voter fails": (A, "-INFINITY", []),
    "or if the owner has moved it": (A, "1000", [prefers("g", A, "INFINITY")]),
}


@pytest.mark.parametrize("case", SWITCHOVERS)
def test_scores_of_postgresql(tmp_path, case):
    expected, score, parts = SWITCHOVERS[case]
    cluster = arranged(tmp_path, [*DATABASE, *parts])
    for node, value in ((A, LAST_PRIMARY), (B, LAST_VOTER), (C, score)):
        cluster.tool(*scores(f"--update={value}", node)[0].split())
    actions = live.Tools(cluster, 60).predict(read(cluster))
    assert moves.destination(moves.Subject({"db"}, A, promoted=True), actions) == expected
    assert moves.destination(moves.Subject({"web"}, A), actions) == expected
