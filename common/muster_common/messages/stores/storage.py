"""Messages about data that does not follow its service to the next node."""

from muster_common.messages.message import Message, Severity

DATA_UNDECLARED = Message(
    "storage-data-undeclared",
    "the spec does not say whether {resource} keeps files",
    "any that it keeps stay behind at a failover, and are deleted with their node",
    'add data = {{ directory = "/srv/app", on = "NAME" }} with its directory, and a'
    " [[shared_disk]] or [[efs]] of that name; or data = [] if it keeps none (docs/workloads.md)",
    Severity.WARNING,
)
ARCHIVE_UNDECLARED = Message(
    "storage-archive-undeclared",
    "{resource} has no archive",
    "a mistaken DROP or DELETE reaches every standby, and only an archive can undo it",
    'add archive = "s3://BUCKET/PREFIX" to its options; or archive = "none" to go without',
    Severity.WARNING,
)
DISK_NOT_SHARED = Message(
    "storage-disk-not-shared",
    "{resource} mounts {device}, which each node has for itself",
    "after a failover the service finds other data there, or none",
    "replace it by data in the service's [[resource]]: on a [[shared_disk]] in one zone, or on"
    " [[efs]] across zones. If it is scratch space, add data = false to {resource}",
    Severity.WARNING,
)
MOUNT_LATE = Message(
    "storage-mount-late",
    "{resource} can start before {mount} has mounted its directory",
    "it then writes to the node's own disk, and the mount hides those files",
    "put both in one group, and write the [[resource]] of {mount} before that of {resource}; or"
    " replace {mount} by data in {resource}. If that order is meant, add data = false to {mount}",
    Severity.WARNING,
)
DISK_UNFORMATTED = Message(
    "storage-disk-unformatted",
    "{resource} has data on {disk}, which muster creates without a file system",
    "the service cannot start until somebody has formatted it",
    'add `format` to its create, with "xfs" or "ext4"',
    Severity.WARNING,
)
USUAL_DIRECTORY_STAYS = Message(
    "storage-usual-directory-stays",
    "{resource} usually keeps its data in {usual}, which does not follow it",
    "after a failover it would start with the other node's files, which are empty or old",
    "name that directory in its data. If you have configured it to use another, add"
    ' local_directories = ["{directory}"] to its [[resource]]',
    Severity.WARNING,
)
STATE_STAYS = Message(
    "storage-state-stays",
    "{resource} keeps {content} in {directory}, which does not follow it",
    "the next node has other files there, or none",
    "add that directory to its data. If your script gives every node the same files, add"
    ' local_directories = ["{directory}"] to its [[resource]]',
    Severity.WARNING,
)
NAMED_AFTER_HOST = Message(
    "storage-named-after-host",
    "{resource} names its database after the host, unless NODENAME is set",
    "each node has another host name, so after a failover it begins an empty database",
    "let your script write NODENAME=rabbit@localhost to /etc/rabbitmq/rabbitmq-env.conf, and add"
    ' local_directories = ["/etc/hostname"] to its [[resource]]. A broker that has data loses'
    " sight of it with a new name: export its definitions and drain its queues first",
    Severity.WARNING,
)
SQLITE_ON_EFS = Message(
    "storage-sqlite-on-efs",
    "{resource} needs a database server, or it keeps an SQLite database on EFS",
    "the locks of a crashed node outlast it, and a second writer would corrupt the database",
    "use a [[shared_disk]]. Or name a database server in {settings}, and add"
    ' local_directories = ["{settings}"] to its [[resource]]',
    Severity.WARNING,
)
TIMER_APART = Message(
    "storage-timer-apart",
    "nothing keeps {resource} on the node that has the files of {holder}",
    "on another node its job sees the image's files, which are empty or old",
    "give it the same data as the service whose files it uses, or put it after their mount in one"
    " group; or add data = false if it uses none",
    Severity.WARNING,
)
ROOT_OF_NEW_STORE = Message(
    "storage-root-of-new-store",
    '{resource} has path = "/" on {store}, which is created empty',
    "muster copies no files to the root of a store, so the service would not start",
    "remove path. To use the files of an existing store, name it with volume or file_system",
    Severity.WARNING,
)
