"""Changes in AWS after which a failover would fail."""

from muster_common.messages.message import Message

ADDRESS_CANNOT_MOVE = Message(
    "address-cannot-move",
    "a floating address would not follow the next failover",
    "{why}",
    "{fix}",
)
DISK_CANNOT_MOVE = Message(
    "disk-cannot-move",
    "a shared disk would be missing after the next failover",
    "{why}",
    "{fix}",
)
TAG_MISSING = Message(
    "aws-tag-missing",
    "the tag {tag}={value} is missing on {resources}",
    "muster's policy allows changes only to resources with that tag",
    "run `aws ec2 create-tags --resources {resources} --tags Key={tag},Value={value}`, and keep"
    " the tool that removed it from doing so again",
)
METADATA_DISABLED = Message(
    "aws-metadata-disabled",
    "the metadata service of {instance} is disabled",
    "its agents get the role's credentials there",
    "run `aws ec2 modify-instance-metadata-options --instance-id {instance} --http-endpoint"
    " enabled --http-tokens required`",
)
VOLUME_DETACHED = Message(
    "aws-volume-detached",
    "{volume} is not attached to {instance}, and musterd cannot attach it",
    "{why}",
    "check that the volume and the instance have the cluster's tag, or run `aws ec2 attach-volume"
    " --volume-id {volume} --instance-id {instance} --device {device}`",
)
