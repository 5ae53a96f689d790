"""The primary's data volume stalls."""

import pytest

from bad_disks import stall
from incidents import MUSTERD, booted_again, went_down
from kinds.databases import POSTGRESQL
from muster_common.messages.stores import disk_space as messages
from muster_lab.disks import DATA_DIRECTORY as DATA
from repairs import repaired, reported

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(POSTGRESQL)]


def test_primary_with_a_stalled_volume_is_fenced(cluster, db, commits):
    primary, mark = db.primary(), cluster.mark()
    leader = cluster.lab.node(primary.instance_id).leader
    cluster.run(primary, f"systemctl stop {MUSTERD}")
    began = stall(cluster, [primary], DATA)
    reported(cluster, messages.DISK_STALLED.code, db.others(primary))
    booted_again(cluster, primary, leader)
    db.assert_recovers(commits)
    assert went_down(cluster, mark) == [primary]
    repaired(cluster, db.primary(), messages.DISK_FENCED.code, began)
