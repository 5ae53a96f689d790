"""Messages about the file systems that hold the cluster's state and the services' data."""

from muster_common.messages.cluster.last_copy import BEFORE_TERMINATING
from muster_common.messages.message import Message, Severity

_HARM = "Services, Corosync and Pacemaker fail when they cannot write"
_FREE_SPACE = (
    "to grow a service's disk, raise `size` in [[shared_disk]] or `size_gib` in `data_volume`, and"
    " run `tofu apply`; without the module, `sudo muster apply` or `muster data grow`"
    " (docs/growing.md). Or free some space on {node}; `sudo du -xh -d 2 {mount} | sort -h`"
)
_FREE_INODES = "remove unneeded files on {node}; `sudo du -x --inodes -d 3 {mount} | sort -n`"

DISK_FILLING = Message(
    "disk-filling",
    "the file system {mount} of {node} is filling up",
    "{percent} % of its space is used",
    f"{_FREE_SPACE} shows what uses it",
    Severity.WARNING,
)
DISK_FULL = Message(
    "disk-full",
    "the file system {mount} of {node} is full, or nearly",
    f"{{percent}} % of its space is used. {_HARM}",
    f"{_FREE_SPACE} shows what uses it",
)
INODES_LOW = Message(
    "disk-inodes-low",
    "the file system {mount} of {node} is running out of inodes",
    "{percent} % of them are used",
    f"{_FREE_INODES} shows where they are",
    Severity.WARNING,
)
INODES_EXHAUSTED = Message(
    "disk-inodes-exhausted",
    "the file system {mount} of {node} has few or no inodes left",
    f"{{percent}} % of them are used. {_HARM}",
    f"{_FREE_INODES} shows where they are",
)
DISK_READ_ONLY = Message(
    "disk-read-only",
    "the file system {mount} of {node} is read-only, or has failed",
    _HARM,
    "run `sudo journalctl -k -p warning` on {node} to see why. Run `sudo muster standby {node}`,"
    " then repair the file system or replace the node, which deletes its root volume. "
    + BEFORE_TERMINATING,
)
_VOLUME = (
    "check the volume's status in EC2, and run `sudo journalctl -k -p warning` on {node}. If the"
    " file system is frozen, run `sudo fsfreeze --unfreeze {mount}` there"
)
DISK_STALLED = Message(
    "disk-stalled",
    "the file system {mount} of {node} is stalled",
    "a write has been waiting for more than 15 s",
    _VOLUME,
)
DISK_FAILING = Message(
    "disk-failing",
    "the file system {mount} of {node} is failing",
    "every write has ended with an I/O error for more than 15 s",
    "check the volume's status in EC2, and run `sudo journalctl -k -p warning` on {node}. Then"
    " repair the file system and mount it again, or run `sudo muster reboot {node}`",
)
DISK_SLOW = Message(
    "disk-slow",
    "the file system {mount} of {node} is very slow",
    "a write has been waiting for more than 15 s. The volume still completes others, so the node"
    " keeps its resources",
    "reduce the load on {node}, or give the volume more IOPS and throughput",
)
DISK_UNCHECKED = Message(
    "disk-unchecked",
    "the file system {mount} of {node} cannot be checked",
    "muster-supervisor cannot create a file in it, so this node does not count as a healthy"
    " successor of one with a bad disk",
    "if it was read-only, run `sudo systemctl restart muster-supervisor` on {node}. Otherwise look"
    " for an immutable flag with `sudo lsattr -d {mount}`, and for denials in the audit log",
    Severity.WARNING,
)
DISK_UNGROWN = Message(
    "disk-not-grown",
    "the file system {mount} of {node} cannot be grown to the size of its volume",
    "the last attempt failed; muster repeats it every minute",
    "run `sudo journalctl -u muster-grow` and `sudo journalctl -k -p warning` on {node} to see why",
    Severity.WARNING,
)
DISK_STANDBY = Message(
    "disk-standby",
    "{node} has put itself on standby",
    "one of its disks is bad, or was until a moment ago",
    "repair the disk; the standby ends by itself about half a minute later",
    Severity.WARNING,
)
DISK_FENCED = Message(
    "repair-disk-fenced",
    "{node} left the cluster to be fenced",
    "{mounts} had completed no write for 25 s, and healthy members could take over",
    severity=Severity.OK,
)

_KEEPS = "{node} keeps its resources and roles despite a bad disk"
_BY_HAND = "To give the node up anyway, run `sudo pcs stonith fence {node}` on another member"
DISK_HELD_OFF = Message(
    "disk-recovery-off",
    _KEEPS,
    "this recovery is turned off, in the cluster or on a member that awaits its upgrade",
    f"set `muster-fence-on-disk-failure = true` in [resource-defaults] to turn it on. {_BY_HAND}",
    Severity.WARNING,
)
DISK_HELD_MAINTENANCE = Message(
    "disk-recovery-in-maintenance",
    _KEEPS,
    "the cluster or a node is in maintenance mode",
    "repair the disk before you end the maintenance, or {node} will be given up then",
    Severity.WARNING,
)
DISK_HELD_FENCING = Message(
    "disk-recovery-without-fencing",
    _KEEPS,
    "fencing is disabled, or no fence device responds",
    "run `sudo muster doctor` on another member; the recovery continues when fencing works",
    Severity.WARNING,
)
DISK_HELD_NO_HEALTHY_PEER = Message(
    "disk-recovery-without-healthy-peer",
    _KEEPS,
    "the other members have not confirmed that their own disks have worked for the last 25 s",
    "repair their disks; they also need this release of muster, and a running muster-supervisor",
    Severity.WARNING,
)
DISK_HELD_QUORUM = Message(
    "disk-recovery-needs-quorum",
    _KEEPS,
    "the members whose disks are known to work would have no quorum without it",
    "bring the other members back, or repair their disks; the recovery then continues",
    Severity.WARNING,
)
DISK_HELD_NO_SUCCESSOR = Message(
    "disk-recovery-without-successor",
    _KEEPS,
    "it runs an unmanaged resource, or a service that no member with healthy disks would take over",
    f"end the standby, ban or failure that keeps the service from the others. {_BY_HAND}",
    Severity.WARNING,
)
DISK_HELD_LAST_COPY = Message(
    "disk-recovery-without-copy",
    _KEEPS,
    "its copy of replicated data is needed, because too few others are current",
    "repair the disk, or let the other replicas catch up. Do not replace {node}",
    Severity.WARNING,
)
DISK_HELD_SINCE_BOOT = Message(
    "disk-recovery-exhausted",
    _KEEPS,
    "that disk has not worked since the node booted, so another fence would not help",
    "repair the file system, or replace the node, which deletes its root volume. "
    + BEFORE_TERMINATING,
    Severity.WARNING,
)
