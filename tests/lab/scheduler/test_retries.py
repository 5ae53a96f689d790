"""The supervisor's retries against Pacemaker's real scheduler, on a CIB file.

The verdict does not come from the retry's own prediction: its commands are run on the file, and
the actions that crm_simulate then executes, with the faults still in place, are compared with
what was running.
"""

import random
import time

import pytest

import by_commit
from file_cluster import MONITOR, FileCluster
from muster_common.model.reports.retries import Outlook
from muster_supervisor.duties.retries import Retrier, read_marks
from muster_supervisor.observation import Observation
from muster_supervisor.retry import objections
from supervisor_host import ScriptedHost

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes]

NODES = ["ip-10-0-0-11", "ip-10-0-0-12", "ip-10-0-0-13"]
LONG = 700.0  # seconds; more than any pause of a retry


class Supervised(FileCluster):
    """A cluster with the retries of its DC, in virtual time."""

    now = 0.0
    retrier = None

    def change_dc(self):
        self.retrier = Retrier(ScriptedHost(self, lambda: self.now))
        self.retrier.seen = Observation(0, 0)

    def step(self, seconds=LONG):
        """Let time pass; return what was cleared, and the actions that disturbed something."""
        if self.retrier is None:
            self.change_dc()
        before = dict(self.roles)
        cleared = self.retrier.step(self.status())
        self.now += seconds
        cleared = cleared or self.retrier.step(self.status())
        if cleared and self.faults:  # crm_simulate dates the next failure in real, whole seconds
            time.sleep(1.02 - time.time() % 1)
        disturbing = [
            each
            for each in (self.settle() if cleared else ())
            if each.action == "fence"
            or (each.action in {"stop", "migrate_to"} and (each.resource, each.node) in before)
            or (each.action == "demote" and before.get((each.resource, each.node)) == "Promoted")
        ]
        return [" on ".join(each.key) for each in cleared], disturbing

    def run(self, steps):
        """Return what was cleared in some steps, none of which may disturb anything."""
        cleared = []
        for _ in range(steps):
            parts, disturbing = self.step()
            assert disturbing == [], parts
            cleared += parts
        return cleared

    def break_start(self, resource, nodes=NODES, code=1):
        self.faults |= {(resource, "start_0", node): code for node in nodes}
        self.crash(resource)

    def place(self, resource, role="Started"):
        [node] = (n for (name, n), has in self.roles.items() if (name, has) == (resource, role))
        return node

    def outlooks(self, resource):
        marks = read_marks(self.status())
        return {node: mark.outlook for (name, node), mark in marks.items() if name == resource}


@pytest.fixture
def cluster(tmp_path):
    return Supervised(tmp_path)


def dummy(name, monitor=None, **more):
    operations = {"monitor": {"interval": "10s", **(monitor or {})}}
    return {"id": name, "agent": "ocf:pacemaker:Dummy", "operations": operations, **more}


def group(*more):
    return [dummy("vip", group="g"), dummy("web", group="g"), *more]


def prefers(resource, node, score):
    return {"type": "location", "resource": resource, "node": node, "score": score}


DATABASE = {
    "resource": [dummy("db", clone={"promotable": True}), dummy("vip")],
    "constraint": [
        {"type": "colocation", "resource": "vip", "with": "db", "with-role": "Promoted"},
        {"type": "order", "first": "db", "first-action": "promote", "then": "vip"},
    ],
}


# --- generated clusters ---


def generated(rng):
    """Return the tables of a spec with groups, clones, a check and constraints."""
    resources, tops = [], []
    for top in "abcd"[: rng.randint(2, 4)]:
        kind = rng.choice(["group", "group", "plain", "clone", "promotable", "checked"])
        meta = {"critical": False} if rng.random() < 0.15 else {}
        if kind == "group":
            resources += [dummy(f"{top}{n}", group=top) for n in range(rng.randint(1, 2))]
            resources.append(dummy(f"{top}2", group=top, meta=meta))
        elif kind == "checked":
            check = dummy(f"{top}0-check", group=top, meta={"container": f"{top}0"})
            resources += [dummy(f"{top}0", group=top), check]
        elif kind == "plain":
            resources.append(dummy(top, meta=meta))
        else:
            clone = {"interleave": rng.random() < 0.5}
            clone |= {"promotable": True} if kind == "promotable" else {}
            resources.append(dummy(top, clone=clone))
        tops.append((top, kind))
    constraints = []
    for index, (top, kind) in enumerate(tops):
        if rng.random() < 0.4:
            constraints.append(prefers(top, rng.choice(NODES), rng.choice([50, 500, "INFINITY"])))
        if index and rng.random() < 0.7:
            first, its_kind = rng.choice(tops[:index])
            is_clone = kind in {"clone", "promotable"}
            promoted = its_kind == "promotable" and not is_clone
            if not is_clone or its_kind in {"clone", "promotable"}:
                score = rng.choice(["INFINITY", "INFINITY", 200, "-INFINITY"])
                pair = {"type": "colocation", "resource": top, "with": first, "score": score}
                constraints.append(pair | ({"with-role": "Promoted"} if promoted else {}))
            if rng.random() < 0.7:
                order = {"type": "order", "first": first, "then": top}
                constraints.append(order | ({"first-action": "promote"} if promoted else {}))
    defaults = {"resource-stickiness": rng.choice([0, 1, 100, 100, 100])}
    return {"resource": resources, "constraint": constraints, "resource-defaults": defaults}


def play(cluster, seed):
    """Break a generated cluster, end some faults, and return all disturbances by retries."""
    rng = random.Random(seed)
    tables = generated(rng)
    cluster.found(tables)
    for each in rng.sample(tables["resource"], rng.randint(1, 2)):
        faults = [("start_0", 1), ("start_0", 1), ("start_0", 5), (MONITOR, 7)]
        faults += [("promote_0", 1)] if "promotable" in each.get("clone", ()) else []
        operation, code = rng.choice(faults)
        for node in rng.sample(NODES, rng.choice([1, 2, 3, 3])):
            cluster.faults[each["id"], operation, node] = code
        cluster.crash(each["id"])
    cleared, disturbances = [], []
    for step in range(6):
        if step in {2, 4}:
            cluster.faults = {key: rc for key, rc in cluster.faults.items() if rng.random() < 0.4}
        parts, disturbing = cluster.step()
        cleared += parts
        disturbances += disturbing
    return cleared, disturbances


SEEDS = [*range(2), *(pytest.param(seed, marks=pytest.mark.long) for seed in by_commit.seeds(10))]


@pytest.mark.parametrize("seed", SEEDS)
def test_a_retry_never_disturbs_a_running_resource(cluster, seed):
    cleared, disturbances = play(cluster, seed)
    assert disturbances == [], cleared


@pytest.mark.long
def test_without_the_schedulers_objections_the_generated_clusters_are_disturbed(
    tmp_path, monkeypatch
):
    monkeypatch.setattr(objections, "find", lambda *_: {})
    assert any(play(Supervised(tmp_path), seed)[1] for seed in range(4))


# --- examples ---


@pytest.mark.parametrize(
    ("tables", "broken", "service"),
    [
        ({"resource": group(dummy("exporter", group="g"))}, "exporter", ("web", "Started")),
        pytest.param(DATABASE, "vip", ("db", "Promoted"), marks=pytest.mark.long),
    ],
)
def test_a_resource_that_can_start_nowhere_is_retried_only_beside_the_service(
    cluster, tables, broken, service
):
    cluster.found(tables)
    cluster.break_start(broken)
    node = cluster.place(*service)
    assert cluster.run(2) == [f"{broken} on {node}"] * 2
    assert cluster.outlooks(broken) == dict.fromkeys(NODES, Outlook.DISTURBS) | {
        node: Outlook.RETRY
    }
    del cluster.faults[broken, "start_0", node]
    cluster.run(4)
    assert (cluster.place(broken), cluster.failures()) == (node, set())


@pytest.mark.long
def test_three_crashes_far_apart_do_not_move_a_service(cluster):
    cluster.found({"resource": group()})
    node = cluster.place("web")
    for _ in range(4):
        cluster.crash("web")
        assert cluster.run(1) == [f"web on {node}"]
    assert cluster.place("web") == node
    assert "crm_resource" not in {argv[0] for argv in cluster.commands}


@pytest.mark.long
def test_a_ban_stays_while_its_end_would_move_the_service_back(cluster):
    cluster.found({"resource": group(), "constraint": [prefers("g", NODES[0], 5000)]})
    cluster.break_start("web", NODES[:1])
    assert cluster.run(2) == []
    assert cluster.outlooks("web") == {NODES[0]: Outlook.DISTURBS}


@pytest.mark.long
def test_a_replica_stays_down_if_it_would_take_the_promoted_role(cluster):
    wish = {"type": "location", "resource": "db", "rule": f"#uname eq {NODES[0]}"}
    wish |= {"role": "Promoted", "score": 5000}
    cluster.found(DATABASE | {"constraint": [*DATABASE["constraint"], wish]})
    cluster.break_start("db", NODES[:1])
    cluster.faults.clear()
    assert cluster.run(2) == []


@pytest.mark.long
@pytest.mark.parametrize("interleave", [True, False])
def test_a_clone_instance_returns_unless_that_restarts_the_clones_after_it(cluster, interleave):
    clones = [dummy("dlm", clone=True), dummy("fs", clone={"interleave": interleave})]
    order = {"type": "order", "first": "dlm", "then": "fs"}
    together = {"type": "colocation", "resource": "fs", "with": "dlm"}
    cluster.found({"resource": clones, "constraint": [order, together]})
    cluster.break_start("dlm", NODES[:1])
    cluster.faults.clear()
    cluster.run(2)
    assert (("fs", NODES[0]) in cluster.roles) is interleave


@pytest.mark.long
def test_the_failures_of_a_check_are_cleared_with_its_resource(cluster):
    cluster.found({"resource": group(dummy("check", group="g", meta={"container": "web"}))})
    cluster.break_start("check")
    node = cluster.place("vip")
    assert cluster.run(1) == [f"web on {node}"]
    cluster.faults.clear()
    cluster.run(4)
    assert (cluster.place("check"), cluster.failures()) == (node, set())


@pytest.mark.long
def test_a_broken_resource_keeps_its_failures_while_its_group_is_down(cluster):
    cluster.found({"resource": group(dummy("exporter", group="g"))})
    cluster.break_start("exporter")
    cluster.break_start("vip")
    assert not any(each.startswith("exporter") for each in cluster.run(4))
    assert set(cluster.outlooks("exporter").values()) == {Outlook.NO_START}


@pytest.mark.long
def test_a_probe_that_would_fail_again_is_not_repeated_beside_a_running_resource(cluster):
    cluster.found({"resource": group()})
    other = next(node for node in NODES if node != cluster.place("web"))
    cluster.faults["web", "monitor_0", other] = 4
    cluster(
        ("crm_resource", "--cleanup", "--force", "--resource=web", f"--node={other}"), timeout=1
    )
    cluster.settle()
    assert cluster.run(2) == []
    assert cluster.outlooks("web") == {other: Outlook.DISTURBS}


@pytest.mark.long
def test_a_new_dc_continues_with_the_longer_pause(cluster):
    cluster.found({"resource": group(dummy("exporter", group="g"))})
    cluster.break_start("exporter")
    assert len(cluster.run(4)) == 4
    cluster.change_dc()
    assert cluster.step(70)[0] == []
    assert len(cluster.step(10)[0]) == 1


@pytest.mark.long
def test_unrelated_resources_are_retried_together(cluster):
    names = [f"web{n}" for n in range(8)]
    cluster.found({"resource": [*map(dummy, names)]})
    for name in names:
        cluster.break_start(name)
    cluster.faults.clear()
    assert len(cluster.run(1)) == len(names)
    assert {name for name, _ in cluster.roles} >= set(names)
