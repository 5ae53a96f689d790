"""The contents of the node image for each Debian release."""

import os
from dataclasses import dataclass
from pathlib import Path

from fake_ec2.ports import MachineError


@dataclass(frozen=True)
class Suite:
    """A release of Debian that nodes can run.

    Attributes:
        name: its name in apt.
        release: its number, as in the file names of muster's packages.
        own: packages that only this release has, or has under this name.
    """

    name: str
    release: int
    own: tuple[str, ...]

    @property
    def packages(self) -> tuple[str, ...]:
        """All packages of the image."""
        return tuple(sorted((*PACKAGES, *self.own)))


SUITES = {
    each.name: each
    for each in (
        # Debian 13's cloud-init conflicts with firewalld.
        Suite("bookworm", 12, ("fence-agents", "firewalld")),
        # It has a package for each fence agent, and comes without ext4's programs.
        Suite("trixie", 13, ("e2fsprogs", "fence-agents-aws", "fence-agents-dummy")),
    )
}


def suite(name: str | None = None) -> Suite:
    """Return the suite with this name; the default is $MUSTER_SUITE, then Debian 12.

    Raises:
        MachineError: the lab does not support it.
    """
    wanted = name or os.environ.get("MUSTER_SUITE") or "bookworm"
    if wanted not in SUITES:
        raise MachineError(f"cannot run nodes of {wanted!r}: the lab has {' and '.join(SUITES)}")
    return SUITES[wanted]


PACKAGES = (
    "awscli",
    "bind9-dnsutils",
    "ca-certificates",
    "cloud-init",
    "corosync",
    "corosync-qdevice",
    "corosync-qnetd",
    "curl",
    "dbus",
    "iproute2",
    "iptables",
    "iputils-arping",
    "iputils-ping",
    "jq",
    "libfaketime",  # nodes share the kernel's clock: this fakes the time for one process
    "netcat-openbsd",
    "nftables",
    "nginx-light",
    "openssl",
    "pacemaker",
    "pacemaker-cli-utils",
    "pcs",
    "procps",
    "psmisc",
    "python3",
    "python3-boto3",
    "python3-systemd",
    "resource-agents",
    "systemd",
    "systemd-container",
    "systemd-sysv",
)

# Debian does not install it alongside Pacemaker. It is unpacked instead, as muster advises.
BESIDE = "pacemaker-remote"

# Packages for `--cockpit`: Cockpit without the pages that a cluster does not need.
COCKPIT = ("cockpit-bridge", "cockpit-system", "cockpit-ws", "sudo")
# The Cockpit login. Only the host can reach it, so the password is not secret.
USER, PASSWORD = "admin", "muster"

# A container has no consoles, no devices of its own and a network that is already up; timers
# would only compete for the CPU with what is measured.
MASKED = (
    "apt-daily-upgrade.timer",
    "apt-daily.timer",
    "cloud-init-hotplugd.socket",
    "console-getty.service",
    "container-getty@.service",
    "dev-hugepages.mount",
    "dpkg-db-backup.timer",
    "e2scrub_all.timer",
    "e2scrub_reap.service",
    "fstrim.timer",
    "getty.target",
    "getty@.service",
    "logrotate.timer",
    "man-db.timer",
    "sys-fs-fuse-connections.mount",
    "systemd-networkd.service",
    "systemd-networkd.socket",
    "systemd-pstore.service",
    "systemd-resolved.service",
    "systemd-timesyncd.service",
    "systemd-udevd.service",
    "systemd-update-utmp-runlevel.service",
    "systemd-update-utmp.service",
)

# Debian enables these two at installation; only a `stock` machine boots with them.
DISABLED = ("corosync.service", "pacemaker.service")
# The cluster or a test starts them, so boot must not.
DISABLED_RESOURCES = ("corosync-qnetd.service", "firewalld.service", "nginx.service")

# The interface comes up configured. Without a DHCP client, cloud-init's first stage hands over to
# its second at once.
DIVERTED = ("/usr/sbin/dhclient", "/usr/sbin/dhcpcd")

# Files that a fresh instance creates for itself, and files that only the build needed.
REMOVED = (
    "etc/apt/sources.list",
    "etc/apt/sources.list.d",
    "etc/hostname",
    "etc/resolv.conf",
    "usr/sbin/policy-rc.d",
    "var/cache/apt",
    "var/lib/apt/lists",
)

GUEST_FILES = Path(__file__).parent / "guest"
