"""Problems with `[[efs]]`, in the spec and on the way to a mount target."""

from muster_common.messages.message import Message, Severity

EFS_TWICE = Message(
    "spec-efs-twice",
    "[[efs]] {name} and {other} are both {file_system}",
    "two nodes could then write to the same files",
    "keep one of them, and name it in the data of each resource",
)
EFS_WITHOUT_FENCING = Message(
    "spec-efs-without-fencing",
    '[[efs]] cannot be used with [fencing] prove = "none"',
    "EFS accepts writes from any node, so only fencing stops an unreachable one",
    'set prove = "permissions" or "real"',
)
EFS_ID_UNKNOWN = Message(
    "spec-efs-id-unknown",
    "the id of [[efs]] {name} is unknown",
    "the Terraform module passes it only to the nodes of a new cluster",
    'add {name} = "fs-…" to [efs-ids], as the module\'s output efs_ids shows it. Without the'
    " module, create a file system and set file_system",
)
DATABASE_ON_EFS = Message(
    "storage-database-on-efs",
    "{resource} keeps a database on EFS",
    "every commit waits for the network, and the locks of a crashed node outlast it",
    "use a [[shared_disk]], or the database's own replication",
    Severity.WARNING,
)
EFS_WITHOUT_CONTEXT = Message(
    "efs-without-context",
    "SELinux is enforcing, and [[efs]] {name} has no context",
    "its files have the label nfs_t, which a confined service such as nginx may not use",
    "set context in [[efs]] to the label that `ls -Zd {directory}` shows on a node without the"
    " service. For an unconfined service, system_u:object_r:nfs_t:s0 changes nothing",
    Severity.WARNING,
)
EFS_NAME_UNRESOLVED = Message(
    "efs-name-unresolved",
    "{node} cannot resolve {host}",
    "the name exists only in zones with a mount target, from about 90 s after its creation",
    "create a mount target in this node's zone. The VPC needs DNS support, DNS host names and"
    " Amazon's DNS server",
)
EFS_UNREACHABLE = Message(
    "efs-unreachable",
    "{node} cannot reach TCP port 2049 of {host}",
    "it could not mount the file system",
    "allow that port from the nodes in the mount target's security group",
)
EFS_REACHED = Message("efs-reached", "{node} reaches {host}", severity=Severity.OK)
