"""Members that are stopped, rebooted or given another root volume stay in the same cluster."""

import pytest

from grown import assert_one_cluster, whole
from guides import read_task
from kinds.web import TRIO13
from observe import decisions, ids, status, stops, wait_for
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO13)]

CHECK, STOP = read_task("replace a member's root volume")


def test_stopped_member_is_left_alone_and_rejoins_with_a_blank_root_volume(cluster):
    lab, dc = cluster.lab, cluster.dc()
    stopped = cluster.others(dc, cluster.holder())[0].instance_id
    type_on(lab, dc, CHECK, NODE=lab.node(stopped).hostname)
    type_on(lab, lab.node(stopped), STOP)
    lab.stop(stopped)
    calls = stops(lab, stopped)
    cluster.until(lambda: "member-stopped" in cluster.codes(dc), "the stop is reported", 90)
    assert status(lab, dc.instance_id)["cluster"]["size"] == 3
    assert (lab.node(stopped).state, stops(lab, stopped)) == ("stopped", calls)

    lab.replace_root(stopped)
    lab.start_node(stopped)
    wait_for(lab, "healthy", [stopped])
    assert_one_cluster(cluster)
    assert decisions(lab, stopped) == set()


@pytest.mark.soak
@pytest.mark.destructive
def test_member_restored_from_before_the_last_admission_follows_its_peers(cluster):
    lab, dc = cluster.lab, cluster.dc()
    restored = cluster.others(dc)[0].instance_id
    lab.stop(restored)
    snapshot = lab.snapshot(restored, "before")
    lab.start_node(restored)
    wait_for(lab, "formed", ids(cluster.launch()))
    assert_one_cluster(cluster)
    lab.stop(restored)
    lab.replace_root(restored, snapshot)
    lab.start_node(restored)
    whole(cluster, dc)  # it fences the restored member if its Pacemaker cannot stop
    wait_for(lab, "formed", [restored])
    assert_one_cluster(cluster)
