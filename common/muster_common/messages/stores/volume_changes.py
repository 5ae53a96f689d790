"""Problems with the size and the performance of an existing volume."""

from muster_common.messages.message import Message

VOLUME_SHRINKS = Message(
    "volume-cannot-shrink",
    "{volume} cannot shrink from {size} to {wanted} GiB",
    "EBS volumes can only grow",
    "set the size to {size} or more. For a smaller one, copy the data to a new cluster",
)
VOLUME_NOT_MODIFIABLE = Message(
    "volume-not-modifiable",
    "the size and the IOPS of {volume} cannot be changed",
    "EC2 cannot modify an io1 volume with Multi-Attach",
    "set size = {size} and iops = {iops} again. To get others, move the data to an io2 volume",
)
VOLUME_NOT_CREATED = Message(
    "volume-not-created",
    "[[shared_disk]] {disk} has no volume",
    "muster creates volumes only at the founding",
    "create a Multi-Attach volume with the tag muster:cluster, and name it in `volume`",
)
VOLUME_BUSY = Message(
    "volume-still-modified",
    "EC2 has not finished the last modification of {volume}",
    "it allows one at a time, and optimizing a large volume can take hours",
    "apply again when `aws ec2 describe-volumes-modifications --volume-ids {volume}` shows"
    " `completed`. To apply other changes before that, restore the former size and IOPS",
)
VOLUME_RATE_EXCEEDED = Message(
    "volume-modified-too-often",
    "EC2 allows only four modifications of {volume} in 24 hours",
    "{why}",
    "apply again after that time. To apply other changes before it, restore the former size and"
    " IOPS",
)
VOLUME_CHANGE_DENIED = Message(
    "volume-change-denied",
    "the nodes' role may not modify {volume}",
    "it needs ec2:ModifyVolume and ec2:DescribeVolumesModifications. {why}",
    "give the role the output of `muster policy`, or run `tofu apply` with this release's module;"
    " or run `{command}` with your own credentials. Then apply again",
)
VOLUME_CHANGE_REFUSED = Message(
    "volume-change-refused",
    "EC2 has not modified {volume}",
    "{why}",
    "correct the size or the IOPS, or have the account's EBS quota raised; then apply again",
)
VOLUME_CHANGE_SLOW = Message(
    "volume-change-slow",
    "EC2 has accepted the modification of {volume}, but it has no effect yet",
    "{seconds} s have passed, and it usually takes a few",
    "apply again; that waits for the same modification",
)
