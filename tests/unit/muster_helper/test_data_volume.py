"""`muster-data-volume` and `muster-format-disk` on loop devices: first what they must not do."""

import os
import struct
import subprocess
import sys
from dataclasses import replace
from types import SimpleNamespace

import pytest

import source_tree
from host_limits import needs_cap_sys_resource
from muster_common import nvme, polling
from muster_common.errors import HelperError
from muster_common.host import growth
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.messages.stores import data as of_shared
from muster_common.messages.stores import data_volume as messages
from muster_helper.data_volume import __main__ as program
from muster_helper.data_volume import shared
from muster_helper.data_volume.prepare import DataVolume
from muster_helper.system.ec2_instance import AttachedVolume
from muster_helper.system.node import Host
from muster_helper.system.pcs_runner import PcsRunner
from muster_lab import space
from muster_spec.spec.loader import of_tables

pytestmark = [
    pytest.mark.skipif(os.geteuid() != 0, reason="loop devices need root"),
    pytest.mark.usefixtures("own_mounts"),
]

GIB, MIB, PATH = 2**30, 2**20, "/var/lib/muster-data"
ROOT_ENTRY = "UUID=1234 / ext4 defaults 0 1"
NEW = AttachedVolume("vol-0a", size=1, age=30, age_when_attached=1, encrypted=True)
PARTITION_TABLE = bytes(450) + b"\x83\0\0\0\0\x08\0\0\0\x08\0\0" + bytes(48) + b"\x55\xaa"
# At byte 450: the disk's sectors, and one active partition. At byte 502: no bad sectors.
ATARI = {450: struct.pack(">IB3sII", 4096, 1, b"x7Q", 8, 64), 502: bytes(8)}
# With multipath, the controller has a hidden path. The first number is that of the subsystem.
NVME_LAYOUTS = [("nvme2c2n1", "nvme2n1"), ("nvme5c2n1", "nvme5n1"), ("nvme5n1", "nvme5n1")]


def shell(*words):
    return subprocess.run(words, check=True, capture_output=True, text=True).stdout.strip()


class Node:
    """A root file system in a directory, whose NVMe disks are loop devices."""

    def __init__(self, root):
        self.root, self.volume, self.loops, self.ran = root, NEW, [], []
        self.fstab, self.directory = root / "etc/fstab", root / PATH[1:]
        self.answers = {"systemctl": RunResult(0, "", ""), "restorecon": RunResult(0, "", "")}
        for folder in ("etc", "dev"):
            (root / folder).mkdir()
        self.fstab.write_text(ROOT_ENTRY)

    def attach(self, volume_id=NEW.id, size=GIB, names=None):
        """`names` are the disk's name below its controller, and that of its device node."""
        file, name = self.root / volume_id, f"nvme{len(self.loops) + 1}"
        in_sysfs, in_dev = names or (f"{name}n1", f"{name}n1")
        file.touch()
        os.truncate(file, size)
        self.loops.append(shell("losetup", "--find", "--show", file))
        controller = self.root / "sys/class/nvme" / name
        (controller / in_sysfs).mkdir(parents=True)
        (controller / "serial").write_text(f"{nvme.serial(volume_id)}   \n")
        (self.root / "dev" / in_dev).symlink_to(self.loops[-1])
        return self.loops[-1]

    def run(self, words, **options):
        self.ran.append(words[0])
        return self.answers.get(words[0]) or PcsRunner()(words, **options)

    def describe(self, _device):
        if isinstance(self.volume, Exception):
            raise self.volume
        return self.volume

    def prepare(self):
        DataVolume("/dev/sdf", PATH, Paths(self.root), self.run, self.describe).prepare()

    def assert_untouched(self, message, *, refused=True):
        self.ran.clear()
        with pytest.raises(HelperError) as raised:
            self.prepare()
        assert (raised.value.code, raised.value.refused) == (message.code, refused)
        assert "mkfs.ext4" not in self.ran
        assert not self.directory.is_mount()
        assert PATH in self.fstab.read_text(), "agents would use the root volume"

    def unmount(self):
        if self.directory.is_mount():
            shell("umount", self.directory)


@pytest.fixture
def node(tmp_path):
    made = Node(tmp_path)
    yield made
    made.unmount()
    for each in made.loops:
        shell("losetup", "--detach", each)


@pytest.fixture
def disk(node):
    return node.attach()


def write(disk, offset, content):
    with open(disk, "r+b") as device:
        device.seek(offset)
        device.write(content)


def write_noise(disk):
    """Fill what is sampled, as on an unwritten encrypted volume."""
    noise = os.urandom(16 * MIB)
    with open(disk, "r+b") as device:
        for offset in range(0, GIB, MIB):
            os.pwrite(device.fileno(), noise[: 2**16], offset)
        for offset in (0, GIB - len(noise)):
            os.pwrite(device.fileno(), noise, offset)


def write_atari_table(disk):
    for offset, content in ATARI.items():
        write(disk, offset, content)
    assert shell("blkid", "-p", "-o", "value", "-s", "PTTYPE", disk) == "atari"


@pytest.mark.parametrize("change", [{"snapshot": "snap-1"}, {"age_when_attached": 86400}])
@pytest.mark.usefixtures("disk")
def test_blank_volume_that_is_not_new_is_not_formatted(node, change):
    node.volume = replace(NEW, **change)
    node.assert_untouched(messages.DATA_VOLUME_NOT_NEW)


@pytest.mark.usefixtures("disk")
def test_multi_attach_volume_is_not_used(node):
    node.volume = replace(NEW, multi_attach=True)
    node.assert_untouched(messages.DATA_VOLUME_SHARED)


def test_swap_is_not_formatted(node, disk):
    shell("mkswap", disk)
    node.assert_untouched(messages.DATA_VOLUME_FOREIGN)


def test_partition_table_is_not_formatted(node, disk):
    write(disk, 0, PARTITION_TABLE)
    node.assert_untouched(messages.DATA_VOLUME_FOREIGN)


def test_real_atari_table_is_not_formatted(node, disk):
    write_atari_table(disk)
    node.assert_untouched(messages.DATA_VOLUME_FOREIGN)


@pytest.mark.parametrize("table", ["atari", "dos"])
def test_table_in_a_random_first_block_stays_if_the_rest_is_not_random(node, disk, table):
    write(disk, 0, os.urandom(4096))
    if table == "atari":
        write_atari_table(disk)
        node.assert_untouched(messages.DATA_VOLUME_NOT_EMPTY)
    else:
        write(disk, 446, PARTITION_TABLE[446:])
        node.assert_untouched(messages.DATA_VOLUME_FOREIGN)
    assert shell("blkid", "-p", "-o", "value", "-s", "PTTYPE", disk) == table


@pytest.mark.parametrize(
    ("offset", "content"),
    [(0, b"x"), (9 * MIB, os.urandom(4096)), (GIB // 2 + 12345, b"rows" * MIB), (GIB - 1, b"x")],
    ids=["first byte", "ciphertext", "middle", "last byte"],
)
def test_data_without_a_signature_is_not_formatted(node, disk, offset, content):
    write(disk, offset, content)
    node.assert_untouched(messages.DATA_VOLUME_NOT_EMPTY)


def test_file_system_without_its_superblock_is_not_formatted(node, disk):
    shell("mkfs.ext4", "-q", disk)
    write(disk, 0, bytes(4096))
    node.assert_untouched(messages.DATA_VOLUME_NOT_EMPTY)


def test_volume_that_was_mounted_before_is_not_formatted_even_if_blank(node, disk):
    node.prepare()
    node.unmount()
    shell("blkdiscard", "--force", disk)
    node.assert_untouched(messages.DATA_VOLUME_COMMAND_FAILED)


@pytest.mark.usefixtures("disk")
def test_disk_whose_reads_fail_is_not_formatted(node, monkeypatch):
    read = os.pread

    def failing(descriptor, size, offset):
        if offset > GIB // 2:
            raise OSError(5, "Input/output error")
        return read(descriptor, size, offset)

    monkeypatch.setattr(os, "pread", failing)
    node.assert_untouched(messages.DATA_VOLUME_UNREADABLE)


@pytest.mark.parametrize("answer", [RunResult(2, "", "Input/output error"), RunResult(8, "", "")])
@pytest.mark.usefixtures("disk")
def test_failed_or_ambivalent_probe_is_no_proof_of_emptiness(node, answer):
    node.answers["blkid"] = answer
    node.assert_untouched(messages.DATA_VOLUME_UNREADABLE)


def test_disk_in_use_is_not_formatted(node, disk):
    with open(os.open(disk, os.O_RDONLY | os.O_EXCL), "rb"):
        node.assert_untouched(messages.DATA_VOLUME_UNREADABLE)


def test_disk_of_another_size_is_not_formatted(node):
    node.attach(size=2 * GIB)
    node.assert_untouched(messages.DATA_VOLUME_UNREADABLE)


def test_other_disk_is_not_taken_for_a_missing_one(node):
    node.attach("vol-0b")
    node.assert_untouched(messages.DATA_VOLUME_NO_DISK, refused=False)
    node.volume = None
    node.assert_untouched(messages.DATA_VOLUME_MISSING, refused=False)


@pytest.mark.usefixtures("disk")
def test_disk_that_changes_its_volume_meanwhile_is_not_formatted(node):
    run = node.run

    def swapping(words, **options):
        (node.root / "sys/class/nvme/nvme1/serial").write_text("vol0b")
        return run(words, **options)

    node.run = swapping
    node.assert_untouched(messages.DATA_VOLUME_NO_DISK, refused=False)


@pytest.mark.usefixtures("disk")
def test_files_on_the_root_volume_are_not_hidden(node):
    (node.directory / "db").mkdir(parents=True)
    (node.directory / "db/PG_VERSION").touch()
    node.assert_untouched(messages.DATA_VOLUME_PATH_IN_USE)


@pytest.mark.usefixtures("disk")
def test_administrators_entry_is_kept(node):
    node.fstab.write_text(entry := f"LABEL=ours {PATH}/ xfs defaults 0 0\n")
    node.assert_untouched(messages.DATA_VOLUME_OTHER_ENTRY)
    assert node.fstab.read_text() == entry


@pytest.mark.long
@pytest.mark.parametrize("looks_like_atari", [False, True])
def test_random_contents_are_unwritten_only_on_a_fresh_encrypted_volume(
    node, disk, looks_like_atari
):
    write_noise(disk)
    if looks_like_atari:
        write_atari_table(disk)
    for change in ({"encrypted": False}, {"age": 7200}):
        node.volume = replace(NEW, **change)
        node.assert_untouched(messages.DATA_VOLUME_NOT_EMPTY)
    node.volume = NEW
    node.prepare()
    assert node.directory.is_mount()


def test_new_volume_is_found_by_its_id_formatted_once_and_mounted_without_ec2(node):
    node.attach("vol-0b")
    disk = node.attach()
    node.prepare()
    assert shell("findmnt", "--noheadings", "--output=SOURCE", node.directory) == disk
    root, entry = node.fstab.read_text().splitlines()
    source, path, _, options, *_ = entry.split()
    assert (root, source, path) == (ROOT_ENTRY, f"{nvme.LINK_PREFIX}vol0a", PATH)
    assert {"nofail", "x-systemd.before=pacemaker.service"} <= set(options.split(","))
    assert (node.root / "vol-0b").stat().st_blocks == 0
    (node.directory / "rows").write_text("1")
    node.unmount()
    node.volume = AssertionError("EC2 was asked")
    node.prepare()
    node.prepare()
    assert (node.directory / "rows").read_text() == "1"
    assert (node.ran.count("mkfs.ext4"), node.ran.count("mount")) == (1, 2)


@pytest.mark.parametrize("names", NVME_LAYOUTS)
def test_disk_is_found_whatever_the_kernel_calls_it(node, names):
    node.attach("vol-0b")
    disk = node.attach(names=names)
    node.prepare()
    assert shell("findmnt", "--noheadings", "--output=SOURCE", node.directory) == disk


def test_volume_from_a_snapshot_keeps_its_files(node, disk, tmp_path):
    (files := tmp_path / "files").mkdir()
    (files / "rows").write_text("1")
    shell("mkfs.ext4", "-q", "-d", files, disk, "512M")
    node.volume = replace(NEW, snapshot="snap-1")
    node.prepare()
    assert (node.directory / "rows").read_text() == "1"


def test_new_volume_can_get_xfs_and_grows_at_the_next_boot(node, disk):
    DataVolume("/dev/sdf", PATH, Paths(node.root), node.run, node.describe, "xfs").prepare()
    node.unmount()
    enlarge(node, disk)
    node.prepare()
    assert shell("findmnt", "--noheadings", "--output=FSTYPE", node.directory) == "xfs"
    assert measure(node.directory) == 2


# --- growing: first what it must not do ---


def enlarge(node, disk, size=2 * GIB):
    os.truncate(node.root / NEW.id, size)
    shell("losetup", "--set-capacity", disk)


def measure(directory):
    usage = os.statvfs(directory)
    return round(usage.f_blocks * usage.f_frsize / GIB)


def mount_new(node, disk, kind):
    shell(f"mkfs.{kind}", "-q", disk)
    node.directory.mkdir(parents=True)
    shell("mount", disk, node.directory)


@pytest.mark.parametrize("kind", ["ext4", "xfs"])
def test_only_a_mounted_file_system_on_a_whole_and_larger_volume_grows(
    node, disk, kind, monkeypatch
):
    ioctl = growth.fcntl.ioctl

    def only_read(descriptor, request, argument):
        assert request >> 30 == 2, "this request changes the file system"
        return ioctl(descriptor, request, argument)

    def grows(path=node.directory):
        return growth.grow(path, Paths(node.root))

    monkeypatch.setattr(growth, "fcntl", SimpleNamespace(ioctl=only_read))
    mount_new(node, disk, kind)
    (node.directory / "below").mkdir()
    assert not grows()
    enlarge(node, disk, GIB // 2)
    assert not grows()
    enlarge(node, disk)
    assert not grows(node.directory / "below")
    serial = node.root / "sys/class/nvme/nvme1/serial"
    serial.rename(node.root / "serial")  # like a partition, or a device of LVM or DRBD
    assert not grows()
    (node.root / "serial").rename(serial)
    node.unmount()  # another node may have it now
    assert not grows()


def test_full_xfs_grows_under_an_open_file(node, disk):
    mount_new(node, disk, "xfs")
    with (node.directory / "rows").open("wb", buffering=0) as rows:
        space.fill(node.directory / "filler", 0)
        enlarge(node, disk)
        assert growth.grow(node.directory, Paths(node.root))
        os.posix_fallocate(rows.fileno(), 0, GIB // 2)
    assert measure(node.directory) == 2
    assert not growth.grow(node.directory, Paths(node.root))


@needs_cap_sys_resource("growing a mounted ext4")
def test_ext4_grows(node, disk):
    mount_new(node, disk, "ext4")
    enlarge(node, disk)
    assert growth.grow(node.directory, Paths(node.root))
    assert measure(node.directory) == 2


GROW = """
import pathlib, sys
from muster_common.host import growth, paths
directory, root = map(pathlib.Path, sys.argv[1:])
growth.grow(directory, paths.Paths(root))
"""


def test_growing_ext4_without_the_capability_is_an_error(node, disk, monkeypatch):
    mount_new(node, disk, "ext4")
    enlarge(node, disk)
    monkeypatch.setenv("PYTHONPATH", source_tree.PYTHONPATH)
    without = ("setpriv", "--bounding-set=-sys_resource", "--inh-caps=-sys_resource")
    command = (*without, sys.executable, "-c", GROW, node.directory, node.root)
    assert "PermissionError" in subprocess.run(command, capture_output=True, text=True).stderr
    assert measure(node.directory) == 1


@pytest.mark.usefixtures("disk")
def test_entry_from_the_image_gives_way_to_this_instances_volume(node):
    node.prepare()
    node.unmount()
    (node.root / "sys/class/nvme/nvme1/serial").unlink()
    node.attach("vol-0b")
    node.volume = replace(NEW, id="vol-0b")
    node.prepare()
    _, entry = node.fstab.read_text().splitlines()
    assert entry.startswith(f"{nvme.LINK_PREFIX}vol0b ")


@pytest.mark.usefixtures("disk")
def test_outage_of_ec2_is_waited_out_but_a_refusal_is_not(node, monkeypatch):
    node.volume = HelperError(messages.INSTANCE_ID_UNKNOWN(why="", service=""), refused=False)
    node.assert_untouched(messages.INSTANCE_ID_UNKNOWN, refused=False)
    later = iter([None, replace(NEW, snapshot="snap-1")])
    clock = SimpleNamespace(monotonic=float, sleep=lambda _: setattr(node, "volume", next(later)))
    monkeypatch.setattr(program, "time", clock)
    monkeypatch.setattr(polling, "time", clock)
    with pytest.raises(HelperError) as raised:
        program.retry(node.prepare, 600)
    assert raised.value.code == messages.DATA_VOLUME_NOT_NEW.code


@pytest.mark.parametrize(
    "words", [("/dev/sda1", PATH), ("/dev/sdf", "/"), ("/dev/sdf", "/a b"), ("/dev/sdf", "/a/..")]
)
def test_malformed_argument_is_refused(words, monkeypatch):
    monkeypatch.setattr(program, "retry", lambda *_: pytest.fail("it was accepted"))
    with pytest.raises(SystemExit):
        program.main(list(words))


# --- a shared disk ---

TAGS = {"muster:cluster": "web", "muster:disk": "data"}
SHARED = replace(NEW, multi_attach=True, tags=TAGS)
CIB = "<cib><configuration><nodes><node>{}</node></nodes></configuration></cib>"


@pytest.fixture
def member(node):
    node.volume = SHARED
    node.answers |= {
        "cibadmin": RunResult(0, CIB.format(""), ""),
        "crm_node": RunResult(0, "a\n", ""),
        "crm_attribute": RunResult(0, "", ""),
    }
    return node


def format_shared(node, disk, kind="xfs"):
    create = {"size": 4, "iops": 100, "format": kind}
    tables = {
        "cluster": {"name": "web", "size": 3},
        "shared_disk": [{"name": "data", "create": create}],
    }
    link = node.root / "dev/nvme-Amazon_Elastic_Block_Store_vol0a"
    link.unlink(missing_ok=True)
    link.symlink_to(disk)
    shared.format_new(Host(Paths(node.root), node.run), of_tables(tables), link, node.describe)


def assert_not_formatted(node, disk, message, kind="xfs"):
    node.ran.clear()
    with pytest.raises(HelperError) as raised:
        format_shared(node, disk, kind)
    assert raised.value.code == message.code
    assert not [each for each in node.ran if each.startswith("mkfs")]


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"snapshot": "snap-1"}, of_shared.DISK_NOT_NEW),
        ({"age_when_attached": 700}, of_shared.DISK_NOT_NEW),
        ({"age": 3600}, of_shared.DISK_NOT_NEW),
        ({"tags": {}}, of_shared.DISK_NOT_REQUESTED),
        ({"tags": TAGS | {"muster:cluster": "other"}}, of_shared.DISK_NOT_REQUESTED),
        ({"tags": TAGS | {"muster:disk": "raw"}}, of_shared.DISK_NOT_REQUESTED),
    ],
)
def test_shared_disk_that_muster_has_not_just_created_is_not_formatted(
    member, disk, change, message
):
    member.volume = replace(SHARED, **change)
    assert_not_formatted(member, disk, message)


def test_shared_disk_is_not_formatted_without_a_request(member, disk):
    assert_not_formatted(member, disk, of_shared.DISK_NOT_REQUESTED, kind=None)


def test_shared_disk_with_another_signature_is_not_formatted(member, disk):
    write(disk, 0, PARTITION_TABLE)
    assert_not_formatted(member, disk, of_shared.DISK_FOREIGN)


@pytest.mark.parametrize("kind", ["ext4", "xfs"])
def test_shared_disk_is_formatted_once_whatever_happens_to_it(member, disk, kind):
    format_shared(member, disk, kind)
    assert shell("blkid", "-p", "-o", "value", "-s", "TYPE", disk) == kind
    assert member.ran[-1] == "crm_attribute"
    format_shared(member, disk, kind)
    assert member.ran.count(f"mkfs.{kind}") == 1
    write(disk, 0, bytes(32 * MIB))
    assert_not_formatted(member, disk, of_shared.DISK_NOT_EMPTY)
    shell("blkdiscard", "--force", disk)
    mark = '<nvpair name="muster-formatted-vol0a"/>'
    member.answers["cibadmin"] = RunResult(0, CIB.format(mark), "")
    assert_not_formatted(member, disk, of_shared.DISK_NOT_NEW)


@pytest.mark.long
@pytest.mark.parametrize("kind", ["ext4", "xfs"])
def test_shared_disk_whose_noise_looks_like_an_atari_table_is_formatted(member, disk, kind):
    write_noise(disk)
    write_atari_table(disk)
    format_shared(member, disk, kind)
    assert shell("blkid", "-p", "-o", "value", "-s", "TYPE", "-s", "PTTYPE", disk) == kind


def test_shared_disk_with_multipath_is_formatted(member):
    disk = member.attach(names=("nvme1c1n1", "nvme1n1"))
    format_shared(member, disk)
    assert shell("blkid", "-p", "-o", "value", "-s", "TYPE", disk) == "xfs"


@pytest.mark.usefixtures("disk")
def test_disk_behind_a_stale_link_is_not_formatted(member):
    assert_not_formatted(member, member.attach("vol-0b"), of_shared.DISK_MISSING)
