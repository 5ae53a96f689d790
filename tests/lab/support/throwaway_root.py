"""Runs user data in the lab's node image, in memory and without a network."""

import json
import subprocess
from base64 import b64encode
from collections.abc import Sequence
from pathlib import Path

from muster_lab.client import Lab
from muster_lab.enter import PATH
from muster_lab.image import newest_package
from observe import CHECKOUT

# $1: an empty directory, $2: lowerdir, $3: this directory. The mounts vanish with the command.
_ENTER = f"""
set -eu
mount -t tmpfs -o mode=755 tmpfs "$1"
cd "$1"
mkdir upper work root
mount -t overlay overlay -o "lowerdir=$2,upperdir=upper,workdir=work" root
mount -t proc -o ro proc root/proc
mount -t tmpfs -o mode=755 tmpfs root/dev
mknod -m 666 root/dev/null c 1 3
mknod -m 666 root/dev/urandom c 1 9
mkdir root/throwaway-root
cp "$3/cloud_init_boot.py" "$3/cloud_init_reader.py" root/throwaway-root
exec chroot root env -i PATH={PATH} python3 -I -B /throwaway-root/cloud_init_boot.py
"""


def boot(user_data: Sequence[bytes], scratch: Path) -> list[dict]:
    """Return the result of `cloud_init_boot` for each item."""
    lab = Lab("throwaway")
    image = lab.prepare(package=newest_package(CHECKOUT, lab.suite))
    namespaces = ["--mount", "--net", "--pid", "--ipc", "--uts", "--kill-child"]
    arguments = [scratch, image.lowerdir, Path(__file__).parent]
    done = subprocess.run(
        ["unshare", *namespaces, "--propagation", "private", "sh", "-c", _ENTER, "sh", *arguments],
        input=json.dumps([b64encode(each).decode() for each in user_data]).encode(),
        capture_output=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr[-3000:].decode(errors="replace")
    return json.loads(done.stdout)
