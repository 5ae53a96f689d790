"""Messages about the settings of `ocf:muster:postgresql`."""

from muster_common.messages.message import Message, Severity

DATABASE_OPTION_UNKNOWN = Message(
    "postgresql-option-unknown",
    "[[resource]] {resource} has the unknown option {name}",
    "the options are {known}",
    "correct the name; a setting of PostgreSQL belongs in the table [resource.options.settings]",
)
OPTION_UNSAFE = Message(
    "postgresql-option-unsafe", "{name} endangers the data of {resource}", "{why}", "{fix}"
)
PLAN_SETTINGS_REFUSED = Message(
    "postgresql-plan-refused",
    "PostgreSQL cannot run with the options of {resource}; nothing was changed",
    "{why}",
    "correct the setting, or install on every node what it needs",
)

# --- a new port ---

_KEEPS_PORT = "{resource} cannot move to the new port; nothing was changed"
PLAN_PORT_UNLABELLED = Message(
    "postgresql-port-unlabelled",
    _KEEPS_PORT,
    "{why}",
    "run that command on every node, and add it to the image",
)
PLAN_PORT_IN_USE = Message(
    "postgresql-port-in-use",
    _KEEPS_PORT,
    "another program listens on TCP port {port} of {node}",
    "choose another port, or stop that program",
)
PLAN_PORT_BLOCKED = Message(
    "postgresql-port-blocked",
    _KEEPS_PORT,
    "{source} cannot reach TCP port {port} of {node}, so the standbys could not replicate",
    "open the port between the nodes: in the security group, the network ACL and their firewalls",
)
PLAN_GROUP_SHUTS_OUT = Message(
    "postgresql-port-shuts-out",
    _KEEPS_PORT,
    "the security groups of {instance} admit {sources} to TCP port {old}, but not to {port}",
    "add the rules for port {port} (`service_ports` in the Terraform module), or delete those for"
    " port {old} that nobody needs",
)
PLAN_BALANCER_KEEPS_PORT = Message(
    "postgresql-port-not-balanced",
    _KEEPS_PORT,
    "the balancer address would still lead to port {old}",
    "set `port = {port}` in that [[address]] too",
)
PLAN_NO_TARGET_GROUP = Message(
    "postgresql-port-no-target-group",
    _KEEPS_PORT,
    "no load balancer forwards to a target group {group}, which the address for port {port} needs",
    "create it as docs/clients.md shows, or name the present one in `target_group` and its port in"
    " `target_port`",
)

# --- the effects in a plan ---

EFFECT_IN_TURN = Message("postgresql-effect-in-turn", "{names}; one standby at a time")
EFFECT_PAUSE = Message(
    "postgresql-effect-pause", "{names}; it is the only standby, so commits wait meanwhile"
)
EFFECT_SWITCHOVER = Message(
    "postgresql-effect-switchover",
    "{names}; a switchover, last, which ends all sessions and empties unlogged tables",
)
EFFECT_IN_PLACE = Message(
    "postgresql-effect-in-place",
    "{names}; the primary restarts, because no standby can lower a limit before it",
)

# --- reports of an instance ---

SETTINGS_APPLYING = Message(
    "postgresql-settings-applying",
    "{resource} on {node} is applying new settings",
    "{detail}",
    "wait for it with `muster wait --for healthy`",
    Severity.WARNING,
)
SETTINGS_PENDING = Message(
    "postgresql-settings-pending",
    "{resource} on {node} waits to apply new settings",
    "{detail}",
    "it continues by itself once that has changed",
    Severity.WARNING,
)
SETTINGS_NEED_PAUSE = Message(
    "postgresql-settings-need-pause",
    "{resource} on {node} waits to restart with new settings",
    "no other standby could acknowledge commits meanwhile",
    "bring another standby back. Or let commits wait for the restart:"
    " `sudo attrd_updater --name muster-allow-pause-{resource} --update {detail}`",
    Severity.WARNING,
)
SETTINGS_DIFFER = Message(
    "postgresql-settings-differ",
    "{resource} on {node} runs with other settings than the cluster's",
    "{detail}",
    "change `settings`, and run `sudo muster apply`",
    Severity.WARNING,
)
SETTINGS_REFUSED = Message(
    "postgresql-settings-refused",
    "{resource} on {node} keeps its former settings, and no other node restarts for the new ones",
    "{detail}",
    "correct the setting, or install on every node what it needs",
)
APPLICATION_FAILED = Message(
    "postgresql-application-failed",
    "{resource} on {node} cannot create an extension or grant a right",
    "{detail}",
    "install the extension on every node, and add its library to shared_preload_libraries if it"
    " needs that",
    Severity.WARNING,
)
SETTINGS_LOCAL = Message(
    "postgresql-settings-local",
    "{resource} on {node} has settings outside the spec, which a failover or a rewind can undo",
    "{detail}",
    "copy those that you need into `settings` with the same values, and run `sudo muster apply`;"
    " the agent then removes them from that file. Delete the other lines there on {node}",
    Severity.WARNING,
)
SETTINGS_REMOVED = Message(
    "postgresql-settings-removed",
    "{resource} on {node} had settings that defeat its guarantees, and has removed them",
    "{detail}",
    "correct whatever wrote them, and use `settings` in the spec. This warning ends after a day",
    Severity.WARNING,
)
COMMITS_ASYNCHRONOUS = Message(
    "postgresql-commits-asynchronous",
    "a failover of {resource} can lose commits that {node} has acknowledged",
    "synchronous_commit does not wait for a standby's disk for {detail}",
    "run `ALTER ROLE NAME RESET synchronous_commit` or `ALTER DATABASE NAME RESET"
    " synchronous_commit` on {node}, and let those clients reconnect",
    Severity.WARNING,
)
COMMITS_DISCARDED = Message(
    "postgresql-commits-discarded",
    "the rewind of {resource} on {node} has discarded commits that may have been acknowledged",
    "{detail}",
    "some clients did not wait for a standby, or one had been pointed at the old primary. Check"
    " what they wrote then, and run `muster data cleanup --replaced`",
    Severity.WARNING,
)
TLS_OPTIONAL = Message(
    "postgresql-tls-optional",
    "{resource} on {node} admits clients without TLS, whose rows cross the network in clear text",
    "{detail}",
    "give those clients `sslmode=require`. Once all members are upgraded, set the option"
    " `require_tls = true` of {resource} and run `sudo muster apply`; `false` keeps admitting them",
    Severity.WARNING,
)
PASSWORDS_EXPOSED = Message(
    "postgresql-passwords-exposed",
    "pg_stat_statements of {resource} on {node} shows passwords to monitoring roles",
    "it has recorded those of {detail}",
    "change the application's in its secret, and others with psql's `\\password`. Then run"
    " `SELECT pg_stat_statements_reset()` on {node}",
    Severity.WARNING,
)

REPORTS = (
    *(SETTINGS_APPLYING, SETTINGS_PENDING, SETTINGS_NEED_PAUSE, SETTINGS_DIFFER, SETTINGS_REFUSED),
    *(APPLICATION_FAILED, SETTINGS_LOCAL, SETTINGS_REMOVED, COMMITS_ASYNCHRONOUS),
    *(COMMITS_DISCARDED, TLS_OPTIONAL, PASSWORDS_EXPOSED),
)
