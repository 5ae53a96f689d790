"""The holder's root disk stalls."""

import pytest

from bad_disks import stall
from incidents import MUSTERD, booted_again, served_by, went_down
from kinds.web import PAIR

pytestmark = [pytest.mark.lab, pytest.mark.long]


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
