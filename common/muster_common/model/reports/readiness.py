"""What a member lacks to run services or to rejoin: the attributes `LACKS` and `STRANDED`."""

from enum import StrEnum

from muster_common import paths

SWITCH = "muster-check-standby"  # meta attribute; false turns the check off
MANUAL_BAN = "cli-ban-"  # begins the id of a constraint from `pcs resource ban` or `move`


class Lack(StrEnum):
    """The kind of a `unit_reports.Report` in `LACKS`, whose `unit` is the resource.

    `detail` is the percent-encoded name of what is lacking.
    """

    UNIT = "unit"
    MASKED = "masked"
    INVALID = "invalid"  # systemd cannot load the unit
    PROGRAM = "program"
    FILE = "file"  # the unit's script, environment file or working directory
    USER = "user"
    AGENT = "agent"
    CHECK = "check"  # a program of the health check
    MOUNT = "mount"
    NO_DIRECTORY = "no-directory"  # these three keep a directory of `data` from being mounted
    OTHER_MOUNT = "other-mount"
    SYSTEM_DIRECTORY = "system-directory"
    PROBE = "probe"  # Pacemaker has found the resource not installed
    # These name no resource, so the node remains a candidate for a failover.
    AGENT_PROGRAM = "agent-program"  # an agent may need it only in a recovery
    PCSD = "pcsd"
    CLUSTER_FILE = "cluster-file"


class ClusterFile(StrEnum):
    """A file that a member needs to rejoin or to be managed. Pacemaker restores the CIB itself."""

    COROSYNC_CONF = paths.COROSYNC_CONF
    COROSYNC_KEY = paths.COROSYNC_KEY
    PACEMAKER_KEY = "/etc/pacemaker/authkey"
    PCSD_KEY = "/var/lib/pcsd/pcsd.key"
    PCSD_CERTIFICATE = "/var/lib/pcsd/pcsd.crt"
    PCSD_TOKENS = "/var/lib/pcsd/pcs_users.conf"
    KNOWN_HOSTS = "/var/lib/pcsd/known-hosts"
    SPEC = paths.SPEC_FILE


# Without these, Corosync does not join its peers.
FOR_COROSYNC = frozenset({ClusterFile.COROSYNC_CONF, ClusterFile.COROSYNC_KEY})
# These differ on each node, so they are created again instead of copied.
OF_PCSD = frozenset({ClusterFile.PCSD_KEY, ClusterFile.PCSD_CERTIFICATE, ClusterFile.PCSD_TOKENS})
