"""A commit fence starts nothing but the database; with the real scheduler and tools on a CIB file.

Stateful stands in for PostgreSQL's scores. After the hold is written, nothing of muster runs.
"""

from xml.etree.ElementTree import XML, SubElement, tostring

import pytest
from tests.lab.scheduler.test_data_placement import service
from tests.lab.scheduler.test_only_copy import STORES, Cluster
from tests.lab.scheduler.test_retries import NODES, dummy

from muster.backup import merging
from muster.errors import ClientError
from muster_agent import cluster as agent_cluster
from muster_agent import ocf
from muster_agent.data import __main__ as data_agent
from muster_agent.service import __main__ as service_agent
from muster_common.pacemaker import cluster_state, crm_mon, lasting, live
from muster_common.safety import fence_holds
from muster_spec.spec.loader import of_tables
from musterd.status.subjects import recovery

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes]

NOW = 1_800_000_000.0
DB = {"id": "db", "agent": "ocf:muster:postgresql", "clone": {"promotable": True, "notify": True}}
VIP, WITH = "vip-10-0-0-100", {"with": "db", "with-role": "Promoted"}
FRONT = {"private_ip": "10.0.0.100", "group": "front", "agent": "muster"} | WITH
APP = dummy("app")
BESIDE = {"type": "colocation", "resource": "app", "with": "db", "with-role": "Promoted"}
AFTER = {"type": "order", "first": "db", "first-action": "promote", "then": "app"}
AFTER |= {"then-action": "start"}
A, B, C = NODES


def prefers(resource, node):
    return {"type": "location", "resource": resource, "node": node, "score": 5000}


def cloned(**meta):
    return {"resource": [APP | {"clone": meta or True}], "constraint": [prefers("app", A)]}


def bundled(**tables):
    bundle = {"id": "box", "container": {"image": "x"}}
    return {"bundle": [bundle | {"network": {"control-port": 3121}}], **tables}


ON_A = [prefers("app", A)]
# The tables beside the database, and what is held when its primary's node is lost.
LAYOUTS = {
    "alone": ({"resource": [APP], "constraint": ON_A}, {"app"}),
    "beside and after": ({"resource": [APP], "constraint": [BESIDE, AFTER]}, {"app"}),
    "in the address's group": ({"resource": [APP | {"group": "front"}]}, {"app"}),
    "shared disk": (
        {"resource": [service("app", "d")], "constraint": ON_A},
        {"app", "d-disk", "d-mount", "d-srv-app-copy", "d-srv-app"},
    ),
    "EFS": (
        {"resource": [service("app", "e")], "constraint": [BESIDE]},
        {"app", "e-mount", "e-srv-app-copy", "e-srv-app"},
    ),
    "limited clone": (cloned(**{"clone-max": 2}), {"app-clone"}),
    "unique clone": (cloned(**{"globally-unique": True, "clone-node-max": 2}), {"app-clone"}),
    "promotable clone": (cloned(promotable=True), {"app-clone"}),
    "bundle": (
        bundled(resource=[APP | {"bundle": "box"}], constraint=[prefers("box", A)]),
        {"box"},
    ),
}
UNHELD = {
    "elsewhere": {"resource": [APP], "constraint": [prefers("app", B)]},
    "disk elsewhere": {"resource": [service("app", "d")], "constraint": [prefers("app", B)]},
    "plain clone": cloned(),
    "bundle": bundled(resource=[APP | {"bundle": "box"}], constraint=[prefers("box", B)]),
    "DNS name": {
        "address": [{"kind": "dns", "name": "db.example.com", "hosted_zone": "Z1"} | WITH]
    },
}


class Fenced(Cluster):
    """The primary begins on A."""

    def prepare(self, tables):
        own = {"resource": [DB], "address": [FRONT], "constraint": [prefers("db", A)]}
        tables = STORES | tables | {k: [*v, *tables.get(k, ())] for k, v in own.items()}
        self.spec = of_tables({"cluster": {"name": "web", "size": 3}, **tables})
        self.found(tables)
        assert self.place("db", "Promoted") == self.place(VIP) == A
        return self

    def list_unheld(self, target=A):
        return fence_holds.list_unheld(self.cib, target, set(NODES) - {target})

    def hold(self, target=A, token="t1"):
        command = fence_holds.hold(self.cib, target, self.list_unheld(target), token, NOW)
        assert (ran := self.tool(*command)).code == 0, ran.err
        return fence_holds.read(self.cib)[target]

    def fence(self, target=A):
        """Crash a node and elect another DC; return the actions on the other nodes."""
        survivor = next(each for each in NODES if each != target)
        self.edit(lambda cib: cib.set("dc-uuid", str(NODES.index(survivor) + 1)))
        actions = self.settle(f"--node-fail={target}")
        assert ("fence", target) in {(each.action, each.node) for each in actions}
        return {(x.resource, x.action) for x in actions if x.action != "fence"}

    def forget(self, resource, node):
        path = f"//node_state[@uname='{node}']//lrm_resource[@id='{resource}']"
        assert self.tool("cibadmin", "--delete", "--xpath", path).code == 0


@pytest.fixture(params=["bookworm", pytest.param("trixie", marks=pytest.mark.long)])
def cluster(tmp_path, request):
    return Fenced(tmp_path, suite=request.param)


FAILOVER = {("db", "promote"), (VIP, "start")}


def without_devices(actions):
    return {each for each in actions if not each[0].startswith("fence-")}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_only_the_database_fails_over_until_the_release(cluster, layout):
    tables, held = LAYOUTS[layout]
    cluster.prepare(tables)
    hold = cluster.hold()
    assert (hold.resources, cluster.list_unheld()) == (held, set())
    assert without_devices(cluster.fence()) == FAILOVER
    assert fence_holds.list_held(cluster.cib)["app"] == A
    released = {(x.resource, x.action) for x in cluster.command(*fence_holds.release(hold))}
    assert ("app", "promote" if "promotable" in layout else "start") in released
    assert not {x for x in released if x[0] in {"db", VIP} or x[1] in {"stop", "demote"}}


@pytest.mark.parametrize("layout", UNHELD)
def test_node_that_ran_nothing_else_needs_no_hold(cluster, layout):
    assert cluster.prepare(UNHELD[layout]).list_unheld() == set()
    actions = without_devices(cluster.fence())
    assert {each for each in actions if not each[0].startswith("dns-")} == FAILOVER


@pytest.mark.parametrize("meta", [{"promotable": True}, {"clone-max": 1}])
def test_clone_needs_no_hold_while_its_work_is_done_elsewhere(cluster, meta):
    assert cluster.prepare(cloned(**meta)).list_unheld(C) == set()


def test_start_that_was_never_recorded_is_held(cluster):
    cluster.prepare(LAYOUTS["alone"][0]).forget("app", A)
    assert cluster.hold().resources == {"app"}
    assert without_devices(cluster.fence()) == FAILOVER


def test_service_that_turns_out_to_run_is_left_alone(cluster):
    cluster.prepare({"resource": [APP], "constraint": [prefers("app", B), AFTER]})
    running = cluster.cib.find("status")
    cluster.forget("app", B)
    assert cluster.hold().resources == {"app"}
    cluster.edit(lambda cib: cib.__setitem__(1, running))
    assert without_devices(cluster.fence()) == FAILOVER
    assert cluster.place("app") == B


def test_service_that_the_loss_has_stopped_elsewhere_is_held_too(cluster):
    """The CIB is the same if it was moved to the lost node, which did not record the start."""
    cluster.prepare({"resource": [APP], "constraint": [prefers("app", B), AFTER]})
    assert cluster.list_unheld() == set()
    stop = f"--op-inject=app_stop_0@{B}=0"
    cluster.tool("crm_simulate", f"-x{cluster.file}", stop, f"--save-input={cluster.file}")
    assert cluster.list_unheld() == {"app"}


def test_hold_works_in_an_opt_in_cluster(cluster):
    allowed = [prefers(x, node) | {"score": 1} for x in ("db", "front", "app") for node in (B, C)]
    first = [prefers("front", A), prefers("app", A)]
    tables = {"resource": [APP], "constraint": [*allowed, *first]}
    cluster.prepare(tables | {"property": {"symmetric-cluster": False}}).hold()
    assert cluster.fence() == FAILOVER


def test_hold_outlasts_the_status_and_a_second_hold(cluster):
    cluster.prepare(LAYOUTS["alone"][0])
    first = cluster.hold()
    cluster.fence()
    second = cluster.hold(C)
    cluster.roles.clear()
    cluster.start(cluster.cib)  # all nodes have restarted
    assert cluster.command(*fence_holds.release(second)) == []
    assert cluster.places
    assert "app" not in {name for name, _ in cluster.roles}
    assert [x.resource for x in cluster.command(*fence_holds.release(first))] == ["app"]


@pytest.fixture
def reverted(cluster):
    """A pcs command has read the configuration before the hold, and pushed it after the fence."""
    before = tostring(cluster.prepare(LAYOUTS["shared disk"][0]).cib.find("configuration"))
    copying = fence_holds.write_copy(cluster.cib, A, cluster.list_unheld(), "t1", NOW)
    assert cluster.tool(*copying).code == 0
    hold = cluster.hold()
    assert without_devices(cluster.fence()) == FAILOVER
    push = ("cibadmin", "--replace", "--scope=configuration", "--xml-text", before.decode())
    assert cluster.tool(*push).code == 0
    assert (fence_holds.read(cluster.cib), fence_holds.read_copies(cluster.cib)) == ({}, {A: hold})
    return hold


@pytest.fixture
def start(cluster, monkeypatch, tmp_path):
    """Return a function that asks an agent to start a resource, and returns its exit status."""
    monkeypatch.setattr(agent_cluster, "_run", lambda *words: cluster.tool(*words).out)
    monkeypatch.setattr(ocf, "STATE", str(tmp_path))
    monkeypatch.setattr("sys.argv", ["agent", "start"])
    monkeypatch.setenv("OCF_RESKEY_unit", "app")
    monkeypatch.setenv("OCF_RESKEY_device", str(tmp_path / "disk"))
    for step in ("service.unit_actions.start", "data.disk.prepare"):
        monkeypatch.setattr(f"muster_agent.{step}", lambda *_: None)
    monkeypatch.setattr("muster_agent.data.records.require_current_volume", lambda _: None)

    def run(resource):
        monkeypatch.setenv("OCF_RESOURCE_INSTANCE", resource)
        return (service_agent if resource in {"app", "web"} else data_agent).main()

    return run


@pytest.mark.parametrize("resource", ["app", "d-disk"])
def test_agent_refuses_to_start_what_pcs_has_released(cluster, reverted, start, resource, capsys):
    assert (start(resource), start("web")) == (ocf.ERR_GENERIC, ocf.SUCCESS)
    assert f"{resource} cannot start until {A} is off" in capsys.readouterr().err
    assert fence_holds.read(cluster.cib) == {A: reverted}
    assert cluster.settle() == []
    assert fence_holds.list_targets(crm_mon.tickets(cluster.status())) == [A]
    assert start(resource) == ocf.ERR_GENERIC  # a start that was under way at the write
    for _ in (B, C):
        fence_holds.end(live.Tools(lambda argv, **_: cluster.tool(*argv), 10), reverted)
    assert ("app", "start") in {(each.resource, each.action) for each in cluster.settle()}
    assert start(resource) == ocf.SUCCESS


def test_released_hold_is_not_written_back(cluster, reverted):
    late = fence_holds.restore(cluster.cib, reverted)
    assert cluster.tool(*fence_holds.delete_copy(A)).code == 0
    assert cluster.tool(*late).code != 0


def test_write_is_valid_and_outranks_every_earlier_cib(cluster):
    cluster.prepare({"resource": [APP, dummy("web")], "constraint": [*ON_A, prefers("web", B)]})
    stale, first = cluster.cib, cluster.hold()
    assert cluster.cib.get("admin_epoch") == "1"
    assert cluster.tool(*fence_holds.hold(stale, A, ["web"], "t2", NOW)).code != 0
    cluster.forget("web", B)
    renewed = cluster.hold(token="t3")
    assert (renewed.resources, cluster.cib.get("admin_epoch")) == ({"app", "web"}, "2")
    assert cluster.tool(*fence_holds.release(first)).code == 0
    assert fence_holds.read(cluster.cib) == {A: renewed}
    cluster.edit(lambda cib: cib.set("have-quorum", "0"))
    assert cluster.tool(*fence_holds.hold(cluster.cib, B, ["web"], "t4", NOW)).code != 0


def test_pacemaker_s_schema_accepts_the_hold(cluster):
    cib = XML(cluster.tool("cibadmin", "--empty").out)
    cib.set("have-quorum", "1")
    agent = {"class": "ocf", "provider": "heartbeat", "type": "Dummy"}
    SubElement(cib.find(".//resources"), "primitive", agent, id="app")
    cluster.file.write_bytes(tostring(cib))
    assert cluster.tool(*fence_holds.hold(cib, A, ["gone"], "t1", NOW)).code != 0
    assert cluster.hold("ip-10-0-0-11.ec2.internal").resources == {"app"}


def test_hold_is_state_that_status_shows_and_a_restore_keeps(cluster):
    before = cluster.prepare(LAYOUTS["alone"][0]).cib
    hold = cluster.hold()
    cluster.fence()
    assert lasting.digest(cluster.cib) == lasting.digest(before)
    assert fence_holds.read(merging.merged(cluster.cib, before)) == {A: hold}
    assert fence_holds.read(merging.merged(before, cluster.cib)) == {}
    assert fence_holds.read(merging.added(before, cluster.cib)) == {}
    assert fence_holds.list_targets(crm_mon.tickets(cluster.status())) == [A]
    merging.require_fence_holds_kept(cluster.cib, merging.merged(cluster.cib, before))
    renamed = XML(tostring(before).replace(b'"app', b'"other').replace(b'id="id', b'id="old'))
    for restore in (merging.merged, merging.added):
        with pytest.raises(ClientError, match=A):
            merging.require_fence_holds_kept(cluster.cib, restore(cluster.cib, renamed))


@pytest.mark.parametrize(
    ("layout", "named"), [("alone", "app"), ("shared disk", "app, d-"), ("promotable clone", "app")]
)
def test_status_says_what_waits_for_which_node(cluster, layout, named):
    def find():
        state = cluster_state.read(cluster.status())
        return [*recovery.describe_holds(state, recovery.list_held(cluster.spec, state))]

    hold = cluster.prepare(LAYOUTS[layout][0]).hold()
    cluster.fence()
    [waiting] = find()
    assert waiting.code == "fence-holds-resources"
    assert waiting.what.startswith(named)
    assert f"sudo pcs stonith confirm {A}" in waiting.fix
    assert "db" not in waiting.what
    cluster.boot(A)
    assert [each.code for each in find()] == ["fence-hold-ending"]
    cluster.command(*fence_holds.release(hold))
    assert find() == []


def test_supervisor_retries_no_held_resource(cluster):
    cluster.prepare({"resource": [APP], "constraint": [prefers("app", B)]})
    cluster.break_start("app", [B, C])
    cluster.faults.clear()
    cluster.hold()
    cluster.fence()
    cluster.run(2)
    assert "app" not in {name for name, _ in cluster.roles}
