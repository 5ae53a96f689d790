"""File systems fill up or turn read-only."""

import json
import time

import pytest

from incidents import MUSTERD, booted_again, served_by, terminate
from kinds.web import TRIO
from muster_common.messages.phases import RECORD_NOT_WRITTEN
from muster_common.messages.stores import disk_space as messages
from repairs import finding, reported

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

MIB = 1024**2
COROSYNC, STATE = "/var/lib/corosync", "/var/lib/musterd /var/lib/muster-helper"
# A folder moves to a small file system and back, so that a fault hits nothing else.
MOVE = "cp -a $folder /run/kept; {} $folder; cp -a /run/kept/. $folder; rm -r /run/kept"
MOUNT = MOVE.format("mount -t tmpfs -o size=10m,nr_inodes=1000,mode=755 none")
UNMOUNT = f"if mountpoint -q $folder; then {MOVE.format('umount --lazy')}; fi"
FULL, READ_ONLY = "cat /dev/zero > $folder/filler || true", "mount -o remount,ro $folder"
REPAIR = "if mountpoint -q $folder; then mount -o remount,rw $folder; rm -f $folder/filler*; fi"


def each(folders, *commands):
    return f"for folder in {folders}; do {'; '.join(commands)}; done"


def separate_state(cluster, nodes):
    restart = f"systemctl stop {MUSTERD} 'muster-helper@*'; {{}}; systemctl start {MUSTERD}"
    for node in nodes:
        cluster.defer(cluster.run, node, restart.format(each(STATE, REPAIR, UNMOUNT)))
        cluster.run(node, restart.format(each(STATE, MOUNT)))
    cluster.healthy(60)


def wait_for_alarm(cluster, member, message, node):
    """Wait until a member has this finding about the node."""
    cluster.until(
        lambda: f" of {node.hostname} " in finding(cluster.lab, member, message).get("what", ""),
        f"{member.hostname} reports {message.code} of {node.hostname}",
        60,
    )


def test_every_member_reports_a_shortage_while_the_cluster_still_works(cluster):
    lab, holder, mark = cluster.lab, cluster.holder(), cluster.mark()
    other = cluster.others(holder)[0]
    cluster.defer(cluster.run, other, each(COROSYNC, REPAIR, UNMOUNT))
    cluster.run(other, each(COROSYNC, MOUNT))
    for leave, space, command, shortage in (
        (
            800 * MIB,
            messages.DISK_FILLING,
            "seq -f $folder/filler%g 990 | xargs touch",
            messages.INODES_EXHAUSTED,
        ),
        (150 * MIB, messages.DISK_FULL, READ_ONLY, messages.DISK_READ_ONLY),
    ):
        lab.repair_disks()
        lab.fill_disk(holder.instance_id, leave=leave)
        cluster.run(other, each(COROSYNC, command))
        for message, node in ((space, holder), (shortage, other)):
            for member in cluster.nodes:
                wait_for_alarm(cluster, member, message, node)
    lab.repair_disks()
    cluster.run(other, each(COROSYNC, REPAIR))
    cluster.healthy(60)
    assert cluster.disturbances(mark) == []


def test_cib_is_saved_again_after_a_full_disk(cluster):
    node, folder = cluster.others(cluster.holder())[0], "/var/lib/pacemaker/cib"
    mark, note = cluster.mark(), f"crm_attribute --node {node.hostname} --name note"
    cluster.defer(cluster.run, node, f"{each(folder, REPAIR, UNMOUNT)}; {note} --delete")
    cluster.run(node, f"{each(folder, MOUNT, FULL)}; {note} --update unsaved")
    reported(cluster, "cib-not-saved", [node])
    cluster.run(node, each(folder, REPAIR))
    cluster.until(lambda: "cib-not-saved" not in cluster.codes(node), "the file is current")
    assert 'value="unsaved"' in cluster.run(node, f"cat {folder}/cib.xml")
    assert cluster.disturbances(mark) == []


def test_fenced_node_is_started_while_the_record_cannot_be_written(cluster):
    lab, holder = cluster.lab, cluster.holder()
    others, daemon = cluster.others(holder), "systemctl show --property=InvocationID musterd"
    separate_state(cluster, others)
    before, since = [cluster.run(node, daemon) for node in others], time.time()
    for node, fault in zip(others, (FULL, READ_ONLY), strict=True):
        cluster.run(node, each(STATE, fault))
    lab.kill(holder.instance_id)
    served_by(cluster, others)
    booted_again(cluster, holder, None)
    reported(cluster, RECORD_NOT_WRITTEN.code, others, 30)

    for node in others:
        cluster.run(node, each(STATE, REPAIR))
    cluster.healthy(120)
    for node in others:
        cluster.until(lambda node=node: not finding(lab, node, RECORD_NOT_WRITTEN), "a retry", 30)
        kept = json.loads(cluster.run(node, "cat /var/lib/musterd/record.json"))
        assert kept["record"]["fences"][holder.instance_id] >= since - 1
    assert [cluster.run(node, daemon) for node in others] == before


@pytest.mark.soak
@pytest.mark.destructive
def test_terminated_holder_is_confirmed_from_read_only_folders(cluster):
    holder = cluster.holder()
    others = cluster.others(holder)
    separate_state(cluster, others)
    for node in others:
        cluster.run(node, each(STATE, READ_ONLY))
    terminate(cluster, holder)
    served_by(cluster, others)
    cluster.everywhere(each(STATE, REPAIR))
    cluster.launch()
    cluster.healthy(240)
