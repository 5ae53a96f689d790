"""Pacemaker fails, or learns of its own fence, on a node that keeps running."""

import time

import pytest

from incidents import MUSTERD, booted_again, spare_of, stays
from kinds.web import ADDRESS, PAIR, SERVICE, TRIO
from repairs import repaired, repairs

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

# Pacemaker exits until systemd's start limit is reached, as after a crash at its start.
FAIL = """systemctl stop pacemaker; systemctl reset-failed
mount --bind /bin/false /usr/sbin/pacemakerd; systemctl start pacemaker || true
timeout 60 sh -c 'until systemctl is-failed -q pacemaker; do sleep 1; done' || failed=1
umount /usr/sbin/pacemakerd; exit ${failed:-0}"""


def is_active(cluster, node, units):
    return "active" in cluster.run(node, f"systemctl is-active {units} || true").split()


def holders(cluster):
    def holds(node):
        return f" {ADDRESS}/" in cluster.run(node, "ip address") or is_active(
            cluster, node, SERVICE
        )

    return list(filter(holds, cluster.nodes))


def test_failed_pacemaker_and_frozen_watcher_are_restarted_but_a_stop_is_not_undone(cluster):
    holder, node, mark = cluster.holder(), spare_of(cluster), cluster.mark()
    cluster.run(holder, "systemctl kill --signal=STOP muster-watch")
    cluster.run(node, FAIL)
    cluster.until(lambda: cluster.codes(node, "error"), "the node reports an error", 60)
    repaired(cluster, node, "repair-stack-started", mark.at)
    repaired(cluster, holder, "repair-view-restarted", mark.at)
    cluster.healthy(90)

    cluster.run(node, FAIL)
    cluster.run(node, "pcs cluster stop")  # the unit stays failed
    stays(lambda: not is_active(cluster, node, "corosync pacemaker muster-supervisor"), 0)
    assert cluster.disturbances(mark) == []


@pytest.mark.kind(PAIR)
def test_running_node_that_learns_of_its_fence_rejoins_only_after_a_reboot(cluster):
    [peer] = cluster.others(holder := cluster.holder())
    leader, began = cluster.lab.node(holder.instance_id).leader, time.time()
    cluster.run(holder, f"systemctl stop {MUSTERD}")
    cluster.run(peer, f"stonith_admin --confirm {holder.hostname}")
    booted_again(cluster, holder, leader, 60)
    cluster.healthy(150)
    assert holders(cluster) == [cluster.holder()]
    assert repairs(cluster.lab, holder, began) == ["repair-node-rebooted"]
