"""A mounted ext4 grows under a writer, in a guest: the lab's host may lack CAP_SYS_RESOURCE."""

import re
import shlex
import subprocess

import pytest

import qemu_guest
from muster_helper.data_volume.blank import MKFS
from muster_supervisor.duties import growth

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes, pytest.mark.long, pytest.mark.timeout(3600)]

TRIAL = f"""\
size() {{ echo "trial: $(df --block-size=1G --output=size /mnt | tail -1) GiB"; }}
mount /dev/nvme1n1 /mnt
size
(n=0; until [ -e /run/grown ]; do echo $((n += 1)) | tee -a /run/rows >>/mnt/rows; done) &
{shlex.join(growth._RUN)} /mnt
touch /run/grown
wait $!
size
fallocate --length=30G /mnt/large
umount /mnt
mount /dev/nvme1n1 /mnt
{shlex.join(growth._RUN)} /mnt
cmp /run/rows /mnt/rows
size
umount /mnt
"""
UNIT = """\
[Unit]
SuccessAction=poweroff-immediate
FailureAction=poweroff-immediate
[Service]
ExecStart=sh -eu /root/trial
ExecStopPost=journalctl --no-pager --unit=muster-grow
StandardOutput=tty
TTYPath=/dev/ttyS0
"""


def test_ext4_grows_while_it_is_written(tmp_path):
    # QEMU does not tell a running guest of a larger NVMe disk, so the volume grows beforehand.
    volume = tmp_path / "vol0123456789abcdef0.img"
    subprocess.run(["truncate", "--size=20G", volume], check=True)
    subprocess.run([*MKFS["ext4"], volume], check=True)
    subprocess.run(["truncate", "--size=40G", volume], check=True)
    qemu_guest.build(tmp_path, {"/etc/systemd/system/trial.service": UNIT, "/root/trial": TRIAL})

    console = qemu_guest.boot(tmp_path, "trial.service", timeout=1800)

    assert re.findall(r"trial: +(\d+) GiB", console) == ["20", "40", "40"], console[-8000:]
    subprocess.run(["e2fsck", "-fn", volume], check=True)
