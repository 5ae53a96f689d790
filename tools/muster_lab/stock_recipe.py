"""The contents of Debian's own EC2 image, as far as a container can have them.

Source: `config_space` in https://salsa.debian.org/cloud-team/debian-cloud-images. The kernel, the
boot loader and AppArmor are left out, and systemd-container is added: it boots the node.
"""

from pathlib import Path

from muster_lab import recipe

GUEST_FILES = Path(__file__).parent / "stock_guest"

_PACKAGES = """
amazon-ec2-utils apt-listchanges apt-utils awscli bash-completion bind9-host ca-certificates
cloud-guest-utils cloud-init curl e2fsprogs ethtool init iptables iputils-ping kmod less
libnss-myhostname libpam-systemd man-db manpages nano netbase netplan.io openssh-server pciutils
polkitd psmisc reportbug screen socat ssh-import-id sudo systemd-container systemd-resolved
systemd-timesyncd tcpdump traceroute udev unattended-upgrades uuid-runtime vim vim-tiny whiptail
xz-utils zstd
"""
_OWN_PACKAGES = {"bookworm": (), "trixie": ("libnss-resolve", "linux-sysctl-defaults")}
_RESOLVER_FILES = {"bookworm": "resolv.conf", "trixie": "stub-resolv.conf"}
_UNMASKED = ("apt-", "cloud-init-", "dpkg-", "logrotate.", "systemd-networkd.", "systemd-resolved.")


def list_packages(suite: recipe.Suite) -> tuple[str, ...]:
    """Return the packages that the image has besides Debian's minimal system."""
    return (*_PACKAGES.split(), *_OWN_PACKAGES[suite.name])


def make_script(suite: recipe.Suite) -> str:
    """Return the shell commands that finish the image in $ROOT. $3: `GUEST_FILES`."""
    masked = (each for each in recipe.MASKED if not each.startswith(_UNMASKED))
    return f"""
cp -r "$3/." "$ROOT/"
rm -f "$ROOT"/etc/ssh/ssh_host_*
chroot "$ROOT" sh -c 'echo LANG=C.UTF-8 > /etc/default/locale'
ln -s /run/systemd/resolve/{_RESOLVER_FILES[suite.name]} "$ROOT/etc/resolv.conf.stock"
# A container has no udev, and its host's clock.
ln -s /bin/true "$ROOT/usr/local/sbin/udevadm"
systemctl --quiet --root="$ROOT" mask chrony.service {" ".join(masked)}
systemctl --quiet --root="$ROOT" enable lab-unconfigure systemd-networkd systemd-resolved
"""
