"""The files that a machine gets before it boots."""

import os
import shutil
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from fake_ec2.ports import Machine
from muster_lab import nfs, space, volumes, watchdog
from muster_lab.disks import Disks
from muster_lab.image import Image
from muster_lab.loop_mounts import LoopMount

CLEAN_SHUTDOWN = ".clean-shutdown"
"""A guest that exits without this file, as after `reboot --force`, has lost power."""

# The stand-in for softdog starts with the first byte. Like a kernel's timer, it runs on during a
# shutdown. systemd must leave the FIFO alone: at a reboot it would use it as its own watchdog.
# That of Debian 13 creates no FIFO below /dev.
_SYSTEMD_FILES = {
    "system/lab-watchdog.socket": """\
[Unit]
DefaultDependencies=no
Before=sysinit.target
[Socket]
ListenFIFO=/run/lab-device/watchdog
SocketMode=0600
ExecStartPost=ln -s /run/lab-device/watchdog /dev/watchdog
ExecStartPost=ln -s /run/lab-device/watchdog /dev/muster-watchdog
""",
    "system/lab-watchdog.service": """\
[Unit]
DefaultDependencies=no
[Service]
ExecStart=/usr/bin/python3 -IS /etc/systemd/lab-watchdog.py
StandardInput=socket
StandardOutput=journal
""",
    # Without the ioctl, muster's feeder reads the timeout from sysfs. There it finds a FIFO that
    # answers with the timeout that the feeder wants, and sets it, as the ioctl would.
    "system/lab-watchdog-timeout.service": """\
[Service]
RuntimeDirectory=lab-watchdog
WorkingDirectory=/run/lab-watchdog
ExecStartPre=mkfifo timeout
ExecStart=sh -c 'while :; do \\
    { cut -d: -f1 /run/muster-watchdog/terms | tee /dev/watchdog; } > timeout; sleep 0.2; done'
""",
    "system/muster-watchdog.service.d/lab.conf": """\
[Unit]
Wants=lab-watchdog-timeout.service
After=lab-watchdog-timeout.service
[Service]
TemporaryFileSystem=/sys/class
BindReadOnlyPaths=/run/lab-watchdog:/sys/class/watchdog/watchdog
""",
    # It stays mounted until the end of a shutdown.
    "system/var-log-lab.mount.d/lab.conf": "[Unit]\nDefaultDependencies=no\n",
    "system/lab-shutdown.service": f"""\
[Unit]
DefaultDependencies=no
After=shutdown.target
Before=final.target
[Service]
Type=oneshot
ExecStart=touch {watchdog.WITNESS / CLEAN_SHUTDOWN}
""",
    "system.conf.d/lab-watchdog.conf": "[Manager]\nRebootWatchdogSec=0\n",
}


@dataclass(frozen=True)
class Equipment:
    """What a new machine has besides its image.

    Attributes:
        data_disk: whether it has a second disk.
        files: root's files, path -> text.
    """

    data_disk: bool = False
    files: Mapping[str, str] = field(default_factory=dict)


def prepare(
    disks: Disks, machine: Machine, image: Image, files: Mapping[str, str], domain: str
) -> None:
    """Write the files of a first boot, or make a used disk ready for the next one."""
    (disks.witness / CLEAN_SHUTDOWN).unlink(missing_ok=True)
    space.free(disks.reserve)
    # overlay refuses a second mount of a `volatile` upper layer while this is there
    # (kernel documentation, overlayfs, "Volatile mount").
    shutil.rmtree(disks.root / "work/work/incompat", ignore_errors=True)
    if not disks.upper.exists():
        _prepare_host(disks, machine)
        _prepare_root(disks.upper, machine, image, files, domain)
    for point in disks.mounted():
        with LoopMount(disks.layout, point) as mount:
            mount.sync()


def _prepare_host(disks: Disks, machine: Machine) -> None:
    for folder in (disks.upper, disks.root / "work", disks.host / "overlay"):
        folder.mkdir(exist_ok=True)
    # EC2 shows its guests this Xen property; cloud-init detects EC2 by it.
    (disks.host / "hypervisor-uuid").write_text(f"ec2{machine.instance_id[-5:]}-lab\n")


def _prepare_root(
    upper: Path, machine: Machine, image: Image, files: Mapping[str, str], domain: str
) -> None:
    texts = {
        "/etc/resolv.conf": f"nameserver 10.0.0.2\nsearch {domain}\n",  # as a DHCP client writes it
        "/etc/systemd/lab-watchdog.py": Path(watchdog.__file__).read_text(encoding="utf-8"),
        **{f"/etc/systemd/{name}": text for name, text in _SYSTEMD_FILES.items()},
        **files,
    }
    links = {
        "sysinit.target.wants/lab-watchdog.socket": "../lab-watchdog.socket",
        "final.target.wants/lab-shutdown.service": "../lab-shutdown.service",
        **dict.fromkeys(machine.masked, "/dev/null"),
    }
    for unit in ("corosync.service", "pacemaker.service") if machine.stock else ():
        if (image.base / "lib/systemd/system" / unit).exists():
            links[f"multi-user.target.wants/{unit}"] = f"/lib/systemd/system/{unit}"
    programs = {"/usr/sbin/mount.xfs": volumes.MOUNT_XFS}
    if nfs.has_client(image):
        links |= dict.fromkeys(nfs.MASKED, "/dev/null")
        programs |= nfs.PROGRAMS
    for path, text in programs.items():
        program = _make_parents(upper, image, path)
        program.write_text(text, encoding="utf-8")
        program.chmod(0o755)
    for path, text in texts.items():
        _make_parents(upper, image, path).write_text(text, encoding="utf-8")
    for name, target in links.items():
        _make_parents(upper, image, f"/etc/systemd/system/{name}").symlink_to(target)


def _make_parents(upper: Path, image: Image, path: str) -> Path:
    """Create the directories of a path, with the owners and modes that they have in the image."""
    relative = Path(os.path.normpath(path)).relative_to("/")
    for parent in reversed(relative.parents[:-1]):
        (upper / parent).mkdir(exist_ok=True)
        if originals := [each / parent for each in image.layers if (each / parent).exists()]:
            original = originals[0].stat()
            os.chown(upper / parent, original.st_uid, original.st_gid)
            (upper / parent).chmod(original.st_mode)
    return upper / relative
