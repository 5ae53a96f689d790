"""EBS volumes as NVMe disks. Their kernel names change between boots; their serial numbers do not.

A volume's serial is its id without the dash (EC2 user guide, "Map Amazon EBS volumes to NVMe device
names").
"""

import re
from collections.abc import Iterable
from pathlib import Path

SYSFS = "/sys/class/nvme"
LINK_PREFIX = "/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_"  # udev appends the serial
# With multipath, a controller has the hidden path nvme2c1n1 to the disk nvme2n1. The first number
# is then the subsystem's, which need not be the controller's (Linux, drivers/nvme/host/core.c).
_DISK = re.compile(r"(nvme\d+)(?:c\d+)?(n\d+)")
# EC2 recommends f to p for data volumes (EC2 user guide, "Device names for volumes"). The
# Terraform module keeps z for a node's own volume.
_DEVICES = tuple(f"/dev/sd{letter}" for letter in "fghijklmnopqrstuvwxy")


def serial(volume_id: str) -> str:
    """Return the serial number that the volume's disk has on every instance."""
    return volume_id.replace("-", "", 1)


def to_link(volume_id: str) -> str:
    """Return the link that udev makes for the volume on every instance."""
    return LINK_PREFIX + serial(volume_id)


def to_volume_id(link: str) -> str:
    """Undo `to_link`."""
    return link.removeprefix(LINK_PREFIX).replace("vol", "vol-", 1)


def list_free_devices(used: Iterable[str]) -> list[str]:
    """Return the names for another attachment. To EC2, sdf, xvdf and sdf1 are the same."""
    taken = {"/dev/sd" + re.sub(r"^(/dev/)?(sd|xvd)|\d+$", "", name) for name in used}
    return [name for name in _DEVICES if name not in taken]


def disks(folder: Path) -> dict[str, str]:
    """Return serial -> kernel name, from `SYSFS`. This opens no device and needs no udev."""
    found = {}
    for controller in sorted(folder.glob("nvme*")):
        try:
            number = (controller / "serial").read_text(encoding="ascii").strip()
            matches = [_DISK.fullmatch(each.name) for each in controller.iterdir()]
        except (OSError, UnicodeDecodeError):
            continue  # being detached, or not an EBS volume
        names = sorted(each[1] + each[2] for each in matches if each)
        if number and names:
            found[number] = names[0]
    return found
