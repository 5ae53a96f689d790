"""What a drill plans for each kind of cluster, and which clusters it leaves alone."""

import pytest

from muster.drill import health
from muster.drill.plan import Action
from muster.errors import ClientError
from muster_common.messages import drill as messages
from muster_common.messages.cluster.running import NODE_ON_STANDBY
from muster_common.model.cluster import FailCount
from muster_common.model.placement import ClusterNode, ClusterResource, NodeCondition, ResourceState
from played_drill import DB, MONITOR, SITE, VIP, WEB, WITH_DB, Played, group, primitive, unit

STUCK = messages.DRILL_CANNOT_MOVE(service="web", why="", fix="")
BALANCER = primitive("lb", "ocf:muster:balancer", port=80)
NGINX = primitive("nginx", "ocf:heartbeat:nginx", MONITOR)
CONTAINER = '<meta_attributes><nvpair name="container" value="nginx"/></meta_attributes>'
CHECK = primitive("nginx-health", "ocf:muster:health", CONTAINER, health="https://localhost:8443/")


def steps(plan):
    return [step.skipped.code if step.skipped else step.node for step in plan.steps]


@pytest.mark.parametrize("actions", [(), *((action,) for action in (Action.KILL, Action.CRASH))])
@pytest.mark.parametrize(("nodes", "own"), [("abc", "a"), ("abc", "b"), ("ab", "a"), ("ab", "b")])
def test_own_node_is_never_killed_or_crashed(nodes, own, actions):
    plan = Played(nodes=nodes, own=own).plan(actions=actions)
    harmed = {step.node for step in plan.steps if step.action is not Action.MOVE}
    assert len(harmed) == 1
    assert harmed <= set(nodes) - {own}


def test_service_that_cannot_move_is_tested_where_it_is_but_not_on_the_own_node():
    assert steps(Played().plan(STUCK)) == [STUCK.code, "a", "a"]
    with pytest.raises(ClientError, match=STUCK.code):
        Played(own="a").plan(STUCK)
    with pytest.raises(ClientError, match=STUCK.code):
        Played().plan(STUCK, actions=(Action.MOVE, Action.CRASH))


@pytest.mark.parametrize(
    "operations",
    [
        "",
        MONITOR.replace("/>", ' enabled="false"/>'),
        *(MONITOR.replace("/>", f' on-fail="{one}"/>') for one in ("fence", "block", "ignore")),
    ],
)
def test_resource_that_pacemaker_would_not_restart_is_not_killed(operations):
    plan = Played(group("web", VIP, unit(inside=operations))).plan()
    assert steps(plan) == ["b", messages.DRILL_NO_RESTART.code, "b"]


@pytest.mark.parametrize(
    "resources",
    [
        group("web", VIP, primitive("app", "ocf:heartbeat:Dummy", MONITOR)),
        group("web", VIP, NGINX) + group("other", NGINX.replace('"nginx"', '"second"')),
        group("web", VIP, unit("*")),
        group("web", VIP, unit("data.mount")),
    ],
)
def test_processes_that_may_be_anothers_are_not_killed(resources):
    assert steps(Played(resources).plan())[1] == messages.DRILL_PROCESSES_UNKNOWN.code


@pytest.mark.parametrize(
    ("change", "code"),
    [
        ({"quorate": False}, "cluster-not-quorate"),
        ({"maintained": True}, "maintenance-mode"),
        ({"unfenced": True}, "fencing-off"),
        ({"nodes": (ClusterNode("b", NodeCondition.ONLINE, standby=True),)}, NODE_ON_STANDBY.code),
        ({"being_fenced": frozenset("b")}, "drill-node-away"),
        ({"leaving": ("b",)}, "drill-node-away"),
        ({"blocked": frozenset({"site"})}, "resource-not-running"),
        ({"resources": ()}, "resource-not-running"),
        ({"fail_counts": (FailCount("site", "b", 1, 3),)}, "drill-failures"),
        ({"failed": frozenset({("site", "b")})}, "drill-failures"),
        (
            {
                "resources": (
                    ClusterResource("x", "", "", ResourceState.STARTED, "a", unmanaged="x"),
                )
            },
            "resource-unmanaged",
        ),
    ],
)
def test_each_fault_makes_the_cluster_unhealthy(change, code):
    cluster = Played()
    before = cluster.snapshot(cluster.state())
    assert health.unhealthy(cluster.state(), before) == ()
    cluster.changes = change
    assert health.unhealthy(cluster.state(), before)[0].code == code


@pytest.mark.parametrize("condition", [NodeCondition.ONLINE, NodeCondition.UNSETTLED])
def test_standby_of_a_joining_node_is_not_an_administrators(condition):
    cluster = Played()
    cluster.changes = {"nodes": (ClusterNode("b", condition, standby=True),)}
    assert health.is_taken_over(cluster.state()) == (condition is NodeCondition.ONLINE)


def test_data_without_a_second_copy_is_unhealthy():
    cluster = Played(DB, nodes="a")
    [problem] = health.unhealthy(cluster.state(), cluster.snapshot(cluster.state()))
    assert problem.code == messages.DRILL_ONE_COPY.code


@pytest.mark.parametrize(
    ("resources", "targets"),
    [
        (WEB, ["http://10.0.0.100:80/ping"]),
        (group("web", VIP, NGINX, CHECK), ["https://10.0.0.100:8443/"]),
        (WEB.replace("'muster' type='awsaddress'", "'heartbeat' type='aws-vpc-move-ip'"),
         ["http://10.0.0.100:80/ping"]),
        (group("web", SITE, primitive("n", "ocf:heartbeat:aws-vpc-route53", fullname="w.example.")),
         ["http://w.example:80/ping"]),
        (group("web", SITE, BALANCER), ["http://lb.example:80/ping"]),
        (group("web", unit(), BALANCER), ["tcp://lb.example:80"]),
        (group("web", SITE), [f"http://10.0.0.{last}:80/ping" for last in (97, 98, 99)]),
        (group("web", VIP), ["10.0.0.100"]),
        (group("web", VIP, unit(health="redis-cli ping")), ["10.0.0.100"]),
        (DB, []),
    ],
)  # fmt: skip
def test_client_polls_the_service_where_its_clients_do(resources, targets):
    assert list(Played(resources).plan(balancers={80: "lb.example"}).probe.targets) == targets


def test_musterds_name_of_a_balancer_never_becomes_a_command():
    plan = Played(group("web", SITE, BALANCER)).plan(balancers={80: "x; reboot"})
    assert plan.probe.targets == ()


@pytest.mark.parametrize("resources", ["", DB, group("web", VIP, unit())])
def test_target_needs_a_client_that_sees_the_service(resources):
    with pytest.raises(ClientError, match=messages.DRILL_UNMEASURABLE.code):
        Played(resources).plan(target=60.0)
    assert Played(resources).plan(target=60.0, probe="true").probe.kind == "command"


def test_address_of_a_database_means_its_promoted_instance():
    plan = Played(group("net", VIP) + DB, WITH_DB).plan(service="net")
    assert (plan.service, plan.probe.targets) == ("db-clone", ("tcp://10.0.0.100:5432",))
    assert [step.resource for step in plan.steps] == ["db-clone", "db", "db-clone"]


def test_of_several_services_the_named_or_the_first_with_an_address_is_tested():
    cluster = Played(group("jobs", unit("cron")) + WEB)
    assert (cluster.plan().service, cluster.plan(service="cron").service) == ("web", "jobs")
    assert messages.DRILL_OTHER_SERVICES.code in {note.code for note in cluster.plan().notes}
    with pytest.raises(ClientError, match=messages.DRILL_SERVICE_UNKNOWN.code):
        cluster.plan(service="other")


def test_cluster_without_a_service_gets_only_the_crash_of_another_member():
    assert steps(Played("", own="a").plan()) == [*[messages.DRILL_NO_SERVICE.code] * 2, "b"]
    with pytest.raises(ClientError, match=messages.DRILL_ON_REMOTE.code):
        Played(own="remote").plan()


def test_plan_has_another_name_once_a_service_has_moved():
    cluster = Played(WEB + group("jobs", unit("cron")))
    shown = cluster.plan().name
    assert cluster.plan().name == shown
    cluster.places["jobs"] = "b"
    assert cluster.plan().name != shown


def test_probe_that_ignores_the_status_gets_a_note():
    notes = Played().plan(probe="curl http://10.0.0.100/").notes
    assert "drill-probe-unreliable" in [each.code for each in notes]
