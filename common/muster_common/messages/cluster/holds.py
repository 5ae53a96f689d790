"""What is under way in the cluster, and the actions that wait for it."""

from muster_common.messages.message import Message, Severity

ACTION_WAITS = Message("action-waits", "waiting to {action}", "{reason}", severity=Severity.OK)
ACTION_HELD = Message(
    "action-held",
    "cannot {action} now",
    "{reason}",
    "run the command again when `muster status` no longer shows that",
)
