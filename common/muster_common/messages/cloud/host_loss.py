"""Whether the services fail over from a failed host, whose instance EC2 may never stop."""

from muster_common.messages.message import Message, Severity

_WAITS = "no failover until EC2 has stopped its instance"

COMMITS_FENCED = Message(
    "host-loss-commit-fence",
    "fails over without EC2's stop, once the standbys refuse the old primary",
    severity=Severity.OK,
)
WATCHDOG_RESETS = Message(
    "host-loss-watchdog",
    "fails over without EC2's stop, assuming that its watchdog has reset it;"
    " if not, two nodes can serve at once",
    severity=Severity.OK,
)
WATCHDOG_UNARMED = Message(
    "host-loss-unarmed",
    _WAITS,
    "the watchdog is not armed on {nodes}",
    "`muster status` says why",
    Severity.WARNING,
)
DATABASE_UNCOVERED = Message(
    "host-loss-database-waits",
    _WAITS,
    "{obstacles}",
    "change that (docs/reference/commit-fence.md)",
    Severity.WARNING,
)
NEEDS_STOP = Message(
    "host-loss-needs-stop",
    _WAITS,
    "nothing else proves that its service has ended",
    severity=Severity.WARNING,
)
DISK_NEEDS_STOP = Message(
    "host-loss-shared-disk", _WAITS, "it could write to the shared disk", severity=Severity.WARNING
)
AGENT_DECIDES = Message(
    "host-loss-fence-unknown",
    "fails over only if {agents} can fence it without EC2's stop",
    severity=Severity.UNPROVEN,
)
