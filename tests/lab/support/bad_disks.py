"""Steps that the tests of bad disks share."""

import time

from incidents import stays, went_down
from repairs import reported

JUDGEMENTS = 12  # seconds in which the peers review a hold twice


def stall(cluster, nodes, path="/"):
    for node in nodes:
        cluster.lab.stall_disk(node.instance_id, path)
    return time.time()


def is_held(cluster, mark, hold, seen_by):
    """Assert that a hold is reported, and that nobody has suspended Corosync or gone down."""
    reported(cluster, hold.code, seen_by, timeout=90)
    boots = {node.instance_id: node.leader for node in cluster.lab.nodes()}
    stays(lambda: {n.instance_id: n.leader for n in cluster.lab.nodes()} == boots, JUDGEMENTS)
    assert all(hold.code in cluster.codes(node) for node in seen_by)
    cluster.lab.repair_disks()
    assert went_down(cluster, mark) == []
