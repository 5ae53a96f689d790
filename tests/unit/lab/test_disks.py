"""The guard of the lab's disk faults, and its writeback. No test here can reach an ioctl."""

import os
from pathlib import Path

import pytest

from fake_ec2.ports import MachineError
from muster_lab import disks, layout, loop_mounts, memory, writeback
from muster_lab.loop_mounts import LoopMount

LAB = layout.Layout("guard")


@pytest.fixture(autouse=True)
def _no_ioctl(monkeypatch):
    monkeypatch.setattr(loop_mounts, "fcntl", None)


@pytest.fixture
def backed_by(tmp_path, monkeypatch):
    """Let sysfs say that the file system of `tmp_path` is on a loop device with this file."""
    monkeypatch.setattr(loop_mounts, "BLOCK_DEVICES", tmp_path)
    number = tmp_path.stat().st_dev
    device = f"{os.major(number)}:{os.minor(number)}"

    def pretend(file):
        (tmp_path / device / "loop").mkdir(parents=True)
        (tmp_path / device / "loop/backing_file").write_text(f"{file}\n")
        return device

    return pretend


@pytest.mark.parametrize("path", ["/", "/dev", "/var/lib", "/missing"])
def test_host_directories_are_refused(path):
    with pytest.raises(MachineError, match="no disk of lab guard"):
        LoopMount(LAB, Path(path))


@pytest.mark.parametrize(
    ("file", "own"),
    [(f"{LAB.disks}/i-1.xfs", True), (f"{LAB.disks}2/i-1.xfs", False), ("/srv/host.img", False)],
)
def test_only_loop_devices_of_this_lab_are_accepted(backed_by, file, own):
    assert loop_mounts.is_lab_device(LAB, backed_by(file)) is own


def test_directory_below_a_mount_point_is_refused(backed_by, tmp_path):
    backed_by(LAB.disks / "i-1.xfs")
    with pytest.raises(MachineError, match="refusing"):
        LoopMount(LAB, tmp_path)


def test_mount_that_silently_failed_is_not_shut_down(tmp_path, monkeypatch):
    monkeypatch.setattr(layout, "DISKS", tmp_path)
    monkeypatch.setattr(disks, "run_now", lambda *_, **__: "")
    LAB.disks.mkdir()
    assert "refusing" in disks.why_unavailable(LAB)


def test_changes_are_written_once_when_they_expire(tmp_path, monkeypatch):
    synced = []
    monkeypatch.setattr(os, "fsync", lambda file: synced.append(Path(file.name).name))
    (tmp_path / "log").write_text("first")
    (tmp_path / "link").symlink_to("/etc")
    written = (tmp_path / "log").stat().st_ctime
    flusher = writeback.Writeback(written)
    flusher.run(tmp_path, written + 29)
    assert synced == []
    flusher.run(tmp_path, written + 31)
    flusher.run(tmp_path, written + 90)
    assert synced == ["log"]


def test_oom_kills_of_other_labs_are_ignored():
    record = "6,1,2,-;oom-kill:cpuset=/,task_memcg=/myweb-i-0a/db.service,task=db,pid=7,uid=0"
    assert memory.oom_kill(record, "myweb-") == "i-0a: db in /db.service"
    assert memory.oom_kill(record, "web-") is None
