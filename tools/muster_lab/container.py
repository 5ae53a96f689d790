"""One boot of one machine: systemd-nspawn with systemd as PID 1, monitored until it exits."""

import asyncio
import contextlib
import os
import signal
import socket
from collections.abc import Iterator
from pathlib import Path

from fake_ec2.ports import ExitKind, Machine, MachineError
from muster_lab import cgroups, enter, nfs, watchdog
from muster_lab.commands import UMASK, run
from muster_lab.disks import DATA_DIRECTORY, Disks
from muster_lab.image import Image
from muster_lab.memory import NODE_MEMORY

START_TIMEOUT = 60.0

# systemd-nspawn(1): the guest's reboot(2) ends it with this code, a power-off with 0.
_EXIT_REBOOT = 133

# systemd(1): SIGRTMIN+4 starts poweroff.target.
POWER_OFF_SIGNAL = signal.SIGRTMIN + 4

# The mounts live in this shell's own mount namespace and vanish with the machine.
# $1: overlay options, $2: root, the rest: the nspawn command; $ENTRIES: cgroup.procs files.
_LAUNCH = """
set -eu
for entry in $ENTRIES; do echo $$ > "$entry"; done
mkdir -p /run/systemd/nspawn
mount -t tmpfs tmpfs /run/systemd/nspawn
mount -t overlay overlay -o "$1" "$2"
shift 2
unset ENTRIES
exec "$@"
"""

# Pacemaker would throttle itself on the host's load, which is that of all nodes together.
# systemd needs the version 1 memory controller for `MemoryMax=`, and nspawn mounts it read-only.
# That mount shows only the machine's own group.
_AFTER_START = """
echo '0.00 0.00 0.00 1/100 1' > /run/lab-loadavg
mount --bind /run/lab-loadavg /proc/loadavg
mount --options=remount,bind,rw /sys/fs/cgroup/memory
"""


class Container:
    """A running guest."""

    def __init__(self, name: str, process: asyncio.subprocess.Process, leader: int) -> None:
        self._name = name
        self._process = process
        self.leader = leader
        self.ended: asyncio.Task[ExitKind] = asyncio.create_task(self._wait())

    @classmethod
    async def start(
        cls, name: str, machine: Machine, disk: Disks, image: Image, netns: Path
    ) -> "Container":
        """Boot the guest and return as soon as its PID 1 runs.

        Raises:
            MachineError: it exited early or timed out; the message quotes the console's tail.
        """
        entries = await asyncio.to_thread(cgroups.make, name, NODE_MEMORY)
        log = disk.host / "console.log"
        with datagram_socket(disk.host / "ready") as ready, log.open("ab") as console:
            process = await asyncio.create_subprocess_exec(
                *("unshare", "--mount", "--propagation", "private", "sh", "-c", _LAUNCH, "launch"),
                _overlay_options(disk, image),
                str(disk.host / "overlay"),
                *_nspawn(name, machine, disk, image, netns),
                stdin=asyncio.subprocess.DEVNULL,
                stdout=console,
                stderr=console,
                umask=UMASK,
                env={
                    "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
                    "ENTRIES": " ".join(map(str, entries)),
                    "NOTIFY_SOCKET": str(disk.host / "ready"),
                    "SYSTEMD_NSPAWN_LOCK": "0",
                    # A /sys the bind mount above can add to, and sysctls of the guest's network.
                    "SYSTEMD_NSPAWN_API_VFS_WRITABLE": "network",
                },
            )
            leader = await _leader(process, ready)
        if leader is None:
            cgroups.kill(name)
            await process.wait()
            said = log.read_text(errors="replace").strip()[-1000:]
            raise MachineError(f"cannot boot {machine.instance_id}: {said or 'it said nothing'}")
        script = _AFTER_START + (nfs.LIST_TYPE if nfs.has_client(image) else "")
        await run(*enter.in_node(leader, ("sh", "-c", script)), check=False)
        return cls(name, process, leader)

    def ask_to_power_off(self) -> None:
        """Ask PID 1 to shut down cleanly."""
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.leader, POWER_OFF_SIGNAL)

    def kill(self) -> None:
        """Kill the guest, even if it is frozen."""
        if self._process.returncode is not None:
            return
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.leader, signal.SIGKILL)
        cgroups.kill(self._name)

    def _is_ending(self) -> bool:
        try:
            return Path(f"/proc/{self.leader}/exe").readlink().name == "systemd-shutdown"
        except OSError:  # PID 1 is exiting
            return True

    async def _wait(self) -> ExitKind:
        exited = asyncio.create_task(self._process.wait())
        while not (await asyncio.wait({exited}, timeout=1))[0]:
            if self._is_ending():
                await asyncio.to_thread(enter.resume, self.leader)
        code = exited.result()
        await asyncio.to_thread(cgroups.end, self._name)
        match code:
            case 0:
                return ExitKind.POWERED_OFF
            case _ if code == _EXIT_REBOOT:
                return ExitKind.REBOOT
            case _:
                return ExitKind.DIED


def _overlay_options(disk: Disks, image: Image) -> str:
    # Without real disks, `volatile` keeps the guest from syncing the host's file system.
    volatile = "" if disk.mounted() else ",volatile"
    return f"lowerdir={image.lowerdir},upperdir={disk.upper},workdir={disk.root}/work{volatile}"


def _nspawn(name: str, machine: Machine, disk: Disks, image: Image, netns: Path) -> list[str]:
    # The image's own nspawn, run by the image's own loader: the machine needs neither.
    loader = next(image.base.glob("lib64/ld-linux-*.so.*"))
    libraries = next((image.base / "usr/lib").glob("*-linux-gnu"))
    return [
        str(loader),
        "--library-path",
        f"{libraries}/systemd:{libraries}:{image.base}/lib/{libraries.name}",
        str(image.base / "usr/bin/systemd-nspawn"),
        "--boot",
        "--quiet",
        f"--directory={disk.host}/overlay",
        f"--machine={name}",
        f"--hostname={machine.hostname}",
        f"--network-namespace-path={netns}",
        "--register=no",
        "--keep-unit",
        "--settings=no",
        # IPaddr2 needs the first, corosync the second.
        "--capability=CAP_NET_ADMIN,CAP_IPC_LOCK",
        "--link-journal=no",
        "--resolv-conf=off",
        "--timezone=off",
        "--console=pipe",
        f"--bind-ro={disk.host / 'hypervisor-uuid'}:/sys/hypervisor/uuid",
        f"--bind={disk.witness}:{watchdog.WITNESS}",
        *([f"--bind={disk.data}:{DATA_DIRECTORY}"] if disk.data.exists() else []),
        *([f"--bind={nfs.directory(disk.layout)}:{nfs.SHARED}"] if nfs.has_client(image) else []),
        "--",
        "systemd.show_status=no",
    ]


@contextlib.contextmanager
def datagram_socket(path: Path) -> Iterator[socket.socket]:
    """Provide a bound, non-blocking socket."""
    path.unlink(missing_ok=True)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as listener:
        listener.setblocking(False)
        listener.bind(str(path))
        yield listener
    path.unlink(missing_ok=True)


async def _leader(process: asyncio.subprocess.Process, ready: socket.socket) -> int | None:
    """The guest's PID 1 as the machine numbers it, or None if nspawn ended or took too long.

    nspawn tells in its readiness message (sd_notify(3)) as X_NSPAWN_LEADER_PID.
    """
    loop = asyncio.get_running_loop()
    ended = asyncio.ensure_future(process.wait())
    try:
        async with asyncio.timeout(START_TIMEOUT):
            while True:
                message = asyncio.ensure_future(loop.sock_recv(ready, 4096))
                await asyncio.wait({ended, message}, return_when=asyncio.FIRST_COMPLETED)
                if not message.done():
                    message.cancel()
                    return None
                for line in message.result().decode().splitlines():
                    key, _, value = line.partition("=")
                    if key == "X_NSPAWN_LEADER_PID":
                        return int(value)
    except TimeoutError:
        return None
    finally:
        ended.cancel()
