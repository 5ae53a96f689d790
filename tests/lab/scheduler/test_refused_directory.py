"""What the real scheduler does to the other services on a store when one directory is refused."""

from pathlib import Path
from subprocess import CompletedProcess

import pytest

from file_cluster import FileCluster
from muster_agent.data import history, isolation
from muster_common import process
from muster_common.messages.data import PATH_GONE
from muster_common.pacemaker import data_ledger

pytestmark = [
    pytest.mark.lab,
    pytest.mark.no_nodes,
    pytest.mark.parametrize("suite", ["bookworm", pytest.param("trixie", marks=pytest.mark.long)]),
]

SERVICES, COPY = ("first", "refused", "last"), "d-srv-refused-copy"


def test_others_run_on_and_fail_over_and_the_repair_restarts_none(tmp_path, monkeypatch, suite):
    def run(words, **_):
        ran = cluster.tool(Path(words[0]).name, *words[1:])
        assert ran.code == 0, ran.err
        return CompletedProcess(words, 0, ran.out, "")

    def settle(*command):
        run(command)
        return sorted((x.resource, x.action) for x in cluster.settle() if x.resource in SERVICES)

    cluster = FileCluster(tmp_path, suite=suite)
    resources = [
        {"id": name, "agent": f"systemd:{name}", "data": {"directory": f"/srv/{name}", "on": "d"}}
        for name in SERVICES
    ]
    cluster.found({"shared_disk": [{"name": "d", "volume": "vol-01234567"}], "resource": resources})
    home = dict(list(cluster.roles))["first"]
    role = ("crm_resource", "-r", COPY, "--meta", "-p", "target-role", "-v")
    settle(*role, "Stopped")
    text = cluster.file.read_text()
    cluster.file.write_text(text.replace("</group>", "<!-- counts as a position --></group>"))
    monkeypatch.setattr(process, "run", run)
    monkeypatch.setenv("OCF_RESOURCE_INSTANCE", COPY)
    binding = data_ledger.read_bindings(history.cib())[COPY]
    status = isolation.isolate(binding, PATH_GONE(), is_of_store=True)
    cluster.faults = {(COPY, "start_0", node): status for node in cluster.nodes}
    assert settle(*role, "Started") == [("last", "start")]

    moves = [(name, action) for name in ("first", "last") for action in ("start", "stop")]
    assert settle("crm_resource", "--ban", "-r", "first", "-N", home) == moves

    cluster.faults = {}
    cluster(("crm_resource", "--cleanup", "--force", f"--resource={COPY}", f"--node={home}"))
    assert settle("crm_resource", "--clear", "-r", "first") == [("refused", "start")]
