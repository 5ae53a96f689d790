"""Resources on their way to another node, and how a move has ended."""

from muster_common.messages.message import Message, Severity

_WAIT = "wait; `sudo journalctl -f` on {node} shows the progress"

ACTION_UNDER_WAY = Message(
    "resource-action-under-way", "it is {action} on {node}", fix=_WAIT, severity=Severity.OK
)
ACTION_AWAITED = Message(
    "resource-action-awaited",
    "it waits for {resource}, which is {action} on {node}",
    fix=_WAIT,
    severity=Severity.OK,
)
SERVICE_RESUMED = Message(
    "service-resumed",
    "{address} answers on {node}, after {seconds} s without an answer",
    severity=Severity.OK,
)
MOVE_START_FAILED = Message(
    "move-start-failed",
    "{resource} has moved to {node}, but {others} failed there",
    "`muster status` shows the failure, and where Pacemaker has put them",
)
MOVE_LEFT_STOPPED = Message(
    "move-left-stopped",
    "{resource} has moved to {node}, but Pacemaker does not start {others} there",
    severity=Severity.WARNING,
)
