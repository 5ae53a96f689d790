"""Messages of backups in S3."""

from muster_common.messages.message import Message, Severity

BACKUP_FAILED = Message(
    "backup-failed",
    "the automatic backup to S3 failed, and is retried",
    why="{why}",
    fix="{fix}. To retry at once: `sudo muster backup --s3`",
    severity=Severity.WARNING,
)
BACKUP_WRITTEN = Message(
    "backup-written", "the last backup was written at {at}: {location}", severity=Severity.OK
)
BACKUP_AWAITED = Message(
    "backup-awaited",
    "no backup in S3 is confirmed yet",
    why="the DC's supervisor writes one within a minute, if the cluster has quorum",
    fix="sudo muster backup --list",
    severity=Severity.UNPROVEN,
)
S3_DENIED = Message(
    "s3-denied",
    "S3 denies {action} on {location}",
    why="{why}",
    fix="allow {action} there for the instance's role; `muster policy` covers the spec's bucket."
    " If another account than {owner} owns the bucket, name it as `owner` in [backup] or with"
    " --bucket-owner. A KMS key of your own must allow the role kms:GenerateDataKey and"
    " kms:Decrypt",
)
S3_NO_BUCKET = Message(
    "s3-no-bucket",
    "the bucket {bucket} does not exist",
    why="{why}",
    fix="correct the name, or create it: `aws s3 mb s3://{bucket} --region {region}`",
)
S3_NO_OBJECT = Message(
    "s3-no-object",
    "{location} does not exist",
    why="{why}",
    fix="sudo muster backup --list {folder}",
)
S3_OBJECT_EXISTS = Message(
    "s3-object-exists",
    "{location} exists",
    why="a backup never overwrites another",
    fix="choose another key, or end it with / to get a name with the time",
)
S3_OBJECT_TOO_LARGE = Message(
    "s3-object-too-large",
    "{location} is larger than {limit} MiB",
    fix="check that it is a backup of muster",
)
S3_NO_IDENTITY = Message(
    "s3-no-identity",
    "cannot get this instance's credentials for S3",
    why="{why}",
    fix="check that the instance has an IAM role, and that its metadata service is on:"
    " `sudo muster doctor`",
)
