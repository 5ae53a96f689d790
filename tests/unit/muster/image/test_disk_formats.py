"""Disk format detection, and the use of qemu-img."""

import struct
import subprocess
from pathlib import Path

import pytest
from tests.unit.muster.conftest import printed
from tests.unit.muster.image.conftest import raw_disk, vmdk_header

from muster.cli.context import Context
from muster.errors import ClientError
from muster.image import disk_formats

MIB = 1024**2


def qemu(*words: str) -> None:
    subprocess.run(["qemu-img", *words], check=True, capture_output=True)


@pytest.fixture
def raw(tmp_path: Path) -> Path:
    return raw_disk(tmp_path / "node.raw", 4 * MIB)


@pytest.mark.parametrize(
    ("kind", "options", "ready"),
    [
        ("qcow2", [], False),
        ("vmdk", [], False),
        ("vmdk", ["-o", "subformat=streamOptimized"], True),
        ("vpc", ["-o", "force_size=on"], True),
        ("vpc", ["-o", "subformat=fixed,force_size=on"], True),
        ("vhdx", [], True),
    ],
)
@pytest.mark.system
def test_qemus_own_files_are_recognised(
    kind: str, options: list[str], ready: bool, raw: Path, tmp_path: Path
) -> None:
    made = tmp_path / f"node.{kind}"
    qemu("convert", "-f", "raw", "-O", kind, *options, str(raw), str(made))
    found = disk_formats.look(made)
    assert found.kind == {"vpc": "vhd"}.get(kind, kind)
    assert found.ready is ready
    assert found.size in {4 * MIB, None if kind == "vhdx" else 4 * MIB}


def test_a_raw_disk_is_known_by_its_boot_signature(raw: Path) -> None:
    assert disk_formats.look(raw) == disk_formats.Disk(raw, "raw", 4 * MIB, ready=True)


@pytest.mark.parametrize(
    ("content", "fix"),
    [
        (b"\x1f\x8b" + bytes(600), "gunzip"),
        (b"\xfd7zXZ" + bytes(600), "unxz"),
        (b"plain text", "qemu-img info"),
        (b"", "qemu-img info"),
    ],
)
def test_a_file_that_is_not_a_disk_is_refused(content: bytes, fix: str, tmp_path: Path) -> None:
    file = tmp_path / "file"
    file.write_bytes(content)
    with pytest.raises(ClientError) as caught:
        disk_formats.look(file)
    assert fix in caught.value.fix


@pytest.mark.parametrize("content", [b"QFI\xfb", b"KDMV\x01"])
def test_a_cut_header_is_left_to_qemu_img(content: bytes, tmp_path: Path) -> None:
    file = tmp_path / "file"
    file.write_bytes(content)
    assert not disk_formats.look(file).ready


def test_missing_file_is_reported(tmp_path: Path) -> None:
    with pytest.raises(ClientError, match="cannot read"):
        disk_formats.look(tmp_path / "none")


@pytest.mark.parametrize(
    "head",
    [
        b"QFI\xfb" + bytes(20) + struct.pack(">Q", 17 * 1024**4) + bytes(600),
        vmdk_header(3, 17 * 1024**4 // 512),
    ],
)
def test_a_disk_that_no_volume_can_hold(head: bytes, tmp_path: Path) -> None:
    file = tmp_path / "large"
    file.write_bytes(head)
    with pytest.raises(ClientError) as caught:
        disk_formats.look(file)
    assert "17.0 TiB" in caught.value.what
    assert "qemu-img resize --shrink" in caught.value.fix


@pytest.mark.system
def test_qcow2_becomes_a_compressed_vmdk_of_the_same_content(
    raw: Path, tmp_path: Path, context: Context
) -> None:
    source = tmp_path / "node.qcow2"
    qemu("convert", "-f", "raw", "-O", "qcow2", str(raw), str(source))
    work = tmp_path / "work"
    made = disk_formats.converted(disk_formats.look(source), "ab" * 32, work, context)
    assert (made.kind, made.size, made.ready) == ("vmdk", 4 * MIB, True)
    assert disk_formats.look(made.path).ready
    back = tmp_path / "back.raw"
    qemu("convert", "-f", "vmdk", "-O", "raw", str(made.path), str(back))
    assert back.read_bytes() == raw.read_bytes()
    assert "converting 100 %" in printed(context.out)
    assert [each.name for each in work.iterdir()] == [made.path.name]


@pytest.mark.system
def test_a_finished_conversion_is_used_again_and_a_torn_one_is_not(
    raw: Path, tmp_path: Path, context: Context
) -> None:
    source = tmp_path / "node.qcow2"
    qemu("convert", "-f", "raw", "-O", "qcow2", str(raw), str(source))
    torn = tmp_path / f"{'ab' * 8}.partial"
    torn.write_bytes(b"torn")
    first = disk_formats.converted(disk_formats.look(source), "ab" * 32, tmp_path, context)
    assert not torn.exists()
    before = first.path.stat().st_mtime_ns
    again = disk_formats.converted(disk_formats.look(source), "ab" * 32, tmp_path, context)
    assert (again.path, again.path.stat().st_mtime_ns) == (first.path, before)


@pytest.mark.system
def test_a_name_inside_an_image_is_not_followed(
    raw: Path, tmp_path: Path, context: Context
) -> None:
    """A qcow2 that names /etc/shadow as its backing file would upload it."""
    source = tmp_path / "node.qcow2"
    qemu("create", "-f", "qcow2", "-b", str(raw), "-F", "raw", str(source))
    with pytest.raises(ClientError) as caught:
        disk_formats.converted(disk_formats.look(source), "ab" * 32, tmp_path, context)
    assert str(raw) in caught.value.why


@pytest.mark.system
def test_damaged_image_is_reported(tmp_path: Path, context: Context) -> None:
    source = tmp_path / "node.qcow2"
    source.write_bytes(b"QFI\xfb" + bytes(2000))
    with pytest.raises(ClientError) as caught:
        disk_formats.converted(disk_formats.look(source), "ab" * 32, tmp_path, context)
    assert "qemu-img check" in caught.value.fix


def test_without_qemu_img(
    tmp_path: Path, context: Context, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    source = tmp_path / "node.qcow2"
    source.write_bytes(b"QFI\xfb" + bytes(2000))
    with pytest.raises(ClientError) as caught:
        disk_formats.converted(disk_formats.look(source), "ab" * 32, tmp_path, context)
    assert "apt install qemu-utils" in caught.value.fix
