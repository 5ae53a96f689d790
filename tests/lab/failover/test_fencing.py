"""Proofs of fencing, and fences that go wrong."""

import re
from dataclasses import replace

import pytest

from clusters import found
from kinds.web import TRIO, spec
from muster_common.messages.cluster.running import HOST_MAP_WRONG
from observe import boot_id, ids, status, stops, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

FENCE = ["StopInstances", "StartInstances"]


def real_proofs(cluster, node):
    """Return host name -> time of its last fence test, as one node knows them."""
    proved = status(cluster.lab, node.instance_id)["fencing"]["proved"]
    return {proof["node"]: proof["at"] for proof in proved if proof["how"] == "real"}


def stop_calls(lab, outcome="ok"):
    return [call for call in lab.calls(action="StopInstances") if call.outcome == outcome]


def test_pcs_knows_the_agent_and_impossible_fence_tests_are_refused(cluster):
    lab, node, before = cluster.lab, cluster.nodes[0], stop_calls(cluster.lab)
    assert "api_timeout" in cluster.run(node, "pcs stonith describe fence_muster")
    for name, words in ((node.hostname, "cannot test its own fencing"), ("nobody", "nobody")):
        refused = lab.run(node.instance_id, "muster", "fence-test", name, check=False)
        assert (refused.returncode, words in refused.stderr) == (1, True)
    assert stop_calls(lab) == before


def test_fence_test_gives_a_proof_that_a_swapped_host_map_voids(cluster):
    lab, dc = cluster.lab, cluster.dc()
    target = cluster.others(dc, cluster.holder())[0]
    boot, proofs = boot_id(lab, target.instance_id), real_proofs(cluster, dc)
    cluster.run(dc, f"muster fence-test {target.hostname}")
    assert boot_id(lab, target.instance_id) != boot
    assert "SkipOsShutdown=true" in stop_calls(lab)[-1].detail
    assert real_proofs(cluster, dc)[target.hostname] > proofs.get(target.hostname, "")
    cluster.healthy()

    [good] = re.findall(r"pcmk_host_map=(\S+)", cluster.run(dc, "pcs stonith config"))
    swapped = re.sub(r"(i-\w+)(.*?)(i-\w+)", r"\3\2\1", good, count=1)
    cluster.run(dc, f"pcs stonith update fence-demo 'pcmk_host_map={swapped}'")
    for _ in range(2):  # musterd looks when it starts; the wrong map must not become its truth
        cluster.run(dc, "systemctl restart musterd")
        cluster.until(lambda: HOST_MAP_WRONG.code in cluster.codes(dc), "the map is reported", 60)
        assert real_proofs(cluster, dc) == {}
    cluster.run(dc, f"pcs stonith update fence-demo 'pcmk_host_map={good}'")
    cluster.everywhere("systemctl restart musterd")
    cluster.healthy()
    cluster.until(lambda: real_proofs(cluster, dc), "the proof counts again", 60)


def test_cluster_recovers_if_the_node_that_fences_is_lost_too(cluster):
    """Without quorum Pacemaker fences nobody again: musterd starts what EC2 has stopped."""
    lab, crashed, before = cluster.lab, cluster.nodes[0].instance_id, len(stop_calls(cluster.lab))
    lab.hold_stops(crashed)
    lab.kill(crashed)
    cluster.until(lambda: stop_calls(lab)[before:], "the fence begins", 60)
    fencer = stop_calls(lab)[before].caller
    lab.freeze(fencer)
    lab.land_stops(crashed)
    cluster.until(lambda: lab.node(fencer).machine == "up", "the fencer is restarted too", 240)
    cluster.healthy()


def launch_and_outlast_the_fences(lab):
    wait_for(lab, "formed", ids(lab.launch(3, **PROVEN.options)), 420)


PROVEN = replace(
    TRIO, spec=spec(more='[fencing]\nprove = "real"'), launch=launch_and_outlast_the_fences
)


@pytest.mark.soak
@pytest.mark.timeout(900)
def test_real_proof_fences_each_founder_and_each_newcomer_once_before_it_is_formed():
    with found(PROVEN) as cluster:
        lab, founders = cluster.lab, cluster.nodes
        assert [stops(lab, node) for node in ids(founders)] == [FENCE] * 3
        cluster.until(
            lambda: all(len(real_proofs(cluster, node)) == 3 for node in founders), "all know it"
        )
        [newcomer] = cluster.launch()
        wait_for(lab, "formed", [newcomer.instance_id])
        assert [stops(lab, node) for node in ids(cluster.nodes)] == [FENCE] * 4
        assert real_proofs(cluster, newcomer).keys() == {newcomer.hostname}
