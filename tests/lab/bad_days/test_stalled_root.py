"""The root disk stalls. tests/lab/chaos/test_stories.py has the case of the DC."""

import pytest

from bad_disks import is_held, stall
from incidents import MUSTERD, booted_again, served_by, went_down
from kinds.web import PAIR, TRIO
from muster_common.messages.stores import disk_space as messages

pytestmark = [pytest.mark.lab, pytest.mark.long]


@pytest.mark.kind(TRIO)
def test_node_stays_if_its_fence_would_cost_the_quorum(cluster):
    holder = cluster.holder()
    absent, witness = cluster.others(holder)
    cluster.defer(cluster.run, absent, "pcs cluster start")
    cluster.run(absent, "pcs cluster stop")
    mark = cluster.mark()
    stall(cluster, [holder])
    is_held(cluster, mark, messages.DISK_HELD_QUORUM, [witness])


@pytest.mark.kind(PAIR)
def test_holder_is_fenced_without_musterd(cluster):
    holder, mark = cluster.holder(), cluster.mark()
    others, leader = cluster.others(holder), cluster.lab.node(holder.instance_id).leader
    cluster.everywhere(f"systemctl stop {MUSTERD}")
    stall(cluster, [holder])
    served_by(cluster, others)
    for node in others:
        cluster.run(node, f"systemctl start {MUSTERD}")
    booted_again(cluster, holder, leader)
    cluster.healthy()
    assert went_down(cluster, mark) == [holder]
