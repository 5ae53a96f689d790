"""EC2 terminates two of five members, and the administrator removes them by hand."""

import pytest

from grown import assert_one_cluster
from kinds.web import GROUP, TRIO, spec
from observe import ids, status, until, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.kind(TRIO)]


@pytest.mark.destructive
def test_two_join_at_once_and_two_terminated_members_may_leave_in_any_order(cluster):
    lab = cluster.lab
    wait_for(lab, "formed", ids(cluster.launch(2)), 300)
    assert_one_cluster(cluster)
    cluster.configure(spec(more='[replace]\nmode = "manual"'))
    first, here, *_, last = sorted(cluster.nodes, key=lambda node: node.instance_id)
    cluster.run(here, f"pcs constraint location {GROUP} prefers {last.hostname}")
    cluster.until(lambda: cluster.holder() == last, "the service has moved")
    for node in (first, last):
        lab.terminate(node.instance_id, wait=False)
    cluster.nodes = cluster.others(first, last)
    cluster.until(lambda: cluster.holder() in cluster.nodes, "both fences end")
    assert status(lab, here.instance_id)["cluster"]["size"] == 5
    cluster.run(here, f"muster leave {last.hostname}")
    until(lab, here.instance_id, lambda now: now["cluster"]["size"] == 4)
    cluster.run(here, f"muster leave {first.hostname}")
    assert_one_cluster(cluster)
