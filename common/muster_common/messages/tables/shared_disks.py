"""Problems with `[[shared_disk]]`."""

from muster_common.messages.message import Message

DISK_UNKNOWN = Message(
    "spec-disk-unknown",
    "[[resource]] {resource} uses disk {disk}, and no [[shared_disk]] has that name",
    fix='add name = "{disk}" to a [[shared_disk]], or correct the resource',
)
DISK_WITHOUT_FENCING = Message(
    "spec-disk-without-fencing",
    '[[shared_disk]] cannot be used with [fencing] prove = "none"',
    "only fencing stops an unreachable node from writing to the disk",
    'set prove = "permissions" or "real"',
)
DISKS_TOO_MANY = Message(
    "spec-disks-too-many", "[[shared_disk]] is defined {count} times", fix="write at most {most}"
)
DISK_SOURCE_UNCLEAR = Message(
    "spec-disk-source-unclear",
    "[[shared_disk]] {disk} needs either volume or create",
    fix=(
        "set volume to the id of an existing one, or create to the settings of a new one; not both"
    ),
)
DISK_WITHOUT_NAME = Message(
    "spec-disk-without-name",
    "[[shared_disk]] with create has no name",
    "muster identifies the volume by its name",
    'give it a name, such as name = "data"',
)
DISK_TWICE = Message(
    "spec-disk-twice", "[[shared_disk]] {disk} is defined {count} times", fix="remove the duplicate"
)
GFS2_WITHOUT_DLM = Message(
    "spec-gfs2-without-dlm",
    "[[resource]] {resource} would mount GFS2 without DLM",
    "every node that mounts GFS2 needs DLM's locks first",
    'put a [[resource]] with agent = "{agent}" before it into its group, and run the group on every'
    " node: [[group]] with clone = {{ interleave = true }}",
)
LOCAL_FILESYSTEM_CLONED = Message(
    "spec-local-filesystem-cloned",
    "[[resource]] {resource} would mount {kind} of a shared disk on every node",
    "mounting {kind} on a second node corrupts it",
    "leave out clone, or use a cluster file system, such as gfs2",
)
LOCAL_FILESYSTEM_TWICE = Message(
    "spec-local-filesystem-twice",
    "[[resource]] {resources} would mount {device}",
    "Pacemaker may start them on different nodes",
    "mount it once, or put them into one group",
)
VOLUME_UNKNOWN = Message(
    "spec-volume-unknown",
    "[[shared_disk]] {disk}: EC2 has no volume {volume} in this region",
    fix="correct it in /etc/muster/muster.toml on every node, or use create",
)
DISK_IN_SEVERAL_ZONES = Message(
    "spec-disk-in-several-zones",
    "[[shared_disk]] {disk} can only be in one zone, and the nodes are in several",
    "{places}",
    "launch all nodes in one zone, or leave out [[shared_disk]]",
)
INSTANCE_NOT_NITRO = Message(
    "spec-instance-not-nitro",
    "[[shared_disk]] cannot be attached to {instances}",
    "Multi-Attach needs instance types that are built on Nitro",
    "stop the instance, then run `aws ec2 modify-instance-attribute --instance-id ID"
    " --instance-type TYPE`",
)
VOLUMES_TOO_MANY = Message(
    "spec-volumes-too-many",
    "{instance} can have {most} EBS volumes, and has {other} in addition to the {count}"
    " [[shared_disk]]",
    "that is the limit of {kind}",
    "use another instance type, or unmount a volume and detach it: `aws ec2 detach-volume"
    " --volume-id ID`",
)
IOPS_TOO_MANY = Message(
    "spec-iops-too-many",
    "[[shared_disk]] {disk}: a volume of {size} GiB cannot have {iops} IOPS",
    "EC2 allows {most} for that size of {kind}",
    "write a larger size or fewer iops",
)
VOLUME_OF_OTHER_KIND = Message(
    "spec-volume-of-other-kind",
    "[[shared_disk]] {disk}: {volume} is of kind {kind}",
    "only io1, io2 and io2a support Multi-Attach",
    "create another one with `--volume-type io2 --multi-attach-enabled`",
)
VOLUME_WITHOUT_MULTI_ATTACH = Message(
    "spec-volume-without-multi-attach",
    "[[shared_disk]] {disk}: {volume} was created without Multi-Attach",
    fix=(
        "detach it everywhere and run `aws ec2 modify-volume --volume-id {volume}"
        " --multi-attach-enabled` (not for io1), or create another one"
    ),
)
VOLUME_NOT_READY = Message(
    "spec-volume-not-ready",
    "[[shared_disk]] {disk}: {volume} is in state {state}",
    fix="wait until it is available, or use another volume",
)
VOLUME_IN_OTHER_ZONE = Message(
    "spec-volume-in-other-zone",
    "[[shared_disk]] {disk}: {volume} is in {zone}, and not every node is",
    "{places}",
    "launch the nodes in {zone}, or create the volume in their zone",
)
VOLUME_ATTACHED_ELSEWHERE = Message(
    "spec-volume-attached-elsewhere",
    "[[shared_disk]] {disk}: {volume} is attached to {instance}, which is not a member",
    "the cluster could not fence it",
    "make sure that {instance} has unmounted it, then run `aws ec2 detach-volume --volume-id"
    " {volume} --instance-id {instance}`; or terminate a replaced instance, which deletes its root"
    " volume",
)
