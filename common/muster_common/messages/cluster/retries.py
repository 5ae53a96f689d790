"""Messages about the retries of failed resources."""

from muster_common.messages.message import Message, Severity

RESOURCE_RETRIED = Message(
    "repair-resource-retried",
    "retried {parts}",
    "it had failed there, and a new attempt disturbs nothing that runs",
    severity=Severity.OK,
)
FAILURE_CLEARED = Message(
    "repair-failure-cleared",
    "cleared the failures of {parts}",
    "it has not failed since",
    severity=Severity.OK,
)

# --- the fix of `resource-failed` ---

_LOG = "`sudo muster logs --node {node} {resource}`"
RETRY_PLANNED = Message(
    "retry-planned",
    "muster retries {resource} on {node}, with a growing pause",
    fix=f"correct the cause, which {_LOG} shows; to retry at once, run"
    " `sudo pcs resource cleanup {resource} node={node}`",
    severity=Severity.OK,
)
RETRY_NOT_NEEDED = Message(
    "retry-not-needed",
    "muster clears this failure once {resource} is stable",
    fix=f"{_LOG} shows the cause",
    severity=Severity.OK,
)
RETRY_RESTORED = Message(
    "retry-restored",
    "muster has cleared this failure of {resource}, and Pacemaker has restored it",
    fix=f"correct the cause, which {_LOG} shows, then run"
    " `sudo pcs resource cleanup {resource} node={node}`",
    severity=Severity.WARNING,
)
RETRY_SUSPENDED = Message(
    "retry-suspended",
    "muster retries nothing during maintenance, without quorum, or while a node must be fenced",
    fix="end that state first",
    severity=Severity.WARNING,
)
RETRY_AFTER_FAILED_STOP = Message(
    "retry-after-failed-stop",
    "muster never clears a failed stop, because {resource} may still be running",
    fix="wait until {node} is fenced, or make sure that nothing of the resource runs there and run"
    " `sudo pcs resource cleanup {resource} node={node}`",
    severity=Severity.WARNING,
)
RETRY_FORBIDDEN_BY_ON_FAIL = Message(
    "retry-forbidden-by-on-fail",
    "muster does not retry {resource}, because of its `on-fail` setting",
    fix=f"correct the cause, which {_LOG} shows, then run"
    " `sudo pcs resource cleanup {resource} node={node}`",
    severity=Severity.WARNING,
)
RETRY_LEFT_TO_TIMEOUT = Message(
    "retry-left-to-timeout",
    "the `failure-timeout` of {resource} decides whether this failure expires",
    fix="to retry at once, run `sudo pcs resource cleanup {resource} node={node}`",
    severity=Severity.OK,
)
RETRY_OF_UNMANAGED = Message(
    "retry-of-unmanaged",
    "muster does not retry {resource} while it is unmanaged or blocked",
    fix="`sudo pcs resource status {resource}` shows which",
    severity=Severity.WARNING,
)
RETRY_WOULD_DISTURB = Message(
    "retry-would-disturb",
    "muster does not retry {resource} there, because that would stop or move a running resource",
    fix="to accept that, run `sudo pcs resource cleanup {resource} node={node}`",
    severity=Severity.WARNING,
)
RETRY_WOULD_NOT_START = Message(
    "retry-would-not-start",
    "muster retries {resource} there once nothing else keeps it from running",
    fix="look for a stopped resource that it depends on, a standby or a constraint",
    severity=Severity.WARNING,
)
RETRY_NOT_PREDICTED = Message(
    "retry-not-predicted",
    "muster does not retry {resource}, because crm_simulate cannot predict the effect",
    fix="run `sudo crm_simulate --live-check --simulate` on the DC to see why; to retry anyway, run"
    " `sudo pcs resource cleanup {resource} node={node}`",
    severity=Severity.WARNING,
)
