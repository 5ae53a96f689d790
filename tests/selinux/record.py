"""Runs the agents in a guest that enforces SELinux, and writes what it saw to c9s.txt.

    make selinux POLICY=DIRECTORY

DIRECTORY has the source of fedora-selinux/selinux-policy, branch c9s. The guest has no network
device. It runs under User-mode Linux, and for the balancer under QEMU: only that kernel has NAT.
"""

import re
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import qemu_guest
from debian_packages import downloaded
from muster.init import services
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package

HERE = Path(__file__).resolve().parent
TOOLS = ("kmod", "policycoreutils-python-utils")
TIMEOUT = 4 * 3600  # seconds
UNIT = """\
[Unit]
Wants=basic.target dbus.service
After=basic.target dbus.service
SuccessAction=poweroff-immediate
FailureAction=poweroff-immediate
[Service]
ExecStart=/usr/bin/env sh -c 'sh /root/guest/%i.sh 2>&1 | cat >/dev/console'
"""


def build_policy(source: Path, scratch: Path) -> None:
    shutil.copytree(source, scratch / "policy", ignore=shutil.ignore_patterns(".git"))
    subprocess.run(["sh", HERE / "policy.sh"], cwd=scratch / "policy", check=True)


def stage(scratch: Path) -> str:
    """Collect the inputs of image.sh, and return the node image's lowerdir."""
    lab, home = Lab("selinux"), scratch / "upper/root"
    image = lab.prepare(package=None, extra=("postgresql", "pgbackrest"))
    shutil.copytree(HERE / "guest", home / "guest")
    shutil.copy(newest_package(CHECKOUT, lab.suite), home / "muster.deb")
    (home / "setup.sh").write_bytes(services.postgresql("guest", has_archive=False).rhel.script)
    (units := scratch / "upper/etc/systemd/system").mkdir(parents=True)
    (units / "trial@.service").write_text(UNIT)
    status = (image.layers[0] / "var/lib/dpkg/status").read_text()
    (scratch / "packages").mkdir()
    (scratch / "kernels").mkdir()
    with downloaded(lab.suite, status, TOOLS) as files:
        for file in files:
            shutil.copy(file, scratch / "packages")
    with downloaded(lab.suite, status, (qemu_guest.KERNEL, "user-mode-linux")) as files:
        for file in files:
            if file.name.startswith(("linux-image-", "user-mode-linux")):
                shutil.copy(file, scratch / "kernels")
    return image.lowerdir


def build_image(scratch: Path, lowerdir: str) -> None:
    private = ("unshare", "--mount", "--propagation", "private")
    subprocess.run([*private, "sh", HERE / "image.sh", lowerdir], cwd=scratch, check=True)


def boot_user_mode(scratch: Path, unit: str) -> str:
    """Run the guest until it powers off, and return its console."""
    command = [
        *(scratch / "linux.uml", "mem=1536M", "ubd0=disk.cow,disk.img", f"uml_dir={scratch}"),
        *("root=/dev/ubda", "rw", "con=null", "con0=null,fd:1", "quiet", "checkreqprot=0"),
        *qemu_guest.systemd_options(unit),
    ]
    with (scratch / "user-mode.log").open("w+", errors="replace") as console:
        subprocess.run(command, cwd=scratch, stdout=console, timeout=TIMEOUT, check=False)
        console.seek(0)
        return console.read()


def main(source: str) -> None:
    with TemporaryDirectory() as folder:
        scratch = Path(folder)
        build_policy(Path(source), scratch)
        build_image(scratch, stage(scratch))
        console = boot_user_mode(scratch, "trial@cluster.service")
        console += qemu_guest.boot(scratch, "trial@balancer.service", TIMEOUT, "security=selinux")
    print(console)
    (HERE / "c9s.txt").write_text("".join(re.findall(r"trial: (.*\n)", console.replace("\r", ""))))


if __name__ == "__main__":
    main(*sys.argv[1:])
