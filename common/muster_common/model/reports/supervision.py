"""muster-supervisor's report to musterd: a file that exists while the supervisor runs."""

from dataclasses import dataclass, field
from enum import StrEnum

from muster_common.model.reports.address_watch import AddressReport
from muster_common.model.reports.backup import BackupReport
from muster_common.model.reports.disks import NodeDisks

REPORT_FILE = "/run/muster-supervisor/report.json"
# Its modification time is the monotonic time up to which muster-watch's view is known to be
# current. It ages by itself if the supervisor is blocked, and changes nothing that musterd parses.
VERIFIED_FILE = "/run/muster-supervisor/view-verified"
VERIFIED_WITHIN = 45.0  # seconds; a restart of muster-watch has had its effect by then


class Fault(StrEnum):
    """A fault of this node's cluster stack."""

    PACEMAKER_HUNG = "pacemaker-hung"
    COROSYNC_HUNG = "corosync-hung"
    UNIT_FAILED = "unit-failed"
    FENCED = "fenced"  # while it kept running; also if that cannot be ruled out
    VIEW_STALE = "view-stale"  # muster-watch no longer follows the cluster
    FAILURE_EXPIRED = "failure-expired"  # before Pacemaker had acted on it
    RESOURCE_FAILED = "resource-failed"
    DISK_FAILED = "disk-failed"  # on a peer
    CIB_UNSAVED = "cib-unsaved"

    @property
    def stack(self) -> str:
        """Return the name of the hung component."""
        return "Corosync" if self is Fault.COROSYNC_HUNG else "Pacemaker"


class Remedy(StrEnum):
    """The supervisor's response to a fault."""

    RESUME = "resume"  # SIGCONT
    KILL_FENCER = "kill-fencer"  # SIGKILL for pacemaker-fenced alone
    KILL = "kill"  # SIGKILL; systemd or a later START starts the unit again
    START = "start"
    START_COROSYNC = "start-corosync"  # Pacemaker follows once there is quorum
    REBOOT = "reboot"
    REFRESH = "refresh"  # Pacemaker probes a resource again
    FENCE = "fence"  # the peer has suspended its Corosync
    RETRY = "retry"  # a failure is cleared, so that its resource starts again
    CLEAR = "clear"  # the failure of a resource that has recovered
    SAVE = "save"  # Pacemaker writes the CIB again


class Hold(StrEnum):
    """Why the supervisor does not act."""

    UNMANAGED = "unmanaged"  # muster has neither formed nor adopted this cluster
    MAINTENANCE = "maintenance"
    FENCING_OFF = "fencing-off"
    OTHER_NODE = "other-node"
    QUORUM = "quorum"
    NO_SUCCESSOR = "no-successor"
    PEER_WITHOUT_SUCCESSOR = "peer-without-successor"
    SHARED_MEMORY = "shared-memory"  # /dev/shm is full
    PEERS_DOWN = "peers-down"  # their Corosync is not back yet


@dataclass(frozen=True)
class Repair:
    """A remedy that was applied; `at` is in seconds since 1970."""

    at: float
    fault: Fault
    remedy: Remedy
    parts: tuple[str, ...]  # the daemons, units or resources concerned
    lacked_memory: bool = False  # /dev/shm was full during the fault


@dataclass(frozen=True)
class Departure:
    """A node's departure from Corosync's membership, in monotonic seconds."""

    noticed: float
    silent_since: float  # if it left unannounced: one token plus one consensus timeout earlier


@dataclass(frozen=True)
class Link:
    """One Corosync link from this node to another."""

    number: int
    node: str
    up: bool


@dataclass(frozen=True)
class Supervision:
    """The report.

    Attributes:
        running: False if there is no report.
        fault: of this node, once it has lasted.
        parts: the daemons that do not respond, or the units that have failed.
        hold: why the fault is not repaired now.
        hung_peers: other nodes whose supervisor announces a hung Pacemaker.
        held_peers: those of them whose services no other node could take over.
        departures: of the nodes that are offline, by name.
        repairs: the latest ones since the boot, oldest first.
        links: to the other members; none while Corosync does not respond.
        votes: of this node's partition: present, and needed for quorum.
        addresses: those that other nodes cannot reach, in the whole cluster.
        backup: the state of the automatic backup.
        disks: of the members whose disks have a trouble.
        is_view_outdated: after a crash of the stack, and while the node rejoins after a hang.
            musterd also sets it from `VERIFIED_FILE`.
        is_cib_unsaved: cib.xml is damaged, or stays behind Pacemaker's configuration.
        ungrown: this node's mount points that could not be grown to their volumes.
    """

    running: bool = True
    fault: Fault | None = None
    parts: tuple[str, ...] = ()
    hold: Hold | None = None
    hung_peers: tuple[str, ...] = ()
    held_peers: tuple[str, ...] = ()
    departures: dict[str, Departure] = field(default_factory=dict)
    repairs: tuple[Repair, ...] = ()
    links: tuple[Link, ...] = ()
    votes: tuple[int, int] | None = None
    addresses: AddressReport = field(default_factory=AddressReport)
    backup: BackupReport = field(default_factory=BackupReport)
    disks: tuple[NodeDisks, ...] = ()
    is_view_outdated: bool = False
    is_cib_unsaved: bool = False
    ungrown: tuple[str, ...] = ()
