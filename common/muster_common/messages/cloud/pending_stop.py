"""A member that is online, although EC2 is stopping or terminating its instance."""

from muster_common.messages.message import Message, Severity

STOP_PENDING = Message(
    "member-stop-pending",
    "{node} is about to fail, and is the last choice for services",
    "it is online, but EC2 reports its instance as {state}",
    "wait: EC2 cannot cancel that, and muster starts a node again that it has fenced. If it lasts"
    " for minutes, the host may have failed: contact AWS Support",
    Severity.WARNING,
)
