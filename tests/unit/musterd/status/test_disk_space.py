"""File systems in danger: from the kernel's figures to a finding on every member."""

import errno
import os
from dataclasses import replace
from pathlib import Path

import pytest

from muster_common.messages.stores import disk_space as messages
from muster_common.model.reports.disks import Alarm, DiskHold, Filesystem, NodeDisks, Trouble
from muster_common.model.reports.supervision import Supervision
from muster_spec.protocol.disk_space import DiskAlarm, alarms
from musterd.adapters.node import filesystems
from musterd.events.peers import HelloReceived
from musterd.interfaces.peer_protocol import hello_body, read_hello
from musterd.status.hello import hello_of
from musterd.status.subjects import disk_space
from samples import IDS, NAMES, NOW, decision, founder, heard

GIB = 1024**3
MEMBER = replace(founder(), membership=decision().membership, formed=True)


@pytest.mark.parametrize(
    ("found", "message"),
    [
        (Filesystem("/", 84 * GIB // 10, 16 * GIB // 10), None),
        (Filesystem("/", 7 * GIB, GIB), messages.DISK_FILLING),
        (Filesystem("/", 8 * GIB, GIB // 5), messages.DISK_FULL),
        (Filesystem("/", 900 * GIB, 100 * GIB), None),
        (Filesystem("/", 995 * GIB, 5 * GIB), messages.DISK_FILLING),
        (Filesystem("/", used_inodes=90_000, free_inodes=10_000), messages.INODES_LOW),
        (Filesystem("/", used_inodes=100_000), messages.INODES_EXHAUSTED),
        (Filesystem("/", GIB, GIB, used_inodes=0, free_inodes=0), None),
        (Filesystem("/", GIB, GIB, is_writable=False), messages.DISK_READ_ONLY),
    ],
)
def test_a_shortage_is_a_finding_here_and_on_a_peer(found, message):
    state = replace(MEMBER, disk_alarms=tuple(alarms(found)))
    sent = read_hello(hello_body(hello_of(state))).disk_alarms
    shown = disk_space.findings(heard(state, 2, disk_alarms=sent))
    wanted = [(message.code, name) for name in NAMES[:2]] if message else []
    assert [(one.code, one.params["node"]) for one in shown] == wanted


@pytest.mark.parametrize("arrivals", [(0, 1), (1, 0)])
def test_a_peers_alarm_stays_whichever_hello_arrives_last(arrivals):
    """A request and a response can cross, because they use different connections."""
    peer = replace(MEMBER, node=replace(MEMBER.node, instance_id=IDS[1], name=NAMES[1]))
    full = replace(
        peer.at(NOW + 1), disk_alarms=(DiskAlarm("/run", "space", 100, is_critical=True),)
    )
    sent, state = [hello_body(hello_of(each)) for each in (peer, full)], MEMBER
    for index in arrivals:
        state = HelloReceived(IDS[1], read_hello(sent[index])).reduce(state, NOW + 2)
    shown = [(one.code, one.params["node"]) for one in disk_space.findings(state)]
    assert shown == [(messages.DISK_FULL.code, NAMES[1])]


def test_hello_after_a_reboot_counts_although_the_peers_clock_has_restarted():
    full = replace(MEMBER.at(NOW), disk_alarms=(DiskAlarm("/run", "space", 100, is_critical=True),))
    state = MEMBER
    for peer in (full, replace(MEMBER.at(8.0), started=7.0, reads=())):
        state = HelloReceived(IDS[1], hello_of(peer)).reduce(state, NOW + 2)
    assert list(disk_space.findings(state)) == []


@pytest.mark.parametrize("is_critical", [False, True])
@pytest.mark.parametrize(
    ("mount", "advice"),
    [
        ("/", "root_volume_gib"),
        ("/var/log", "root_volume_gib"),
        ("/dev/shm", "remount"),
        ("/var/lib/muster-data", "data_volume"),
    ],
)
def test_advice_names_the_volume_that_is_full(mount, advice, is_critical):
    state = replace(MEMBER, disk_alarms=(DiskAlarm(mount, "space", 99, is_critical=is_critical),))
    [problem] = disk_space.findings(state)
    remedies = ("root_volume_gib", "remount", "data_volume")
    assert [each for each in remedies if each in problem.fix] == [advice]


def test_an_old_or_unknown_report_is_not_shown():
    full = (DiskAlarm("/", "space", 100, is_critical=True),)
    state = heard(MEMBER, 2, at=NOW - disk_space.HEARD_WITHIN, disk_alarms=full)
    state = heard(state, 3, disk_alarms=(replace(full[0], shortage="quota"),))
    assert list(disk_space.findings(state)) == []


def read(tmp_path: Path, *mounts: str):
    """Read two directories and a missing one, with this mount table."""
    directories = [tmp_path / name for name in ("a", "b c", "missing")]
    for directory in directories[:2]:
        directory.mkdir()
    table = tmp_path / "mountinfo"
    table.write_text("".join(f"1 1 {line}\n" for line in mounts))
    return [(one.mount, one.is_writable) for one in filesystems.read(directories, table)]


def test_the_sandboxs_read_only_and_bind_mounts_are_seen_through(tmp_path):
    bind = f"8:1 /a {tmp_path}/a ro,relatime master:1 - ext4 /dev/sda1 rw"
    assert read(tmp_path, "8:1 / / ro - ext4 /dev/sda1 rw,errors=remount-ro", bind) == [("/", True)]


@pytest.mark.parametrize("options", ["ro", "rw,emergency_ro"])
def test_a_file_system_of_its_own_is_read_only_by_its_superblock(tmp_path, options):
    own = rf"8:2 / {tmp_path}/b\040c rw - ext4 /dev/sda2 {options}"
    found = read(tmp_path, "8:1 / / rw - ext4 /dev/sda1 rw", own)
    assert found == [("/", True), (f"{tmp_path}/b c", False)]


def test_a_file_system_that_has_shut_down_is_not_writable(tmp_path, monkeypatch):
    def fail(_path):
        raise OSError(errno.EIO, "Input/output error")

    monkeypatch.setattr(os, "statvfs", fail)
    assert read(tmp_path, "8:1 / / rw - xfs /dev/sda1 rw") == [("/", False)]


@pytest.mark.parametrize("trouble", Trouble)
@pytest.mark.parametrize("hold", DiskHold)
def test_every_report_of_a_supervisor_is_a_finding(trouble, hold):
    alarm = Alarm("/srv", trouble, is_critical=trouble not in {Trouble.UNCHECKED, Trouble.UNGROWN})
    report = Supervision(disks=(NodeDisks("db2", (alarm,), hold),))
    shown = list(disk_space.findings(replace(MEMBER, supervision=report)))
    assert [one.params["node"] for one in shown] == ["db2", "db2"]


def test_a_shortage_that_both_programs_report_is_shown_once():
    report = Supervision(disks=(NodeDisks(NAMES[0], (Alarm("/", Trouble.SPACE, 99),)),))
    older = (DiskAlarm("/", "space", 90, is_critical=False),)
    [shown] = disk_space.findings(replace(MEMBER, supervision=report, disk_alarms=older))
    assert shown.code == messages.DISK_FULL.code


@pytest.mark.parametrize("free", [140, 0])
def test_data_volume_at_any_path_is_warned_of_at_any_size(tmp_path, monkeypatch, free):
    table, fstab = tmp_path / "mountinfo", tmp_path / "fstab"
    table.write_text("1 1 8:2 / /srv/a rw - xfs /dev/sdf rw\n1 1 8:3 / /b rw - xfs /dev/sdg rw\n")
    fstab.write_text("/dev/sdf /srv/a auto nofail,x-muster.data-volume\n/dev/sdg /b auto nofail\n")
    usage = os.statvfs_result((GIB, GIB, 1000, free, free, 10, 10, 10, 0, 255))
    monkeypatch.setattr(os, "statvfs", lambda _: usage)
    [volume] = filesystems.read((), table, fstab)
    [problem] = disk_space.findings(heard(MEMBER, 2, disk_alarms=tuple(alarms(volume))))
    assert (problem.code, problem.params["mount"]) == (messages.DISK_FILLING.code, "/srv/a")
