"""The paths that the helper reads and writes."""

from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path

from muster_common import paths


@lru_cache(maxsize=256)  # building and printing a Path costs more than the stat(2) that follows
def _join(root: Path, path: str) -> Path:
    return root / path.lstrip("/")


@dataclass(frozen=True)
class Paths:
    """Every path, below a root; the accounts that own Pacemaker's files.

    Paths are those of Debian and of Red Hat alike (pcs/settings_default.py and its
    distribution variants; pacemaker's build defaults).
    """

    root: Path = Path("/")
    cluster_user: str = "hacluster"
    cluster_group: str = "haclient"

    def below(self, path: str) -> Path:
        """Return an absolute path of the node as seen from `root`."""
        return _join(self.root, path)

    @property
    def corosync_conf(self) -> Path:
        """Corosync's configuration: its presence commits the node to a cluster."""
        return self.below(paths.COROSYNC_CONF)

    @property
    def corosync_key(self) -> Path:
        """The key of Corosync's traffic (root, 0400)."""
        return self.below(paths.COROSYNC_KEY)

    @property
    def corosync_state(self) -> Path:
        """Corosync's ring numbers."""
        return self.below("/var/lib/corosync")

    @property
    def pacemaker_key(self) -> Path:
        """The key of Pacemaker Remote, which pcs keeps the same on all nodes (0400)."""
        return self.below("/etc/pacemaker/authkey")

    @property
    def cib_folder(self) -> Path:
        """The directory of the CIB and its numbered backups."""
        return self.below("/var/lib/pacemaker/cib")

    @property
    def cib(self) -> Path:
        """The CIB that Pacemaker loads when it starts."""
        return self.cib_folder / "cib.xml"

    @property
    def hosts(self) -> Path:
        """The hosts file; appended to, never replaced."""
        return self.below(paths.HOSTS_FILE)

    @property
    def aws_config(self) -> Path:
        """The profile file of root's AWS command line, which the resource agents use."""
        return self.below("/root/.aws/config")

    @property
    def known_hosts(self) -> Path:
        """Root's list of pcs hosts and tokens."""
        return self.below("/var/lib/pcsd/known-hosts")

    @property
    def pcs_users(self) -> Path:
        """The tokens that this node's pcsd accepts."""
        return self.below("/var/lib/pcsd/pcs_users.conf")

    @property
    def pcsd_key(self) -> Path:
        """The private key of this node's pcsd (root, 0600)."""
        return self.below("/var/lib/pcsd/pcsd.key")

    @property
    def state(self) -> Path:
        """The helper's directory (root, 0700): the lock, temporary files, the built CIB."""
        return self.below(paths.HELPER_STATE)

    @property
    def cluster_mark(self) -> Path:
        """The uuid of the cluster that muster has formed or adopted here."""
        return self.state / "managed-cluster"

    @property
    def rejoin_delay(self) -> Path:
        """The seconds that Corosync waits after a boot, once the supervisor reboots repeatedly."""
        return self.below("/var/lib/muster-supervisor/rejoin-delay")

    @property
    def user_data(self) -> Path:
        """The spec supplied in user data."""
        return self.below(paths.USER_DATA_FILE)

    @property
    def spec(self) -> Path:
        """The spec."""
        return self.below(paths.SPEC_FILE)

    @property
    def inherited(self) -> Path:
        """The members' tags and user data, where this node was launched with others."""
        return self.below(paths.INHERITED_FILE)
