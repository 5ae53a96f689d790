"""An offline node's history is deleted only for a refused start, and if that disturbs nothing."""

from copy import deepcopy
from dataclasses import replace
from xml.etree.ElementTree import fromstring, tostring

import pytest

from muster_common.host.runner import RunResult
from muster_supervisor.duties.offline_refusals import OfflineRefusals
from muster_supervisor.observation import Observation, Options, Placement, Ring
from supervisor_host import ScriptedHost

CLUSTER = """<cluster>
<pacemaker-result><summary><current_dc present="true" name="a" with_quorum="true"/>
  <cluster_options stonith-enabled="true" maintenance-mode="false"/></summary>
  <nodes><node name="a" online="true"/><node name="b" online="false" unclean="false"/></nodes>
  <resources><resource id="db" resource_agent="ocf:muster:service" role="Stopped"/></resources>
</pacemaker-result>
<cib><configuration><resources><primitive id="db">
  <operations><op name="start" interval="0"/></operations></primitive></resources></configuration>
  <status><node_state uname="b" join="down"><lrm><lrm_resources><lrm_resource id="other"/>
    <lrm_resource id="db"><lrm_rsc_op operation="start" rc-code="6"/></lrm_resource>
  </lrm_resources></lrm></node_state></status></cib>
<controller><crmd state="S_IDLE"/></controller>
<prediction><actions><rsc_action action="start" resource="db" node="a"/></actions>
  <status code="0"/></prediction>
</cluster>"""
ANSWERS = {"crm_mon": "pacemaker-result", "cibadmin": "cib", "crmadmin": "controller"}
BOTH = ["other", "db"]

UNCLEAN = ("node[@name='b']", "unclean", "true")
LATE = {
    "fence": UNCLEAN,
    "maintenance": ("cluster_options", "maintenance-mode", "true"),
    "no-quorum": ("current_dc", "with_quorum", "false"),
    "returned": ("node_state", "join", "member"),
}
OBSTACLES = {
    "online": ("node[@name='b']", "online", "true"),
    "busy": ("crmd", "state", "S_TRANSITION_ENGINE"),
    "failed-start": ("lrm_rsc_op", "rc-code", "1"),
    "failed-stop": ("lrm_rsc_op", "operation", "stop"),
    "other-agent": ("resource", "resource_agent", "ocf:heartbeat:Filesystem"),
    "running": ("resource", "role", "Started"),
    "unmanaged": ("resource", "managed", "false"),
    "disabled": ("resource", "target_role", "Stopped"),
    "would-stop": ("rsc_action", "action", "stop"),
    **{f"on-fail-{x}": ("op", "on-fail", x) for x in ("block", "stop", "standby", "fence")},
}


class Cluster:
    """Node b has refused to start db, and has shut down. `late` changes during the simulation."""

    def __init__(self):
        self.root, self.late = fromstring(CLUSTER), None

    def change(self, path, name, value):
        self.root.find(f".//{path}").set(name, value)

    def run(self, words, stdin=b"", **_):
        if words[0] == "crm_simulate":
            return RunResult(0, self.simulate(words, stdin), "")
        if "--delete" in words:
            for parent in self.root.findall(f".{words[-1]}/.."):
                parent.remove(self.root.find(f".{words[-1]}"))
        return RunResult(0, tostring(self.root.find(ANSWERS[words[0]]), "unicode"), "")

    def simulate(self, words, cib):
        if self.late:
            self.change(*self.late)
        if path := words[-1].partition("--save-output=")[2]:
            with open(path, "wb") as file:
                file.write(cib)
        if b"lrm_rsc_op" in cib:
            return '<prediction><status code="0"/></prediction>'
        return tostring(self.root.find("prediction"), "unicode")

    def supervise(self, **observed):
        """Return the resources of which b has a history afterwards."""
        duty, status = OfflineRefusals(ScriptedHost(self.run)), deepcopy(self.root[0])
        ring = Ring(1, {1: 1}, 1, 1, quorate=True)
        seen = Observation(0, 0, ring=ring, placement=with_dc(1), status=status)
        duty.seen = replace(seen, **observed)
        if duty.is_due(duty.seen):
            duty.work(duty.seen)
        return [each.get("id") for each in self.root.iter("lrm_resource")]


def with_dc(node):
    return Placement(node, frozenset(), being_fenced=False)


def test_only_the_refused_resources_history_is_deleted():
    assert Cluster().supervise() == ["other"]


@pytest.mark.parametrize("name", OBSTACLES)
def test_history_is_kept_for_an_obstacle(name):
    cluster = Cluster()
    cluster.change(*OBSTACLES[name])
    assert cluster.supervise() == BOTH


@pytest.mark.parametrize("name", LATE)
def test_history_is_kept_after_a_change_during_the_simulation(name):
    cluster = Cluster()
    cluster.late = LATE[name]
    assert cluster.supervise() == BOTH


def test_simulation_with_an_unclean_node_does_not_count_after_its_fence():
    cluster = Cluster()
    cluster.change(*UNCLEAN)
    cluster.late = (*UNCLEAN[:2], "false")
    assert cluster.supervise() == BOTH


@pytest.mark.parametrize(
    "observed",
    [{"placement": with_dc(2)}, {"managed": False}, {"options": Options(maintenance=True)}],
    ids=["not-dc", "not-managed", "maintenance"],
)
def test_history_is_kept_by_a_supervisor_that_is_not_in_charge(observed):
    assert Cluster().supervise(**observed) == BOTH
