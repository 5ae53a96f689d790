"""The paths and names used by a lab."""

import os
import re
from dataclasses import dataclass
from pathlib import Path

CACHE = Path("/var/cache/muster-lab")
CA_CERTIFICATE = CACHE / "ca" / "ca.pem"

RUN = Path("/run/muster-lab")
DISKS = Path("/var/lib/muster-lab")
NETNS = Path("/run/netns")
CGROUPS = Path("/sys/fs/cgroup")

DEFAULT_NAME = "muster"

# No hyphen: it ends the name in `NAME-aws`, so no lab's prefix can be part of another's.
_NAME = re.compile(r"[a-z][a-z0-9]{0,15}")
_PART = "aws|vpc|bastion|internet|i-[0-9a-f]+"


@dataclass(frozen=True)
class Layout:
    """The paths and names of one lab.

    Everything outside the image cache begins with the lab's name, so that `down` finds all of it
    even when the server that created it is gone.
    """

    name: str

    def __post_init__(self) -> None:
        if not _NAME.fullmatch(self.name):
            msg = (
                f"cannot call a lab {self.name!r}: use a letter and then at most 15 letters and "
                "digits, all lower case (--name or MUSTER_LAB)"
            )
            raise ValueError(msg)

    @property
    def prefix(self) -> str:
        """The name prefix of the lab's namespaces, cgroups and machines."""
        return f"{self.name}-"

    @property
    def run(self) -> Path:
        """Small state on tmpfs: socket, process id, log."""
        return RUN / self.name

    @property
    def control_socket(self) -> Path:
        """The lab server's control socket."""
        return self.run / "control.sock"

    @property
    def pid_file(self) -> Path:
        """The lab server's process id."""
        return self.run / "server.pid"

    @property
    def server_log(self) -> Path:
        """The lab server's log file."""
        return self.run / "server.log"

    @property
    def disks(self) -> Path:
        """The directory with the machines' disks, volumes and consoles."""
        return DISKS / self.name

    def namespace(self, what: str) -> str:
        """Return the network namespace of `aws`, `vpc`, `bastion`, `internet` or an instance."""
        return f"{self.prefix}{what}"

    def owns(self, name: str) -> bool:
        """Return True if the lab could have given a namespace or a cgroup this name."""
        return re.fullmatch(f"{self.prefix}({_PART})", name) is not None

    def namespace_path(self, what: str) -> Path:
        """Return iproute2's path for the namespace of `what`."""
        return NETNS / self.namespace(what)


def cgroup_hierarchies() -> list[Path]:
    """Return the cgroup hierarchies in which each machine gets its own group.

    A hybrid layout has `systemd`, `unified` and `freezer` side by side (cgroups(7)); a machine
    that mounts version 2 alone has it at the top.
    """
    hybrid = [CGROUPS / each for each in ("systemd", "unified", "freezer")]
    found = [each for each in hybrid if (each / "cgroup.procs").exists()]
    return [*found, *_own_groups("memory", "blkio")] if found else [CGROUPS]


def _own_groups(*controllers: str) -> list[Path]:
    """Return this process's version 1 groups. Machines go below them, so their limits hold."""
    lines = Path("/proc/self/cgroup").read_text(encoding="utf-8").splitlines()
    rows = (line.split(":", 2) for line in lines)
    groups = [CGROUPS / name / path.lstrip("/") for _, name, path in rows if name in controllers]
    return [each for each in groups if os.access(each / "cgroup.procs", os.W_OK)]
