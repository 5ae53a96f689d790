"""Messages about snapshots, EFS's backups, and restores."""

from muster_common.messages.message import Message, Severity

SNAPSHOT_OVERDUE = Message(
    "snapshot-overdue",
    "shared disk {disk} has had no new snapshot for over {hours} hours",
    "{why}",
    "take one with `muster data snapshot --cluster {cluster}`. Then check that the schedule is"
    " enabled: `aws dlm get-lifecycle-policies`. If you want fewer snapshots, set"
    " snapshot_max_age_h in [[shared_disk]]",
    Severity.WARNING,
)
SNAPSHOT_FAILED = Message(
    "snapshot-failed",
    "the newest snapshot of shared disk {disk}, {snapshot}, has failed",
    "{why}",
    "take another with `muster data snapshot --cluster {cluster}`",
    Severity.WARNING,
)
_SCHEDULE = (
    "check that the schedule is enabled: `aws dlm get-lifecycle-policies`; `tofu apply` restores"
    " it and its role. To take one now: `aws ec2 create-snapshot --volume-id {volume}`"
)
VOLUME_SNAPSHOT_OVERDUE = Message(
    "volume-snapshot-overdue",
    "the data volume of {node} has had no new snapshot for over {hours} hours",
    "{why}",
    _SCHEDULE,
    Severity.WARNING,
)
VOLUME_SNAPSHOT_FAILED = Message(
    "volume-snapshot-failed",
    "the newest snapshot of the data volume of {node}, {snapshot}, has failed",
    "{why}",
    _SCHEDULE,
    Severity.WARNING,
)
EFS_BACKUP_OVERDUE = Message(
    "efs-backup-overdue",
    "file system {name} has had no new backup for over {hours} hours",
    "{why}",
    'look for its plan in `aws backup list-backup-plans`, and start a job as under "EFS" in'
    " docs/backups.md. If you want fewer backups, set backup_max_age_h in [[efs]]",
    Severity.WARNING,
)
EFS_BACKUP_FAILED = Message(
    "efs-backup-failed",
    "the newest backup of file system {name} has failed",
    "{why}",
    "see `aws backup describe-backup-job --backup-job-id {job}`. `tofu apply` with the current"
    ' module corrects its role. Then start a job as under "EFS" in docs/backups.md',
    Severity.WARNING,
)
BACKUPS_UNCHECKED = Message(
    "backups-unchecked",
    "{backups} cannot be checked",
    "AWS does not answer or refuses, and this node knows of no recent one",
    "run `tofu apply`, or give the nodes' role what `muster policy` prints. Without a NAT gateway,"
    " the nodes need a VPC endpoint for `{service}`",
    Severity.WARNING,
)
RESTORE_UNFINISHED = Message(
    "restore-unfinished",
    "several volumes have the tags of shared disk {disk}: {volumes}",
    "a restore is under way, or was interrupted. The service uses one of them, but a new cluster"
    " could not tell which",
    "if no restore is running: `muster data cleanup --cluster {cluster}`",
    Severity.WARNING,
)
NEW_VOLUME_UNSEEN = Message(
    "new-volume-unseen",
    "{nodes} cannot see {volume}, so nothing was changed",
    "{why}",
    "`muster status` shows why it is not attached. Correct that and apply again, or apply the"
    " former spec",
)
