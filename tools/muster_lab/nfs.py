"""A stand-in for mounts of EFS, for hosts whose kernel has no NFS client.

It applies to machines whose image has nfs-common. Their `mount.nfs4` resolves the server's name,
asks port 2049 there, and then binds a directory that all machines share. Later reads and writes
use no network, so a node that is cut off can still write. The mount and its bind mounts have the
option `_netdev`, so that systemd treats them like NFS at a shutdown.
"""

import asyncio
import contextlib
from pathlib import Path
from typing import TYPE_CHECKING

from muster_lab import disks
from muster_lab.commands import run_now
from muster_lab.image import Image
from muster_lab.layout import Layout

if TYPE_CHECKING:  # the `lab` command imports this module, and needs no region
    from fake_ec2.estate import Estate

PORT = 2049
SHARED = "/var/lib/lab-efs"  # on a machine; it has a directory for each file system
MASKED = ("nfs-client.target", "rpcbind.service", "rpcbind.socket")

# The Filesystem agent mounts only the types in this list.
LIST_TYPE = r"""
{ cat /proc/filesystems; printf 'nodev\tnfs4\n'; } > /run/lab-filesystems
mount --bind /run/lab-filesystems /proc/filesystems
"""

# mount(8) calls it with the source, the directory and the options.
_MOUNT_NFS = f"""\
#!/bin/sh
host=${{1%%:*}}
id=${{host%%.*}}
fail() {{ echo "mount.nfs4: $1" >&2; exit 32; }}
getent hosts "$host" > /dev/null || fail "Failed to resolve server $host"
[ "$(echo "$id" | nc -N "$host" {PORT})" = yes ] || fail "Connection timed out"
/usr/local/sbin/mount --bind "{SHARED}/$id${{1#*:}}" "$2" || fail "No such file or directory"
"""

# The agents find it before the real one. The directory is their last argument.
_MOUNT = """\
#!/bin/sh
/usr/bin/mount "$@" || exit
for directory; do :; done
case $* in *bind*) ;; *) exit 0 ;; esac
case $(findmnt --noheadings --output SOURCE --mountpoint "$directory") in
efs*) exec /usr/bin/mount --options remount,bind,_netdev "$directory" ;;
esac
"""
PROGRAMS = {"/usr/sbin/mount.nfs4": _MOUNT_NFS, "/usr/local/sbin/mount": _MOUNT}


def has_client(image: Image) -> bool:
    """Return True if the image has nfs-common."""
    return any((layer / "usr/sbin/mount.nfs").exists() for layer in image.layers)


def directory(layout: Layout) -> Path:
    """Return the host's directory with the lab's file systems."""
    return layout.disks / "efs"


def remove(layout: Layout) -> None:
    """Discard the lab's file systems."""
    if directory(layout).exists():
        disks.unmount(directory(layout))


class MountTargets:
    """Allows a mount if the file system has a mount target in the caller's zone."""

    def __init__(self, layout: Layout, estate: "Estate") -> None:
        self._directory = directory(layout)
        self._estate = estate

    async def start(self) -> asyncio.Server:
        """Listen at the address of AWS's names, in the caller's network namespace."""
        self._directory.mkdir()
        # Not a directory of the host's disk, which muster would watch as the node's own.
        run_now("mount", "--types=tmpfs", "--options=mode=755", "efs", str(self._directory))
        return await asyncio.start_server(self._answer, str(self._estate.layout.api), PORT)

    async def _answer(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(ConnectionError):
            caller = writer.get_extra_info("peername")[0]
            name = (await reader.readline()).decode(errors="replace").strip()
            zones = {
                one.zone for one, nic in self._estate.interfaces() if str(nic.primary) == caller
            }
            found = self._estate.file_systems.get(name)
            if found is not None and zones & found.mount_targets.keys():
                (self._directory / name).mkdir(mode=0o755, exist_ok=True)
                writer.write(b"yes\n")
