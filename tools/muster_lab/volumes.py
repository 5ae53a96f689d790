"""Volumes as seen by machines: a file each, presented to the guest as an EC2 NVMe disk.

Each attachment is a loop device of its own, and so has its own page cache. The files are on an XFS
of the lab, whose reflinks copy a file at one moment while it is being written.

The guest gets a device node `/dev/nvmeNn1`, udev's link by serial number, and the controller in
sysfs. Entries cannot be added to sysfs, so a tmpfs is mounted over /sys/class with each class
bind-mounted into it. An overlay would be simpler, but newer kernels do not allow one over sysfs.
"""

import asyncio
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from muster_lab import disks, enter
from muster_lab.commands import run, run_now
from muster_lab.layout import Layout
from muster_lab.loop_mounts import is_lab_device

POOL_SIZE = "256G"  # sparse

# mount(8) calls it with the device, the directory and the options. XFS refuses a UUID that is
# mounted anywhere in the kernel, which all guests share; on EC2 only the instance's mounts count.
# A mount with `nouuid` does not claim its UUID (Linux, xfs_uuid_mount).
MOUNT_XFS = """\
#!/bin/sh
uuid() { blkid --probe --output value --match-tag UUID "$1"; }
unclaimed() { echo "/run/lab-nouuid-$(basename "$(realpath "$1")")"; }
case $* in *nouuid*) touch "$(unclaimed "$1")" ;; *)
    rm -f "$(unclaimed "$1")"
    for other in $(findmnt --noheadings --raw --nofsroot --types xfs --output SOURCE); do
        [ ! -e "$(unclaimed "$other")" ] || continue
        if [ -b "$other" ] && [ ! "$other" -ef "$1" ] && [ "$(uuid "$other")" = "$(uuid "$1")" ]
        then
            echo "mount: $2: wrong fs type, bad option, bad superblock on $1 (duplicate UUID)" >&2
            exit 32
        fi
    done
esac
exec /usr/bin/mount --internal-only --types xfs "$@" --options nouuid
"""

# stdin: one `SERIAL MAJOR MINOR` a line, all the volumes that are attached. Numbers stay with
# their serials as long as the guest runs.
_SHOW = """
set -eu
base=/run/lab-volumes
if [ ! -d $base ]; then
    mkdir -p $base/classes $base/nvme
    mount -t tmpfs classes $base/classes
    for class in /sys/class/*; do
        mkdir "$base/classes/${class##*/}"
        mount --bind "$class" "$base/classes/${class##*/}"
    done
    mkdir -p $base/classes/nvme
    mount --bind $base/nvme $base/classes/nvme
    mount --rbind $base/classes /sys/class
fi
mkdir -p /dev/disk/by-id
cat > $base/wanted
for serial in $base/nvme/*/serial; do
    [ -e "$serial" ] || continue
    name=$(basename "$(dirname "$serial")")
    id=$(cat "$base/nvme/$name/volume")
    if ! grep -q "^$id " $base/wanted; then
        rm -rf "$base/nvme/$name" "/dev/${name}n1"
        rm -f "/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_$id"
    fi
done
while read -r id major minor; do
    if ! grep -qsx "$id" $base/nvme/*/volume; then
        number=1
        while [ -d "$base/nvme/nvme$number" ]; do number=$((number + 1)); done
        name=nvme$number
        mkdir -p "$base/nvme/$name/${name}n1"
        echo "$id" > "$base/nvme/$name/volume"
        echo "$id" > "$base/nvme/$name/serial"
        mknod "/dev/${name}n1" b "$major" "$minor"
        ln -sfn "../../${name}n1" "/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_$id"
    fi
done < $base/wanted
"""


@dataclass
class Volumes:
    """The volumes of a lab.

    Attributes:
        layout: of the lab.
        has_xfs: whether the host can mount XFS. Without it, a copy is not of one moment.
        devices: instance id -> volume id -> the attachment's loop device on this machine.
    """

    layout: Layout
    has_xfs: bool
    devices: dict[str, dict[str, Path]] = field(default_factory=dict)
    _turn: asyncio.Lock = field(default_factory=asyncio.Lock)

    async def show(self, instance_id: str, leader: int, wanted: Mapping[str, int]) -> None:
        """Present exactly these volumes (id -> GiB) to a guest.

        Raises:
            MachineError: a tool failed; the message includes its output.
        """
        async with self._turn:
            lines = [await self._attach(instance_id, *each) for each in wanted.items()]
        command = enter.in_node(leader, ("sh", "-c", _SHOW))
        await run(*command, stdin="".join(lines))
        await self.release(instance_id, keep=wanted)

    async def release(self, instance_id: str, keep: Collection[str] = ()) -> None:
        """Give up a guest's loop devices, and their caches. A mounted one ends with its mount."""
        async with self._turn:
            devices = self.devices.get(instance_id, {})
            for volume_id in devices.keys() - keep:
                await self._change(devices.pop(volume_id), "--detach")

    async def copy(self, source: str, target: str) -> None:
        """Copy the contents of a volume or snapshot, if it has any and the target has none."""
        old, new = (folder(self.layout) / each for each in (source, target))
        async with self._turn:
            if old.exists() and not new.exists():
                method = "--reflink=always" if self.has_xfs else "--sparse=always"
                await run("cp", method, str(old), str(new))

    async def _attach(self, instance_id: str, volume_id: str, size: int) -> str:
        """Provide a loop device of this size; return its line for `_SHOW`."""
        file = folder(self.layout) / volume_id
        if not file.parent.exists():
            if self.has_xfs:
                await asyncio.to_thread(disks.create, file.parent, POOL_SIZE)
            else:
                file.parent.mkdir()
        await run("truncate", f"--size=>{size}G", str(file))  # never smaller
        devices = self.devices.setdefault(instance_id, {})
        if volume_id in devices:
            await self._change(devices[volume_id], "--set-capacity")
        else:
            devices[volume_id] = Path((await run("losetup", "--find", "--show", str(file))).strip())
        return (
            f"{volume_id.replace('-', '')} {_read_number(devices[volume_id]).replace(':', ' ')}\n"
        )

    async def _change(self, device: Path, option: str) -> None:
        if is_lab_device(self.layout, _read_number(device)):
            await run("losetup", option, str(device))


def _read_number(device: Path) -> str:
    """Return `MAJOR:MINOR`."""
    return (Path("/sys/block") / device.name / "dev").read_text(encoding="ascii").strip()


def folder(layout: Layout) -> Path:
    """Return the directory with the volumes' contents."""
    return layout.disks / "volumes"


def detach(layout: Layout) -> None:
    """Detach a lab's loop devices, even if its server was killed."""
    for device in attached(layout):
        run_now("losetup", "--detach", device, check=False)


def attached(layout: Layout) -> list[str]:
    """Return the loop devices that are backed by a lab's files."""
    listed = run_now("losetup", "--list", "--noheadings", "--output", "NAME,BACK-FILE")
    rows = [line.split(None, 1) for line in listed.splitlines()]
    inside = f"{folder(layout).resolve()}/"
    return [row[0] for row in rows if len(row) > 1 and row[1].startswith(inside)]
