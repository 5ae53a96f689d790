"""Messages about the snapshots of shared disks, and about restores."""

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
