"""The data volume is slow, frozen, stalled, full or failing."""

import time

import pytest

from bad_disks import is_held, stall
from incidents import MUSTERD, booted_again, stays, went_down
from kinds.databases import UNARCHIVED
from muster_common.messages.stores import disk_space as messages
from muster_lab.disks import DATA_DIRECTORY as DATA
from muster_supervisor.disks.health import GIVE_UP, INTERVAL
from repairs import finding, repaired, reported

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(UNARCHIVED)]

MIB = 1024**2
BULK = "create table bulk as select generate_series(1, 600000); checkpoint; drop table bulk"
# Before the supervisor's first probe: a volume that has worked since the boot is fenced again.
READ_ONLY_AT_BOOT = f"""[Service]
ExecStartPre=+/usr/bin/mount -o remount,ro {DATA}
"""


@pytest.mark.soak
def test_slow_volume_and_a_short_freeze_disturb_nothing(cluster, db, commits):
    primary, mark = db.primary(), cluster.mark()
    stall(cluster, [primary], DATA)
    time.sleep(12)
    cluster.lab.repair_disks()
    cluster.lab.slow_disk(primary.instance_id, DATA)
    load = f"cd /; runuser -u postgres -- psql -h /run/postgresql -c '{BULK}'"
    cluster.run(primary, f'systemd-run --collect sh -c "{load}"')
    stays(lambda: messages.DISK_STALLED.code not in cluster.codes(primary), GIVE_UP + INTERVAL)
    cluster.lab.repair_disks()
    db.assert_recovers(commits)
    assert cluster.disturbances(mark) == []


def test_primary_stays_while_no_standby_is_current(cluster, db):
    primary, mark = db.primary(), cluster.mark()
    cluster.defer(cluster.run, primary, "pcs node unstandby --all")
    cluster.run(primary, f"pcs node standby {' '.join(n.hostname for n in db.others(primary))}")
    cluster.settle()
    stall(cluster, [primary], DATA)
    is_held(cluster, mark, messages.DISK_HELD_LAST_COPY, cluster.nodes)


def test_filling_volume_is_a_warning_and_then_an_error(cluster, db):
    primary, mark = db.primary(), cluster.mark()
    for leave, message in ((900 * MIB, messages.DISK_FILLING), (100 * MIB, messages.DISK_FULL)):
        cluster.lab.repair_disks()
        cluster.lab.fill_disk(primary.instance_id, DATA, leave)
        reported(cluster, message.code)
        shown = finding(cluster.lab, db.others(primary)[0], message)
        assert f"{DATA} of {primary.hostname} " in shown["what"]
    cluster.lab.repair_disks()
    db.healthy()
    assert cluster.disturbances(mark) == []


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


@pytest.mark.soak
def test_standby_whose_volume_stays_bad_is_fenced_only_once(cluster, db, commits):
    standby = db.others(db.primary())[0]
    drop_in = "/etc/systemd/system/muster-supervisor.service.d/read-only.conf"
    repair = f"rm -f {drop_in}; systemctl daemon-reload; mount -o remount,rw {DATA}"
    cluster.defer(cluster.run, standby, repair)
    cluster.run(standby, f"install -Dm 644 /dev/stdin {drop_in}", READ_ONLY_AT_BOOT)
    cluster.lab.sync()
    leader = cluster.lab.node(standby.instance_id).leader
    stall(cluster, [standby], DATA)
    booted_again(cluster, standby, leader)
    mark = cluster.mark()
    for message in (messages.DISK_READ_ONLY, messages.DISK_STANDBY):
        reported(cluster, message.code, timeout=150)
    assert cluster.state().find(f"nodes/node[@name='{standby.hostname}']").get("standby") == "true"
    cluster.run(standby, repair)
    db.assert_recovers(commits)
    assert went_down(cluster, mark) == []


@pytest.mark.soak
def test_primary_with_a_failing_volume_is_replaced(cluster, db, commits):
    primary = db.primary()
    leader = cluster.lab.node(primary.instance_id).leader
    cluster.lab.fail_disk(primary.instance_id, DATA)
    booted_again(cluster, primary, leader)
    db.assert_recovers(commits)
