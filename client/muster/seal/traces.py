"""The traces of prior use that an image must not contain, one row each.

The paths are those of Debian and Red Hat (pcs/settings_default.py, Pacemaker's build defaults,
cloud-init's paths, systemd's state directory, the files that virt-sysprep(1) resets). Patterns are
globs.
"""

from dataclasses import dataclass
from enum import Enum

from muster_common.paths import (
    COROSYNC_CONF,
    COROSYNC_KEY,
    INHERITED_FILE,
    TOKEN_FILE,
)

MACHINE_ID = "/etc/machine-id"
TOKEN_PREFIX = "mst1_"  # noqa: S105 (how each one begins)
AWS_CONFIG = "/root/.aws/config"
SHADOWS = ("/etc/shadow", "/etc/shadow-")  # the second is the backup of the first
# Without a file, or without either line, Debian's iscsid does not start; Red Hat makes a new file.
INITIATOR = "/etc/iscsi/initiatorname.iscsi"
GENERATED = "GenerateName=yes\n"
GENERATORS = ("/lib/open-iscsi/startup-checks.sh", "/usr/lib/open-iscsi/startup-checks.sh")
CLUSTER_ACCOUNT = "hacluster"
CLUSTER_UNITS = ("pacemaker.service", "corosync.service")  # in the order in which they stop

BY_SEAL = "sudo muster seal"
BY_HOST_KEYS = "sudo muster seal --host-keys"


class Removal(Enum):
    """How a trace is removed."""

    DELETE = "delete"  # the file, or the directory recursively
    EMPTY = "empty"  # truncate the file
    LINES = "lines"  # remove only the matching lines
    RENEW = "renew"  # let the next boot regenerate it
    UNLIST = "unlist"  # muster's lines in the hosts file
    LOCK = "lock"  # the password of the account
    BY_HAND = "by hand"  # by the administrator


@dataclass(frozen=True)
class Find:
    """A trace that was found.

    Attributes:
        path: as the node itself would name it.
        what: a description.
        next: the command to run.
        removal: how it is removed.
        lines: the prefix of the lines to remove; for `Removal.LINES`.
    """

    path: str
    what: str
    next: str = BY_SEAL
    removal: Removal = Removal.DELETE
    lines: str = ""


@dataclass(frozen=True)
class Trace:
    """Files that are a trace.

    Attributes:
        pattern: their paths.
        what: a description.
        next: the command to run.
        removal: how they are removed.
        lines: a pattern. Only a file with a line that starts with it is a trace; "" matches every
            file.
    """

    pattern: str
    what: str
    next: str = BY_SEAL
    removal: Removal = Removal.DELETE
    lines: str = ""


_MAC = r"([0-9A-Fa-f]{2}:){5}"
_INTERFACE = "the hardware address of an interface, which no clone has"
_LEASE = "the address and the DHCP id of an instance"
_TARGET = "an iSCSI disk that every clone would attach"
_LOGIN = "authorized SSH keys, valid on every clone; cloud-init adds the key pair again"

# Names of the host and of its disks.
HOST = (
    Trace(
        "/etc/hostname",
        "the host name of an instance, which every clone would have",
        removal=Removal.EMPTY,
        lines=r"(?!localhost|#)\S",
    ),
    Trace(
        "/etc/machine-info",
        "the pretty host name of an instance",
        removal=Removal.LINES,
        lines=r"PRETTY_HOSTNAME=",
    ),
    Trace("/etc/nvme/hostnqn", "this host's NVMe identity"),
    Trace("/etc/nvme/hostid", "this host's NVMe identity"),
    Trace(
        "/etc/lvm/devices/system.devices",
        "LVM's devices file, which would exclude the disks of a clone",
    ),
    Trace("/etc/lvm/devices/backup/*", "LVM's devices file"),
    Trace("/etc/multipath/wwids", "multipath's list of disks"),
    Trace("/etc/multipath/bindings", "multipath's list of disks"),
    Trace("/var/lib/iscsi/nodes/*", _TARGET),
    Trace("/var/lib/iscsi/send_targets/*", _TARGET),
    Trace("/etc/iscsi/nodes/*", _TARGET),
    Trace("/etc/iscsi/send_targets/*", _TARGET),
    Trace("/root/.ssh/authorized_keys", _LOGIN, lines=r"[^#\s]"),
    Trace("/home/*/.ssh/authorized_keys", _LOGIN, lines=r"[^#\s]"),
    Trace("/var/log/journal/*", "the journal of an instance"),
)
# Hardware addresses and DHCP client identifiers.
NETWORK = (
    Trace("/etc/udev/rules.d/*-persistent-net.rules", _INTERFACE),
    Trace("/etc/netplan/50-cloud-init.yaml", "cloud-init's network configuration of an instance"),
    Trace(
        "/etc/NetworkManager/system-connections/*",
        _INTERFACE,
        removal=Removal.LINES,
        lines=rf"(cloned-)?mac-address\s*=\s*{_MAC}",
    ),
    Trace(
        "/etc/sysconfig/network-scripts/ifcfg-*",
        _INTERFACE,
        removal=Removal.LINES,
        lines=rf"(HWADDR|MACADDR)=\W?{_MAC}",
    ),
    Trace("/var/lib/NetworkManager/secret_key", "the key of NetworkManager's DHCP ids"),
    Trace("/var/lib/NetworkManager/*.lease*", _LEASE),
    Trace("/var/lib/dhcp/*", _LEASE, lines=r"\S"),
    Trace("/var/lib/dhclient/*", _LEASE, lines=r"\S"),
    Trace("/var/lib/dhcpcd/*", _LEASE),
    Trace("/var/lib/dhcpcd5/*", _LEASE),
    Trace("/etc/dhcpcd.duid", _LEASE),
)
# The host's identities and credentials for external servers.
REGISTRATIONS = (
    *(
        Trace(keys, "keys for time servers", removal=Removal.LINES, lines=r"\s*\d+\s+\S")
        for keys in (
            "/etc/chrony.keys",
            "/etc/chrony/chrony.keys",
            "/etc/ntp/keys",
            "/etc/ntp.keys",
        )
    ),
    Trace("/var/lib/amazon/ssm/Vault/Store/*", "the registration with Systems Manager"),
    Trace("/var/lib/amazon/ssm/i-*", "Systems Manager's state of an instance"),
    Trace("/var/lib/amazon/ssm/mi-*", "Systems Manager's state of an instance"),
    Trace("/root/.aws/*/cache/*", "cached AWS credentials"),
    Trace("/home/*/.aws/*/cache/*", "cached AWS credentials"),
    Trace("/etc/insights-client/machine-id", "the registration with Red Hat Insights"),
    Trace("/etc/insights-client/.registered", "the registration with Red Hat Insights"),
    Trace("/etc/salt/minion_id", "this host's Salt minion id"),
    Trace("/etc/salt/pki/minion/minion.p*", "this host's Salt key"),
    Trace("/etc/puppetlabs/puppet/ssl/*", "this host's Puppet key"),
    Trace("/var/lib/tailscale/tailscaled.state", "this host's Tailscale key"),
    Trace("/etc/chef/client.pem", "this host's Chef key"),
    Trace("/var/lib/docker/engine-id", "this host's Docker engine id"),
    Trace("/etc/docker/key.json", "this host's Docker engine id"),
    Trace("/etc/openvswitch/system-id.conf", "this host's Open vSwitch system id"),
)

# In the order of removal. The files that show that the node was a member come last, so that a seal
# that was interrupted still finds them when it is started again.
FILES = (
    Trace(COROSYNC_KEY, "Corosync's authkey"),
    Trace("/etc/corosync/*.muster-new", "a half-written cluster file"),
    Trace("/etc/pacemaker/authkey", "Pacemaker Remote's authkey"),
    Trace("/etc/pacemaker/*.muster-new", "a half-written key"),
    Trace("/var/lib/pacemaker/cib/*", "a cluster's configuration"),
    Trace("/var/lib/pacemaker/pengine/*", "Pacemaker's scheduler inputs"),
    Trace("/var/lib/corosync/ringid_*", "the ring ids of Corosync"),
    Trace("/var/lib/pcsd/pcsd.crt", "the certificate of this node's pcsd"),
    Trace("/var/lib/pcsd/pcsd.key", "the private key of this node's pcsd"),
    Trace("/var/lib/pcsd/pcsd.cookiesecret", "the secret of pcsd's sessions"),
    Trace("/var/lib/pcsd/known-hosts", "pcs's tokens for other nodes"),
    Trace("/var/lib/pcsd/tokens", "pcs's tokens for other nodes"),
    Trace("/var/lib/pcsd/pcs_users.conf", "the tokens that this node's pcsd accepts"),
    Trace("/var/lib/pcsd/pcs_settings.conf", "pcsd's list of clusters"),
    Trace("/var/lib/pcsd/cfgsync_ctl", "the state of pcsd's file synchronization"),
    Trace("/root/.pcs/known-hosts", "pcs's tokens for other nodes"),
    Trace("/home/*/.pcs/known-hosts", "pcs's tokens for other nodes"),
    Trace(TOKEN_FILE, "a cluster token"),
    Trace(INHERITED_FILE, "the tags and user data of a cluster's members"),
    Trace("/etc/muster/muster.toml.replaced", "an earlier spec"),
    *(
        Trace(f"{folder}/*.damaged", "the remains of a restored file")
        for folder in ("/etc/corosync", "/etc/pacemaker", "/etc/muster", "/var/lib/pcsd")
    ),
    Trace("/etc/muster/*.muster-new", "a half-written spec or token"),
    Trace("/var/lib/muster-helper/*", "root's state of this node's cluster"),
    Trace("/var/lib/muster-watchdog/*", "the promise to keep the watchdog armed"),
    Trace("/var/lib/muster-supervisor/*", "the supervisor's count of restarts, and kills"),
    Trace("/var/lib/cloud/instance", "cloud-init's state of an instance"),
    Trace("/var/lib/cloud/instances/*", "cloud-init's state of an instance, with its user data"),
    Trace("/var/lib/cloud/data/*", "cloud-init's state of an instance"),
    Trace("/var/lib/cloud/sem/*", "cloud-init's list of finished modules"),
    Trace("/var/log/cloud-init*.log*", "cloud-init's log of an instance"),
    *HOST,
    *NETWORK,
    *REGISTRATIONS,
    Trace("/var/lib/systemd/random-seed", "the seed of the random number generator"),
    Trace("/var/lib/systemd/credential.secret", "this host's key for sealed credentials"),
    Trace("/var/lib/dbus/machine-id", "a copy of the machine id"),
    Trace(
        MACHINE_ID,
        "the identity of this installation",
        removal=Removal.EMPTY,
        lines=r"(?!uninitialized$)\S",  # machine-id(5): the next boot generates one
    ),
    Trace("/var/lib/muster-monitor/*", "this node's notifications"),
    Trace("/var/lib/musterd/*", "musterd's state of this node"),
    Trace(COROSYNC_CONF, "a cluster's configuration"),
)
HOST_KEYS = Trace("/etc/ssh/ssh_host_*", "an SSH host key", BY_HOST_KEYS)

# Only the administrator can remove these: they give access, or a server must be notified.
BY_HAND = (
    Trace("/root/.aws/credentials", "AWS access keys", "sudo rm {path}", Removal.BY_HAND),
    Trace("/home/*/.aws/credentials", "AWS access keys", "sudo rm {path}", Removal.BY_HAND),
    Trace(
        "/etc/pki/consumer/cert.pem",
        "a subscription that every clone would share",
        "sudo subscription-manager unregister",
        Removal.BY_HAND,
    ),
    Trace(
        "/etc/krb5.keytab",
        "the host's Kerberos keytab",
        "sudo realm leave, or sudo rm {path}",
        Removal.BY_HAND,
    ),
    *(
        Trace(files, _INTERFACE, "sudoedit {path}", Removal.BY_HAND, lines=lines)
        for files, lines in (
            ("/etc/systemd/network/*", rf"(Permanent)?MACAddress\s*=\s*{_MAC}"),
            ("/etc/netplan/*", rf"\s*macaddress:\s*\W?{_MAC}"),
        )
    ),
)
