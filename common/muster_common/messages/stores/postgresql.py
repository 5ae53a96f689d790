"""Messages of `ocf:muster:postgresql`."""

from muster_common.messages.message import Message, Severity

_LOG = "read `sudo muster logs --local {resource}`"
_NODE_LOG = "read `sudo muster logs --node {node} {resource}`"
_OVERRIDE = "`sudo attrd_updater --name muster-accept-data-loss-{resource} --update true`"

# --- the spec ---

CLONE_INVALID = Message(
    "postgresql-clone-invalid",
    "[[resource]] {resource} needs one promoted instance and notifications",
    "its standbys learn of a new primary by a notification",
    "write `clone = {{ promotable = true, notify = true }}`, and put it in no group or bundle",
)
PAIR_BLOCKS = Message(
    "postgresql-pair-blocks",
    "{resource} accepts no commit while one node of the pair is down",
    "each commit waits for a standby",
    "use three nodes, or set the option `min_copies = 1` to commit with a single copy meanwhile",
    Severity.WARNING,
)
LOSS_UNNOTICED = Message(
    "postgresql-loss-unnoticed",
    "after the loss of all nodes, {resource} would start again with an empty database",
    "without a secret or an archive, nothing outside the cluster records that it had one",
    "remove the option `secret_id`, or set `archive`",
    Severity.WARNING,
)

# --- failed actions ---

OPTION_REFUSED = Message(
    "postgresql-option-invalid",
    "resource {resource} has an invalid {option}",
    "{why}",
    "correct it in the spec; `sudo pcs resource describe ocf:muster:postgresql` explains it",
)
NOT_INSTALLED = Message(
    "postgresql-not-installed",
    "this node lacks software for PostgreSQL",
    "missing: {missing}",
    "put postgresql on the image, and pgbackrest for an archive",
)
UNRESPONSIVE = Message("postgresql-unresponsive", "{resource} does not answer", "{why}", _LOG)
NOT_PROMOTED = Message(
    "postgresql-not-promoted",
    "{resource} was not promoted",
    "{why}",
    "`muster status` shows what the standbys wait for",
)
ACTION_FAILED = Message("postgresql-action-failed", "cannot {action} {resource}", "{why}", _LOG)

# --- reports of an instance ---

UNMOUNTED = Message(
    "postgresql-volume-unmounted",
    "{resource} on {node} waits for its data volume",
    "{detail} is in /etc/fstab, but not mounted",
    "attach the volume, and run `sudo mount {detail}` on {node}",
)
FOREIGN_DATA = Message(
    "postgresql-foreign-data",
    "{resource} on {node} is not a replica",
    "{detail} holds something other than the cluster's database, and is left as it is",
    "once you have checked what it is, run `sudo mv {detail} {detail}.old` on {node}, which then"
    " copies the primary's data",
)
VERSION_MISSING = Message(
    "postgresql-version-missing",
    "{resource} cannot start on {node}",
    "the major version of PostgreSQL in {detail}/PG_VERSION is not installed",
    "use an image with that version; a replica cannot have another",
)
VERSION_UNKNOWN = Message(
    "postgresql-version-unknown",
    "{resource} on {node} has a version of PostgreSQL that muster cannot restore to a time",
    "{detail}",
    "upgrade muster. For a new database, you can use an image with one of those versions instead",
)
PORT_TAKEN = Message(
    "postgresql-port-taken",
    "{resource} cannot start on {node}",
    "{detail}, and is not empty",
    "check what it holds, then stop and disable it with systemctl; or give {resource} another port",
)
MEMBER_UNHEARD = Message(
    "postgresql-member-unheard",
    "{resource} on {node} has no database",
    "{detail} may hold it, and has not reported its data",
    "start that node, and mount its data volume",
)
DATA_CONFLICT = Message(
    "postgresql-data-conflict",
    "{resource} on {node} does not know which database to run",
    "on {detail} are different ones, or one in the distribution's directory",
    "import the right one (docs/postgresql.md), or move the others away."
    f" Or run {_OVERRIDE} on the node to start from; without data there, that creates an empty one",
)
DATA_LOST = Message(
    "postgresql-data-lost",
    "{resource} on {node} waits for its data",
    "{detail} records a database that no member holds and no archive can restore",
    "attach a volume with the data, or set `archive` to restore a backup (docs/postgresql.md). To"
    f" start with an empty database instead, run {_OVERRIDE} on {{node}}",
)
MAY_BE_BEHIND = Message(
    "postgresql-may-be-behind",
    "{resource} on {node} cannot be promoted",
    "acknowledged commits may be only on {detail}",
    "start that node, or restore the connection to it. If it is lost for good, run"
    f" {_OVERRIDE} on {{node}}, which loses those commits",
)
DATA_DIVERGED = Message(
    "postgresql-data-diverged",
    "{resource} on {node} waits for a primary to copy from",
    "its data has diverged from the cluster's{detail}, as after a manual promotion",
    "start the other members. If their data is lost for good, use `muster data restore`. Without an"
    f" archive, run {_OVERRIDE} on {{node}}, which loses the cluster's commits since then",
)
DATA_INCOMPLETE = Message(
    "postgresql-data-incomplete",
    "{resource} on {node} waits for a primary to copy from",
    "a rewind or replacement of its data did not finish{detail}, so it cannot be promoted",
    "start the other members. If their data is lost for good, use `muster data restore`",
)
DATA_DAMAGED = Message(
    "postgresql-data-damaged",
    "{resource} on {node} cannot start, and waits for a primary to copy from",
    "{detail}",
    "start the other members. If their data is lost for good, use `muster data restore`",
)
NO_SERVER_STARTS = Message(
    "postgresql-no-usable-data",
    "{resource} is down, because no member has data from which a primary can start",
    "{nodes}",
    "run `sudo muster data restore {resource}`. That loses the commits that were never archived,"
    " and keeps each node's files. Without an archive, start from a snapshot of a data volume"
    " (docs/reference/terraform.md)",
)
AWAITS_TRANSACTION = Message(
    "postgresql-awaits-transaction",
    "{resource} on {node} admits no session, but can be promoted",
    "it started during a transaction with more than 64 subtransactions{detail}, and opens once a"
    " primary has logged the end of that",
    "wait for that transaction, or end it on the primary. Without a primary, the cluster promotes"
    " a node that has every commit",
    Severity.WARNING,
)
AWAITS_WAL = Message(
    "postgresql-awaits-wal",
    "{resource} on {node} admits no session, and cannot be promoted",
    "its data is inconsistent until it gets more WAL{detail}, as after a copy or a rewind",
    "start the other members; one of them has to become the primary. If none has usable data, use"
    " `muster data restore`",
    Severity.WARNING,
)
STEP_FAILED = Message(
    "postgresql-copy-failed",
    "{resource} on {node} cannot get its data",
    "{detail}",
    _NODE_LOG,
    Severity.WARNING,
)
NO_ROOM = Message(
    "postgresql-no-room",
    "{resource} on {node} has no room for a copy of the database",
    "{detail}",
    "enlarge the volume, or make room on it, as with `muster data cleanup --replaced`",
)
TABLESPACE_UNUSABLE = Message(
    "postgresql-tablespace-unusable",
    "{resource} on {node} has no place for a tablespace",
    "{detail}",
    "mount its volume on {node}, and run `sudo install -d -o postgres -m 700 LOCATION` there",
)
MEMBER_REFUSES = Message(
    "postgresql-member-refuses",
    "{resource} on {node} cannot query the members that a failover asks for their commits",
    "{detail}",
    f"remove the cause of that error; for more, {_LOG} on those members",
)
REPLACED_DATA = Message(
    "postgresql-replaced-data",
    "replaced data of {resource} takes up space on {node}",
    "{detail}",
    "once you are sure that you need nothing from it, run `muster data cleanup --replaced`",
    Severity.WARNING,
)
SLOT_STALE = Message(
    "postgresql-slot-stale",
    "{resource} on {node} has replication slots that nobody reads",
    "{detail}",
    "start the reader, or run `SELECT pg_drop_replication_slot('NAME')` on {node}. The reader of an"
    " invalidated slot has to start over",
    Severity.WARNING,
)
SLOTS_FAILED = Message(
    "postgresql-slots-failed",
    "{resource} on {node} cannot keep WAL for the other members",
    "{detail}",
    f"if all slots are in use, raise `max_replication_slots` in `settings`; otherwise {_NODE_LOG}",
    Severity.WARNING,
)
COMMITS_BLOCKED = Message(
    "postgresql-commits-blocked",
    "commits to {resource} on {node} are waiting",
    "no standby is streaming{detail}",
    "bring a standby back. Or set the option `min_copies = 1`, to commit with a single copy",
)
SETTING_OVERRIDDEN = Message(
    "postgresql-setting-overridden",
    "no standby of {resource} can take over from {node}",
    "postgresql.auto.conf sets synchronous_standby_names{detail}, so a standby may lack commits",
    f"the agent removes that line within seconds; if it does not, {_NODE_LOG}",
)
SECRET_FAILED = Message(
    "postgresql-secret-failed",
    "{resource} on {node} cannot apply its secret",
    "{detail}",
    "give the instances' role what `muster policy` prints, and check the secret",
    Severity.WARNING,
)
ARCHIVE_FAILED = Message(
    "postgresql-archive-failed",
    "{resource} on {node} is not being archived",
    "{detail}",
    "give the instances' role what `muster policy` prints, and check the bucket",
    Severity.WARNING,
)
ARCHIVE_UNREADABLE = Message(
    "postgresql-archive-unreadable",
    "{resource} on {node} waits for its archive, which may hold the database",
    "{detail}",
    "check that the bucket exists, and that the instances' role has what `muster policy` prints",
)
ARCHIVE_FOREIGN = Message(
    "postgresql-archive-foreign",
    "{resource} on {node} is not being archived, because this cluster does not own the archive",
    "{detail}",
    "set the option `archive` to an empty prefix. If no other cluster uses the archive any more,"
    " write that id to that object instead: `echo ID | aws s3 cp - OBJECT`",
    Severity.WARNING,
)
RESTORE_AWAITED = Message(
    "postgresql-restore-awaited",
    "{resource} is down until you restore it, because no member has its last commits",
    "{detail}",
    "run `sudo muster data restore {resource}`, which loses the commits that were never archived."
    " To keep them, start from the last primary's volume instead (docs/postgresql.md)",
)
BACKUP_DAMAGED = Message(
    "postgresql-backup-damaged",
    "the newest backup of {resource} has damaged pages",
    "{detail}",
    "the files on {node} are probably damaged. Run `sudo muster move {resource}`: a standby may"
    " have intact pages, and takes a backup once it is promoted (docs/reference/postgresql.md)",
    Severity.WARNING,
)

BACKUP_OVERDUE = Message(
    "postgresql-backup-overdue",
    "{resource} has had no new backup for over {hours} hours",
    "{why}",
    "run `muster data snapshot {resource} --cluster {cluster}`, which takes one or says why not",
    Severity.WARNING,
)

REPORTS = (
    *(ARCHIVE_FOREIGN, RESTORE_AWAITED, BACKUP_DAMAGED, VERSION_UNKNOWN),
    *(UNMOUNTED, FOREIGN_DATA, VERSION_MISSING, PORT_TAKEN, MEMBER_UNHEARD, DATA_CONFLICT),
    *(DATA_LOST, MAY_BE_BEHIND, STEP_FAILED, COMMITS_BLOCKED, SECRET_FAILED, ARCHIVE_FAILED),
    *(ARCHIVE_UNREADABLE, SETTING_OVERRIDDEN, NO_ROOM, TABLESPACE_UNUSABLE, MEMBER_REFUSES),
    *(REPLACED_DATA, SLOT_STALE, SLOTS_FAILED, AWAITS_TRANSACTION, AWAITS_WAL),
    *(DATA_DIVERGED, DATA_INCOMPLETE, DATA_DAMAGED),
)
UNUSABLE = frozenset(
    each.code for each in (DATA_DAMAGED, DATA_INCOMPLETE, DATA_DIVERGED, AWAITS_WAL)
)
"""The reports of an instance that needs another node as its primary."""
