"""Builds command lines that run inside the lab: on a node, on the bastion or on the internet."""

import os
import signal
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from muster_lab.layout import Layout

PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_ENVIRONMENT = (f"PATH={PATH}", "HOME=/root", "LANG=C.UTF-8", "TERM=linux")

# $1: scratch directory, $2: lowerdir, $3: credentials, $4: region, the rest: the command.
# The mounts vanish with the command; the current directory is at /mnt.
_IN_IMAGE = """
set -eu
mount -t tmpfs -o mode=755 tmpfs "$1"
mkdir "$1/upper" "$1/work" "$1/root"
mount -t overlay overlay -o "lowerdir=$2,upperdir=$1/upper,workdir=$1/work" "$1/root"
root="$1/root"
printf 'nameserver 10.0.0.2\\nsearch %s.compute.internal\\n' "$4" > "$root/etc/resolv.conf"
mkdir -p "$root/root/.aws"
printf '[default]\\nregion = %s\\n' "$4" > "$root/root/.aws/config"
(umask 077; cat "$3" > "$root/root/.aws/credentials")
mount -t proc proc "$root/proc"
mount --rbind /sys "$root/sys"
mount --rbind /dev "$root/dev"
mount -t tmpfs tmpfs "$root/tmp"
mount --bind "$PWD" "$root/mnt"
shift 4
exec chroot "$root" env --chdir=/mnt -i "$@"
"""


def in_node(leader: int, command: Sequence[str]) -> list[str]:
    """Run `command` in all namespaces of the guest whose PID 1 is `leader`."""
    namespaces = ["-m", "-u", "-i", "-n", "-p", "-C", "-r", "-w"]
    return [
        "nsenter",
        "-t",
        str(leader),
        *namespaces,
        "--",
        "env",
        "-i",
        *_ENVIRONMENT,
        *command,
    ]


def resume(leader: int) -> None:
    """Continue the commands of `in_node`, so that they reap their children.

    nsenter stops itself when its child is stopped, as by systemd's shutdown. The guest cannot end
    while that child is a zombie.
    """
    start = "\0".join(in_node(leader, ())).encode()
    for file in Path("/proc").glob("[0-9]*/comm"):
        with suppress(OSError):  # it has exited
            if file.read_bytes() == b"nsenter\n" and (
                file.with_name("cmdline").read_bytes().startswith(start)
            ):
                os.kill(int(file.parent.name), signal.SIGCONT)


def in_namespace(
    layout: Layout, what: str, layers: Sequence[str], region: str, command: Sequence[str]
) -> list[str]:
    """Run `command` from the node image, without a node, in the bastion's or internet's network."""
    return [
        "nsenter",
        f"--net={layout.namespace_path(what)}",
        "unshare",
        "--mount",
        "--propagation",
        "private",
        "sh",
        "-c",
        _IN_IMAGE,
        what,
        str(scratch(layout)),
        ":".join(layers),
        str(credentials(layout)),
        region,
        *_ENVIRONMENT,
        *command,
    ]


def scratch(layout: Layout) -> Path:
    """Return the directory in which each such command mounts its own root."""
    return layout.run / "root"


def credentials(layout: Layout) -> Path:
    """Return the file with the fake account's administrator keys, in aws's format (0600)."""
    return layout.run / "credentials"
