"""Why a node that was still running has been fenced."""

from muster_common.messages.message import Message, Severity

FAILURE_FENCES = Message(
    "failure-fences-node",
    "Pacemaker is fencing {node}",
    "the {action} of {resource} failed there ({reason})",
    severity=Severity.OK,
)
FENCED_AFTER_FAILURE = Message(
    "node-fenced-after-failure",
    "{node} was fenced at {at}",
    "the {action} of {resource} failed there ({reason})",
    "find the cause with `sudo journalctl -b -1 -u pacemaker` on {node}, then run"
    " `sudo muster history --acknowledge`",
    Severity.WARNING,
)
FENCED_BY_COMMAND = Message(
    "node-fenced-by-command",
    "{node} was fenced at {at}",
    "a command on that node requested it",
    severity=Severity.OK,
)
