"""The root disks of all standbys are full when the holder is lost."""

import pytest

from incidents import served_by
from kinds.web import TRIO
from observe import ids

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

FAILOVER = 60  # seconds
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
