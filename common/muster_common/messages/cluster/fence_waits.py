"""Why a pending fence has not ended, and a fence that is no longer needed."""

from muster_common.messages.message import Message, Severity

FENCE_WAITS = Message("fence-waits", "the fence of {member} has not ended", "{reason}", "{advice}")

# --- its reasons, and its effects ---

MEMBERS_DECLINE = Message(
    "fence-waits-declined",
    "the members cannot confirm that it can commit nothing ({reasons})",
    fix="remove that cause: the members are asked again until the fence ends. `sudo journalctl -t"
    " muster-postgresql` on {node} has the details",
    severity=Severity.OK,
)
MEMBERS_ASKED = Message(
    "fence-waits-unanswered",
    "the members have not confirmed yet that it can commit nothing",
    fix="wait a few seconds, then run `systemctl status muster-supervisor` on the other members",
    severity=Severity.OK,
)
REQUIREMENT_UNMET = Message(
    "fence-waits-requirement",
    "the database cannot fail over without EC2's stop, because {obstacles}",
    fix="wait for the stop, and afterwards meet that requirement (docs/reference/commit-fence.md)",
    severity=Severity.OK,
)
STOP_NEEDED = Message(
    "fence-waits-stop",
    "only EC2's stop proves that this kind of service has ended there",
    fix="wait for the stop",
    severity=Severity.OK,
)
STOP_OR_RESET_NEEDED = Message(
    "fence-waits-watchdog",
    "it needs EC2's stop, or else the time after which an armed watchdog has reset the node",
    fix="wait for either (docs/zone-loss.md)",
    severity=Severity.OK,
)
AGENT_AWAITED = Message(
    "fence-waits-agent",
    "it is up to {agents}",
    fix="run `sudo journalctl -u pacemaker` on the members to see the agent's progress",
    severity=Severity.OK,
)

PROMOTION_WAITS = Message(
    "promotion-awaits-fence",
    "the service is down until the fence of {nodes} has ended",
    fix="follow the advice about {nodes}, and promote nothing by hand",
    severity=Severity.OK,
)
FENCE_CANCELLED = Message(
    "fence-cancelled",
    "the fence of {node} was cancelled",
    "the node has rejoined, or is known to be off",
    severity=Severity.OK,
)
