"""Which file systems are checked, and the probe itself on a real directory."""

import errno
import os
import threading
import time
from pathlib import Path
from xml.etree.ElementTree import fromstring

import pytest

from muster_common.host import mounts
from muster_common.host.mounts import Mount
from muster_common.host.unit_state import State
from muster_supervisor.disks import probe, selection
from muster_supervisor.disks.health import Outcome
from muster_supervisor.disks.selection import Disk


def selected(uses, *lines):
    rows = ("8:1 / / rw - xfs a rw", "8:1 /var/log /var/log rw - xfs a rw", *lines)
    table = mounts.parse("".join(f"1 1 {row}\n" for row in rows))
    found = selection.disks(selection.resolve((*selection.ALWAYS, *uses)), table)
    return {disk.name: set(disk.users) for disk in found.values()}


def of_agent(agent, **options):
    pairs = "".join(f'<nvpair name="{name}" value="{value}"/>' for name, value in options.items())
    provider, kind = agent.split(":")
    cib = f"""<cib><configuration><resources><clone>
    <primitive id="r" class="ocf" provider="{provider}" type="{kind}">
    <instance_attributes>{pairs}</instance_attributes>
    </primitive></clone></resources></configuration></cib>"""
    return selection.of_agents(fromstring(cib))


def test_database_has_its_volume_wal_and_tablespaces_checked(tmp_path):
    (tmp_path / "db/data/pg_tblspc").mkdir(parents=True)
    (tmp_path / "db/data/pg_tblspc/16400").symlink_to("/srv/fast/space")
    (tmp_path / "db/data/pg_wal").symlink_to("/srv/wal/db")
    points = (f"{tmp_path}/db", "/srv/fast", "/srv/wal", "/srv/unused")
    lines = (f"9:{at} / {point} rw - ext4 b rw" for at, point in enumerate(points))
    found = selected(of_agent("muster:postgresql", directory=tmp_path / "db"), *lines)
    assert found == {"/": {""}, **{point: {"r"} for point in points[:3]}}


@pytest.mark.parametrize(
    ("options", "mount", "is_checked"),
    [
        ("noatime", "/srv/a\\040b rw shared:1 - ext4 b rw", True),
        ("noatime", "/srv/a\\040b ro - ext4 b ro", True),
        ("noatime,ro", "/srv/a\\040b ro - ext4 b ro", False),
        ("", "/srv rw - ext4 b rw", False),  # it is not mounted here
        ("", "/srv/a\\040b rw - gfs2 b rw", False),
        ("", "/srv/a\\040b rw - nfs4 b rw", False),
    ],
)
def test_filesystem_resource_is_checked_while_it_is_mounted_to_write(options, mount, is_checked):
    uses = of_agent("heartbeat:Filesystem", directory="/srv/a b/", options=options)
    expected = {"/srv/a b": {"r"}} if is_checked else {}
    assert selected(uses, f"9:1 / {mount}") == {"/": {""}, **expected}


def test_unit_has_its_directories_checked():
    shown = "StateDirectory=app other:link\nReadWritePaths=-/srv/spool\nWorkingDirectory=!/opt/app"
    points = ("/var/lib/other", "/srv", "/opt", "/var/lib/muster-data")
    lines = (f"9:{at} / {point} rw - xfs b rw" for at, point in enumerate(points))
    found = selected(selection.of_units({"r": State(shown)}), *lines)
    assert found == {"/": {"", "r"}, **{point: {"r"} for point in points[:3]}, points[3]: {"*"}}


def disk_at(path, device=None):
    number = path.stat().st_dev
    device = device or f"{os.major(number)}:{os.minor(number)}"
    return Disk(str(path), Mount(path, device, "xfs", is_writable=True, is_read_only_mount=False))


@pytest.mark.parametrize("has_nameless_files", [True, False])
def test_probe_leaves_no_file(tmp_path, monkeypatch, has_nameless_files):
    def without(path, flags, *more, real=os.open, **options):
        if flags & os.O_TMPFILE == os.O_TMPFILE and not has_nameless_files:
            raise OSError(errno.EOPNOTSUPP, "")
        return real(path, flags, *more, **options)

    monkeypatch.setattr(os, "open", without)
    outcome, usage = probe.write(disk_at(tmp_path))
    assert (outcome, list(tmp_path.iterdir())) == (Outcome.WRITTEN, [])
    assert usage.free_bytes > 0


def test_mount_that_is_read_only_only_in_the_sandbox_is_no_bad_disk(tmp_path):
    uses = [selection.Use(Path("/etc/app"), "r")]
    assert selected(uses, "9:1 / /etc ro - xfs b rw") == {"/": {""}}
    mount = disk_at(tmp_path).mount._replace(is_read_only_mount=True)
    assert probe.write(Disk("/srv", mount))[0] is Outcome.UNKNOWN


def test_probe_does_not_write_into_an_empty_mount_point(tmp_path):
    assert probe.write(disk_at(tmp_path, "250:9")) == (Outcome.UNKNOWN, None)


@pytest.mark.parametrize(
    ("number", "outcome"),
    [
        (errno.ENOSPC, Outcome.FULL),
        (errno.EDQUOT, Outcome.FULL),
        (errno.EROFS, Outcome.READ_ONLY),
        (errno.EIO, Outcome.FAILED),
        (errno.EACCES, Outcome.UNKNOWN),
        (errno.ENOMEM, Outcome.UNKNOWN),
    ],
)
def test_only_errors_of_the_disk_count_against_it(tmp_path, monkeypatch, number, outcome):
    def fail(_file):
        raise OSError(number, "")

    monkeypatch.setattr(os, "fdatasync", fail)
    assert probe.write(disk_at(tmp_path))[0] is outcome


def test_blocked_probe_is_hidden_from_fuser_and_keeps_one_thread(tmp_path, monkeypatch):
    entered, released = threading.Event(), threading.Event()
    monkeypatch.setattr(os, "fdatasync", lambda _: (entered.set(), released.wait(30)))
    monkeypatch.setattr(probe, "_BLOCKED", 0.0)
    prober, disk, threads = probe.Prober(), disk_at(tmp_path), threading.active_count()
    prober.start(disk)
    assert entered.wait(30)
    for _ in range(5):
        prober.start(disk)
    assert threading.active_count() == threads + 1
    assert prober.read(disk.mount.device).pending_since is not None
    assert not any(each.resolve() == tmp_path for each in Path("/proc/self/fd").iterdir())

    prober.start(disk_at(tmp_path, "250:9"))  # another device does not wait for the first
    deadline = time.monotonic() + 30
    while prober.read("250:9").result is None:
        assert time.monotonic() < deadline
        time.sleep(0.01)
    released.set()
