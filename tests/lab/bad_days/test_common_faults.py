"""Faults that hit all nodes or all standbys at once, and a change in AWS."""

import time

import pytest

from incidents import served_by, stays, went_down
from kinds.web import TRIO
from muster_common.messages.cluster.health import HELD_SHARED_MEMORY, NODE_REBOOTED
from muster_common.messages.cluster.running import FENCING_RIGHT_LOST
from observe import ids, status
from repairs import finding, history, reported
from shortages import FILL_MEMORY, FREE_MEMORY

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

FAILOVER, NOTICE, DC_DEADTIME = 60, 120, 20  # seconds
MUSTER = "muster-supervisor musterd-status.socket musterd-admin.socket musterd"
RESTART = "systemctl kill --kill-who=main -s KILL pacemaker || true; systemctl start pacemaker"
# Takes every block and inode that becomes free, as a runaway job would.
KEEP_FULL = (
    "systemd-run --quiet --collect --unit=disk-filler --working-directory=/var/filler sh -c 'while"
    " :; do cat /dev/zero >> blocks; while touch $(date +%s%N); do :; done; sleep 0.2; done"
    " 2> /dev/null'"
)
# The probes stay: deleting one would free the inode that the next one takes.
IS_FULL = (
    "[ -L /var/lib/corosync/ringid_[0-9]* ] && ! mktemp -qp /var/filler > /dev/null"
    " && echo yes || true"
)
STOP_FILLING = "systemctl stop disk-filler || true; rm -rf /var/filler"


def end_pacemaker_everywhere(cluster):
    """Fill /dev/shm until no node has a Pacemaker; return the holder and the moment before."""
    holder, mark = cluster.holder(), cluster.mark()
    cluster.defer(cluster.everywhere, FREE_MEMORY)
    cluster.everywhere(FILL_MEMORY)
    # pacemakerd either exits, or stays without the daemons that need Corosync.
    query = "pidof pacemaker-controld || true"
    cluster.until(lambda: not any(cluster.everywhere(query)), "Pacemaker has ended", 180)
    return holder, mark


def was_stopped(cluster, holder, mark):
    """Return True if Pacemaker stopped the service before it ended.

    pacemakerd kills its daemons in turn, beginning with any of them. If the fencer then fails to
    restart, the controller shuts down in order until its own turn comes.
    """
    return f"{holder.hostname}: stop who" in cluster.disturbances(mark)


def repairs_since(cluster, mark):
    return [history(cluster.lab, node, "repair", mark.at) for node in cluster.nodes]


def test_full_shared_memory_on_all_nodes_costs_at_most_one_failover(cluster):
    holder, mark = end_pacemaker_everywhere(cluster)
    reported(cluster, HELD_SHARED_MEMORY.code)
    assert not any(repairs_since(cluster, mark))  # so far, only Pacemaker has acted
    if not was_stopped(cluster, holder, mark):
        cluster.run(holder, FREE_MEMORY)
        code = HELD_SHARED_MEMORY.code
        cluster.until(lambda: code not in cluster.codes(holder), "it has room", 30)
        stays(lambda: cluster.holder() == holder, DC_DEADTIME)
        assert cluster.disturbances(mark) == []
    cluster.everywhere(FREE_MEMORY)
    cluster.healthy(240)
    served_by(cluster, cluster.nodes, FAILOVER)
    print(f"after the recovery: {cluster.disturbances(mark)}")
    assert len(went_down(cluster, mark)) <= 1
    repairs = repairs_since(cluster, mark)
    assert "/dev/shm" in str(repairs)
    assert NODE_REBOOTED.code not in str(repairs)


@pytest.mark.soak
def test_plain_pacemaker_fences_no_node_without_shared_memory(cluster):
    """The control of the test above."""
    cluster.defer(cluster.everywhere, f"{RESTART}; systemctl start {MUSTER}")
    cluster.everywhere(f"systemctl stop {MUSTER}")
    holder, mark = end_pacemaker_everywhere(cluster)
    assert went_down(cluster, mark) == []
    if not was_stopped(cluster, holder, mark):
        stays(lambda: cluster.holder() == holder, 0)
        assert cluster.disturbances(mark) == []


def test_standbys_take_over_while_a_job_keeps_their_root_disks_full(cluster):
    lab, holder = cluster.lab, cluster.holder()
    others = cluster.others(holder)
    for node in others:
        cluster.defer(cluster.run, node, STOP_FILLING)
        cluster.run(node, "mkdir /var/filler; touch /var/filler/blocks")
        lab.fill_disk(node.instance_id)
        cluster.run(node, KEEP_FULL)
    for node in others:
        cluster.until(lambda node=node: cluster.run(node, IS_FULL), "it is full", 45)
    mark = cluster.mark()
    lab.kill(holder.instance_id)
    served_by(cluster, others, FAILOVER)
    print(f"failover on full disks: {cluster.outage(mark.at)} s")
    assert cluster.disturbances(mark) == [f"{holder.hostname}: went down"]
    for node in others:
        cluster.run(node, STOP_FILLING)
    lab.repair_disks(*ids(others))
    cluster.healthy(180)
    for node in others:
        script = "find /var/lib/muster-supervisor -name blocks; find /var/lib/corosync -type l"
        cluster.until(lambda n=node, s=script: "spare" in cluster.run(n, s), "it is as before", 30)
        assert cluster.run(node, script).count("blocks") == 2


def test_removed_tag_is_an_error_that_names_it(cluster):
    lab, holder = cluster.lab, cluster.holder()
    name = status(lab, holder.instance_id)["cluster"]["name"]
    tag = ("--resources", holder.instance_id, "--tags", f"Key=muster:cluster,Value={name}")
    cluster.defer(lab.aws, "ec2", "create-tags", *tag)
    lab.aws("ec2", "delete-tags", *tag)
    began = time.monotonic()
    reported(cluster, FENCING_RIGHT_LOST.code, timeout=NOTICE)
    print(f"reported on all nodes after {time.monotonic() - began:.0f} s")
    assert "muster:cluster" in finding(lab, holder, FENCING_RIGHT_LOST)["what"]
    proven = {one["node"] for one in status(lab, holder.instance_id)["fencing"]["proved"]}
    assert proven == {node.hostname for node in cluster.others(holder)}
    lab.aws("ec2", "create-tags", *tag)
    cluster.healthy(60)
