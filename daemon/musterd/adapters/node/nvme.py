"""NVMe disks, read from sysfs: this opens no device and needs none of udev's links."""

from collections.abc import Iterator, Mapping
from pathlib import Path

from typing_extensions import override

from musterd.interfaces.ports import Disks

NVME = Path("/sys/class/nvme")


class SysfsDisks(Disks):
    """The disks that the kernel has detected.

    An EBS volume's serial is its id without the dash (EC2 user guide, "Map Amazon EBS volumes to
    NVMe device names").
    """

    def __init__(self, folder: Path = NVME) -> None:
        self._folder = folder

    @override
    def serials(self) -> Mapping[str, str]:
        return dict(self._found())

    def _found(self) -> Iterator[tuple[str, str]]:
        for controller in sorted(self._folder.glob("nvme*")):
            try:
                serial = (controller / "serial").read_text(encoding="ascii").strip()
                names = sorted(each.name for each in controller.glob(f"{controller.name}*n*"))
            except (OSError, UnicodeDecodeError):
                continue  # being detached, or not an EBS volume
            if serial and names:
                yield serial, names[0]
