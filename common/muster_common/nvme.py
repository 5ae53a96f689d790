"""EBS volumes as NVMe disks. Their kernel names change between boots; their serial numbers do not.

A volume's serial is its id without the dash (EC2 user guide, "Map Amazon EBS volumes to NVMe device
names").
"""

import re
from pathlib import Path

SYSFS = "/sys/class/nvme"
LINK_PREFIX = "/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_"  # udev appends the serial
# With multipath, a controller has the hidden path nvme2c1n1 to the disk nvme2n1. The first number
# is then the subsystem's, which need not be the controller's (Linux, drivers/nvme/host/core.c).
_DISK = re.compile(r"(nvme\d+)(?:c\d+)?(n\d+)")


def serial(volume_id: str) -> str:
    """Return the serial number that the volume's disk has on every instance."""
    return volume_id.replace("-", "", 1)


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
