"""`ocf:muster:data`, which prepares a resource's `data` for its mount."""

from muster_common.messages.message import Message, Severity

_AGAIN = "then run `sudo pcs resource cleanup`"
_FORMAT = (
    "restore a snapshot with `muster data restore`. Or, if the volume holds nothing that you need,"
    " run `sudo mkfs.xfs {device}` on one node; " + _AGAIN
)
_REQUEST = (
    'add fresh_start = {{ "{directory}" = "LABEL" }} to the [[resource]], with a label that it has'
    " not had, such as the date"
)
_REFILL = (
    "restore it from a point that `muster data list` shows."
    " If it may be emptied while its service is stopped, add may_be_empty = true to the"
    " resource's data. To start again from the image, " + _REQUEST
)
_REMOUNT = "name {directory} in the resource's data again. To go on without it, " + _REQUEST
PATH_UNKNOWN = "PATH"  # in place of {found}, if no directory on the store looks like the service's

DISK_MISSING = Message(
    "data-disk-missing",
    "{device} does not exist",
    "the volume is not attached to this node",
    "see `muster status` for why it is not; " + _AGAIN,
)
VOLUME_REPLACED = Message(
    "data-volume-replaced",
    "{device} was not mounted, because a restore may have replaced it",
    "{why}",
    "the members repair a reverted configuration by themselves. If the service stays down, see"
    " `systemctl status muster-supervisor` on each; " + _AGAIN,
)
DISK_FOREIGN = Message(
    "data-disk-foreign",
    "{device} was neither formatted nor mounted",
    "it holds {signature}, not an ext4 or XFS file system",
    "use another volume, or mount this one with resources of your own",
)
DISK_NOT_REQUESTED = Message(
    "data-disk-format-not-requested",
    "{device} has no file system",
    "muster formats only a volume that it has created for a [[shared_disk]] with `format`",
    _FORMAT,
)
DISK_NOT_NEW = Message(
    "data-disk-not-new",
    "{device} has no file system, and was not formatted",
    "it is from a snapshot, more than an hour old, or has been formatted before",
    _FORMAT,
)
DISK_NOT_EMPTY = Message(
    "data-disk-not-empty",
    "{device} has no file system, and was not formatted",
    "it holds data, or its first formatting was interrupted",
    _FORMAT,
)
DISK_UNREADABLE = Message(
    "data-disk-unreadable",
    "cannot examine {device}",
    "{why}",
    "check `sudo dmesg` and the volume's status in EC2; " + _AGAIN,
)
DISK_STILL_USED = Message(
    "data-disk-still-used",
    # Pacemaker keeps 128 characters of a reason, and the device's name has 71.
    "the volume is still in use after its unmount",
    "a container or another mount namespace has it mounted",
    "Pacemaker fences the node before another one mounts {device}. Give `data` to every resource"
    " that uses the directory",
)
STORE_NOT_MOUNTED = Message(
    "data-store-not-mounted",
    "nothing is mounted at {store}",
    fix="run `sudo muster plan` to see what the cluster lacks",
)
DIRECTORY_IS_MOUNTED = Message(
    "data-directory-mounted",
    "{directory} cannot follow its service",
    "this node mounts another file system at {point}",
    "move its files to the root disk, unmount it, and remove it from /etc/fstab",
)
DIRECTORY_IS_FILE = Message(
    "data-directory-is-file",
    "{directory} cannot follow its service",
    "{file} is not a directory",
    "set directory in the resource's data to the directory that holds the service's files",
)
DIRECTORY_IN_USE = Message(
    "data-directory-in-use",
    "{directory} was not copied",
    "{process} is using it, so the copy could be inconsistent",
    "stop that process; " + _AGAIN,
)
DIRECTORY_ELSEWHERE = Message(
    "data-directory-elsewhere",
    "{directory} was not copied from this node",
    "its current files are on {node}, where the service ran last",
    "make {node} available. To start without those files, delete {record} if it exists, rename"
    " {directory} on {node} if `muster status` reports it, and run `sudo pcs resource refresh`",
)
STORE_HAS_OTHER_FILES = Message(
    "data-store-has-other-files",
    "{store} has no {path}, but has files that muster did not put there",
    "they may be the service's data, such as {example}",
    "set path = \"{found}\" in the resource's data, as the directory with the service's files."
    " To start without them, " + _REQUEST,
)
PATH_BESIDE_FILES = Message(
    "data-path-beside-files",
    "{path} on {store} would not show {users} its files",
    "they seem to be in {found}",
    'set path = "{found}" in the resource\'s data. To use {path} as it is, ' + _REQUEST,
)
PATH_HAS_PART = Message(
    "data-path-has-part",
    "{users} would start without its data",
    "{path} on {store} has nothing but {found}, which was a directory of its own",
    "set path = \"{path}-2\" in the resource's data, so that the node's files are copied there."
    " To use {path} as it is, " + _REQUEST,
)
FILES_MISSING = Message(
    "data-files-missing",
    "{users} would start without its data",
    "{path} on {store} has no files; they were in {former}",
    'return to {former}, or copy the files and set path = "{found}" in the resource\'s data, as the'
    " directory with them. To start again from the image, " + _REQUEST,
)
FILES_DIFFER = Message(
    "data-files-differ",
    "{users} would start without its data",
    "{path} on {store} has other files than {former} had",
    'return to {former}, or set path = "{found}" in the resource\'s data, as the directory with the'
    " service's files. To use {path} as it is, " + _REQUEST,
)
FILES_LEFT_BEHIND = Message(
    "data-files-left-behind",
    "{users} would start without its data",
    "{store} has data in {found}, which nothing mounts",
    "set directory and path in the resource's data as they were for {found}. If the service does"
    " not need those files, " + _REQUEST,
)
DIRECTORY_ABANDONED = Message(
    "data-directory-abandoned",
    "{users} would start without its data",
    "{directory} would no longer be mounted from {former}, and the node's own files are outdated",
    _REMOUNT,
)
RESTORE_ABANDONS = Message(
    "data-restore-abandons",
    "nothing was restored, because {users} would start without its data",
    "the backup does not mount {directory}, and the node's own files are outdated",
    "use a later backup. Or first remove {directory} from the spec, and apply it with --prune",
)
STORE_SILENT = Message(
    "data-store-silent",
    "cannot tell whether {users} would find its data in {directory}",
    "{node} has the store mounted, and did not answer within {seconds} s",
    "try again once `muster status` shows {node} healthy",
)
PATH_OF_OTHER_CLUSTER = Message(
    "data-path-of-other-cluster",
    "{path} on {store} belongs to cluster {cluster}",
    "two clusters would write to the same files",
    'add another path to the resource\'s data; or path = "{path}" if that cluster is gone',
)
PATH_UNUSABLE = Message(
    "data-path-unusable",
    "{path} on {store} cannot be mounted",
    "{why}",
    "correct or remove path in the resource's data",
)
PATH_GONE = Message(
    "data-path-gone",
    "{path} is missing on {store}",
    "it has held the service's data, and muster does not replace that with the image's files",
    "correct path, or restore it from a point that `muster data list` shows. To start again from"
    " the image, " + _REQUEST,
)
PATH_EMPTIED = Message(
    "data-path-emptied",
    "{path} on {store} is empty",
    "it has held the data of {users}",
    _REFILL,
)
UNIT_LACKS_FILES = Message(
    "data-unit-lacks-files",
    "{unit} was not started",
    "{directory} has held its data, and is empty",
    _REFILL,
)
UNIT_LACKS_MOUNT = Message(
    "data-unit-lacks-mount",
    "{unit} was not started",
    "{directory} is not mounted, and the node's own files are outdated",
    _REMOUNT,
)
START_WOULD_FAIL = Message(
    "data-start-would-fail",
    "{users} could not fail over, because no node would mount its data",
    "{why}",
    "keep it running on {node}, and {fix}",
)
FRESH_STARTED = Message(
    "data-fresh-start",
    "{users} gave up the data of {directory} for {where}",
    'fresh_start = "{label}" requested it',
    severity=Severity.OK,
)
PREPARATION_FAILED = Message(
    "data-preparation-failed",
    "cannot prepare {what}",
    "{why}",
    "check the space on the file system, and `sudo dmesg`; " + _AGAIN,
)
