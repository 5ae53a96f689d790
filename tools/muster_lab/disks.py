"""A machine's own disks: sparse XFS images on loop devices, which stay mounted on the host."""

import contextlib
import shutil
import tempfile
from dataclasses import dataclass
from pathlib import Path

from fake_ec2.ports import MachineError
from muster_lab.commands import run_now
from muster_lab.layout import Layout
from muster_lab.loop_mounts import LoopMount

SIZE = "8G"  # the root volume of Debian's AMI
DATA_DIRECTORY = "/var/lib/muster-data"
JOURNAL = "var/log/journal"


@dataclass(frozen=True)
class Disks:
    """Where the host keeps a machine's files."""

    layout: Layout
    instance_id: str

    @property
    def root(self) -> Path:
        """The mount point of the root disk."""
        return self.layout.disks / self.instance_id

    @property
    def upper(self) -> Path:
        """The overlay's directory with the machine's writes."""
        return self.root / "upper"

    @property
    def reserve(self) -> Path:
        """A file that is deleted for each boot: on a full disk, an overlay mounts read-only."""
        return self.root / "reserve"

    @property
    def data(self) -> Path:
        """The mount point of the optional data disk."""
        return self.root.with_name(f"{self.instance_id}-data")

    @property
    def host(self) -> Path:
        """The directory for files that no fault touches and that outlive the machine."""
        return self.root.with_name(f"{self.instance_id}-host")

    @property
    def witness(self) -> Path:
        """The part of `host` in which the guest can write."""
        return self.host / "witness"

    @property
    def saved_journals(self) -> Path:
        """The directory with a copy of the journal from just before each power cut."""
        return self.host / "journals"

    def mounted(self) -> list[Path]:
        """Return the mount points of the disks; none on a host without real disks."""
        return [each for each in (self.root, self.data) if _image(each).exists()]

    def create(self, *, data_disk: bool, real: bool) -> None:
        """Create empty disks, or plain directories unless they are `real`."""
        self.witness.mkdir(parents=True)
        self.witness.chmod(0o777)
        self.saved_journals.mkdir()
        for point in (self.root, self.data) if data_disk else (self.root,):
            if real:
                create(point)
            else:
                point.mkdir()

    def save_journal(self) -> None:
        """Copy the journal files that are in use, for diagnosis."""
        for file in self.upper.glob(f"{JOURNAL}/*/system.journal"):
            copy = tempfile.mkdtemp(dir=self.saved_journals)
            run_now("cp", "--sparse=always", str(file), copy, check=False)

    def remount(self) -> None:
        """Mount the disks again after a power cut."""
        for point in self.mounted():
            unmount(point)
            _mount(point)

    def discard(self) -> None:
        """Delete the disks."""
        for point in self.mounted():
            unmount(point)
            _image(point).unlink()
        for point in (self.root, self.data):
            shutil.rmtree(point, ignore_errors=True)


def why_unavailable(layout: Layout) -> str | None:
    """Try a disk and its power cut; return why that fails on this host, or None."""
    point = layout.disks / "probe"
    try:
        create(point)
        with LoopMount(layout, point) as mount:
            mount.shut_down()
    except (MachineError, OSError) as error:
        return str(error)
    finally:
        unmount(point)
        _image(point).unlink(missing_ok=True)
    return None


def unmount(point: Path) -> None:
    """Unmount a disk and remove its mount point."""
    run_now("umount", "--lazy", "--no-canonicalize", str(point), check=False)
    # This also detaches the copies that later mount namespaces inherited (mount_namespaces(7)).
    with contextlib.suppress(FileNotFoundError):
        point.rmdir()


def _image(point: Path) -> Path:
    return point.with_suffix(".xfs")


def create(point: Path, size: str = SIZE) -> None:
    """Create an empty XFS in a sparse file, and mount it."""
    run_now("mkfs.xfs", "-q", "-l", "size=64m", "-d", f"file,name={_image(point)},size={size}")
    _mount(point)


def _mount(point: Path) -> None:
    point.mkdir()
    # Always a new device: a reader on the host may still hold the file system that was shut down.
    device = run_now("losetup", "--find", "--show", str(_image(point))).strip()
    try:
        run_now("mount", "--types=xfs", "--options=nouuid", device, str(point))
    finally:
        run_now("losetup", "--detach", device)  # takes effect when it is unmounted
