"""What the real scheduler does to the other services on a store when one directory is refused."""

from pathlib import Path
from subprocess import CompletedProcess
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from file_cluster import FileCluster
from muster_agent.data import history, isolation
from muster_common import process
from muster_common.messages.stores.data import PATH_GONE
from muster_common.records import data_ledger
from muster_supervisor.duties.offline_refusals import OfflineRefusals
from muster_supervisor.observation import Observation, Ring
from supervisor_host import ScriptedHost

pytestmark = [
    pytest.mark.lab,
    pytest.mark.no_nodes,
    pytest.mark.parametrize("suite", ["bookworm", pytest.param("trixie", marks=pytest.mark.long)]),
]

SERVICES, COPY = ("first", "refused", "last"), "d-srv-refused-copy"


def settle(cluster, *command):
    assert not command or cluster.tool(*command).code == 0
    return sorted((x.resource, x.action) for x in cluster.settle() if x.resource in SERVICES)


@pytest.fixture
def cluster(tmp_path, monkeypatch, suite):
    """The directory was refused on the node `home`, and the other services have left that since."""

    def run(words, **_):
        ran = created.tool(Path(words[0]).name, *words[1:])
        assert ran.code == 0, ran.err
        return CompletedProcess(words, 0, ran.out, "")

    created = FileCluster(tmp_path, suite=suite)
    resources = [
        {"id": name, "agent": f"systemd:{name}", "data": {"directory": f"/srv/{name}", "on": "d"}}
        for name in SERVICES
    ]
    created.found({"shared_disk": [{"name": "d", "volume": "vol-01234567"}], "resource": resources})
    created.home = dict(list(created.roles))["first"]
    role = ("crm_resource", "-r", COPY, "--meta", "-p", "target-role", "-v")
    settle(created, *role, "Stopped")
    text = created.file.read_text()
    created.file.write_text(text.replace("</group>", "<!-- counts as a position --></group>"))
    monkeypatch.setattr(process, "run", run)
    monkeypatch.setenv("OCF_RESOURCE_INSTANCE", COPY)
    binding = data_ledger.read_bindings(history.cib())[COPY]
    status = isolation.isolate(binding, PATH_GONE(), must_stay=True)
    created.faults = {(COPY, "start_0", node): status for node in created.nodes}
    assert settle(created, *role, "Started") == [("last", "start")]
    moves = [(name, action) for name in ("first", "last") for action in ("start", "stop")]
    assert (
        settle(created, "crm_attribute", "-N", created.home, "-n", "standby", "-v", "on") == moves
    )
    created.faults = {}
    return created


def test_others_run_on_and_fail_over_and_the_repair_restarts_none(cluster):
    cluster(
        ("crm_resource", "--cleanup", "--force", f"--resource={COPY}", f"--node={cluster.home}")
    )
    assert settle(cluster) == [("refused", "start")]


def test_refusal_ends_after_its_node_has_shut_down_unless_that_moves_the_others(cluster):
    def supervise():
        duty, status = OfflineRefusals(ScriptedHost(cluster)), cluster.status()
        ring, placement = Ring(1, {1: 1}, 1, 1, quorate=True), SimpleNamespace(dc=1)
        duty.seen = Observation(0, 0, ring=ring, placement=placement, status=status)
        assert duty.is_due(duty.seen)
        duty.work(duty.seen)
        return settle(cluster)

    cib, holder = ElementTree.parse(cluster.file), dict(list(cluster.roles))["first"]
    state = cib.find(f"status/node_state[@uname='{cluster.home}']")
    state.attrib.update(in_ccm="false", crmd="offline", join="down", expected="down")
    state.remove(state.find("transient_attributes"))
    cib.getroot().set("dc-uuid", str(cluster.nodes.index(holder) + 1))
    cib.write(cluster.file)
    assert settle(cluster, "crm_resource", "--ban", "-r", COPY, "-N", holder) == []
    assert supervise() == []
    assert settle(cluster, "crm_resource", "--clear", "-r", COPY) == []
    assert supervise() == [("refused", "start")]
