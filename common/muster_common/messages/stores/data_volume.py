"""`muster-data-volume`, which formats and mounts a node's data volume at boot."""

from muster_common.messages.message import Message

_AGAIN = "then run `sudo /usr/libexec/muster/muster-data-volume {device} {path}`"
_FORMAT = (
    "if the volume holds nothing that you need, run `sudo mkfs.ext4 {disk}`; "
    + _AGAIN
    + ". Or replace this node"
)

INSTANCE_ID_UNKNOWN = Message(
    "data-volume-instance-unknown",
    "cannot read this instance's id from the metadata service",
    "{why}",
    "check that root can reach {service}",
)
DATA_VOLUME_MISSING = Message(
    "data-volume-missing",
    "this instance has no data volume",
    "EC2 shows none attached as {device}",
    "attach one as {device}; " + _AGAIN,
)
DATA_VOLUME_NO_DISK = Message(
    "data-volume-no-disk",
    "the kernel shows no NVMe disk for {volume}",
    "the volume is still being attached, or the instance type has no NVMe disks",
    "use a Nitro instance type, and check the disks with `lsblk -o +SERIAL`; " + _AGAIN,
)
DATA_VOLUME_SHARED = Message(
    "data-volume-shared",
    "{volume} was not mounted",
    "it has Multi-Attach, so another instance may be using it",
    "attach a volume without Multi-Attach as {device}; " + _AGAIN,
)
DATA_VOLUME_NOT_NEW = Message(
    "data-volume-not-new",
    "{volume} has no file system, and was not formatted",
    "it was made from a snapshot, or long before it was attached, so it may hold data",
    _FORMAT,
)
DATA_VOLUME_NOT_EMPTY = Message(
    "data-volume-not-empty",
    "{volume} has no file system, and was not formatted",
    "it holds data, or its first formatting was interrupted",
    _FORMAT,
)
DATA_VOLUME_FOREIGN = Message(
    "data-volume-foreign",
    "{volume} was neither formatted nor mounted",
    "it holds {signature}, not an ext4 or XFS file system",
    "mount it with an entry of your own in /etc/fstab, or attach another volume as {device}",
)
DATA_VOLUME_UNREADABLE = Message(
    "data-volume-unreadable",
    "cannot read {volume}, so it was not formatted",
    "{why}",
    "check `sudo dmesg` and `aws ec2 describe-volume-status --volume-ids {volume}`; " + _AGAIN,
)
DATA_VOLUME_COMMAND_FAILED = Message(
    "data-volume-command-failed",
    "{program} failed on {volume}",
    "{why}",
    "check `sudo dmesg`, and repair the file system or replace this node",
)
DATA_VOLUME_PATH_IN_USE = Message(
    "data-volume-path-in-use",
    "the data volume was not mounted at {path}",
    "that would hide the files or the file system there",
    "move them away; " + _AGAIN,
)
DATA_VOLUME_OTHER_ENTRY = Message(
    "data-volume-other-entry",
    "the data volume was not mounted at {path}",
    "/etc/fstab has another entry for that directory",
    "keep that entry if it is yours. Otherwise remove it; " + _AGAIN,
)
