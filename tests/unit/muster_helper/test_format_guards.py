"""Further cases in which no disk is formatted, and no mount hides files."""

import fcntl
import os
import struct
from dataclasses import replace
from types import SimpleNamespace

import pytest
from tests.unit.muster_helper.test_data_volume import (
    GIB,
    NEW,
    PATH,
    SHARED,
    assert_not_formatted,
    disk,
    enlarge,
    format_shared,
    member,
    mount_new,
    node,
    pytestmark,
    shell,
    write,
    write_atari_table,
)

from muster_common import nvme
from muster_common.errors import HelperError
from muster_common.host import growth
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.messages.stores import data as of_shared
from muster_common.messages.stores import data_volume as messages
from muster_helper.data_volume import __main__ as program
from muster_helper.data_volume import contents

__all__ = ["disk", "member", "node", "pytestmark"]
WINDOW = 2**16


@pytest.fixture(autouse=True)
def few_samples(monkeypatch):
    monkeypatch.setattr(contents, "_END", WINDOW)
    monkeypatch.setattr(contents, "_SAMPLES", 2)


def fill(disk, content):
    for offset in (0, GIB // 2, GIB - WINDOW):
        write(disk, offset, content)


@pytest.mark.parametrize("change", [{"encrypted": False}, {"age": 7200}], ids=["plain", "old"])
def test_random_contents_may_be_ciphertext(node, disk, change):
    fill(disk, os.urandom(WINDOW))
    node.volume = replace(NEW, **change)
    node.assert_untouched(messages.DATA_VOLUME_NOT_EMPTY)


def test_unwritten_encrypted_volume_is_formatted(node, disk):
    fill(disk, os.urandom(WINDOW))
    write_atari_table(disk)
    node.prepare()
    assert (node.directory.is_mount(), "wipefs" in node.ran) == (True, True)


def test_disk_that_is_full_of_data_is_not_taken_for_random(node, disk):
    fill(disk, b"rows" * (WINDOW // 4))
    node.assert_untouched(messages.DATA_VOLUME_NOT_EMPTY)


def test_signature_beside_a_chance_partition_table_counts(node, disk):
    fill(disk, os.urandom(WINDOW))
    node.answers["blkid"] = RunResult(0, "TYPE=crypto_LUKS\nPTTYPE=atari\n", "")
    node.assert_untouched(messages.DATA_VOLUME_FOREIGN)


@pytest.mark.usefixtures("disk")
def test_short_read_is_no_proof_of_emptiness(node, monkeypatch):
    short = {"pread": lambda *_: os.urandom(WINDOW - 1)}
    monkeypatch.setattr(contents, "os", SimpleNamespace(**vars(os) | short))
    node.assert_untouched(messages.DATA_VOLUME_UNREADABLE)


def test_known_volume_whose_disk_appears_late_is_not_formatted(node):
    node.fstab.write_text(f"{nvme.to_link(NEW.id)} {PATH} auto x-muster.data-volume 0 0\n")
    node.describe = lambda _: node.attach() and NEW
    node.assert_untouched(messages.DATA_VOLUME_COMMAND_FAILED)


def test_known_volume_does_not_hide_what_was_written_in_its_absence(node, disk):
    shell("mkfs.ext4", "-q", disk, "8M")
    node.fstab.write_text(f"{nvme.to_link(NEW.id)} {PATH} auto x-muster.data-volume 0 0\n")
    node.directory.mkdir(parents=True)
    (node.directory / "rows").touch()
    node.assert_untouched(messages.DATA_VOLUME_PATH_IN_USE)


@pytest.mark.usefixtures("disk")
def test_link_to_other_data_is_not_hidden(node):
    node.directory.mkdir(parents=True)
    (node.root / "elsewhere").mkdir()
    (node.directory / "db").symlink_to(node.root / "elsewhere")
    node.assert_untouched(messages.DATA_VOLUME_PATH_IN_USE)


@pytest.mark.usefixtures("disk")
def test_other_mount_is_neither_hidden_nor_taken_for_the_volume(node):
    shell("mount", "--mkdir", "--types=tmpfs", "other", node.directory)
    with pytest.raises(HelperError) as raised:
        node.prepare()
    assert (raised.value.code, node.ran) == (messages.DATA_VOLUME_PATH_IN_USE.code, [])


@pytest.mark.usefixtures("disk")
def test_systemd_knows_the_volume_before_it_is_mounted(node):
    """Otherwise it unmounts the volume, and the service writes to the root disk."""
    node.prepare()
    assert node.ran.index("systemctl") < node.ran.index("mount")


def test_failed_format_is_not_recorded(member, disk):
    member.answers["mkfs.ext4"] = RunResult(1, "", "Input/output error")
    with pytest.raises(HelperError):
        format_shared(member, disk, "ext4")
    member.volume = NEW
    with pytest.raises(HelperError):
        member.prepare()
    assert "crm_attribute" not in member.ran
    assert nvme.serial(NEW.id) not in member.fstab.read_text()


def test_shared_disk_that_is_unknown_to_ec2_or_the_kernel_is_not_formatted(member, disk):
    member.volume = None
    assert_not_formatted(member, disk, of_shared.DISK_MISSING)
    member.volume = SHARED
    (member.root / "sys/class/nvme/nvme1/serial").unlink()
    assert_not_formatted(member, disk, of_shared.DISK_MISSING)


def test_two_runs_do_not_format_at_once(tmp_path, monkeypatch):
    def prepare(_volume):
        with (tmp_path / "lock").open() as other, pytest.raises(BlockingIOError):
            fcntl.flock(other, fcntl.LOCK_SH | fcntl.LOCK_NB)
        (tmp_path / "prepared").touch()

    monkeypatch.setattr(program, "_LOCK", tmp_path / "lock")
    monkeypatch.setattr(program.DataVolume, "prepare", prepare)
    assert program.main(["/dev/sdf", PATH]) == 0
    assert (tmp_path / "prepared").exists()


def test_ext4_is_asked_to_grow_to_exactly_its_own_volume(node, monkeypatch):
    node.attach("vol-0b", size=3 * GIB)
    mount_new(node, disk := node.attach(), "ext4")
    enlarge(node, disk)
    requests = []
    monkeypatch.setattr(growth, "fcntl", SimpleNamespace(ioctl=lambda *x: requests.append(x[2])))
    node.prepare()
    assert requests == [struct.pack("=Q", 2 * GIB // os.statvfs(node.directory).f_bsize)]


@pytest.mark.parametrize("doubt", ["renamed disk", "other file system"])
def test_file_system_is_not_resized_by_what_another_one_says(node, disk, monkeypatch, doubt):
    mount_new(node, disk, "ext4")
    if doubt == "renamed disk":
        shell("mkfs.ext4", "-q", node.attach("vol-0b"), "8M")
        monkeypatch.setattr(growth, "_find_volume", lambda *_: node.root / "dev/nvme2n1")
    else:
        enlarge(node, disk)
        monkeypatch.setattr(growth, "_EXT4_MAGIC", 0)
    monkeypatch.setattr(growth, "fcntl", SimpleNamespace(ioctl=lambda *_: pytest.fail("resized")))
    assert not growth.grow(node.directory, Paths(node.root))
