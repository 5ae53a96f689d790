"""Every name that muster keeps in the CIB or in Pacemaker's attribute manager.

Members of other releases read them too, so no name ever changes. A permanent attribute outlasts a
reboot. A transient one vanishes when its node leaves the cluster. So does a private one, which
reaches neither the CIB nor the scheduler. "Helper" is muster-helper, "database" PostgreSQL's agent.

name             kind          writer             readers                       removed
---------------- ------------- ------------------ ----------------------------- -------------------
MARK             default       helper             helper, agents, supervisor    never
MIGRATION        default       helper             helper                        never
FALLBACK         default       helper             watchdog, supervisor, helper  by the spec
ROLE_USERS       default       helper             supervisor, helper, agents    never
MOVE_SWITCH      meta          administrator      supervisor                    by its writer
LOG_FILES        meta          administrator      client                        by its writer
BAN_PREFIX       constraint    supervisor         supervisor, musterd, helper   by its writer
ONLY_COPY        constraint    supervisor         Pacemaker, all                with the finding
FENCE_HOLD       constraint    fence agent        Pacemaker, all                node is off or back
STOP_PENDING     constraint    supervisor         Pacemaker                     with the attribute
DATA_LEDGER      property      data agent, helper all                           never
HELD_SERVICES    property      supervisor, client supervisor                    never
VOLUME_SWITCHES  property      client, members    client, helper                after 20 more
REPLICATION      property      database           database                      never
REVISION_SUFFIX  property      agents, supervisor agents, supervisor, client    never

ACCEPTS_LOSS     permanent     client             helper, musterd               after the request
ACKNOWLEDGED     permanent     client             musterd                       with the node
ARMED            permanent     watchdog           watchdog, musterd             when it disarms
FORMATTED        permanent     format-disk        format-disk                   with the node
LEAVES           permanent     client, helper     helper, musterd               with the node
LOCAL_DATA       permanent     supervisor         all, data agent               with the files
MISSED           permanent     client             helper, musterd               once installed
OFFER            permanent     client             helper, musterd               once installed
ONLY_COPY        permanent     supervisor         Pacemaker, all                with the finding
REBOOTS          permanent     client, helper     helper, musterd, client       after the reboot
RELEASED         permanent     client, helper     supervisor                    after the run
RETIRING         permanent     helper             helper                        if the node returns
RING_BOUND       permanent     database           database                      with the node
SAVED_AT         permanent     watchdog           none                          with the node
SCORE_PREFIX     permanent     database           Pacemaker, all                with the node
TAKEOVER         permanent     helper             helper, musterd               with the node

ASSUMED          transient     watchdog's fence   musterd, helper
COMMITS_FENCED   transient     fence agent        all
DISK_STANDBY     transient     supervisor         supervisor                    when disks work
DRILL_KILL       transient     client, supervisor client, supervisor            after the kill
FENCE_ERROR      transient     fence agent        musterd                       when fencing works
FENCE_WAITS      transient     both agents        musterd                       after the fence
HELD             transient     helper             client, musterd
HOLD             transient     supervisor         supervisors                   after the inquiry
HOLDING          transient     database           database
INQUIRY          transient     supervisor         supervisors                   after the inquiry
KILLS            transient     service agent      supervisor, musterd
LACKS            transient     supervisor         supervisors, musterd          once it is there
NOT_ASSUMED_AT   transient     watchdog's fence   none
OLDER_COPY       transient     data agent         musterd
OVERRIDE         transient     administrator      database                      once it is used
PACKAGES         transient     supervisor         musterd                       with their cause
PROBING          transient     address agent      none                          after the probe
REFUSALS         transient     supervisor         musterd                       with their cause
REFUSED_TERM     transient     database           database
REPORT_PREFIX    transient     database           musterd, helper, client       at a stop
RETRIES          transient     supervisor         supervisor, musterd           once failures end
REVISIONS        transient     agents, supervisor agents, supervisor, client
ROLE_ACCESS      transient     supervisor, helper musterd                       with its cause
SERIES           transient     supervisor         supervisors                   after a quiet time
SETTINGS_CONSENT transient     client             database
SETTINGS_STAGE   transient     database           database, helper              at a stop
STOP_PENDING     transient     supervisor         Pacemaker, all                if EC2 says running
STOPPING         transient     watchdog           watchdog                      at the next start
STORE_QUERY      transient     helper             supervisor                    after the reply
STRANDED         transient     supervisor         musterd                       with a successor
TESTIMONY        transient     supervisor         supervisors                   once it is reached
UNARMED          transient     watchdog           musterd                       once it is armed
UNCONFIRMED      transient     supervisor         musterd                       at the first write
UNDER_WAY        transient     client, helper     musterd, helper, supervisor   at the end; expires
UNIT_NOTICES     transient     supervisor         musterd                       with their cause
UNUSABLE         transient     database           database                      after the copy
WAL_END          transient     database           database                      with a primary
WAL_QUESTION     transient     database           database                      after the promotion

BACKUP           private       supervisor         supervisors
DRILL            private       client             client                        at the end; expires
DRILL_DATA       private       client             supervisor                    after the reply
DRILL_REPLY      private       supervisor         client                        after the drill
DRILL_STOP       private       client             client
OPTIONS_READ     private       database           helper
STORE_REPLY      private       data agent         helper
"""

ACKNOWLEDGED = "muster-acknowledged"
"""The node attribute with the time up to which the history is acknowledged.

`muster history --acknowledge` writes it, in seconds since 1970.
"""

LEAVES = "muster-leaves"
"""The node attribute by which root marks a member that is to leave (`muster leave` writes it)."""

ACCEPTS_LOSS = "muster-accepts-loss"
"""The node attribute with the request that may take the node's needed data away.

`--accept-data-loss` writes it; the value is a `muster_common.safety.last_copy.Request`.
"""

REBOOTS = "muster-reboots"
"""The node attribute with a planned reboot; the value is a `model.reboot_mark.RebootMark`."""

TAKEOVER = "muster-takeover"
"""The node attribute of a new member in a roll; the value is a `model.scaling_group.Takeover`."""

MARK = "muster-edition"
"""The resource default that selects the cluster's agents; absent for the distribution's."""

MIGRATION = "muster-migration"
"""The resource default with the level to which the CIB is migrated, if `MARK` is lower."""

FALLBACK = "muster-fallback"
"""The resource default with `[fencing] fallback`; absent without one."""

ROLE_USERS = "muster-role-users"
"""The resource default with `[instance-role] users`; without it, the guard only observes."""

ROLE_ACCESS = "muster-role-access"
"""The transient node attribute with what its guard has seen (`model.instance_role`)."""

RETIRING = "muster-retiring"
"""The node attribute by which root marks a stopped member that a spare is about to replace."""

OFFER = "muster-spec"
"""The node attribute with a new spec for the other nodes (`model.spec_offer`)."""

HELD = "muster-spec-held"
"""The transient node attribute with the digest of a node's own spec file."""

MISSED = "muster-spec-missed"
"""The node attribute that holds the offer for an offline node."""

RETRIES = "muster-retries"
"""The transient node attribute that counts the retries of failures there (`model.retries`)."""

BACKUP = "muster-backup"
"""The DC's private attribute with the result of the latest automatic backup."""

FENCE_ERROR = "muster-fence-error-"
"""With a node's name: the attribute in which another node reports why it cannot fence that one."""

FENCE_WAITS = "muster-fence-waits-"
"""With a node's name: why this member cannot confirm that the node can commit nothing."""

PROBING = "muster-probing-"
"""With an address's id: an attribute that is set and deleted to make Pacemaker reschedule."""

MOVE_SWITCH = "muster-move-unreachable"
"""The meta attribute that turns the move of an unreachable address off, if it is false."""

LOG_FILES = "muster-log-files"
"""The meta attribute with the files that `muster logs` reads, separated by spaces."""

BAN_PREFIX = "muster-unreachable-"
"""With a group's id: the constraint that moves the group away from an unreachable address."""

TESTIMONY, INQUIRY, HOLD = "muster-reach-", "muster-inquiry-", "muster-hold-"
"""With an address's id: a peer's verdict, the holder's question, and why the address stays."""

SERIES = "muster-moved-"
"""With a group's id: its recent moves for an unreachable address."""

SCORE_PREFIX = "master-"
"""With a resource's id: Pacemaker's promotion score. Other agents may keep theirs transient."""

REPORT_PREFIX = "muster-replica-"
"""With a resource's id: the state of that node's copy (`replicas.model.Report`)."""

REPLICATION = "muster-replication-"
"""With a database's id: the property, and its set, that record which copies are current."""

DATA_LEDGER = REPLICATION + ".directories"
"""The property set with the places of all `data` (`data_ledger`).

No resource's id begins with a dot.
"""

VOLUME_SWITCHES = REPLICATION + ".volumes"
"""The property set with the restores of shared disks (`volume_switches`)."""

HELD_SERVICES = REPLICATION + ".holds"
"""The property set with the valid ticket of each hold (`only_copy_tickets`)."""

REVISION_SUFFIX = "..revision"
"""After the id of one of those sets: its entry with the stamp of a `records.revision`."""

REVISIONS = "muster-revisions"
"""The transient node attribute with the revisions of those sets that a member has stored."""

STORE_QUERY, STORE_REPLY = "muster-store-query", "muster-store-reply"
"""A plan's `data_query` on its own node, and the private answer of the node with the store."""

HOLDING = "muster-holding-"
"""With a database's id: the data that a node holds."""

UNUSABLE = "muster-unusable-"
"""With a database's id: `true` if that data may not be started, as after a failed rewind."""

WAL_END, WAL_QUESTION = "muster-wal-end-", "muster-wal-question-"
"""With a database's id: the position of a server that cannot be queried, and a request for it."""

OVERRIDE = "muster-accept-data-loss-"
"""With a database's id: `true` allows the promotion of a copy that may be outdated."""

ARMED = "muster-watchdog"
"""The permanent node attribute with the terms that a member has promised (`lease.Terms`)."""

UNARMED = "muster-unarmed"
"""The transient node attribute with the reason why a member is not armed."""

SAVED_AT = "muster-saved"
"""The permanent node attribute that a member changes to have every member write its CIB to disk."""

STOPPING = "muster-stopping"
"""The transient node attribute of a member that is about to stop Pacemaker, with the fallback."""

ASSUMED = "muster-assumed-"
"""With a node's name: the others' transient attribute with the times of its assumed fences."""

COMMITS_FENCED = "muster-commits-fenced-"
"""Like `ASSUMED`, for the fences that ended once the node could commit nothing."""

REFUSED_TERM = "muster-refused-"
"""With a database's id: the term of the last primary that this member has refused."""

RING_BOUND = "muster-ring-bound-"
"""With a database's id: the node's agent gives up a promotion when Corosync's ring changes."""

NOT_ASSUMED_AT = "muster-not-assumed"
"""The transient node attribute with the time of the fallback's last refusal on that node."""

UNDER_WAY = "muster-under-way-"
"""With one of `WORKS`: the transient node attribute with a `model.work_mark`."""

DRILL = "muster-drill"
"""The private attribute of the node that runs a drill: when its claim expires, and its name."""

DRILL_STOP = "muster-drill-stop"
"""That node's private attribute with the name of the drill that is to stop."""

DRILL_DATA = "muster-drill-data"
"""That node's private attribute with the drill's `data_request`."""

DRILL_REPLY = "muster-drill-reply"
"""The private attribute with a supervisor's reply to it."""

DRILL_KILL = "muster-drill-kill"
"""The transient node attribute with a drill's `kill_request`, and then the supervisor's reply."""

DISK_STANDBY = "muster-disk-standby"
"""The transient node attribute of a member that has put itself on standby for a bad disk."""

KILLS = "muster-kills"
"""The transient node attribute with the latest kills of its units (`model.unit_reports`)."""

UNIT_NOTICES = "muster-units"
"""The transient node attribute with what its supervisor has noticed about the resources' units."""

SETTINGS_STAGE = "muster-settings-"
"""With a database's id: the transient node attribute with its settings' fingerprint and stage."""

OPTIONS_READ = "muster-options-"
"""With a database's id: the private attribute with the digest of the options that its agent has
read and reported on."""

SETTINGS_CONSENT = "muster-allow-pause-"
"""With a database's id: the transient node attribute with the fingerprint of the settings for
which its last standby may restart. `muster apply` writes it when its plan has said so."""

LACKS = "muster-lacks"
"""The transient node attribute with what its supervisor finds missing (`model.readiness`)."""

PACKAGES = "muster-packages"
"""The transient node attribute with the state of its packages (`model.package_reports`)."""

REFUSALS = "muster-refusals"
"""The transient node attribute with its directories that would not start again."""

OLDER_COPY = "muster-older-copy"
"""The transient node attribute with its latest start on an older copy of a store."""

UNCONFIRMED = "muster-unconfirmed"
"""The transient node attribute with its services that were not seen to use their `data`."""

STRANDED = "muster-stranded"
"""The transient node attribute with its services that a fault leaves without a successor."""

LOCAL_DATA = "muster-local-data-"
"""With a digest: the node attribute with files that would not follow (`model.local_data`)."""

FORMATTED = "muster-formatted-"
"""With a volume's serial number: the node attribute of the member that has formatted it."""

ONLY_COPY = "muster-only-copy-"
"""With a resource: the constraints and the ticket of its hold, and the attribute of that node."""

RELEASED = "muster-released-"
"""With a resource: the node attribute that lets its present run end on another node."""

FENCE_HOLD = "muster-fence-hold-"
"""With a node's name: the constraint that keeps its resources stopped after a commit fence."""

STOP_PENDING = "muster-stop-pending"
"""The transient attribute of a member that EC2 is stopping, and the constraint that prefers others.

The value is EC2's state and the time of the write (`safety.last_choice`).
"""
