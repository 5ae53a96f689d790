"""Messages of `muster drill`."""

from muster_common.messages.message import Message, Severity

# --- refusals -----------------------------------------------------------------------------------

DRILL_RUNNING = Message(
    "drill-running",
    "another drill is running on {node}",
    fix="wait for its end, or stop it with `sudo muster drill --stop`",
)
DRILL_ON_REMOTE = Message(
    "drill-on-remote", "{node} is not a member of the cluster", fix="run the drill on a member"
)
DRILL_SERVICE_UNKNOWN = Message(
    "drill-service-unknown",
    "{name} is not a service that runs on one node",
    "the cluster's services are: {services}",
    "name one of them, or none",
)
DRILL_UNMEASURABLE = Message(
    "drill-unmeasurable",
    "the drill cannot measure outages, so it cannot judge them against --target",
    "it does not know how clients reach the service",
    "add --probe with the service's URL, such as http://ADDRESS/ or tcp://ADDRESS:PORT",
)
DRILL_UNREACHABLE = Message(
    "drill-unreachable",
    "{node} gets no answer from {probe}",
    "{why}",
    "admit the nodes to that port in the security group, or name another check with --probe",
)
DRILL_PROBE_UNRELIABLE = Message(
    "drill-probe-unreliable",
    "the probe may not show whether the service works",
    "{why}",
    "give --probe a URL, or a command that exits with 0 only while the service answers",
    Severity.WARNING,
)
DRILL_PLAN_CHANGED = Message(
    "drill-plan-changed",
    "the cluster has changed since the plan was shown",
    fix="run the drill again",
)
DRILL_NODE_AWAY = Message(
    "drill-node-away", "{node} is {state}", fix="run `muster status` to see why"
)
DRILL_FAILURES = Message(
    "drill-failures",
    "Pacemaker has recorded failures of {resources}",
    fix="find their cause with `sudo muster logs RESOURCE`; then run `sudo pcs resource cleanup`",
)
DRILL_ONE_COPY = Message(
    "drill-one-copy",
    "{resource} runs on only one node, so its data has no second copy",
    fix="run `muster status` to see why it has no replica",
)
DRILL_NOT_HEALTHY = Message("drill-not-healthy", "{reason}", fix="run `muster status`")

# --- steps that do not apply --------------------------------------------------------------------

DRILL_NO_SERVICE = Message(
    "drill-no-service", "the cluster has no service that runs on one node", severity=Severity.OK
)
DRILL_CANNOT_MOVE = Message(
    "drill-cannot-move", "{service} cannot be moved", "{why}", "{fix}", Severity.WARNING
)
DRILL_OWN_NODE = Message(
    "drill-own-node",
    "the drill harms only other nodes, and cannot move {service} off this one",
    fix="run the drill on another member",
    severity=Severity.WARNING,
)
DRILL_NO_OTHER_NODE = Message(
    "drill-no-other-node", "the cluster has no other member", severity=Severity.WARNING
)
DRILL_PROCESSES_UNKNOWN = Message(
    "drill-processes-unknown",
    "muster cannot tell which processes belong to {service}",
    "it knows those of systemd units, nginx, Apache and PostgreSQL, on members",
    severity=Severity.WARNING,
)
DRILL_NO_RESTART = Message(
    "drill-no-restart",
    "Pacemaker would not restart {resource}",
    "it has no monitor, or its on-fail says otherwise",
    severity=Severity.WARNING,
)

# --- progress -----------------------------------------------------------------------------------

DRILL_WAITING = Message("drill-waiting", "{activity}", severity=Severity.OK)

# --- failures -----------------------------------------------------------------------------------

DRILL_OVER_TARGET = Message(
    "drill-over-target",
    "the outage of {seconds} s exceeds the target of {target} s",
    fix="see its parts in `sudo muster history`",
)
DRILL_TIMED_OUT = Message(
    "drill-timed-out", "not finished after {time}", "{why}", "run `muster status`"
)
DRILL_ACTION_FAILED = Message("drill-action-failed", "{problem}", "{why}", "{fix}")
DRILL_MOVE_FAILED = Message(
    "drill-move-failed",
    "{service} has failed on {node}",
    "{why}",
    "see `sudo muster logs --node {node} {service}`",
)
DRILL_NOT_KILLED = Message(
    "drill-not-killed",
    "{resource} was not killed on {node}",
    "{why}",
    "see `sudo journalctl -u muster-supervisor` there; it needs a correct clock",
)
DRILL_NO_ANSWER = Message(
    "drill-no-answer",
    "the cluster has recovered, but the client gets no answer",
    "{why}",
    "check the security group and the routes between the nodes and the service",
)
DRILL_DATA_LOST = Message(
    "drill-data-lost",
    "what the drill wrote to {place} on {before} is missing on {after}",
    "the service runs without the data that it had before this step",
    "stop its clients; then check that all nodes use the same storage, with `sudo muster doctor`",
)
DRILL_NEW_DATABASE = Message(
    "drill-new-database",
    "on {after} the service runs on another database, {new}",
    "the files that it used on {before} are still in {old}, but it has not opened them. It may name"
    " its data after the host",
    "if the drill has not moved it back, run `sudo muster move {service} {before}`. What clients"
    " wrote meanwhile is in {new}. Then configure the service to use {old} on every node; or export"
    " its data, give it the same name on every node, and import the data",
)
DRILL_DATA_ELSEWHERE = Message(
    "drill-data-elsewhere",
    "a failover would lose what {resource} keeps in {directory} on {node}",
    "{evidence}",
    "run `muster status`, and follow its advice for {directory}; then run the drill again",
)
DRILL_FILES_UNSEEN = Message(
    "drill-files-unseen",
    "cannot see which files the service uses on {node}",
    "{why}",
    "run `muster status`; see `sudo journalctl -u muster-drill-data -u muster-supervisor` there",
)
DRILL_DATA_FAILED = Message(
    "drill-data-failed",
    "cannot {verb} the drill's token on {node}",
    "{why}",
    "run `muster status`; see `sudo journalctl -u muster-drill-data -u muster-supervisor` there",
)
DRILL_TAKEN_OVER = Message(
    "drill-taken-over",
    "maintenance mode, a standby, a reboot or a removal was requested during the drill",
    "the drill changes nothing more",
    "run `muster status`",
)

# --- what is not as it was ----------------------------------------------------------------------

DRILL_MISPLACED = Message(
    "drill-misplaced",
    "{resource} ran on {before}, and now runs on {after}",
    fix="once the cluster is healthy, run `sudo muster move {resource} {before}`",
)
DRILL_CONSTRAINTS_DIFFER = Message(
    "drill-constraints-differ",
    "these constraints were added or removed: {constraints}",
    fix="run `sudo pcs constraint --full`",
)
DRILL_TOKEN_LEFT = Message(
    "drill-token-left",
    "the drill's token may still be in {places}",
    "the node that runs the service removes it by itself",
    "run `muster status`",
)

# --- why the data is not proven -----------------------------------------------------------------

DRILL_NO_DATA = Message(
    "drill-no-data",
    "no mount or database of muster's moves with the service",
    "what it keeps on a node's own disk stays behind",
    "if it keeps files, give its resource a `data` directory",
    Severity.OK,
)
DRILL_DATA_UNSUPPORTED = Message(
    "drill-data-unsupported",
    "no supervisor on {nodes} takes requests for the drill's token",
    "muster-supervisor is stopped there, or the node's clock is wrong",
    "see `sudo journalctl -u muster-supervisor` there, and run the drill again",
    Severity.WARNING,
)
DRILL_FILES_UNSUPPORTED = Message(
    "drill-files-unsupported",
    "only the token was proven",
    "{node} cannot tell which files the service uses: {why}",
    "move the service to a full member, and run the drill again",
    Severity.WARNING,
)
DRILL_DATA_DENIED = Message(
    "drill-data-denied",
    "the drill may not {verb} its token on {node}",
    "{why}",
    "allow that to the directory's owner, or to the role postgres; then run the drill again",
    Severity.WARNING,
)
DRILL_DATA_STAYED = Message(
    "drill-data-stayed",
    "the token was not read on another node than the one that wrote it",
    fix="run a drill with the step `move` or `crash`",
    severity=Severity.WARNING,
)
DRILL_DATA_UNREAD = Message(
    "drill-data-unread",
    "the last token was not read",
    fix="run the drill again",
    severity=Severity.WARNING,
)

# --- notes on the measurement -------------------------------------------------------------------

DRILL_NO_FILE_SEEN = Message(
    "drill-no-file-seen",
    "only the token was proven",
    "the drill saw no file in {places} that the service keeps open for writing",
    "write something through the service, move it, and read that back",
    Severity.WARNING,
)
DRILL_NO_FILE_REOPENED = Message(
    "drill-no-file-reopened",
    "only the token was proven",
    "on another node, the service had none of its former files in {places} open",
    "write something through the service, move it, and read that back",
    Severity.WARNING,
)
DRILL_ALSO_WRITES = Message(
    "drill-also-writes",
    "the files that have changed in {directory} do not follow {resource}",
    "{evidence}",
    "run `muster status`, and follow its advice for {directory}",
    Severity.WARNING,
)
DRILL_WILL_FAIL = Message(
    "drill-will-fail",
    "the drill fails without taking a step",
    "{why}",
    "run `muster status`",
    Severity.WARNING,
)
DRILL_CRASH_ANNOUNCED = Message(
    "drill-crash-announced",
    "the crash is a fence that the drill requests",
    "after a real crash the cluster must first notice the loss, which adds up to {seconds} s",
    severity=Severity.OK,
)
DRILL_CLIENT_ON_HOLDER = Message(
    "drill-client-on-holder",
    "for a time the service ran on {node}, beside the client",
    "those requests may not have crossed the network",
    severity=Severity.OK,
)
DRILL_ONLY_CONNECTS = Message(
    "drill-only-connects",
    "the client only connects; it neither logs in nor writes",
    severity=Severity.OK,
)
DRILL_ONLY_ADDRESS = Message(
    "drill-only-address",
    "the client tests only that the address is reachable, not a service behind it",
    severity=Severity.WARNING,
)
DRILL_NO_CLIENT = Message(
    "drill-no-client",
    "no client polls, so the drill shows recovery but measures no outage",
    severity=Severity.WARNING,
)
DRILL_OTHER_SERVICES = Message(
    "drill-other-services",
    "the client does not poll the other services ({services})",
    "the crash interrupts those on its node too",
    severity=Severity.WARNING,
)
