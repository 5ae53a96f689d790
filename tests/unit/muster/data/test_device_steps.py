"""The steps that look at a volume on a member, or mount it, on a loop device."""

import json
import os
import shutil
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.unit.muster.data.test_switch_steps import NEW
from tests.unit.muster.data.test_switch_steps import member as member

from muster.data import cancellation
from muster.data.disk import devices, switching
from muster.errors import ClientError, FailedError
from muster_common import nvme
from muster_common.host import mounts
from played_pacemaker import program

pytestmark = [
    pytest.mark.skipif(os.geteuid() != 0, reason="loop devices need root"),
    pytest.mark.usefixtures("own_mounts"),
]


def shell(*words):
    return subprocess.run(words, check=True, capture_output=True, text=True).stdout.strip()


class Volume:
    """An ext4 with the file `rows`, and a link to the service's own."""

    def __init__(self, folder):
        self.folder, self.image = folder, folder / "image"
        (folder / "live").write_text("live")
        (folder / "files").mkdir()
        (folder / "files/rows").write_text("old")
        (folder / "files/link").symlink_to(folder / "live")
        shell("mkfs.ext4", "-q", "-d", folder / "files", self.image, "4M")
        self.device = shell("losetup", "--find", "--show", self.image)

    def mount(self, name):
        shell("mount", "--mkdir", self.device, self.folder / name)
        return self.folder / name

    def answer(self, script):
        program(self.folder, "agent", script)

    @property
    def points(self):
        table = mounts.parse(mounts.read())
        return [each.point for each in table if each.point.is_relative_to(self.folder)]


@pytest.fixture
def volume(member, tmp_path, monkeypatch):  # noqa: ARG001
    monkeypatch.setattr(nvme, "LINK_PREFIX", f"{tmp_path}/")
    monkeypatch.setattr(devices, "pacemaker", switching.pacemaker)
    monkeypatch.setattr(devices, "polling", SimpleNamespace(attempts=lambda *_: range(2)))
    for name in ("BESIDE", "_TRIAL", "MOUNTS"):
        monkeypatch.setattr(devices, name, str(tmp_path / name.strip("_").lower()))
    monkeypatch.setattr(devices, "AGENT_FILE", str(tmp_path / "agent"))
    monkeypatch.setattr(cancellation, "DIRECTORY", tmp_path / "operations")
    volume = Volume(tmp_path)
    volume.answer("echo {}")
    Path(nvme.to_link(NEW)).symlink_to(volume.device)
    yield volume
    for point in reversed(volume.points):
        shell("umount", point)
    shell("losetup", "--detach", volume.device)


def assert_in_use(member):
    assert member.step("release", volumes=[NEW]) == {"used": [NEW]}
    with pytest.raises(ClientError):
        member.step("await-unused", volume=NEW)


def test_mount_of_somebody_else_stays_and_counts_as_use(member, volume):
    point = volume.mount("service")
    assert_in_use(member)
    assert volume.points == [point]


def test_claim_that_no_mount_table_shows_counts_as_use(member, volume):
    with open(os.open(volume.device, os.O_RDONLY | os.O_EXCL), "rb"):
        assert_in_use(member)


def test_copy_beside_is_released_only_once_nobody_works_in_it(member, volume):
    with (volume.mount("beside/data") / "rows").open():
        assert_in_use(member)
    shell("mount", "--mkdir", "-t", "tmpfs", "other", other := volume.folder / "beside/other")
    assert (member.step("release", volumes=[NEW]), volume.points) == ({"used": []}, [other])


@pytest.mark.parametrize("step", ["await-unused", "release"])
def test_mount_of_an_interrupted_examination_is_removed(member, volume, step):
    volume.mount("trial/data")
    member.step(step, volume=NEW, volumes=[NEW])
    assert volume.points == []


@pytest.mark.usefixtures("volume")
def test_device_that_is_missing_or_cannot_be_opened_proves_nothing(member, monkeypatch):
    def fail(*_):
        raise OSError(5, "Input/output error")

    Path(nvme.to_link("vol-0f")).touch()
    with pytest.raises(ClientError):
        member.step("await-unused", volume="vol-0f")
    monkeypatch.setattr(devices, "os", SimpleNamespace(**vars(os) | {"open": fail}))
    with pytest.raises(ClientError):
        member.step("await-unused", volume=NEW)


def test_examination_cannot_write_and_leaves_nothing_mounted(member, volume):
    volume.answer(f'echo new > "$3/rows"; cp "$3/rows" {volume.folder}/seen; echo {{}}')
    member.step("examine", volume=NEW)
    assert ((volume.folder / "seen").read_text(), volume.points) == ("old", [])


@pytest.mark.parametrize("answer", ["garbage", json.dumps({"objections": [{"what": "empty"}]})])
def test_examination_needs_the_agents_consent(member, volume, answer):
    volume.answer(f"echo '{answer}'")
    with pytest.raises(ClientError):
        member.step("examine", volume=NEW)
    assert volume.points == []


@pytest.mark.parametrize("rival", ["restore", "resource"])
def test_volume_that_another_node_may_mount_is_not_examined(member, volume, rival):
    member.renew(0) if rival == "restore" else member.add_user(NEW)
    before = volume.image.stat().st_mtime_ns
    with pytest.raises(ClientError):
        member.step("examine", volume=NEW)
    assert volume.image.stat().st_mtime_ns == before


def test_examination_sees_what_another_node_has_written(member, volume):
    with open(volume.device, "rb") as device:  # the cache lasts while it is open
        device.read()
        with volume.image.open("r+b") as elsewhere:
            elsewhere.write(bytes(4096))
        with pytest.raises(FailedError, match="no file system that muster mounts"):
            member.step("examine", volume=NEW)


def test_copy_beside_leads_to_none_of_the_nodes_files_or_devices(member, volume):
    for _ in range(2):
        point = Path(member.step("mount-beside", volume=NEW)["directory"])
    with pytest.raises(OSError, match="symbolic links"):
        (point / "link").write_text("edited")
    assert ((volume.folder / "live").read_text(), volume.points) == ("live", [point])
    assert os.statvfs(point).f_flag & (os.ST_NODEV | os.ST_NOSUID) == os.ST_NODEV | os.ST_NOSUID


def test_copy_whose_link_an_old_kernel_would_follow_is_unmounted(member, volume, monkeypatch):
    monkeypatch.setattr(devices, "_NO_LINKS", 0)
    with pytest.raises(ClientError):
        member.step("mount-beside", volume=NEW)
    assert volume.points == []


def test_copy_of_xfs_does_not_keep_the_original_from_being_mounted(member, volume):
    os.truncate(volume.image, 300 << 20)
    shell("mkfs.xfs", "-qf", volume.image)
    shell("losetup", "--set-capacity", volume.device)
    point = member.step("mount-beside", volume=NEW)["directory"]
    assert "nouuid" in shell("findmnt", "--output=OPTIONS", point)


def test_flush_puts_cached_writes_on_the_volume(member, volume):
    (volume.mount("mounts/data") / "new").write_text("acknowledged")
    member.step("flush")
    snapshot = shutil.copy(volume.image, volume.folder / "snapshot")
    assert b"acknowledged" in Path(snapshot).read_bytes()


@pytest.mark.parametrize("step", ["examine", "mount-beside"])
def test_copy_without_the_stores_files_has_to_be_accepted(member, volume, step):
    volume.answer("""echo '{"objections": [{"what": "empty"}]}'""")
    with pytest.raises(FailedError):
        member.step(step, volume=NEW)
    assert volume.points == []
    assert member.step("prove", volume=NEW)["defects"] == ["empty"]
    accepted = member.step(step, volume=NEW, accepts_imperfect=True)
    assert accepted["defects"] == ["empty"]


@pytest.mark.parametrize("step", ["examine", "mount-beside"])
def test_file_system_that_does_not_mount_cannot_be_accepted(member, volume, step):
    shell("debugfs", "-w", "-R", "clri <2>", volume.device)
    with pytest.raises(FailedError, match="does not mount"):
        member.step(step, volume=NEW, accepts_imperfect=True)
    assert member.step("prove", volume=NEW)["defects"]
