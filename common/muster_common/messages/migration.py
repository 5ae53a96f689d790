"""Messages about the migration after an upgrade, and about the agents that a cluster keeps."""

from muster_common.messages.message import Message, Severity

MIGRATION_PENDING = Message(
    "migration-pending",
    "the cluster's configuration is not migrated yet",
    "{why}",
    "upgrade muster on all members, and bring them online; the DC then migrates it",
    Severity.WARNING,
)
MIGRATION_WOULD_DISTURB = Message(
    "migration-would-disturb",
    "the cluster's configuration is not migrated",
    "Pacemaker would then {actions}",
    "look for old failures with `sudo pcs resource failcount show`, and clear them with"
    " `sudo pcs resource cleanup`",
    Severity.WARNING,
)
MIGRATION_FIRST = Message(
    "migration-needed-first",
    "the cluster cannot take this change yet",
    "its configuration is not migrated",
    "run `muster status` on the DC to see what the migration waits for, then plan again",
)
AGENTS_KEPT = Message(
    "edition-outdated",
    "the cluster keeps the agents that it was founded with",
    "{risks}",
    "upgrade muster on all nodes, set `edition = 6` in [cluster] with `sudo muster spec edit`, then"
    " run `muster plan` and `sudo muster apply`; the plan shows what restarts",
    Severity.WARNING,
)
# The `risks` of each set of agents.
AGENT_RISKS = {
    1: "an outage of EC2's API can stop the service, and failover is slower than with muster's",
    2: "the monitor of a systemd unit can fail during `systemctl daemon-reexec`, and a unit has"
    " only 100 s to start or stop",
}
FOUNDER_AGENTS_DIFFER = Message(
    "peer-edition-differs",
    "{node} would found the cluster with different agents than this node",
    "it runs a different release of muster, or the two specs do not name the same agents",
    "launch all founders from one image and with one spec",
)
