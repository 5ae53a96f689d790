"""`muster fence-test`, and what pcs knows of muster's fence agent."""

import pytest

from kinds.web import TRIO
from observe import boot_id, status

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]


def real_proofs(cluster, node):
    """Return host name -> time of its last fence test, as one node knows them."""
    proved = status(cluster.lab, node.instance_id)["fencing"]["proved"]
    return {proof["node"]: proof["at"] for proof in proved if proof["how"] == "real"}


def stop_calls(lab):
    return [call for call in lab.calls(action="StopInstances") if call.outcome == "ok"]


def test_pcs_knows_the_agent_and_impossible_fence_tests_are_refused(cluster):
    lab, node, before = cluster.lab, cluster.nodes[0], stop_calls(cluster.lab)
    assert "api_timeout" in cluster.run(node, "pcs stonith describe fence_muster")
    for name, words in ((node.hostname, "cannot test its own fencing"), ("nobody", "nobody")):
        refused = lab.run(node.instance_id, "muster", "fence-test", name, check=False)
        assert (refused.returncode, words in refused.stderr) == (1, True)
    assert stop_calls(lab) == before


def test_fence_test_stops_the_node_and_gives_a_proof(cluster):
    lab, dc = cluster.lab, cluster.dc()
    target = cluster.others(dc, cluster.holder())[0]
    boot, proofs = boot_id(lab, target.instance_id), real_proofs(cluster, dc)
    cluster.run(dc, f"muster fence-test {target.hostname}")
    assert boot_id(lab, target.instance_id) != boot
    assert "SkipOsShutdown=true" in stop_calls(lab)[-1].detail
    assert real_proofs(cluster, dc)[target.hostname] > proofs.get(target.hostname, "")
    cluster.healthy()
