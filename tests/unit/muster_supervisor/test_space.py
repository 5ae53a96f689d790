"""The reserves, the ring id and the quotas, on real files."""

import os
import sys

import pytest

from muster_common.host.paths import Paths
from muster_common.model.reports.disks import Alarm, Filesystem, NodeDisks, Trouble
from muster_supervisor.duties.space import STATE, SpaceWatch
from muster_supervisor.observation import Observation, Ring
from muster_supervisor.space import quotas, reserve, ring_id
from supervisor_host import ScriptedHost

GIB, BLOCK = 1024**3, 4096
ROOMY, FULL = Filesystem("/", GIB, 7 * GIB, 10, 10**6), Filesystem("/", 8 * GIB, 0, 10, 10**6)
NO_INODES = Filesystem("/", GIB, 7 * GIB, 10**6, 0)


class Node:
    def __init__(self, root):
        self.paths, self.now = Paths(root), 0.0
        for folder in (STATE, "/run", *(quota.folder for quota in quotas.QUOTAS)):
            self.paths.below(folder).mkdir(parents=True, exist_ok=True)
        self.host = ScriptedHost(None, paths=self.paths)
        self.duty, self.ring = SpaceWatch(self.host), self.paths.corosync_state / "ringid_1"
        self.store(8)

    def store(self, number):
        """Write the ring id as Corosync does."""
        self.ring.write_bytes(number.to_bytes(8, sys.byteorder))

    def turn(self, disk, *, members=2, run=ROOMY, managed=True):
        self.now += 10
        self.host.usage = lambda directory: run if directory == "/run" else disk
        alarms = () if disk is ROOMY else (Alarm("/", Trouble.SPACE),)
        self.host.report.update(disks=(NodeDisks("a", alarms),))
        ring = Ring(1, dict.fromkeys(range(1, members + 1), 1), members, 1, quorate=True)
        seen = Observation(self.now, self.now, ring=ring, names={1: "a", 2: "b"}, managed=managed)
        if is_due := self.duty.is_due(seen):
            self.duty.work(seen)
        return is_due

    def reserves(self):
        return len(list(self.paths.below(STATE).glob("*/blocks")))

    def create(self, folder, *names, blocks=1):
        """Create files, the oldest first."""
        for age, name in enumerate(names):
            file = self.paths.below(folder) / name
            file.write_bytes(b"x" * BLOCK * blocks)
            os.utime(file, (age, age))

    def names(self, folder):
        return sorted(file.name for file in self.paths.below(folder).iterdir())


@pytest.fixture
def node(tmp_path, monkeypatch):
    monkeypatch.setattr(reserve, "BYTES", BLOCK)
    monkeypatch.setattr(reserve, "FILES", 2)
    monkeypatch.setattr(quotas, "_compute_limit", lambda *_: 2 * BLOCK)
    monkeypatch.setattr("os.fsync", lambda _: None)
    return Node(tmp_path)


def number_in(file):
    return int.from_bytes(file.read_bytes(), sys.byteorder)


def test_files_of_the_user_and_targets_of_links_stay(node, tmp_path):
    folder, names = "/var/log/pacemaker", ("incident.tar.gz", "pacemaker.log.keep", "core")
    node.create(folder, *names, "pacemaker.log.1", blocks=3)
    outside = node.paths.below(folder) / names[0]
    (node.paths.below(folder) / "pacemaker.log").symlink_to(outside)
    node.paths.below("/var/log/pcsd/pcsd.log").hardlink_to(outside)
    node.create("/run", "core.1", "core.2", blocks=3)
    cores = node.paths.below("/var/lib/pacemaker/cores")
    cores.rmdir()
    cores.symlink_to(tmp_path / "run")
    before = {file: file.lstat().st_size for file in tmp_path.rglob("*")}
    assert list(quotas.enforce(node.paths)) == []
    assert {file: file.lstat().st_size for file in tmp_path.rglob("*")} == before


@pytest.mark.parametrize(
    ("folder", "name"),
    [
        ("/var/log/pacemaker", "pacemaker.log-2026010{}.gz"),
        ("/var/log/corosync", "corosync.log.{}.gz"),
        ("/var/lib/pacemaker/pengine", "pe-error-{}.bz2"),
        ("/var/lib/pacemaker/cores", "core.{}"),
        ("/var/lib/pacemaker/blackbox", "pacemaker-controld-77.{}"),
        ("/var/lib/corosync", "fdata-2026-01-01T00:00:00-{}"),
    ],
)
def test_oldest_files_beyond_the_quota_are_deleted(node, folder, name):
    names = [name.format(number) for number in (3, 4, 1, 2)]
    node.create(folder, *names)
    node.turn(ROOMY)
    assert [each for each in node.names(folder) if each in names] == names[2:]


@pytest.mark.parametrize(("managed", "deleted"), [(True, 1), (False, 0)])
def test_quotas_need_no_shortage_but_spare_a_foreign_cluster(node, managed, deleted):
    folder, names = "/var/lib/pacemaker/cores", ["core.1", "core.2", "core.3"]
    node.create(folder, *names)
    node.turn(ROOMY, managed=managed)
    assert node.names(folder) == names[deleted:]


def test_log_without_logrotate_keeps_its_end_and_its_writer(node):
    log = node.paths.below("/var/log/pacemaker/pacemaker.log")
    with log.open("a", buffering=1) as writer:
        writer.writelines(f"{number}\n" for number in range(5000))
        node.turn(ROOMY)
        writer.write("5000\n")
    numbers = [int(line) for line in log.read_text().split()]
    assert numbers == list(range(numbers[0], 5001))
    assert 100 < len(numbers) < 1000


def test_duty_rests_while_there_is_room_and_in_a_foreign_cluster(node):
    assert not node.turn(FULL, managed=False)
    assert [node.turn(ROOMY) for _ in range(61)].count(True) == 2


@pytest.mark.parametrize("disk", [FULL, NO_INODES])
def test_second_reserve_waits_for_the_loss_of_a_member(node, disk):
    counts = []
    for usage, members in ((ROOMY, 1), (disk, 2), (disk, 2), (disk, 1), (ROOMY, 2)):
        node.turn(usage, members=members)
        counts.append(node.reserves())
    assert counts == [2, 1, 1, 0, 2]


def test_ring_id_is_in_memory_while_the_disk_is_full_and_never_falls(node):
    in_memory, parked = node.paths.below(ring_id.IN_MEMORY), node.ring.with_name(ring_id.SPARE)
    node.turn(ROOMY)
    node.turn(FULL)
    for number in (12, ring_id.LEAD + 12):  # the second follows a boot
        node.store(number)
        node.turn(FULL)
        assert number_in(in_memory) == number
        assert number_in(parked) > number + 100
    node.turn(ROOMY)
    assert not node.ring.is_symlink()
    assert number_in(node.ring) > number


def test_ring_id_does_not_fall_if_a_boot_has_made_room(node):
    node.turn(ROOMY)
    node.turn(FULL)
    used = number_in(node.ring.with_name(ring_id.SPARE)) + 8
    node.store(used)
    node.turn(ROOMY)
    assert number_in(node.ring) >= used


def test_ring_id_stays_on_the_disk_if_run_is_full_too(node):
    node.turn(FULL, run=FULL)
    assert not node.ring.is_symlink()
