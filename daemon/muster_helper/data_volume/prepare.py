"""Finds the data volume, formats it if it is new and empty, and mounts it.

Formatting could destroy a restored snapshot, a volume that was attached again, a file system with a
damaged superblock, or another disk. So the disk is found by its volume id, and is formatted only if
all of these hold:

- this node has not mounted it before;
- EC2 created it without a snapshot, shortly before attaching it here;
- blkid finds no signature, other than one that random bytes can form;
- it is not in use, has the volume's size, and reads without error as unwritten.

Mounting could hide files on the root volume, so the directory must hold none.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from muster_common import nvme
from muster_common.data_directories import FILE_SYSTEMS
from muster_common.errors import HelperError
from muster_common.host import growth
from muster_common.host.paths import Paths
from muster_common.host.runner import Runner, require_success
from muster_common.messages.message import Problem
from muster_common.messages.stores import data_volume as messages
from muster_helper.data_volume import blank, fstab
from muster_helper.system.ec2_instance import AttachedVolume


@dataclass(frozen=True)
class DataVolume:
    """The volume that is attached as `device`, such as /dev/sdf, and belongs at `path`.

    Attributes:
        describe: returns EC2's description of the volume that is attached under a name.
        new_file_system: for an empty volume.
    """

    device: str
    path: str
    paths: Paths
    run: Runner
    describe: Callable[[str], AttachedVolume | None]
    new_file_system: str = "ext4"

    def prepare(self) -> None:
        """Mount the volume. One that was mounted here before needs no call to EC2.

        Raises:
            HelperError: it is not mounted; `refused` unless waiting may help.
            OSError: the root file system failed.
        """
        table = self.paths.below("/etc/fstab")
        if fstab.has_other_entry(table, self.path):
            raise _refusal(messages.DATA_VOLUME_OTHER_ENTRY(device=self.device, path=self.path))
        known = fstab.serial(table, self.path)
        if known is None:
            fstab.write(table, self.path, fstab.PENDING)
        elif disk := self._disk(known):
            self._mount(disk, known)
            self._grow()
            return
        volume, disk = self._find()
        if nvme.serial(volume.id) == known:  # its disk has just appeared
            self._mount(disk, known)
            return
        self._check_directory(disk)
        file_system = self._file_system(volume, disk)
        if file_system is None:
            self._format(volume, disk)
        fstab.write(table, self.path, nvme.serial(volume.id))
        # systemd would unmount a file system whose unit still names another device.
        self._try("systemctl", "daemon-reload")
        self._mount(disk, volume.id)
        if file_system is None:
            self._try("restorecon", self._directory)
        self._grow()

    def _grow(self) -> None:
        """The volume may be larger than its snapshot, or than at the last boot."""
        with suppress(OSError):  # the supervisor tries again, and reports it
            growth.grow(self._directory, self.paths)

    @property
    def _directory(self) -> Path:
        return self.paths.below(self.path).resolve()

    def _disk(self, serial: str) -> Path | None:
        name = nvme.disks(self.paths.below(nvme.SYSFS)).get(serial)
        disk = self.paths.below(f"/dev/{name}")
        return disk if name and disk.is_block_device() else None

    def _find(self) -> tuple[AttachedVolume, Path]:
        volume = self.describe(self.device)
        if volume is None:
            problem = messages.DATA_VOLUME_MISSING(device=self.device, path=self.path)
            raise HelperError(problem, refused=False)
        if volume.multi_attach:
            raise _refusal(
                messages.DATA_VOLUME_SHARED(volume=volume.id, device=self.device, path=self.path)
            )
        disk = self._disk(nvme.serial(volume.id))
        if disk is None:
            raise HelperError(
                messages.DATA_VOLUME_NO_DISK(volume=volume.id, device=self.device, path=self.path),
                refused=False,
            )
        return volume, disk

    def _is_mounted(self, disk: Path) -> bool:
        return self._directory.is_mount() and self._directory.stat().st_dev == disk.stat().st_rdev

    def _check_directory(self, disk: Path) -> None:
        if self._is_mounted(disk):
            return
        if self._directory.is_mount() or any(
            each.is_symlink() or not each.is_dir() for each in self._directory.rglob("*")
        ):
            raise _refusal(messages.DATA_VOLUME_PATH_IN_USE(device=self.device, path=self.path))

    def _file_system(self, volume: AttachedVolume, disk: Path) -> str | None:
        """Return the type of the disk's file system, None if it has no signature at all."""
        try:
            signature = blank.signature(self.run, disk)
        except OSError as error:
            raise self._unreadable(volume, error) from None
        if signature not in {None, *FILE_SYSTEMS}:
            raise _refusal(
                messages.DATA_VOLUME_FOREIGN(
                    signature=signature, volume=volume.id, device=self.device
                )
            )
        return signature

    def _format(self, volume: AttachedVolume, disk: Path) -> None:
        link = nvme.LINK_PREFIX + nvme.serial(volume.id)
        if not blank.is_new(volume):
            raise _refusal(
                messages.DATA_VOLUME_NOT_NEW(
                    disk=link, volume=volume.id, device=self.device, path=self.path
                )
            )
        try:
            is_unwritten = blank.is_unwritten(volume, disk)
        except OSError as error:
            raise self._unreadable(volume, error) from None
        if not is_unwritten:
            raise _refusal(
                messages.DATA_VOLUME_NOT_EMPTY(
                    disk=link, volume=volume.id, device=self.device, path=self.path
                )
            )
        if self._disk(nvme.serial(volume.id)) != disk:  # another volume may have its name by now
            raise HelperError(
                messages.DATA_VOLUME_NO_DISK(volume=volume.id, device=self.device, path=self.path),
                refused=False,
            )
        blank.erase_chance_signature(self.run, disk)
        words = [*blank.MKFS[self.new_file_system], "-L", "muster-data", str(disk)]
        failed = messages.DATA_VOLUME_COMMAND_FAILED(program=words[0], volume=volume.id, why="")
        require_success(self.run(words, timeout=blank.TIMEOUT), failed)

    def _unreadable(self, volume: AttachedVolume, error: OSError) -> HelperError:
        return _refusal(
            messages.DATA_VOLUME_UNREADABLE(
                why=error, volume=volume.id, device=self.device, path=self.path
            )
        )

    def _mount(self, disk: Path, volume: str) -> None:
        self._check_directory(disk)
        if self._is_mounted(disk):
            return
        self._directory.mkdir(parents=True, exist_ok=True)
        ran = self.run(["mount", str(disk), str(self._directory)], timeout=blank.TIMEOUT)
        if not self._is_mounted(disk):  # by this call, or by systemd meanwhile
            why = ran.words()
            raise _refusal(
                messages.DATA_VOLUME_COMMAND_FAILED(program="mount", volume=volume, why=why)
            )

    def _try(self, *words: str | Path) -> None:
        """Run a program that the mount does not depend on, and that not every system has."""
        with suppress(HelperError):
            self.run([str(each) for each in words], timeout=blank.TIMEOUT)


def _refusal(problem: Problem) -> HelperError:
    return HelperError(problem, refused=True)
